package io.elanus.base.time;

import java.time.Duration;

/// The time by which an operation must complete. It is only meaningful within one process.
///
/// @param atNanos a value of [Clock#nanoTime], or `Long.MAX_VALUE` for no deadline
public record Deadline(long atNanos) {
  public static final Deadline NONE = new Deadline(Long.MAX_VALUE);

  /// Returns the deadline `duration` from now, or [#NONE] on overflow.
  public static Deadline after(Clock clock, Duration duration) {
    long now = clock.nanoTime();
    long nanos;
    try {
      nanos = Math.addExact(now, duration.toNanos());
    } catch (ArithmeticException e) {
      return NONE;
    }
    return new Deadline(nanos);
  }

  public boolean isNone() {
    return atNanos == Long.MAX_VALUE;
  }

  public boolean hasPassed(Clock clock) {
    return !isNone() && clock.nanoTime() - atNanos >= 0;
  }

  /// Returns the remaining time: zero if the deadline has passed, about 292 years for [#NONE].
  public Duration remaining(Clock clock) {
    return isNone()
        ? Duration.ofNanos(Long.MAX_VALUE)
        : Duration.ofNanos(Math.max(0, atNanos - clock.nanoTime()));
  }

  /// Returns the earlier of the two deadlines.
  public Deadline earlier(Deadline other) {
    if (isNone()) {
      return other;
    }
    return other.isNone() || atNanos - other.atNanos <= 0 ? this : other;
  }
}
