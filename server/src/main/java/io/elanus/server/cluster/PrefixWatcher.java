package io.elanus.server.cluster;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.Loop;
import io.elanus.base.loop.Scheduler;
import io.elanus.base.loop.Threads;
import io.elanus.base.time.ExponentialBackoff;
import io.elanus.engine.storage.meta.KeyRange;
import io.elanus.engine.storage.meta.KeyValue;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.engine.storage.meta.RangeResult;
import io.elanus.engine.storage.meta.Watch;
import io.elanus.engine.storage.meta.WatchEvent;
import io.elanus.engine.storage.meta.WatchListener;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Mirrors the metadata entries under a key prefix. A lost watch is re-established with backoff.
/// Until then the last known entries are kept: stale routing costs a retry, whereas no routing is
/// an outage.
///
/// Confined to its event loop, on which the listener is called.
final class PrefixWatcher implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(PrefixWatcher.class);
  private static final ExponentialBackoff BACKOFF =
      new ExponentialBackoff(Duration.ofMillis(20), Duration.ofMillis(500));

  private final MetaStore meta;
  private final Scheduler scheduler;
  private final Loop loop;
  private final String prefix;
  private final Consumer<Map<String, KeyValue>> listener;
  private final TreeMap<String, KeyValue> entries = new TreeMap<>();
  private final CompletableFuture<Void> ready = new CompletableFuture<>();

  /// The future of a [#refresh] whose read has not started yet, or null.
  private final AtomicReference<@Nullable CompletableFuture<Void>> nextRefresh =
      new AtomicReference<>();

  /// The active registration. Callbacks of earlier ones are ignored.
  private volatile Subscription current = new Subscription();

  /// The store revision that `entries` reflect.
  private long seenRevision;

  private int attempts;
  private volatile boolean closed;

  /// Creates a watcher that passes all entries to `listener` after each change. The listener must
  /// not retain the map.
  PrefixWatcher(
      MetaStore meta,
      Threads threads,
      Loop loop,
      String prefix,
      Consumer<Map<String, KeyValue>> listener) {
    this.meta = meta;
    this.scheduler = Scheduler.onLoop(threads, loop);
    this.loop = loop;
    this.prefix = prefix;
    this.listener = listener;
  }

  /// Starts watching. The future completes after the initial read.
  @CanIgnoreReturnValue // A read that fails is repeated.
  CompletableFuture<Void> start() {
    loop.execute(this::subscribe);
    return ready;
  }

  /// Registers the watch before reading the snapshot, so that no change is missed.
  private void subscribe() {
    if (closed) {
      return;
    }
    Subscription subscription = new Subscription();
    current = subscription;
    Futures.onComplete(
        meta.watch(prefix, loop.unlessClosed(), subscription)
            .thenCompose(watch -> {
              subscription.watch = watch;
              return meta.range(KeyRange.prefix(prefix));
            }),
        (snapshot, failure) -> {
          if (closed || subscription != current) {
            subscription.cancel();
          } else if (failure == null) {
            onSnapshot(subscription, snapshot);
          } else {
            resubscribe(failure);
          }
        },
        loop.unlessClosed());
  }

  private void onSnapshot(Subscription subscription, RangeResult snapshot) {
    attempts = 0;
    replace(snapshot);
    subscription.bufferedEvents.forEach(this::apply);
    subscription.bufferedEvents.clear();
    subscription.initialized = true;
    listener.accept(entries);
    ready.complete(null);
  }

  /// Rereads the entries without waiting for the watch. The future completes when the listener has
  /// seen every change committed before this call. Calls made before the read starts share it.
  CompletableFuture<Void> refresh() {
    CompletableFuture<Void> next = new CompletableFuture<>();
    CompletableFuture<Void> shared = nextRefresh.compareAndExchange(null, next);
    if (shared != null) {
      return shared;
    }
    Futures.onComplete(
        CompletableFuture.completedFuture(prefix)
            .thenComposeAsync(
                _ -> {
                  nextRefresh.set(null);
                  return meta.range(KeyRange.prefix(prefix));
                },
                loop)
            .thenAcceptAsync(this::catchUp, loop),
        (_, failure) -> {
          if (failure == null) {
            next.complete(null);
          } else {
            // If the loop's queue was full, the task that resets `nextRefresh` never ran.
            nextRefresh.compareAndSet(next, null);
            next.completeExceptionally(failure);
          }
        });
    return next;
  }

  private void catchUp(RangeResult snapshot) {
    if (snapshot.revision() > seenRevision) {
      replace(snapshot);
      listener.accept(entries);
    }
  }

  /// Ignores a stale snapshot, because responses can arrive out of order.
  private void replace(RangeResult snapshot) {
    if (snapshot.revision() >= seenRevision) {
      seenRevision = snapshot.revision();
      entries.clear();
      snapshot.entries().forEach(entry -> entries.put(entry.key(), entry));
    }
  }

  private void resubscribe(Throwable cause) {
    if (closed) {
      return;
    }
    current.cancel();
    current = new Subscription();
    log.atDebug().addKeyValue("prefix", prefix).setCause(cause).log("re-establishing the watch");
    scheduler.schedule(BACKOFF.delay(attempts++), this::subscribe);
  }

  /// Applies an event unless it is older than the entries. An equal revision is applied, because
  /// all events of a transaction share one.
  private void apply(WatchEvent event) {
    if (event.revision() < seenRevision) {
      return;
    }
    seenRevision = event.revision();
    switch (event) {
      case WatchEvent.Updated updated -> entries.put(updated.key(), updated.entry());
      case WatchEvent.Deleted deleted -> entries.remove(deleted.key());
    }
  }

  /// One watch registration. Buffers events until the initial snapshot has been read.
  private final class Subscription implements WatchListener {
    final List<WatchEvent> bufferedEvents = new ArrayList<>();
    volatile @Nullable Watch watch;
    boolean initialized;

    void cancel() {
      Watch running = watch;
      if (running != null) {
        running.close();
      }
    }

    @Override
    public void onEvents(List<WatchEvent> events) {
      if (this != current) {
        return;
      }
      if (!initialized) {
        bufferedEvents.addAll(events);
        return;
      }
      long before = seenRevision;
      events.forEach(PrefixWatcher.this::apply);
      if (seenRevision > before) {
        listener.accept(entries);
      }
    }

    @Override
    public void onLost(Throwable cause) {
      if (this == current) {
        resubscribe(cause);
      }
    }
  }

  @Override
  public void close() {
    closed = true;
    current.cancel();
  }
}
