package io.elanus.adapter.etcd;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.engine.storage.meta.Watch;
import io.elanus.engine.storage.meta.WatchEvent;
import io.elanus.engine.storage.meta.WatchQueue;
import io.etcd.jetcd.watch.WatchEvent.EventType;
import io.etcd.jetcd.watch.WatchResponse;
import io.grpc.Status;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/// A watch on an etcd key range. After most connection failures jetcd resumes the watch, and this
/// class handles the remaining case. If the missed revisions have been compacted, the watch is
/// reported as lost.
///
/// Thread-safe: the revisions are guarded by `this`, which is not held while calling jetcd.
final class EtcdWatch implements Watch {
  private final EtcdKeys keys;
  private final WatchQueue queue;
  private final WatchStarter starter;
  private final CompletableFuture<Watch> started = new CompletableFuture<>();
  private final CompletableFuture<Void> closing = new CompletableFuture<>();
  private volatile io.etcd.jetcd.Watch.@Nullable Watcher watcher;
  private volatile @Nullable Attempt current;
  private volatile boolean closed;
  private long seenRevision;

  EtcdWatch(EtcdKeys keys, WatchQueue queue, WatchStarter starter) {
    this.keys = keys;
    this.queue = queue;
    this.starter = starter;
  }

  /// Starts a jetcd watch at a revision, where 0 means the current one.
  @FunctionalInterface
  interface WatchStarter {
    io.etcd.jetcd.Watch.Watcher start(long revision, io.etcd.jetcd.Watch.Listener listener);
  }

  /// Returns a future that completes when etcd confirms the watch.
  CompletableFuture<Watch> started() {
    return started;
  }

  /// Returns a future that completes when the watch is closed.
  CompletableFuture<Void> closed() {
    return closing;
  }

  /// Starts a jetcd watch after the last delivered revision, in place of the previous one.
  void resume() {
    Attempt attempt = new Attempt();
    long revision;
    synchronized (this) {
      current = attempt;
      revision = started.isDone() ? seenRevision + 1 : 0;
    }
    io.etcd.jetcd.Watch.Watcher running = starter.start(revision, attempt);
    if (attempt == current) {
      watcher = running;
    }
    if (closed || attempt != current) {
      running.close();
    }
  }

  /// The listener of one jetcd watch. Its callbacks are ignored once a newer attempt replaces it.
  private final class Attempt implements io.etcd.jetcd.Watch.Listener {
    @Override
    public void onNext(WatchResponse response) {
      synchronized (EtcdWatch.this) {
        if (this == current) {
          onResponse(response);
        }
      }
    }

    @Override
    public void onError(Throwable failure) {
      if (this == current) {
        onFailure(failure);
      }
    }

    @Override
    public void onCompleted() {
      if (this == current) {
        terminate(
            DbException.withMessageSuffix(ErrorCode.SERVICE_UNAVAILABLE, "etcd ended the watch"));
      }
    }
  }

  private void onResponse(WatchResponse response) {
    if (response.isCreatedNotify() && !started.isDone()) {
      seenRevision = response.getHeader().getRevision();
      started.complete(this);
    }
    List<WatchEvent> events = new ArrayList<>();
    long last = seenRevision;
    for (io.etcd.jetcd.watch.WatchEvent event : response.getEvents()) {
      long revision = event.getKeyValue().getModRevision();
      if (revision <= seenRevision) {
        continue; // Already delivered before the reconnect.
      }
      last = Math.max(last, revision);
      if (event.getEventType() == EventType.PUT) {
        events.add(new WatchEvent.Updated(keys.entry(event.getKeyValue())));
      } else {
        events.add(new WatchEvent.Deleted(keys.decode(event.getKeyValue().getKey()), revision));
      }
    }
    seenRevision = last;
    if (!events.isEmpty()) {
      queue.offer(events);
    }
  }

  /// Handles an error, ignoring connection failures from which jetcd recovers automatically.
  private void onFailure(Throwable failure) {
    Status.Code code = EtcdErrors.codeOf(failure);
    boolean resumes = code == Status.Code.UNAVAILABLE || code == Status.Code.INTERNAL;
    if (resumes || closed) {
      return;
    }
    if (started.isDone() && String.valueOf(failure.getMessage()).contains("channel closed")) {
      resume(); // A broken write has no specific status code.
    } else {
      terminate(EtcdErrors.translate(failure));
    }
  }

  private void terminate(DbException reason) {
    started.completeExceptionally(reason);
    if (!closed) {
      queue.fail(reason);
    }
  }

  @Override
  public void close() {
    closed = true;
    closing.complete(null);
    queue.close();
    io.etcd.jetcd.Watch.Watcher running = watcher;
    if (running != null) {
      running.close();
    }
  }
}
