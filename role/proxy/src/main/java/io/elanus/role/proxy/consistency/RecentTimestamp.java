package io.elanus.role.proxy.consistency;

import io.elanus.base.time.Clock;
import io.elanus.base.time.HybridTs;
import java.time.Duration;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/// Estimates the current timestamp from a recent allocation, which spares most Bounded reads the
/// call to the TSO. The estimate adds the time since the allocation was requested, so a read is
/// still at most the graceful time stale. It must not be used as a read timestamp.
///
/// Thread-safe.
public final class RecentTimestamp {
  /// An allocation is used for this fraction of the graceful time: 100 ms by default. The guarantee
  /// thus stays below the allocated timestamp, and soon follows a jump of the TSO.
  private static final int LIFETIME_DIVISOR = 50;

  private record Allocation(HybridTs timestamp, long requestedNanos) {}

  private final Clock clock;
  private final long lifetimeNanos;
  private volatile @Nullable Allocation latest;

  public RecentTimestamp(Clock clock, Duration gracefulTime) {
    this.clock = clock;
    this.lifetimeNanos = gracefulTime.toNanos() / LIFETIME_DIVISOR;
  }

  /// Returns the callback for the result of an allocation that is requested after this call.
  public Consumer<HybridTs> recorder() {
    long requestedNanos = clock.nanoTime();
    return timestamp -> latest = new Allocation(timestamp, requestedNanos);
  }

  /// Returns the estimate, or null if no allocation is recent enough.
  public @Nullable HybridTs estimate() {
    Allocation allocation = latest;
    if (allocation == null) {
      return null;
    }
    long ageNanos = clock.nanoTime() - allocation.requestedNanos;
    HybridTs then = allocation.timestamp;
    return ageNanos < lifetimeNanos
        ? then.plus(Math.ceilDiv(ageNanos, 1_000_000) << HybridTs.LOGICAL_BITS)
        : null;
  }
}
