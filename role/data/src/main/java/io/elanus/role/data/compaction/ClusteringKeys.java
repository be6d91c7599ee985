package io.elanus.role.data.compaction;

import io.elanus.base.column.Column;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.engine.segment.format.RowSorter;
import java.util.stream.IntStream;

/// Extracts sortable keys from a scalar column. Integers and strings are used as they are, and
/// other types are mapped to order-preserving longs. Nulls sort first.
///
/// Thread-safe.
final class ClusteringKeys {
  private ClusteringKeys() {}

  /// Returns the values of some rows of a column from [RowGatherer#columnOf].
  static PrimaryKeys of(Column column, int... rows) {
    IntStream columnRows = IntStream.of(rows).map(row -> RowGatherer.rowIn(column, row));
    return column.offsets() == null
        ? PrimaryKeys.of(columnRows.mapToLong(row -> RowSorter.numericKey(column, row)).toArray())
        : PrimaryKeys.of(
            columnRows
                .mapToObj(row -> column.isNull(row) ? "" : column.stringAt(row))
                .toArray(String[]::new));
  }

  /// Estimates the heap needed to hold and sort the keys of `rows`.
  static long heapBytes(Column column, int[] rows) {
    return column.offsets() == null
        ? 72L * rows.length
        : IntStream.of(rows)
            .mapToLong(row -> 112 + 3L * column.lengthBytesAt(RowGatherer.rowIn(column, row)))
            .sum();
  }
}
