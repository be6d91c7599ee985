package io.elanus.engine.index.vector.sparse;

import io.elanus.base.memory.PagedMemory;
import io.elanus.engine.index.vector.SparseParams;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import java.util.function.IntToLongFunction;

/// The postings lists of a sparse column, in native or mapped memory.
///
/// | section | content |
/// | --- | --- |
/// | `terms` | the distinct terms as int32, in ascending unsigned order |
/// | `starts` | terms + 1 int32; term `i` has the postings `[starts[i], starts[i + 1])` |
/// | `rows` | the row of each posting as int32, ascending within a term |
/// | `values` | the value of each posting as float32 |
/// | `skipStarts` | terms + 1 int32: the offset of each term's skip data, in units of 4 bytes |
/// | `skipData` | see below |
/// | `lengths` | the document length of each row as float32 |
///
/// A term's skip data locates postings by row and bounds their impact. It consists of:
///
/// - The bound of the whole list: the maximum value and the minimum document length, as two
///   float32.
/// - With more than [#BLOCK_POSTINGS] postings, an entry for each block of `2^blockShift` rows: the
///   first posting at or after the block as int32, and the bound of the block.
/// - If also at least one in [#MAX_ROWS_PER_POSTING] rows has the term, a bitmap of the rows in
///   int64 words.
///
/// Unless the metric is BM25, `lengths` is empty and the lengths in the bounds are 0.
///
/// Immutable.
final class SparsePostings {
  static final int SECTION_COUNT = 7;
  static final int BOUND_BYTES = 8;
  static final int BLOCK_BYTES = 4 + BOUND_BYTES;

  /// An evenly distributed term has between half this many and this many postings per block.
  static final int BLOCK_POSTINGS = 64;

  /// Ensures that a bitmap is no larger than the postings that it indexes.
  static final int MAX_ROWS_PER_POSTING = 64;

  final PagedMemory[] sections;
  final int termCount;
  private final int rowCount;
  private final long terms;
  private final long starts;
  private final long rows;
  private final long values;
  private final long skipStarts;
  private final long skipData;
  private final long lengths;
  private final PagedMemory rowPages;
  private final PagedMemory valuePages;
  private final PagedMemory skipPages;

  /// Creates the postings from their sections, in the order of the table above.
  SparsePostings(PagedMemory[] sections, int rowCount) {
    this.rowCount = rowCount;
    this.sections = sections;
    termCount = (int) (sections[0].unverified().byteSize() / 4);
    terms = NativeMemory.addressOf(sections[0].unverified());
    starts = NativeMemory.addressOf(sections[1].unverified());
    rows = NativeMemory.addressOf(sections[2].unverified());
    values = NativeMemory.addressOf(sections[3].unverified());
    skipStarts = NativeMemory.addressOf(sections[4].unverified());
    skipData = NativeMemory.addressOf(sections[5].unverified());
    lengths = NativeMemory.addressOf(sections[6].unverified());
    rowPages = sections[2];
    valuePages = sections[3];
    skipPages = sections[5];
  }

  /// Returns whether a section is used term by term, after [#load]. The others must be verified.
  static boolean isPaged(int section) {
    return section == 2 || section == 3 || section == 5;
  }

  /// Returns the number of blocks of a term that occurs in `postings` out of `rows` rows.
  static int blockCount(int postings, int rows) {
    return postings > BLOCK_POSTINGS ? ((rows - 1) >> blockShift(postings, rows)) + 1 : 0;
  }

  /// Returns the base-2 logarithm of a term's block size, which is at least 64 rows.
  static int blockShift(int postings, int rows) {
    return Long.SIZE - 1 - Long.numberOfLeadingZeros((long) BLOCK_POSTINGS * rows / postings);
  }

  /// Returns the number of words in a term's bitmap, or 0 if it has none.
  static int bitmapWords(int postings, int rows) {
    boolean isDense = postings > BLOCK_POSTINGS && (long) postings * MAX_ROWS_PER_POSTING >= rows;
    return isDense ? (rows + Long.SIZE - 1) / Long.SIZE : 0;
  }

  int postingCount() {
    return (int) (sections[2].unverified().byteSize() / 4);
  }

  /// Returns the length of all skip data in units of 4 bytes.
  int skipDataLength() {
    return (int) (sections[5].unverified().byteSize() / 4);
  }

  /// Returns the ordinal of a term, or -1 if no row contains it.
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

  /// Reads the skip data, the rows and the values of the first `count` of `ordinals`, in one batch
  /// each.
  void load(int[] ordinals, int count) {
    skipPages.loadRanges(count, i -> skipOffset(ordinals[i]), i -> skipOffset(ordinals[i] + 1));
    IntToLongFunction from = i -> 4L * start(ordinals[i]);
    IntToLongFunction to = i -> 4L * start(ordinals[i] + 1);
    rowPages.loadRanges(count, from, to);
    valuePages.loadRanges(count, from, to);
  }

  private long skipOffset(int ordinal) {
    return 4L * NativeMemory.indexAt(skipStarts + 4L * ordinal, skipDataLength() + 1);
  }

  int start(int ordinal) {
    return NativeMemory.indexAt(starts + 4L * ordinal, postingCount() + 1);
  }

  /// Returns the number of postings of a term.
  int countOf(int ordinal) {
    return start(ordinal + 1) - start(ordinal);
  }

  int rowAt(int posting) {
    return NativeMemory.indexAt(rows + 4L * posting, rowCount);
  }

  float valueAt(int posting) {
    return NativeMemory.floatAt(values + 4L * posting);
  }

  /// Returns the document length of a row; 0 unless the metric is BM25.
  float lengthOf(int row) {
    return sections[6].unverified().byteSize() == 0 ? 0 : NativeMemory.floatAt(lengths + 4L * row);
  }

  /// Returns the score of a posting for a query weight of 1.
  double impact(int posting, SparseParams params) {
    float value = valueAt(posting);
    return params.isBm25()
        ? params.impact(value, NativeMemory.floatAt(lengths + 4L * rowAt(posting)))
        : value;
  }

  /// Returns the address of a term's skip data.
  long skipDataAddress(int ordinal) {
    return skipData + skipOffset(ordinal);
  }

  /// Returns the maximum impact that the bound at `address` allows.
  static double bound(long address, SparseParams params) {
    return params.impact(NativeMemory.floatAt(address), NativeMemory.floatAt(address + 4));
  }

  long sizeBytes() {
    long total = 0;
    for (PagedMemory section : sections) {
      total += section.unverified().byteSize();
    }
    return total;
  }
}
