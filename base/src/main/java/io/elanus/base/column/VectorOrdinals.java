package io.elanus.base.column;

import static io.elanus.base.bytes.LittleEndian.INT;
import static io.elanus.base.bytes.LittleEndian.LONG;

import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;

/// Maps between the rows of a nullable vector column and the ordinals of its vectors. Null vectors
/// take no space, so a row's ordinal is the number of non-null rows before it. This is a
/// rank/select index over the validity bitmap.
///
/// Thread-safe, provided that the validity bits of the covered rows do not change. Later bits are
/// ignored.
public final class VectorOrdinals {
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

  /// Wraps a precomputed rank table.
  ///
  /// @param validity one bit per row, as in [Column]
  /// @param ranks `rows / 64 + 1` int32 values; entry `i` counts the non-null rows before row `64 *
  ///   i`
  public static VectorOrdinals of(MemorySegment validity, MemorySegment ranks, int rows) {
    return new VectorOrdinals(validity, ranks, rows);
  }

  /// Builds the rank table from a validity bitmap.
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

  /// Returns the validity bits of the 64 rows from `64 * word` on, with the bits beyond `rows`
  /// cleared.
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

  /// Returns the number of non-null vectors.
  public int count() {
    return count;
  }

  /// Returns the number of vectors before `row`, which is its ordinal unless the row is null. Takes
  /// constant time.
  public int ordinalOf(int row) {
    int word = row >> 6;
    // Java shifts a long by the distance modulo 64, which is the row's bit within its word.
    long earlier = word(validity, word, rows) & ((1L << row) - 1);
    return ranks.get(INT, 4L * word) + Long.bitCount(earlier);
  }

  /// Returns the row of the vector with this ordinal. Takes logarithmic time.
  public int rowAt(int ordinal) {
    // Find the last word with at most `ordinal` vectors before it, then the bit within that word.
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
      bits &= bits - 1; // Clears the lowest set bit.
    }
    return (low << 6) + Long.numberOfTrailingZeros(bits);
  }

  /// Converts a bit set of rows to a bit set of ordinals, dropping null rows.
  ///
  /// @param firstWord the index in `words` of the word that holds this column's row 0
  public long[] toOrdinalBits(long[] words, int firstWord) {
    long[] ordinals = new long[(count + 63) >> 6];
    int ordinal = 0;
    for (int word = 0; (word << 6) < rows; word++) {
      long present = word(validity, word, rows);
      // Pack the bits of the non-null rows; they may straddle two words of the result.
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
