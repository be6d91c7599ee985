package io.elanus.engine.segment.format;

import io.elanus.base.column.Column;
import io.elanus.base.memory.IntArray;
import io.elanus.base.memory.LongArray;
import io.elanus.base.memory.Workspace;
import java.io.IOException;
import java.util.Arrays;
import java.util.List;
import java.util.function.IntBinaryOperator;
import java.util.function.ToIntFunction;
import org.jspecify.annotations.Nullable;

/// The order in which a segment stores the rows that were added to its writer. The rows are
/// reordered while they are written, so no sorted copy is made.
///
/// Immutable, and valid while the workspace that sorted it is open.
final class RowOrder {
  static final RowOrder AS_ADDED = new RowOrder(null);

  /// For each stored row, its position among the added rows; null if they are the same.
  private final @Nullable IntArray sources;

  private RowOrder(@Nullable IntArray sources) {
    this.sources = sources;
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
    return new RowOrder(byValue.sort());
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
      for (T part : parts) {
        consumer.accept(part, 0, rowCount.applyAsInt(part));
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
      consumer.accept(parts.get(part), first - starts[part], end - starts[part]);
    }
  }
}
