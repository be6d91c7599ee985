package io.elanus.role.proxy.reduce;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.column.Column;
import io.elanus.base.schema.DataType;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.expr.eval.GroupKey;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.PriorityQueue;
import org.jspecify.annotations.Nullable;

/// Sorts rows by column values.
public final class RowOrder {
  private static final long BOXED_ROW_BYTES = 24;

  private RowOrder() {}

  /// A column to sort by. Ties are broken by the next sort key.
  public record SortKey(Column column, boolean descending, boolean nullsFirst) {
    int compare(int a, int b) {
      boolean aIsNull = column.isNull(a);
      boolean bIsNull = column.isNull(b);
      if (aIsNull || bIsNull) {
        return aIsNull == bIsNull ? 0 : aIsNull == nullsFirst ? -1 : 1;
      }
      return descending ? compareValues(column, b, a) : compareValues(column, a, b);
    }
  }

  /// Sorts `rows` rows stably and returns the offsets of one page, using a heap of size `offset +
  /// limit`.
  ///
  /// @param limit the page size, or -1 for all remaining rows
  public static int[] sorted(List<SortKey> sortKeys, int rows, long offset, long limit) {
    int from = (int) Math.min(offset, rows);
    int to = limit < 0 ? rows : (int) Math.min(offset + limit, rows);
    if (from == to) {
      return new int[0];
    }
    try (var _ = WorkScope.temporary()) {
      WorkScope.reserve(BOXED_ROW_BYTES * to);
      Comparator<Integer> order = comparator(sortKeys).thenComparing(Comparator.naturalOrder());
      // Keeps the first `to` rows in sort order, with the last of them on top.
      PriorityQueue<Integer> heap = new PriorityQueue<>(to, order.reversed());
      for (int row = 0; row < rows; row++) {
        if (heap.size() < to) {
          heap.add(row);
        } else if (order.compare(row, heap.element()) < 0) {
          heap.remove();
          heap.add(row);
        }
      }
      int[] kept = new int[to - from];
      for (int i = kept.length - 1; i >= 0; i--) {
        kept[i] = heap.remove();
      }
      return kept;
    }
  }

  /// Returns the order of rows by their offsets in the columns. It checks for cancellation.
  public static Comparator<Integer> comparator(List<SortKey> sortKeys) {
    Cancellation cancellation = WorkScope.cancellation();
    return (a, b) -> {
      cancellation.check();
      for (SortKey key : sortKeys) {
        int compared = key.compare(a, b);
        if (compared != 0) {
          return compared;
        }
      }
      return 0;
    };
  }

  /// Sorts the hits of each query stably and applies `offset` and `limit`.
  ///
  /// @param groups the group value of each hit, or null. A contiguous group is sorted by its first
  ///   hit and counts as one item.
  public static RankedRows page(
      RankedRows hits, List<SortKey> sortKeys, @Nullable Column groups, int offset, int limit) {
    Comparator<Integer> order = comparator(sortKeys);
    int[] counts = new int[hits.counts().length];
    // Two ints per hit: `rows` and its trimmed copy.
    WorkScope.reserve(8L * hits.keys().size());
    int[] rows = new int[hits.keys().size()];
    int size = 0;
    int start = 0;
    for (int query = 0; query < counts.length; query++) {
      int end = start + hits.counts()[query];
      List<Integer> groupStarts = groupStarts(groups, start, end);
      groupStarts.sort(order);
      int before = size;
      int to = (int) Math.min(groupStarts.size(), (long) offset + limit);
      for (int head : groupStarts.subList(Math.min(offset, to), to)) {
        int row = head;
        do {
          rows[size++] = row++;
        } while (row < end && isSameGroup(groups, head, row));
      }
      counts[query] = size - before;
      start = end;
    }
    return hits.take(Arrays.copyOf(rows, size), counts);
  }

  private static List<Integer> groupStarts(@Nullable Column groups, int start, int end) {
    List<Integer> groupStarts = new ArrayList<>();
    for (int row = start; row < end; row++) {
      if (row == start || !isSameGroup(groups, row - 1, row)) {
        groupStarts.add(row);
      }
    }
    return groupStarts;
  }

  private static boolean isSameGroup(@Nullable Column groups, int a, int b) {
    return groups != null && GroupKey.valueAt(groups, a).equals(GroupKey.valueAt(groups, b));
  }

  /// Compares two non-null values. Adding zero makes -0.0 equal to 0.0, as it is in filters.
  static int compareValues(Column column, int a, int b) {
    // Only variable-width columns have offsets, and the sortable ones are ordered by their bytes.
    if (column.offsets() != null) {
      return Arrays.compareUnsigned(column.bytesAt(a), column.bytesAt(b));
    }
    if (column.type() == DataType.BOOL) {
      return Boolean.compare(column.boolAt(a), column.boolAt(b));
    }
    if (column.type() == DataType.FLOAT) {
      return Float.compare(column.floatAt(a) + 0f, column.floatAt(b) + 0f);
    }
    return column.type() == DataType.DOUBLE
        ? Double.compare(column.doubleAt(a) + 0.0, column.doubleAt(b) + 0.0)
        : Long.compare(column.integerAt(a), column.integerAt(b));
  }
}
