package io.elanus.testkit;

import io.elanus.base.time.Clock;
import java.time.Duration;

/// A [Clock] that only the test advances.
///
/// Thread-safe: guarded by `this`.
public final class ManualClock implements Clock {
  /// The default start time, 2026-01-01T00:00:00Z.
  public static final long START_WALL_MS = 1_767_225_600_000L;

  private long wallMs;
  private long nanos;

  /// The elapsed fraction of a millisecond that `wallMs` does not include yet.
  private long nanosInMs;

  public ManualClock() {
    this(START_WALL_MS);
  }

  public ManualClock(long wallMs) {
    this.wallMs = wallMs;
  }

  @Override
  public synchronized long wallMs() {
    return wallMs;
  }

  @Override
  public synchronized long nanoTime() {
    return nanos;
  }

  /// Advances both the wall clock and the monotonic clock.
  public synchronized void advance(Duration by) {
    long step = by.toNanos();
    if (step < 0) {
      throw new IllegalArgumentException("time cannot go back: " + by);
    }
    nanos += step;
    nanosInMs += step;
    wallMs += nanosInMs / 1_000_000;
    nanosInMs %= 1_000_000;
  }

  /// Sets the wall clock, possibly backward, without affecting the monotonic clock.
  public synchronized void setWallMs(long newWallMs) {
    wallMs = newWallMs;
  }
}
