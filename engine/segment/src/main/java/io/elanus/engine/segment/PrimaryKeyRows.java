package io.elanus.engine.segment;

import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.expr.eval.CompiledFilter;
import java.util.Arrays;
import java.util.BitSet;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/// Primary key operations on lists of rows, shared by growing and sealed segments.
public final class PrimaryKeyRows {
  private static final int BLOCK_ROWS = 4096;

  /// Sorting needs two copies of the keys and of their order besides the input.
  private static final long SORT_BYTES_PER_ROW = 40;

  private static final int SPARE_ROWS = 16;

  private PrimaryKeyRows() {}

  /// Returns what [Segment#firstByKey] does for the matches of `filter`, but tests only the rows of
  /// the lowest keys. The first rows show how many more are needed.
  ///
  /// @return null if evaluating the filter on the whole segment is cheaper
  public static int @Nullable [] firstMatches(
      Segment segment, ReadPoint point, SegmentFilter filter, long limit) {
    long maxRows = filter.maxRowsInKeyOrder(segment.rows());
    // An iterator's range of keys matches too many rows for an index.
    if (limit <= 0
        || withSpare(Math.min(limit, segment.rows())) > maxRows
        || (filter.lowestKey() == null && segment.hasIndexesFor(filter))) {
      return null;
    }
    Selection visible = segment.select(point, /* filter= */ null);
    for (long count = withSpare(limit); count <= maxRows; ) {
      int[] rows =
          visible.isEmpty()
              ? new int[0]
              : segment.nextByKey(visible, filter.lowestKey(), (int) count);
      WorkScope.reserve(2L * Integer.BYTES * rows.length);
      long[] bits = filter.test(segment, rows);
      int[] passed = BitSet.valueOf(bits).stream().map(i -> rows[i]).toArray();
      int[] first = firstByKey(segment, passed, limit);
      if (first.length == limit || rows.length < count) {
        return first;
      }
      if (first.length == 0) {
        return null;
      }
      count = Math.max(2L * rows.length, withSpare(limit * rows.length / first.length));
    }
    return null;
  }

  private static long withSpare(long rows) {
    return rows + rows / 2 + SPARE_ROWS;
  }

  /// Charges the current request for materializing the string keys of `rows`.
  public static void reserveStrings(Segment.FieldReader keys, int[] rows) {
    long bytes = 0;
    for (int row : rows) {
      // The String and array overhead, plus at most two bytes per UTF-8 byte.
      bytes += 48 + 2L * keys.dataBytes(row);
    }
    WorkScope.reserve(bytes);
  }

  /// Selects the first `limit` rows with memory that depends only on `limit`. Each block of `rows`
  /// is passed to `select` together with the rows kept so far.
  ///
  /// @param select sorts its input and returns the first `limit` rows
  static int[] selectInBlocks(int[] rows, long limit, UnaryOperator<int[]> select) {
    int[] kept = {};
    int from = 0;
    while (from < rows.length) {
      // Blocks of at least four times the limit amortize sorting the kept rows again.
      int count =
          (int)
              Math.min(rows.length - from, Math.max(BLOCK_ROWS, 4 * Math.min(limit, rows.length)));
      try (var _ = WorkScope.temporary()) {
        WorkScope.reserve(SORT_BYTES_PER_ROW * (kept.length + count));
        int[] block = Arrays.copyOf(kept, kept.length + count);
        System.arraycopy(rows, from, block, kept.length, count);
        kept = select.apply(block);
      }
      from += count;
    }
    return kept;
  }

  /// Returns whether sorting the `matching` rows is cheaper than traversing all `rows` in key
  /// order.
  public static boolean isSortCheaper(int matching, int rows, boolean stringKeys) {
    return matching < rows / (stringKeys ? 128 : 16);
  }

  /// Returns up to `limit` rows in key order, with only the newest row of each key. A limit of -1
  /// returns all.
  public static int[] firstByKey(Segment segment, int[] rows, long limit) {
    return selectInBlocks(
        rows, limit < 0 ? rows.length : limit, block -> firstOfBlock(segment, block, limit));
  }

  private static int[] firstOfBlock(Segment segment, int[] rows, long limit) {
    PrimaryKeys keys = segment.keysAt(rows);
    int[] order = PrimaryKeySorter.sortedIndexes(keys);
    int[] first = new int[order.length];
    int n = 0;
    for (int i = 0; i < order.length; ) {
      if (limit >= 0 && n == limit) {
        break;
      }
      int best = rows[order[i]];
      int next = i + 1;
      while (next < order.length && PrimaryKeys.compare(keys, order[i], keys, order[next]) == 0) {
        best = newer(segment, best, rows[order[next]]);
        next++;
      }
      first[n++] = best;
      i = next;
    }
    return Arrays.copyOf(first, n);
  }

  /// Returns the row with the later timestamp, or the higher row if the timestamps are equal.
  public static int newer(Segment segment, int a, int b) {
    int byTs = Long.compareUnsigned(segment.rowTsAt(a), segment.rowTsAt(b));
    return byTs != 0 ? (byTs > 0 ? a : b) : Math.max(a, b);
  }

  /// Deduplicates the first `count` candidates of a key lookup, and selects those that satisfy the
  /// rest of the filter.
  public static Selection applyResidualFilter(
      Segment segment, SegmentFilter filter, int bound, int[] candidates, int count) {
    int[] rows = Arrays.copyOf(candidates, count);
    Arrays.sort(rows);
    int n = 0;
    for (int i = 0; i < rows.length; i++) {
      if (i == 0 || rows[i] != rows[i - 1]) {
        rows[n++] = rows[i];
      }
    }
    rows = Arrays.copyOf(rows, n);
    filter.keyCondition().report("key lookup", n, /* bytes= */ 0);
    CompiledFilter residual = filter.residual();
    if (residual == null || n == 0) {
      return Selection.ofList(bound, rows);
    }
    long[] bits = RowBatches.test(segment, rows, filter.residualFields(), residual);
    residual.sample(bits);
    int passed = 0;
    for (int i = 0; i < n; i++) {
      if ((bits[i >> 6] >>> i & 1) != 0) {
        rows[passed++] = rows[i];
      }
    }
    return Selection.ofList(bound, Arrays.copyOf(rows, passed));
  }
}
