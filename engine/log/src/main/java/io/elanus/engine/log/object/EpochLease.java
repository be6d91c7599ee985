package io.elanus.engine.log.object;

import io.elanus.base.loop.Futures;
import io.elanus.engine.log.WalBackend;
import io.elanus.engine.log.WalErrors;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;

/// A writer's recent evidence that the object store has no manifest of a later epoch, and does not
/// exclude its term (rule S-11).
///
/// The [Fence] is enough as long as all writers use the same metadata store. But a cluster that is
/// cut off from the bucket cannot object to a recovery into another one, and its fences still hold
/// when it returns. A recovery therefore [revokes][WalBackend#revokeLeases] this lease, and waits
/// for it to expire before it ends the log. An idle writer does not renew the lease.
///
/// Confined to the backend's event loop.
final class EpochLease {
  static final Duration DURATION = WalBackend.MAX_LEASE;

  private final ObjectLog.Deps deps;
  private final LogDirectory directory;
  private final Fence fence;

  /// When the last successful listing began. The I/O threads write it.
  private final AtomicLong renewedNanos;

  private CompletableFuture<Void> renewal = Futures.done();

  /// Creates an expired lease, because the writer may have been paused since it opened the log.
  EpochLease(ObjectLog.Deps deps, LogDirectory directory, Fence fence) {
    this.deps = deps;
    this.directory = directory;
    this.fence = fence;
    this.renewedNanos = new AtomicLong(deps.budget().nanoTime() - DURATION.toNanos());
  }

  private long ageNanos() {
    return deps.budget().nanoTime() - renewedNanos.get();
  }

  /// Renews a lease that is half used up. Called when an upload starts, so that its acknowledgment
  /// rarely has to wait.
  void renewEarly() {
    if (renewal.isDone() && ageNanos() > DURATION.toNanos() / 2) {
      renewal = renew();
    }
  }

  /// Succeeds once the lease is valid. Fails with CHANNEL_NOT_AVAILABLE if it cannot be renewed.
  CompletableFuture<?> check() {
    if (ageNanos() < DURATION.toNanos()) {
      return Futures.done();
    }
    // The running request is about to complete, unless it hangs since an outage.
    return renewal.isDone() ? renew() : CompletableFuture.anyOf(renewal, renew());
  }

  private CompletableFuture<Void> renew() {
    long startNanos = deps.budget().nanoTime();
    return CompletableFuture.runAsync(
        () -> {
          LogDirectory.Owners owners = directory.readOwners();
          if (owners.latestEpoch() > fence.epoch() || owners.lowestTerm() > fence.term()) {
            throw WalErrors.fenced(fence.pchannel(), fence.term());
          }
          renewedNanos.accumulateAndGet(startNanos, Math::max);
        },
        deps.blocking());
  }
}
