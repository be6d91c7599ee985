package io.elanus.server.cluster;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.loop.Threads;
import io.elanus.base.time.Timers;
import io.elanus.engine.storage.meta.LeaseId;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.wire.status.WireStatus;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/// A lease that is kept alive, and what this process may conclude from it by its own monotonic
/// clock: the store ends the lease `ttl` after it received the last keepalive, which is later than
/// that keepalive was sent. So until `sent + ttl`, less a margin for clocks that run at different
/// speeds, the lease and its keys are certainly there (rule T-02).
///
/// Thread-safe: written by one step at a time, fields are volatile.
final class LeaseKeeper implements AutoCloseable {
  private final MetaStore meta;
  private final Threads threads;
  private final Executor executor;
  private final Duration ttl;
  private final LeaseId id;
  private final CompletableFuture<Void> lost = new CompletableFuture<>();
  private volatile long heldUntilNanos;
  private volatile Timers.@Nullable Cancellable keepAliveTimer;
  private volatile boolean closed;

  private LeaseKeeper(
      MetaStore meta,
      Threads threads,
      Executor executor,
      Duration ttl,
      LeaseId id,
      long sentAtNanos) {
    this.meta = meta;
    this.threads = threads;
    this.executor = executor;
    this.ttl = ttl;
    this.id = id;
    this.heldUntilNanos = sentAtNanos + safeTtlNanos(ttl);
  }

  /// Nanoseconds after a keepalive for which the lease can be relied on.
  private static long safeTtlNanos(Duration ttl) {
    return ttl.toNanos() - ttl.toNanos() / 10;
  }

  /// Grants a lease and keeps it alive; timers hand over to `executor`.
  static CompletableFuture<LeaseKeeper> grant(
      MetaStore meta, Threads threads, Executor executor, Duration ttl) {
    long sentAtNanos = threads.clock().nanoTime();
    return meta.grantLease(ttl)
        .thenApply(id -> {
          LeaseKeeper lease = new LeaseKeeper(meta, threads, executor, ttl, id, sentAtNanos);
          lease.keepAliveTimer =
              threads.timers().every(ttl.dividedBy(5), executor, lease::sendKeepAlive);
          return lease;
        });
  }

  LeaseId id() {
    return id;
  }

  /// Whether the lease is certainly still there.
  boolean isHeld() {
    return !closed && !lost.isDone() && heldUntilNanos - threads.clock().nanoTime() > 0;
  }

  /// Fails once the lease may have ended; never completes otherwise.
  CompletableFuture<Void> lost() {
    return lost;
  }

  private void sendKeepAlive() {
    if (closed || lost.isDone()) {
      return;
    }
    if (!isHeld()) {
      markLost(DbException.described(ErrorCode.SERVICE_UNAVAILABLE, "lease " + id + " ran out"));
      return;
    }
    long sentAtNanos = threads.clock().nanoTime();
    meta.keepAlive(id)
        .whenCompleteAsync(
            (_, failure) -> {
              if (failure == null) {
                heldUntilNanos = Math.max(heldUntilNanos, sentAtNanos + safeTtlNanos(ttl));
              } else if (WireStatus.classify(failure).code() == ErrorCode.IO_KEY_NOT_FOUND) {
                markLost(failure);
              }
              // Any other failure: the next beat tries again until the time is up.
            },
            executor);
  }

  /// Ends the lease because its holder was told to end.
  void revoke(Throwable cause) {
    close();
    lost.completeExceptionally(cause);
  }

  private void markLost(Throwable cause) {
    stop();
    lost.completeExceptionally(cause);
  }

  private void stop() {
    closed = true;
    Timers.Cancellable running = keepAliveTimer;
    if (running != null) {
      running.cancel();
    }
  }

  /// Ends the lease now, as far as the store can be reached.
  @Override
  public void close() {
    if (!closed) {
      stop();
      meta.revokeLease(id);
    }
  }
}
