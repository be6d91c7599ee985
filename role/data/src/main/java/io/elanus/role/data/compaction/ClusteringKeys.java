package io.elanus.role.data.compaction;

import io.elanus.base.column.Column;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.engine.segment.format.RowSorter;
import java.util.stream.IntStream;

/// Extracts the values of a clustering key in sortable form. Integers and strings are used as they
/// are, and other types are mapped to order-preserving longs. Nulls sort first.
///
/// The values are not primary keys: [PrimaryKeys] only serves as a sortable array of longs or
/// strings.
///
/// Thread-safe.
final class ClusteringKeys {
  // Estimated heap per value, without a string's characters.
  private static final long NUMBER_BYTES = 72;
  private static final long STRING_BYTES = 112;

  private ClusteringKeys() {}

  /// Returns the values of some rows of a column from [RowGatherer#columnOf]. A column with offsets
  /// holds strings.
  static PrimaryKeys of(Column column, int... rows) {
    IntStream columnRows = IntStream.of(rows).map(row -> RowGatherer.rowIn(column, row));
    return column.offsets() == null
        ? PrimaryKeys.of(columnRows.mapToLong(row -> RowSorter.numericKey(column, row)).toArray())
        : PrimaryKeys.of(
            columnRows
                .mapToObj(row -> column.isNull(row) ? "" : column.stringAt(row))
                .toArray(String[]::new));
  }

  /// Estimates the heap needed to hold and sort the keys of `rows`, allowing three bytes per UTF-8
  /// byte of a string.
  static long heapBytes(Column column, int[] rows) {
    return column.offsets() == null
        ? NUMBER_BYTES * rows.length
        : IntStream.of(rows)
            .mapToLong(
                row -> STRING_BYTES + 3L * column.lengthBytesAt(RowGatherer.rowIn(column, row)))
            .sum();
  }
}
