package io.elanus.base.column;

import io.elanus.base.id.FieldId;
import java.util.Collections;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// A batch of rows in columnar form.
///
/// @param rows the row count of every column
/// @param columns one column per field, iterated in field id order
public record ColumnBatch(int rows, Map<FieldId, Column> columns) {
  public ColumnBatch {
    columns = Collections.unmodifiableMap(new TreeMap<>(columns));
    for (Column column : columns.values()) {
      if (column.rows() != rows) {
        throw new IllegalArgumentException(
            "column of " + column.rows() + " rows in a batch of " + rows);
      }
    }
  }

  public static final ColumnBatch EMPTY = new ColumnBatch(0, Map.of());

  /// Returns the column of a field, or null if the batch does not contain it.
  public @Nullable Column column(FieldId id) {
    return columns.get(id);
  }

  /// Returns whether every row has a value of the field `id`.
  public boolean isComplete(FieldId id) {
    Column column = columns.get(id);
    return column != null && !column.hasNulls();
  }

  /// Copies the rows at `rowIndexes`, in that order, to a new batch on the heap.
  public ColumnBatch take(int[] rowIndexes) {
    Map<FieldId, Column> taken = new TreeMap<>();
    columns.forEach((id, column) -> {
      long bytes = 0;
      for (int row : rowIndexes) {
        bytes += Columns.dataBytes(column, row, row + 1);
      }
      ColumnBuilder builder =
          new ColumnBuilder(column.type(), column.dim(), rowIndexes.length, bytes);
      for (int row : rowIndexes) {
        builder.addFrom(column, row);
      }
      taken.put(id, builder.build());
    });
    return new ColumnBatch(rowIndexes.length, taken);
  }

  /// Returns the total size of the columns' buffers.
  public long sizeBytes() {
    long total = 0;
    for (Column column : columns.values()) {
      total += column.sizeBytes();
    }
    return total;
  }

  /// Returns rows `[from, to)`, sharing their values with this batch.
  public ColumnBatch slice(int from, int to) {
    Map<FieldId, Column> sliced = new TreeMap<>();
    columns.forEach((id, column) -> sliced.put(id, Columns.slice(column, from, to)));
    return new ColumnBatch(to - from, sliced);
  }

  /// Returns the approximate size on the heap, including the objects around the values.
  public long heapBytes() {
    return sizeBytes() + Columns.OVERHEAD_BYTES * (1L + columns.size());
  }
}
