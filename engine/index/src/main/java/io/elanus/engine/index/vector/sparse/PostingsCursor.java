package io.elanus.engine.index.vector.sparse;

import io.elanus.engine.index.vector.SparseParams;
import io.elanus.engine.index.vector.kernel.NativeMemory;

/// A term of a query in the postings of a segment, which is read window by window.
///
/// Confined to the caller.
final class PostingsCursor {
  /// How many rows have the term.
  final int count;

  /// The most that it adds to any row.
  final double maxScore;

  /// The most that it adds to a row of the window.
  double windowMaxScore;

  private final SparsePostings postings;
  private final SparseParams scoring;
  private final int rows;
  private final double weight;
  private final int end;

  /// Addresses of the guide's parts; 0 when it doesn't have them.
  private final long blocks;

  private final long bitmap;
  private final int shift;

  /// The next posting.
  private int nextPosting;

  /// `ordinal` is the term's in the postings of `rows` rows.
  PostingsCursor(
      SparsePostings postings, int ordinal, int rows, float weight, SparseParams scoring) {
    this.postings = postings;
    this.scoring = scoring;
    this.rows = rows;
    this.weight = weight;
    nextPosting = postings.start(ordinal);
    end = postings.start(ordinal + 1);
    count = end - nextPosting;
    long skipData = postings.skipDataAddress(ordinal);
    maxScore = weight * SparsePostings.bound(skipData, scoring);
    int blockCount = SparsePostings.blockCount(count, rows);
    blocks = blockCount == 0 ? 0 : skipData + SparsePostings.BOUND_BYTES;
    shift = blockCount == 0 ? 0 : SparsePostings.blockShift(count, rows);
    bitmap =
        SparsePostings.bitmapWords(count, rows) == 0
            ? 0
            : blocks + (long) SparsePostings.BLOCK_BYTES * blockCount;
  }

  private long blockOf(int row) {
    return blocks + (long) SparsePostings.BLOCK_BYTES * (row >> shift);
  }

  /// The row of sample `i` of `samples`, which are spread over the term's postings. No two are the
  /// same unless there are more samples than postings.
  int sampledRow(int i, int samples) {
    return postings.rowAt(end - count + (int) ((long) count * i / samples));
  }

  /// Moves to the window of the rows from `base` on, which lies behind the last one, and sets the
  /// bound.
  void advanceToWindow(int base, int window) {
    int posting =
        blocks == 0 ? nextPosting : Math.max(nextPosting, NativeMemory.intAt(blockOf(base)));
    while (posting < end && postings.rowAt(posting) < base) {
      posting++;
    }
    nextPosting = posting;
    boolean isInWindow = posting < end && postings.rowAt(posting) < base + window;
    windowMaxScore = isInWindow ? maxScoreIn(base, Math.min(base + window, rows) - 1) : 0;
  }

  private double maxScoreIn(int first, int last) {
    if (blocks == 0) {
      return maxScore;
    }
    double max = 0;
    long lastBlock = blockOf(last);
    for (long block = blockOf(first); block <= lastBlock; block += SparsePostings.BLOCK_BYTES) {
      max = Math.max(max, weight * SparsePostings.bound(block + 4, scoring));
      if (max >= maxScore) {
        return maxScore;
      }
    }
    return max;
  }

  /// Adds the term's shares to the `sums` of a window's rows, and the rows whose sums were 0 to the
  /// `touched` ones, of which there are `count`. Answers how many there are then.
  int addTo(double[] sums, int[] touched, int count, int base) {
    int posting = nextPosting;
    int touchedCount = count;
    while (posting < end) {
      int row = postings.rowAt(posting) - base;
      if (row >= sums.length) {
        break;
      }
      double before = sums[row];
      double sum = before + weight * postings.impact(posting, scoring);
      touched[touchedCount] = row;
      touchedCount += before == 0 && sum > 0 ? 1 : 0;
      sums[row] = sum;
      posting++;
    }
    nextPosting = posting;
    return touchedCount;
  }

  /// True when it is known without a look at the postings whether a row has the term.
  boolean hasBitmap() {
    return bitmap != 0;
  }

  /// 1 when a row has the term, else 0; only for dense ones.
  long bitAt(int row) {
    return word(row >> 6) >>> row & 1;
  }

  private long word(int ordinal) {
    return NativeMemory.longAt(bitmap + 8L * ordinal);
  }

  /// What the term adds to a row of the window or of a later one.
  double score(int row) {
    int posting = bitmap == 0 ? search(row) : rank(row);
    return posting < 0 ? 0 : weight * postings.impact(posting, scoring);
  }

  private int search(int row) {
    int posting = blocks == 0 ? nextPosting : NativeMemory.intAt(blockOf(row));
    while (posting < end && postings.rowAt(posting) < row) {
      posting++;
    }
    return posting < end && postings.rowAt(posting) == row ? posting : -1;
  }

  private int rank(int row) {
    if (bitAt(row) == 0) {
      return -1;
    }
    int posting = NativeMemory.intAt(blockOf(row));
    int last = row >> 6;
    for (int word = row >> shift << shift >> 6; word < last; word++) {
      posting += Long.bitCount(word(word));
    }
    return posting + Long.bitCount(word(last) & ((1L << row) - 1));
  }
}
