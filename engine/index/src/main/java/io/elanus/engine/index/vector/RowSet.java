package io.elanus.engine.index.vector;

import io.elanus.base.error.Invariant;
import java.util.Arrays;

/// A bit set of the rows that a search may return, like Lucene's `acceptDocs`. Row `i` is bit `i &
/// 63` of word `i >> 6`. The creator excludes deleted and invisible rows.
///
/// Immutable, provided that the backing array is not modified.
public final class RowSet {
  private final long[] words;
  private final int rows;
  private final int cardinality;

  private RowSet(long[] words, int rows, int cardinality) {
    this.words = words;
    this.rows = rows;
    this.cardinality = cardinality;
  }

  /// Wraps `words` without copying. Bits at or beyond `rows` must be 0.
  public static RowSet of(long[] words, int rows) {
    Invariant.check(words.length >= (rows + 63) >> 6, "%d words for %d rows", words.length, rows);
    Invariant.check(hasNoBitsFrom(words, rows), "bits are set beyond the row count %d", rows);
    int cardinality = 0;
    for (long word : words) {
      cardinality += Long.bitCount(word);
    }
    return new RowSet(words, rows, cardinality);
  }

  /// Guards against a stray bit, which would make a search read past the end of the vectors.
  private static boolean hasNoBitsFrom(long[] words, int rows) {
    int last = rows >> 6;
    for (int i = last + 1; i < words.length; i++) {
      if (words[i] != 0) {
        return false;
      }
    }
    return last >= words.length || words[last] >>> (rows & 63) == 0;
  }

  /// Returns a new set that contains the rows `[0, rows)`.
  public static RowSet all(int rows) {
    long[] words = new long[(rows + 63) >> 6];
    Arrays.fill(words, -1L);
    if ((rows & 63) != 0) {
      words[words.length - 1] = (1L << (rows & 63)) - 1;
    }
    return new RowSet(words, rows, rows);
  }

  public boolean contains(int row) {
    return (words[row >> 6] >>> row & 1) != 0;
  }

  /// Returns the number of rows in the set.
  public int cardinality() {
    return cardinality;
  }

  /// Returns the number of rows of the set in `[from, from + length)`; `from` is a multiple of 64.
  public int count(int from, int length) {
    if (from == 0 && length >= rows) {
      return cardinality;
    }
    int count = 0;
    for (int i = 0; i < length; i += Long.SIZE) {
      long word = words[(from + i) >> 6];
      count += Long.bitCount(length - i >= Long.SIZE ? word : word & (1L << length) - 1);
    }
    return count;
  }

  /// Returns the length of the bit set, which is the row count of the segment.
  public int rows() {
    return rows;
  }

  public boolean isFull() {
    return cardinality == rows;
  }

  /// Returns the backing array, which must not be modified while the set is in use.
  public long[] words() {
    return words;
  }
}
