package io.elanus.base.time;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.time.Duration;
import java.util.Optional;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/// A clock that follows a forward step of the wall clock only after the step has lasted for a
/// *probation*. Until then it advances with the monotonic clock, so a step that is corrected in
/// time never reaches the timestamps, which cannot go back (rule T-05).
///
/// It follows at once a backward step, the correction of one, and the time for which the machine
/// was suspended.
///
/// Thread-safe.
public final class SteadyClock implements Clock {
  private static final long TOLERANCE_MS = 10_000;

  /// Smaller changes of the offset need no lock.
  private static final long JITTER_MS = 1_000;

  private final Clock source;
  private final LongSupplier uptimeMs;
  private final long probationMs;

  /// The highest accepted *offset*: the wall clock minus the monotonic clock.
  private volatile long acceptedMs;

  /// The step that is on probation, if any.
  private volatile @Nullable Step step;

  /// The uptime minus the monotonic clock, which grows while the machine is suspended.
  @GuardedBy("this")
  private long suspendedMs;

  private record Step(long offsetMs, long sinceMs) {}

  /// Creates a clock that trusts the present time of `source`.
  ///
  /// @param uptimeMs a monotonic clock that keeps running while the machine is suspended; read only
  ///   when the wall clock has stepped
  public SteadyClock(Clock source, LongSupplier uptimeMs, Duration probation) {
    this.source = source;
    this.uptimeMs = uptimeMs;
    this.probationMs = probation.toMillis();
    this.acceptedMs = source.wallMs() - monotonicMs();
    this.suspendedMs = uptimeMs.getAsLong() - monotonicMs();
  }

  private long monotonicMs() {
    return Math.floorDiv(source.nanoTime(), 1_000_000);
  }

  @Override
  public long nanoTime() {
    return source.nanoTime();
  }

  @Override
  public long wallMs() {
    // In this order, a pause between the two reads cannot look like a forward step.
    long wallMs = source.wallMs();
    return step == null && wallMs - monotonicMs() <= acceptedMs + JITTER_MS ? wallMs : judge();
  }

  private synchronized long judge() {
    long wallMs = source.wallMs();
    long nowMs = monotonicMs();
    long offsetMs = wallMs - nowMs;
    Step current = step;
    if (current == null || Math.abs(offsetMs - current.offsetMs()) > TOLERANCE_MS) {
      long resumedMs = Math.max(0, uptimeMs.getAsLong() - monotonicMs() - suspendedMs);
      suspendedMs += resumedMs;
      acceptedMs += resumedMs;
      current = new Step(offsetMs, nowMs);
    }
    if (offsetMs > acceptedMs + TOLERANCE_MS && nowMs - current.sinceMs() < probationMs) {
      step = current;
      return nowMs + acceptedMs;
    }
    acceptedMs = Math.max(acceptedMs, offsetMs);
    step = null;
    return wallMs;
  }

  /// Describes the step that is on probation, if there is one.
  public Optional<String> problem() {
    long aheadMs = aheadMs();
    Step current = step;
    return current == null
        ? Optional.empty()
        : Optional.of(
            "the system clock has stepped forward by %d s; unless it is corrected, the server follows it in %d s or at a restart, and rows expire accordingly"
                .formatted(
                    Math.round(aheadMs / 1000.0),
                    (current.sinceMs() + probationMs - monotonicMs()) / 1000));
  }

  /// Returns the size of the step that is on probation, or 0.
  public long aheadMs() {
    long steadyMs = wallMs();
    return step == null ? 0 : source.wallMs() - steadyMs;
  }
}
