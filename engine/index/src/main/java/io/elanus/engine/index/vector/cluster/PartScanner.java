package io.elanus.engine.index.vector.cluster;

import io.elanus.engine.index.vector.RowSet;
import io.elanus.engine.index.vector.dense.VectorRows;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import io.elanus.engine.index.vector.kernel.RaBitQKernels;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// One index under one filter: which of its copies and lanes a search reads, and how.
///
/// Not thread-safe.
final class PartScanner {
  private static final int GROUP = RaBitQKernels.GROUP;

  /// A filter that accepts at most one in this many rows is translated to the order of the first
  /// copies, so that lists and groups without an accepted row are skipped. Other filters are
  /// checked only for the few rows whose bounds are competitive.
  private static final int SELECTIVE_RATIO = 8;

  /// The codes of a group take as much memory as one float32 row, and longer to process. If a
  /// filter accepts at most one in this many rows, it is therefore cheaper to score them all.
  private static final int SPARSE_RATIO = GROUP / 2;

  /// The centroid of a smaller list resembles its rows by chance.
  private static final int MIN_TYPICAL_ROWS = 16;

  /// A shared list is typical of a segment that has at least this share of the rows in it that a
  /// random part of the shard would have.
  private static final double MIN_TYPICAL_SHARE = 0.25;

  final ClusteredIndex index;
  private final CodeLists firstCopies;

  /// Null if the index has none, or if this search does not use them.
  private final @Nullable CodeLists secondCopies;

  private final boolean isCold;
  private final @Nullable RowSet filter;

  /// The filter if its rows are scored without the lists, and otherwise null.
  private final @Nullable RowSet scoredRows;

  /// The id of the index's first row among those of all parts.
  private final int firstId;

  private final int rowCount;

  /// The accepted lanes of each group of first copies if the filter is selective.
  private final int @Nullable [] acceptedLanes;

  /// Creates a scanner.
  ///
  /// @param acceptsFew whether the filters of all parts together accept so few rows that a search
  ///   considers every one of them
  PartScanner(ClusteredSearcher.Part part, int firstId, boolean acceptsFew) {
    index = part.index();
    firstCopies = index.lists().first();
    rowCount = index.rows();
    RowSet rows = part.filter();
    index.vectorRows().checkFilter(rows);
    filter = rows == null || rows.isFull() ? null : rows;
    this.firstId = firstId;
    // On a disk or in an object store, the codes save most reads of the vectors.
    boolean isScored =
        acceptsFew
            && filter != null
            && filter.cardinality() <= rowCount / SPARSE_RATIO
            && index.vectorRows().isWarm();
    scoredRows = isScored ? filter : null;
    acceptedLanes = !isScored && isSelective(index, filter) ? lanesOf(index, filter) : null;
    // A search that waits for its vectors gains little from the second copies, and they would take
    // memory from the first ones.
    isCold = index.vectorRows().isCold();
    secondCopies = isCold || acceptedLanes != null ? null : index.lists().second();
  }

  /// Returns the heap that a scanner needs.
  static long sizeBytes(ClusteredSearcher.Part part) {
    return 256 + (isSelective(part.index(), part.filter()) ? 4L * groupsOf(part.index()) : 0);
  }

  private static int groupsOf(ClusteredIndex index) {
    return index.lists().first().groups();
  }

  private static boolean isSelective(ClusteredIndex index, @Nullable RowSet filter) {
    return filter != null && filter.cardinality() <= index.rows() / SELECTIVE_RATIO;
  }

  private static int[] lanesOf(ClusteredIndex index, @Nullable RowSet filter) {
    int[] lanes = new int[groupsOf(index)];
    long[] words = Objects.requireNonNull(filter).words();
    long positions = NativeMemory.addressOf(index.lists().positions().memory());
    for (int w = 0; w < words.length; w++) {
      for (long bits = words[w]; bits != 0; bits &= bits - 1) {
        int row = w * Long.SIZE + Long.numberOfTrailingZeros(bits);
        int position = NativeMemory.intAt(positions + (long) Integer.BYTES * row);
        if (position != ClusteredIndex.NONE) {
          lanes[position / GROUP] |= 1 << position;
        }
      }
    }
    return lanes;
  }

