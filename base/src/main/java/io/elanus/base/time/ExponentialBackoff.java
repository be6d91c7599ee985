package io.elanus.base.time;

import io.elanus.base.random.Rng;
import java.time.Duration;

/// Computes retry delays that double up to a maximum. The caller counts the attempts and schedules
/// them on [Timers], so retries also work under a simulated clock.
///
/// @param initial the delay before the first retry
/// @param max the upper bound of every delay
public record ExponentialBackoff(Duration initial, Duration max) {
  /// Bounds the exponent so that the multiplication cannot overflow.
  private static final int MAX_DOUBLINGS = 20;

  private static final double JITTER = 0.25;

  /// Returns `min(initial * 2^retries, max)`.
  ///
  /// @param retries the number of retries already made; clamped to `[0, 20]`
  public Duration delay(int retries) {
    Duration delay = initial.multipliedBy(1L << Math.clamp(retries, 0, MAX_DOUBLINGS));
    return delay.compareTo(max) > 0 ? max : delay;
  }

  /// Returns the delay after `failures` consecutive failures, which is `initial` for 0 and 1.
  public Duration delayAfterFailures(int failures) {
    return delay(failures - 1);
  }

  /// Returns [#delay] reduced by a random amount of up to 25%, so that concurrent retries spread
  /// out. Draws exactly one `double` from `rng`.
  public Duration jitteredDelay(int retries, Rng rng) {
    long nanos = delay(retries).toNanos();
    return Duration.ofNanos(nanos - (long) (nanos * JITTER * rng.nextDouble()));
  }
}
