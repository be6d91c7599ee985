package io.elanus.engine.expr.eval;

/// Operations on half-open ranges `[from, to)` of a `long[]` bit set.
///
/// Thread-safe.
final class BitRanges {
  private BitRanges() {}

  /// Returns the bits of word `w` that are within the range. Java takes shift distances modulo 64,
  /// so shifting by `-to` drops the bits from `to` on.
  private static long mask(int w, int from, int to) {
    long mask = -1L;
    if (w == from >> 6) {
      mask &= -1L << from;
    }
    if (w == (to - 1) >> 6) {
      mask &= -1L >>> -to;
    }
    return mask;
  }

  static void set(long[] bits, int from, int to) {
    for (int w = from >> 6; from < to && w <= (to - 1) >> 6; w++) {
      bits[w] |= mask(w, from, to);
    }
  }

  /// Intersects `count` bits of `bits`, starting at `offset`, with the first `count` bits of
  /// `other`.
  static void and(long[] bits, int offset, long[] other, int count) {
    for (int i = 0; i < count; i += 64) {
      // Unless `offset` is aligned, a word of `other` overlaps the words w and w + 1 of `bits`.
      int to = offset + Math.min(count, i + 64);
      int w = (offset + i) >> 6;
      int shift = (offset + i) & 63;
      bits[w] &= other[i >> 6] << shift | ~mask(w, offset + i, to);
      if (w != (to - 1) >> 6) {
        bits[w + 1] &= other[i >> 6] >>> -shift | ~mask(w + 1, offset + i, to);
      }
    }
  }

  static int count(long[] bits, int from, int to) {
    int count = 0;
    for (int w = from >> 6; from < to && w <= (to - 1) >> 6; w++) {
      count += Long.bitCount(bits[w] & mask(w, from, to));
    }
    return count;
  }
}