  VectorRows rows() {
    return index.vectorRows();
  }

  CodeLists firstCopies() {
    return firstCopies;
  }

  @Nullable CodeLists secondCopies() {
    return secondCopies;
  }

  /// Returns false if the accepted rows are scored without their codes.
  boolean usesLists() {
    return scoredRows == null;
  }

  /// Returns whether the lists are probably not in memory, so that they should be read in batches.
  boolean isCold() {
    return isCold;
  }

  /// Adds the rows that no list covers to `candidates`.
  ///
  /// @param canEstimate whether the codes can bound the similarities of the query
  void start(boolean canEstimate, Candidates candidates) {
    if (scoredRows != null) {
      candidates.scoreAll(scoredRows, firstId);
      return;
    }
    int count = canEstimate ? rows().outliers().count() : rowCount;
    for (int i = 0; i < count; i++) {
      int row = canEstimate ? rows().outliers().rowAt(i) : i;
      if (filter == null || filter.contains(row)) {
        candidates.add(firstId + row, Float.POSITIVE_INFINITY);
      }
    }
  }

  /// Returns the lanes of one of a list's groups that may hold an accepted row.
  int lanesOf(CodeLists copies, int list, int group) {
    int lanes = copies.lanesOf(list, group);
    return acceptedLanes == null ? lanes : lanes & acceptedLanes[group];
  }

  /// Returns the id of the row at a position, or [ClusteredIndex#NONE] if the filter rejects it.
  int idAt(CodeLists copies, int position) {
    int row = copies.rowAt(position, rowCount);
    return filter == null || filter.contains(row) ? firstId + row : ClusteredIndex.NONE;
  }

  /// Returns whether a list may hold an accepted row.
  boolean hasRows(int list, boolean withSecondCopies) {
    if (acceptedLanes != null) {
      return acceptedRows(list) > 0;
    }
    return !firstCopies.isEmpty(list)
        || (withSecondCopies && secondCopies != null && !secondCopies.isEmpty(list));
  }

  /// Returns whether a list has enough of these rows for its centroid to be evidence about them.
  boolean isTypical(int list, Codebook codebook) {
    if (acceptedLanes != null) {
      return acceptedRows(list) > 0;
    }
    double needed =
        index.lists().isShared()
            ? MIN_TYPICAL_SHARE * rowCount * codebook.trainedShare(list)
            : MIN_TYPICAL_ROWS;
    return firstCopies.sizeOf(list) >= needed;
  }

  /// Counts the accepted first copies in a list.
  int acceptedRows(int list) {
    int count = 0;
    if (acceptedLanes != null) {
      for (int group = firstCopies.firstGroup(list); group < firstCopies.endGroup(list); group++) {
        count += Integer.bitCount(lanesOf(firstCopies, list, group));
      }
      return count;
    }
    for (int i = firstCopies.sizeOf(list) - 1; i >= 0; i--) {
      count += idAt(firstCopies, firstCopies.start(list) + i) == ClusteredIndex.NONE ? 0 : 1;
    }
    return count;
  }

  /// Returns whether a scan of the list would start a request to the object store.
  boolean needsFetch(int list, boolean withSecondCopies) {
    return firstCopies.needsFetch(list)
        || (withSecondCopies && secondCopies != null && secondCopies.needsFetch(list));
  }

  /// Starts reading lists, which are in ascending order.
  void prefetch(int[] lists, boolean withSecondCopies) {
    firstCopies.prefetch(lists);
    if (withSecondCopies && secondCopies != null) {
      secondCopies.prefetch(lists);
    }
  }

  /// Makes a list readable, and starts bringing it into the CPU cache. The caller must store the
  /// result; see [CodeLists#touch].
  int load(CodeLists copies, int list) {
    copies.verify(list);
    return acceptedLanes == null ? copies.touch(list) : 0;
  }
}
