package io.elanus.engine.index.vector.sparse;

import io.elanus.engine.index.vector.SparseParams;
import io.elanus.engine.index.vector.kernel.NativeMemory;

/// A cursor over the postings of one query term, which advances one window of rows at a time.
///
/// A *posting* is an index into the arrays of [SparsePostings]. A block entry holds the block's
/// first posting as int32, followed at offset 4 by its score bound.
///
/// Not thread-safe.
final class PostingsCursor extends ScoreCursor {
  /// The term's document frequency in the segment.
  final int count;

  /// An upper bound on the term's score in any row.
  final double maxScore;

  private final SparsePostings postings;
  private final SparseParams scoring;
  private final int rows;
  private final double weight;
  private final int end;

  /// The addresses of the block entries and of the bitmap; 0 if absent.
  private final long blocks;

  private final long bitmap;

  /// The base-2 logarithm of the number of rows per block.
  private final int shift;

  private int nextPosting;

  /// Creates a cursor for the term with this ordinal, in a segment of `rows` rows.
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

  /// Returns the row of the `i`-th of `samples` evenly spaced postings. The rows are distinct
  /// unless there are more samples than postings.
  int sampledRow(int i, int samples) {
    return postings.rowAt(end - count + (int) ((long) count * i / samples));
  }

  @Override
  void advanceToWindow(int base, int window) {
    int posting =
        blocks == 0
            ? nextPosting
            : Math.max(nextPosting, NativeMemory.indexAt(blockOf(base), end + 1));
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

  @Override
  int addTo(double[] sums, int[] touched, int count, int base, double minScore) {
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

  /// Returns whether a row of the current window may have the term with at least this score.
  boolean mayReach(double minScore) {
    return windowMaxScore > 0 && windowMaxScore >= minScore;
  }

  /// Offers the term's scores of at least `minScore` in the current window, which starts at `base`.
  void offerTo(WindowMaxima maxima, int base, double minScore) {
    for (; nextPosting < end; nextPosting++) {
      int offset = postings.rowAt(nextPosting) - base;
      if (offset >= maxima.scores.length) {
        break;
      }
      double score = weight * postings.impact(nextPosting, scoring);
      if (score >= minScore) {
        maxima.offer(offset, score);
      }
    }
  }

  @Override
  int addToCandidates(int[] candidates, double[] sums, int count, double minSum, double minScore) {
    int remaining = bitmap == 0 ? count : prune(candidates, sums, count, minSum);
    int kept = 0;
    for (int i = 0; i < remaining; i++) {
      int row = candidates[i];
      double sum = sums[i] + score(row);
      candidates[kept] = row;
      sums[kept] = sum;
      kept += sum >= minSum ? 1 : 0;
    }
    return kept;
  }

  /// Uses the bitmap to drop candidates that cannot reach `minSum`.
  private int prune(int[] candidates, double[] sums, int count, double minSum) {
    double bound = windowMaxScore;
    int kept = 0;
    for (int i = 0; i < count; i++) {
      int row = candidates[i];
      double sum = sums[i];
      candidates[kept] = row;
      sums[kept] = sum;
      kept += sum + bound * bitAt(row) >= minSum ? 1 : 0;
    }
    return kept;
  }

  /// Returns 1 if the row contains the term, otherwise 0. Requires the bitmap.
  private long bitAt(int row) {
    return word(row >> 6) >>> row & 1;
  }

  private long word(int ordinal) {
    return NativeMemory.longAt(bitmap + 8L * ordinal);
  }

  /// Returns the term's score in a row of the current or a later window.
  double score(int row) {
    int posting = bitmap == 0 ? search(row) : rank(row);
    return posting < 0 ? 0 : weight * postings.impact(posting, scoring);
  }

  /// Returns the posting of `row`, or -1 if there is none, by scanning the postings.
  private int search(int row) {
    int posting = blocks == 0 ? nextPosting : NativeMemory.indexAt(blockOf(row), end + 1);
    while (posting < end && postings.rowAt(posting) < row) {
      posting++;
    }
    return posting < end && postings.rowAt(posting) == row ? posting : -1;
  }

  /// Returns the posting of `row`, or -1 if there is none. It adds the bits that precede the row
  /// within its block to the block's first posting.
  private int rank(int row) {
    if (bitAt(row) == 0) {
      return -1;
    }
    int posting = NativeMemory.indexAt(blockOf(row), end + 1);
    int last = row >> 6;
    // Starts at the bitmap word of the block's first row.
    for (int word = row >> shift << shift >> 6; word < last; word++) {
      posting += Long.bitCount(word(word));
    }
    return posting + Long.bitCount(word(last) & ((1L << row) - 1));
  }
}
