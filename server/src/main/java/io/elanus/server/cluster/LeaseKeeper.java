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

/// Renews a lease and tracks its validity on the local monotonic clock. The store expires a lease
/// `ttl` after it receives the last keepalive, which is later than the time it was sent. The lease
/// is therefore valid until `sent + ttl`, minus a margin for clock drift (rule T-02).
///
/// Thread-safe: updates are serialized by the executor and published through volatile fields.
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

  /// Returns the TTL minus a 10% margin for clock drift.
  private static long safeTtlNanos(Duration ttl) {
    return ttl.toNanos() - ttl.toNanos() / 10;
  }

  /// Grants a lease and renews it five times per TTL, on `executor`.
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

  /// Returns whether the lease is guaranteed to be valid now.
  boolean isHeld() {
    return !closed && !lost.isDone() && heldUntilNanos - threads.clock().nanoTime() > 0;
  }

  /// Returns a future that fails when the lease may have expired and never completes normally.
  CompletableFuture<Void> lost() {
    return lost;
  }

  private void sendKeepAlive() {
    if (closed || lost.isDone()) {
      return;
    }
    if (!isHeld()) {
      markLost(
          DbException.withMessageSuffix(ErrorCode.SERVICE_UNAVAILABLE, "lease " + id + " expired"));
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
              // Other failures are retried by the next keepalive, until the lease expires.
            },
            executor);
  }

  /// Revokes the lease and reports it as lost.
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

  /// Stops renewing the lease and revokes it on a best-effort basis.
  @Override
  public void close() {
    if (!closed) {
      stop();
      meta.revokeLease(id);
    }
  }
}
