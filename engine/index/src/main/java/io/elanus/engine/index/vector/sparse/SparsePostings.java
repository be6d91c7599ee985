package io.elanus.engine.index.vector.sparse;

import io.elanus.engine.index.vector.SparseParams;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import java.lang.foreign.MemorySegment;

/// The entries of sparse rows, term by term, in native or mapped memory.
///
/// | part | content |
/// | --- | --- |
/// | `terms` | the indices that occur, int32, rising as unsigned numbers |
/// | `starts` | terms + 1 int32: term `i` has the postings `starts[i] .. starts[i + 1]` |
/// | `rows` | a posting's row, int32, rising within a term |
/// | `values` | a posting's value, float32 |
/// | `guideStarts` | terms + 1 int32: where a term's guide begins, in units of 4 bytes |
/// | `guides` | see below |
/// | `lengths` | the length of each row, float32 |
///
/// A guide tells without a search where a row's posting is, and what it can be worth at most:
///
/// 1. a bound of all postings of the term: the largest value and the smallest length of their rows,
///    2 float32;
/// 2. if there are more than [#BLOCK_POSTINGS], cells of [#blockShift] rows each: the number of the
///    first posting of this cell or of a later one, int32, and the bound of the cell's own;
/// 3. if one row in [#MAX_ROWS_PER_POSTING] or more has the term, a bit per row, in int64.
///
/// Lengths are 0, and the last part is empty, unless the metric is BM25: nothing else asks for
/// them.
///
/// Immutable.
final class SparsePostings {
  static final int SECTION_COUNT = 7;
  static final int BOUND_BYTES = 8;
  static final int BLOCK_BYTES = 4 + BOUND_BYTES;

  /// A cell has between this and half of it, where a term's rows are spread evenly.
  static final int BLOCK_POSTINGS = 64;

  /// Bits take no more memory than the postings.
  static final int MAX_ROWS_PER_POSTING = 64;

  final MemorySegment[] sections;
  final int termCount;
  private final long terms;
  private final long starts;
  private final long rows;
  private final long values;
  private final long skipStarts;
  private final long skipData;
  private final long lengths;

  /// `sections` are those of the table, in its order.
  SparsePostings(MemorySegment[] sections) {
    this.sections = sections;
    termCount = (int) (sections[0].byteSize() / 4);
    terms = sections[0].address();
    starts = sections[1].address();
    rows = sections[2].address();
    values = sections[3].address();
    skipStarts = sections[4].address();
    skipData = sections[5].address();
    lengths = sections[6].address();
  }

  /// Cells in the guide of a term that has `postings` of `rows` rows.
  static int blockCount(int postings, int rows) {
    return postings > BLOCK_POSTINGS ? ((rows - 1) >> blockShift(postings, rows)) + 1 : 0;
  }

  /// The cells of such a term have 2^shift rows each, at least 64.
  static int blockShift(int postings, int rows) {
    return Long.SIZE - 1 - Long.numberOfLeadingZeros((long) BLOCK_POSTINGS * rows / postings);
  }

  /// How many int64 of bits there are in the guide.
  static int bitmapWords(int postings, int rows) {
    boolean isDense = postings > BLOCK_POSTINGS && (long) postings * MAX_ROWS_PER_POSTING >= rows;
    return isDense ? (rows + Long.SIZE - 1) / Long.SIZE : 0;
  }

  int postingCount() {
    return (int) (sections[2].byteSize() / 4);
  }

  /// Of all guides, in units of 4 bytes.
  int skipDataLength() {
    return (int) (sections[5].byteSize() / 4);
  }

  /// The number of a term, or -1.
  int ordinalOf(int term) {
    int low = 0;
    int high = termCount - 1;
    while (low <= high) {
      int middle = (low + high) >>> 1;
      int order = Integer.compareUnsigned(NativeMemory.intAt(terms + 4L * middle), term);
      if (order == 0) {
        return middle;
      }
      if (order < 0) {
        low = middle + 1;
      } else {
        high = middle - 1;
      }
    }
    return -1;
  }

  int start(int ordinal) {
    return NativeMemory.intAt(starts + 4L * ordinal);
  }

  int rowAt(int posting) {
    return NativeMemory.intAt(rows + 4L * posting);
  }

  float valueAt(int posting) {
    return NativeMemory.floatAt(values + 4L * posting);
  }

  /// The length of a row; 0 unless the metric is BM25.
  float lengthOf(int row) {
    return sections[6].byteSize() == 0 ? 0 : NativeMemory.floatAt(lengths + 4L * row);
  }

  /// What a posting is worth to a query of weight 1.
  double impact(int posting, SparseParams params) {
    float value = valueAt(posting);
    return params.isBm25()
        ? params.impact(value, NativeMemory.floatAt(lengths + 4L * rowAt(posting)))
        : value;
  }

  /// Address of a term's guide.
  long skipDataAddress(int ordinal) {
    return skipData + 4L * NativeMemory.intAt(skipStarts + 4L * ordinal);
  }

  /// What no posting that the bound at an address is for exceeds.
  static double bound(long address, SparseParams params) {
    return params.impact(NativeMemory.floatAt(address), NativeMemory.floatAt(address + 4));
  }

  long sizeBytes() {
    long total = 0;
    for (MemorySegment section : sections) {
      total += section.byteSize();
    }
    return total;
  }
}
