package io.elanus.engine.segment.format;

import io.elanus.base.column.Column;
import io.elanus.base.memory.IntArray;
import io.elanus.base.memory.LongArray;
import io.elanus.base.memory.Workspace;
import java.io.IOException;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.function.IntBinaryOperator;
import java.util.function.ToIntFunction;
import org.jspecify.annotations.Nullable;

/// The order in which a segment stores the rows that were added to its writer. The rows are
/// reordered and omitted while they are written, so no copy is made.
///
/// Immutable, and valid while the workspace that sorted it is open.
final class RowOrder {
  static final RowOrder AS_ADDED = new RowOrder(null, new BitSet());

  /// For each row in order, its position among the added rows; null if they are the same.
  private final @Nullable IntArray sources;

  /// The positions of the added rows that are not stored.
  private final BitSet omitted;

  private RowOrder(@Nullable IntArray sources, BitSet omitted) {
    this.sources = sources;
    this.omitted = omitted;
  }

  /// Returns this order without the added rows at `positions`, which must not change.
  RowOrder without(BitSet positions) {
    return new RowOrder(sources, positions);
  }

  /// Returns the ascending order of `values`, in which equal ones stay in the order of addition.
  ///
  /// Returns [#AS_ADDED] if that order would swap two rows with the same primary key and timestamp,
  /// because readers take the later of them as the newer one.
  static RowOrder sortedBy(
      List<Column> values,
      List<Column> primaryKeys,
      List<long[]> timestamps,
      int rows,
      Workspace workspace) {
    RowSorter byValue = sorterOf(values, rows, workspace);
    try (Workspace check = workspace.phase()) {
      RowSorter byKey = sorterOf(primaryKeys, rows, check);
      LongArray stamps = LongArray.allocate(check, rows);
      int row = 0;
      for (long[] batch : timestamps) {
        for (long ts : batch) {
          stamps.set(row++, ts);
        }
      }
      IntBinaryOperator byVersion =
          (a, b) -> {
            int keys = byKey.compare(a, b);
            return keys != 0 ? keys : Long.compare(stamps.get(a), stamps.get(b));
          };
      IntArray order = IntArray.sortedIndexes(check, rows, byVersion);
      for (int i = 1; i < rows; i++) {
        int earlier = order.get(i - 1);
        int later = order.get(i);
        if (byVersion.applyAsInt(earlier, later) == 0 && byValue.compare(earlier, later) > 0) {
          return AS_ADDED;
        }
      }
    }
    return new RowOrder(byValue.sort(), AS_ADDED.omitted);
  }

  private static RowSorter sorterOf(List<Column> columns, int rows, Workspace workspace) {
    RowSorter sorter = new RowSorter(workspace, rows);
    for (Column column : columns) {
      sorter.addAll(column, 0, column.rows());
    }
    return sorter;
  }

  boolean isSorted() {
    return sources != null;
  }

  /// Receives a *run*: the rows `[from, to)` of one part, which are also adjacent when stored.
  interface RunConsumer<T> {
    void accept(T part, int from, int to) throws IOException;
  }

  /// Passes on the rows of `columns`, whose concatenation has the added rows, in stored order.
  void forEachRun(List<Column> columns, RunConsumer<Column> consumer) throws IOException {
    forEachRun(columns, Column::rows, consumer);
  }

  /// Like [#forEachRun(List, RunConsumer)], for any kind of parts. No part may be empty.
  <T> void forEachRun(List<T> parts, ToIntFunction<T> rowCount, RunConsumer<T> consumer)
      throws IOException {
    if (sources == null) {
      int start = 0;
      for (T part : parts) {
        acceptKept(part, start, 0, rowCount.applyAsInt(part), consumer);
        start += rowCount.applyAsInt(part);
      }
      return;
    }
    int[] starts = new int[parts.size() + 1];
    for (int i = 0; i < parts.size(); i++) {
      starts[i + 1] = starts[i] + rowCount.applyAsInt(parts.get(i));
    }
    int rows = sources.length();
    int row = 0;
    while (row < rows) {
      int first = sources.get(row++);
      int found = Arrays.binarySearch(starts, first);
      int part = found >= 0 ? found : -found - 2;
      int end = first + 1;
      while (end < starts[part + 1] && row < rows && sources.get(row) == end) {
        row++;
        end++;
      }
      acceptKept(parts.get(part), starts[part], first - starts[part], end - starts[part], consumer);
    }
  }

  /// Passes on the runs that are left of the rows `[from, to)` of a part at position `start`.
  private <T> void acceptKept(T part, int start, int from, int to, RunConsumer<T> consumer)
      throws IOException {
    for (int first = from, end; first < to; first = end + 1) {
      end = omitted.isEmpty() ? to : first;
      while (end < to && !omitted.get(start + end)) {
        end++;
      }
      if (end > first) {
        consumer.accept(part, first, end);
      }
    }
  }
}
