package io.elanus.base.time;

/// A hybrid timestamp from the timestamp oracle. It defines the order of events and only
/// approximates the time of day (rule T-04).
///
/// The format is Milvus's: epoch milliseconds in the high 46 bits and a logical counter in the low
/// 18 bits (rule T-01).
///
/// The exception is an operator's reset of timestamps that a wrong clock has moved ahead (rule
/// T-08). Each reset increments the *era* in the top four bits, which are otherwise zero, so the
/// time can go back while the order is kept. [#physicalMs] omits the era.
///
/// @param value the encoded timestamp, compared as an unsigned number
public record HybridTs(long value) implements Comparable<HybridTs> {
  /// The width of the logical counter.
  public static final int LOGICAL_BITS = 18;

  public static final long LOGICAL_MASK = (1L << LOGICAL_BITS) - 1;
  private static final int ERA_SHIFT = 60;

  /// The last era whose timestamps are positive as signed numbers, which is how clients see them.
  public static final int MAX_ERA = 7;

  /// Timestamps that are further ahead of the clock show that it is or was wrong.
  public static final long MAX_LEAD_MS = 60_000;

  public static final HybridTs ZERO = new HybridTs(0);

  /// The highest timestamp: all bits are set, and the comparison is unsigned.
  public static final HybridTs MAX = new HybridTs(-1L);

  /// Combines epoch milliseconds with the low 18 bits of `logical`.
  public static HybridTs of(long physicalMs, long logical) {
    return new HybridTs((physicalMs << LOGICAL_BITS) | (logical & LOGICAL_MASK));
  }

  /// Returns the time of day in epoch milliseconds.
  public long physicalMs() {
    return (value & ((1L << ERA_SHIFT) - 1)) >>> LOGICAL_BITS;
  }

  /// Returns milliseconds for measuring intervals, in which an earlier era is long ago.
  public long monotonicMs() {
    return value >>> LOGICAL_BITS;
  }

  public int era() {
    return (int) (value >>> ERA_SHIFT);
  }

  public HybridTs nextEra() {
    return plus(1L << ERA_SHIFT);
  }

  /// Returns the first timestamp of the epoch millisecond `physicalMs` in the same era.
  public HybridTs atMs(long physicalMs) {
    return new HybridTs(((long) era() << ERA_SHIFT) + (physicalMs << LOGICAL_BITS));
  }

  public long logical() {
    return value & LOGICAL_MASK;
  }

  /// Subtracts `ms` from the physical part, stopping at zero.
  public HybridTs minusMs(long ms) {
    return atMs(Math.max(0, physicalMs() - ms)).plus(logical());
  }

  /// Adds `ticks` to the logical counter, carrying into the physical part.
  public HybridTs plus(long ticks) {
    return new HybridTs(value + ticks);
  }

  public boolean isAfter(HybridTs other) {
    return Long.compareUnsigned(value, other.value) > 0;
  }

  public boolean isAtLeast(HybridTs other) {
    return Long.compareUnsigned(value, other.value) >= 0;
  }

  public static HybridTs max(HybridTs a, HybridTs b) {
    return a.isAfter(b) ? a : b;
  }

  public static HybridTs min(HybridTs a, HybridTs b) {
    return a.isAfter(b) ? b : a;
  }

  @Override
  public int compareTo(HybridTs other) {
    return Long.compareUnsigned(value, other.value);
  }

  @Override
  public String toString() {
    return Long.toUnsignedString(value);
  }
}
