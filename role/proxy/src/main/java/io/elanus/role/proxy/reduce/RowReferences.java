package io.elanus.role.proxy.reduce;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.error.InvariantViolation;
import io.elanus.base.id.FieldId;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.work.WorkScope;
import java.util.Arrays;
import java.util.List;

/// References to rows of several batches: result row `i` is row `rows[i]` of batch `sources[i]`.
/// Merging references instead of values means that only the fields of final rows are copied.
///
/// Not thread-safe.
final class RowReferences {
  static final long REFERENCE_BYTES = 2L * Integer.BYTES;

  private int[] sources;
  private int[] rows;
  private int size;

  RowReferences(int expected) {
    WorkScope.reserve(REFERENCE_BYTES * expected);
    sources = new int[Math.max(4, expected)];
    rows = new int[sources.length];
  }

  /// Wraps the first `size` entries of arrays whose memory is already reserved.
  RowReferences(int[] sources, int[] rows, int size) {
    this.sources = sources;
    this.rows = rows;
    this.size = size;
  }

  void add(int source, int row) {
    if (size == rows.length) {
      WorkScope.reserve(REFERENCE_BYTES * size);
      sources = Arrays.copyOf(sources, size * 2);
      rows = Arrays.copyOf(rows, size * 2);
    }
    sources[size] = source;
    rows[size++] = row;
  }

  int size() {
    return size;
  }

  int sourceAt(int index) {
    return sources[index];
  }

  int rowAt(int index) {
    return rows[index];
  }

  /// Returns whether the references are exactly the rows of `source`, in order.
  boolean isAllOf(int source, int rowCount) {
    if (size != rowCount) {
      return false;
    }
    for (int i = 0; i < size; i++) {
      if (sources[i] != source || rows[i] != i) {
        return false;
      }
    }
    return true;
  }

  PrimaryKeys keys(List<PrimaryKeys> from) {
    if (from.isEmpty()) {
      return PrimaryKeys.of(new long[0]);
    }
    WorkScope.reserve((long) Long.BYTES * size);
    return switch (from.get(0)) {
      case PrimaryKeys.Longs first -> {
        long[] keys = new long[size];
        for (int i = 0; i < size; i++) {
          keys[i] = ((PrimaryKeys.Longs) from.get(sources[i])).values()[rows[i]];
        }
        yield new PrimaryKeys.Longs(keys);
      }
      case PrimaryKeys.Strings first -> {
        String[] keys = new String[size];
        for (int i = 0; i < size; i++) {
          keys[i] = ((PrimaryKeys.Strings) from.get(sources[i])).values()[rows[i]];
        }
        yield new PrimaryKeys.Strings(keys);
      }
    };
  }

  float[] scores(List<float[]> from) {
    WorkScope.reserve((long) Float.BYTES * size);
    float[] scores = new float[size];
    for (int i = 0; i < size; i++) {
      scores[i] = from.get(sources[i])[rows[i]];
    }
    return scores;
  }

  /// Gathers the values of `field`. If the references cover exactly one batch, returns its column
  /// without copying.
  Column column(FieldSchema field, List<ColumnBatch> from) {
    Column[] columns = columns(field.id(), from);
    if (isWhole(columns)) {
      return columns[sources[0]];
    }
    ColumnBuilder builder =
        new ColumnBuilder(field.type(), field.dim(), size, dataBytes(field.id(), columns));
    for (int i = 0; i < size; i++) {
      builder.addFrom(columns[sources[i]], rows[i]);
    }
    return builder.build();
  }

  /// Returns the size of the chosen values of `field`, and how much of it [#column] would copy.
  RankedRows.Size measure(FieldId field, List<ColumnBatch> from) {
    Column[] columns = columns(field, from);
    if (isWhole(columns)) {
      return new RankedRows.Size(columns[sources[0]].sizeBytes(), /* copiedBytes= */ 0);
    }
    long bytes = dataBytes(field, columns);
    // A variable-width column also has an offset per row and an end offset.
    bytes +=
        size > 0 && columns[sources[0]].offsets() != null ? (long) Integer.BYTES * (size + 1) : 0;
    return new RankedRows.Size(bytes, bytes);
  }

  /// A source from which no row was chosen may lack the column.
  private static Column[] columns(FieldId field, List<ColumnBatch> from) {
    Column[] columns = new Column[from.size()];
    for (int source = 0; source < columns.length; source++) {
      Column column = from.get(source).column(field);
      if (column != null) {
        columns[source] = column;
      }
    }
    return columns;
  }

  /// Returns whether the references are exactly the rows of one of `columns`, which has an entry
  /// per batch.
  private boolean isWhole(Column[] columns) {
    return size > 0
        && columns[sources[0]] != null
        && isAllOf(sources[0], columns[sources[0]].rows());
  }

  private long dataBytes(FieldId field, Column[] columns) {
    long bytes = 0;
    for (int i = 0; i < size; i++) {
      Column column = columns[sources[i]];
      if (column == null) {
        throw new InvariantViolation("shard response lacks field " + field);
      }
      bytes += column.dataBytesAt(rows[i]);
    }
    return bytes;
  }

  RowReferences take(int[] indexes) {
    RowReferences taken = new RowReferences(indexes.length);
    for (int index : indexes) {
      taken.add(sources[index], rows[index]);
    }
    return taken;
  }
}
