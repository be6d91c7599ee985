package io.elanus.base.time;

/// A hybrid timestamp from the timestamp oracle. It defines the order of events and only
/// approximates the time of day (rule T-04).
///
/// @param value epoch milliseconds in the high 46 bits and a logical counter in the low 18 bits
///   (rule T-01), compared as an unsigned number
public record HybridTs(long value) implements Comparable<HybridTs> {
  /// The width of the logical counter.
  public static final int LOGICAL_BITS = 18;

  public static final long LOGICAL_MASK = (1L << LOGICAL_BITS) - 1;
  public static final HybridTs ZERO = new HybridTs(0);

  /// The highest timestamp: all bits are set, and the comparison is unsigned.
  public static final HybridTs MAX = new HybridTs(-1L);

  /// Combines epoch milliseconds with the low 18 bits of `logical`.
  public static HybridTs of(long physicalMs, long logical) {
    return new HybridTs((physicalMs << LOGICAL_BITS) | (logical & LOGICAL_MASK));
  }

  public long physicalMs() {
    return value >>> LOGICAL_BITS;
  }

  public long logical() {
    return value & LOGICAL_MASK;
  }

  /// Subtracts `ms` from the physical part, stopping at zero.
  public HybridTs minusMs(long ms) {
    return of(Math.max(0, physicalMs() - ms), logical());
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
