package io.elanus.server.cluster;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.Threads;
import io.elanus.base.time.Timers;
import io.elanus.engine.storage.meta.LeaseId;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.wire.status.WireStatus;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Renews a lease and tracks its validity on the local monotonic clock. The store expires a lease
/// `ttl` after it receives the last keepalive, which is later than the time it was sent. The lease
/// is therefore valid until `sent + ttl`, minus a margin for clock drift (rule T-02).
///
/// After that time the lease is *unconfirmed*, and keepalives continue. One that succeeds proves
/// that the lease never expired, because the store does not revive leases.
///
/// Thread-safe: updates are serialized by the executor and published through volatile fields.
final class LeaseKeeper {
  private static final Logger log = LoggerFactory.getLogger(LeaseKeeper.class);

  private final MetaStore meta;
  private final Threads threads;
  private final Executor executor;
  private final Duration ttl;
  private final LeaseId id;
  private final CompletableFuture<Void> lost = new CompletableFuture<>();
  private final CompletableFuture<Void> unconfirmed = new CompletableFuture<>();
  private volatile long heldUntilNanos;
  private boolean wasHeld = true;
  private volatile Timers.@Nullable Cancellable keepAliveTimer;
  private volatile boolean closed;

  @GuardedBy("this")
  private CompletableFuture<Void> released = CompletableFuture.completedFuture(null);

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

  /// Returns the time for which the lease is guaranteed to stay valid, which is negative
  /// afterwards.
  long remainingNanos() {
    return isHeld() ? heldUntilNanos - threads.clock().nanoTime() : -1;
  }

  /// Returns whether the lease may have expired, but is still being renewed.
  boolean isUnconfirmed() {
    return !closed && !isHeld();
  }

  /// Returns a future that fails when the lease is known to have ended. It never completes
  /// normally.
  CompletableFuture<Void> lost() {
    return lost;
  }

  /// Returns a future that fails the first time that the lease may have expired. It never completes
  /// normally.
  CompletableFuture<Void> unconfirmed() {
    return unconfirmed;
  }

  private void sendKeepAlive() {
    if (closed) {
      return;
    }
    if (wasHeld && !isHeld()) {
      wasHeld = false;
      log.atWarn()
          .addKeyValue("lease", id)
          .log("lease was not renewed in time; rejecting calls until the metadata store responds");
      unconfirmed.completeExceptionally(
          DbException.withMessageSuffix(
              ErrorCode.SERVICE_UNAVAILABLE, "lease " + id + " was not renewed in time"));
    }
    long sentAtNanos = threads.clock().nanoTime();
    Futures.onComplete(
        meta.keepAlive(id),
        (_, failure) -> {
          if (failure == null) {
            heldUntilNanos = Math.max(heldUntilNanos, sentAtNanos + safeTtlNanos(ttl));
            onRenewed();
          } else if (WireStatus.classify(failure).code() == ErrorCode.IO_KEY_NOT_FOUND) {
            stop();
            lost.completeExceptionally(
                DbException.withMessageSuffix(
                    ErrorCode.SERVICE_UNAVAILABLE, "lease " + id + " expired"));
          }
          // Other failures are retried by the next keepalive.
        },
        executor);
  }

  private void onRenewed() {
    if (!wasHeld && isHeld()) {
      wasHeld = true;
      log.atInfo().addKeyValue("lease", id).log("lease was renewed before it expired");
    }
  }

  /// Revokes the lease and reports it as lost.
  void revoke(Throwable cause) {
    release();
    lost.completeExceptionally(cause);
  }

  private void stop() {
    closed = true;
    Timers.Cancellable running = keepAliveTimer;
    if (running != null) {
      running.cancel();
    }
  }

  /// Stops renewing the lease and revokes it on a best-effort basis. The future completes when the
  /// store has responded, and never fails.
  @CanIgnoreReturnValue
  synchronized CompletableFuture<Void> release() {
    if (!closed) {
      stop();
      released = meta.revokeLease(id).exceptionally(_ -> null);
    }
    return released;
  }
}
