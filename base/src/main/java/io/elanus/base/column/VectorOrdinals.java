package io.elanus.base.column;

import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteOrder;

/// Where the vectors of a column with gaps lie. A row without a vector takes no room, so the vector
/// of row `r` is at the place that counts the vectors before it.
///
/// Thread-safe: as the memory behind it, of which only the bits of its rows are read.
public final class VectorOrdinals {
  private static final ValueLayout.OfInt INT =
      ValueLayout.JAVA_INT_UNALIGNED.withOrder(ByteOrder.LITTLE_ENDIAN);
  private static final ValueLayout.OfLong LONG =
      ValueLayout.JAVA_LONG_UNALIGNED.withOrder(ByteOrder.LITTLE_ENDIAN);

  private final MemorySegment validity;
  private final MemorySegment ranks;
  private final int rows;
  private final int count;

  private VectorOrdinals(MemorySegment validity, MemorySegment ranks, int rows) {
    this.validity = validity;
    this.ranks = ranks;
    this.rows = rows;
    this.count = ordinalOf(rows);
  }

  /// `validity` has a bit a row, as a [Column] has; `ranks` an int32 for every 64 rows and one more
  /// behind a last full 64: how many vectors lie before them.
  public static VectorOrdinals of(MemorySegment validity, MemorySegment ranks, int rows) {
    return new VectorOrdinals(validity, ranks, rows);
  }

  /// The same with the numbers counted now.
  public static VectorOrdinals of(MemorySegment validity, int rows) {
    byte[] counts = new byte[4 * ((rows >> 6) + 1)];
    MemorySegment ranks = MemorySegment.ofArray(counts);
    int total = 0;
    for (int word = 0; word <= (rows >> 6); word++) {
      ranks.set(INT, 4L * word, total);
      total += Long.bitCount(word(validity, word, rows));
    }
    return new VectorOrdinals(validity, ranks, rows);
  }

  private static long word(MemorySegment validity, int word, int rows) {
    int bits = Math.min(64, rows - (word << 6));
    if (bits <= 0) {
      return 0;
    }
    long from = 8L * word;
    long value = 0;
    if (from + 8 <= validity.byteSize()) {
      value = validity.get(LONG, from);
    } else {
      for (int i = 0; 8 * i < bits; i++) {
        value |= (validity.get(ValueLayout.JAVA_BYTE, from + i) & 0xFFL) << (8 * i);
      }
    }
    return bits == 64 ? value : value & ((1L << bits) - 1);
  }

  /// How many vectors there are.
  public int count() {
    return count;
  }

  /// How many vectors lie before a row: the place of its own, if it has one.
  public int ordinalOf(int row) {
    int word = row >> 6;
    long earlier = word(validity, word, rows) & ((1L << row) - 1);
    return ranks.get(INT, 4L * word) + Long.bitCount(earlier);
  }

  /// The row whose vector is at a place.
  public int rowAt(int ordinal) {
    int low = 0;
    int high = (rows - 1) >> 6;
    while (low < high) {
      int middle = (low + high + 1) >>> 1;
      if (ranks.get(INT, 4L * middle) <= ordinal) {
        low = middle;
      } else {
        high = middle - 1;
      }
    }
    long bits = word(validity, low, rows);
    for (int skip = ordinal - ranks.get(INT, 4L * low); skip > 0; skip--) {
      bits &= bits - 1;
    }
    return (low << 6) + Long.numberOfTrailingZeros(bits);
  }

  /// A set of rows, of which the column's start at word `firstWord`, as a set of places: rows
  /// without a vector fall out.
  public long[] toOrdinalBits(long[] words, int firstWord) {
    long[] ordinals = new long[(count + 63) >> 6];
    int ordinal = 0;
    for (int word = 0; (word << 6) < rows; word++) {
      long present = word(validity, word, rows);
      long selected = Long.compress(words[firstWord + word], present);
      int shift = ordinal & 63;
      if (selected != 0) {
        ordinals[ordinal >> 6] |= selected << shift;
        if (shift > 0 && selected >>> (64 - shift) != 0) {
          ordinals[(ordinal >> 6) + 1] |= selected >>> (64 - shift);
        }
      }
      ordinal += Long.bitCount(present);
    }
    return ordinals;
  }
}
