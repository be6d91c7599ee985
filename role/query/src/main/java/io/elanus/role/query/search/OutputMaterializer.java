package io.elanus.role.query.search;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.FieldId;
import io.elanus.base.id.PartitionId;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.work.Execution;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.segment.Segment;
import io.elanus.engine.segment.Segment.FieldReader;
import io.elanus.wire.service.OutputLimit;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.IntToLongFunction;
import org.jspecify.annotations.Nullable;

/// Gathers the output fields of merged rows from several sources. The fields are measured first, so
/// that the caller can reserve their memory and each column is allocated once.
///
/// Not thread-safe.
public final class OutputMaterializer {
  private static final Map<FieldId, FieldSchema> SYSTEM_FIELDS =
      Map.of(
          CollectionSchema.TIMESTAMP,
          FieldSchema.of(CollectionSchema.TIMESTAMP.value(), "Timestamp", DataType.INT64),
          CollectionSchema.PARTITION.id(),
          CollectionSchema.PARTITION);

  private final List<FieldSchema> fields;
  private final int[] sources;
  private final int[] rows;
  private final List<RowSource> rowSources;

  /// The total size of the values of each field, parallel to `fields`.
  private final long[] dataBytes;

  private final long sizeBytes;

  /// Measures the fields. Output row `i` is row `rows[i]` of `rowSources.get(sources[i])`.
  ///
  /// @throws DbException `PARAMETER_INVALID` if they exceed `limit`
  public OutputMaterializer(
      List<FieldSchema> fields,
      int[] sources,
      int[] rows,
      List<RowSource> rowSources,
      OutputLimit limit) {
    limit.check(rows.length * rowBytes(fields));
    this.fields = fields;
    this.sources = sources;
    this.rows = rows;
    this.rowSources = rowSources;
    this.dataBytes = new long[fields.size()];
    long total = 0;
    for (int f = 0; f < dataBytes.length; f++) {
      FieldSchema field = fields.get(f);
      dataBytes[f] = measure(field);
      // A variable-width column also stores rows + 1 int32 offsets.
      total += dataBytes[f] + (field.type().isVariableWidth() ? 4L * (rows.length + 1) : 0);
      limit.check(total);
    }
    this.sizeBytes = total;
  }

  private record SystemField(IntToLongFunction values) implements FieldReader {
    @Override
    public void copy(int row, ColumnBuilder to) {
      to.addInteger(values.applyAsLong(row));
    }

    @Override
    public int dataBytes(int row) {
      return Long.BYTES;
    }
  }

  /// A local segment or a remote node's response that field values are copied from.
  public interface RowSource {
    /// Opens a reader for the values of `field`.
    FieldReader reader(FieldSchema field);

    /// Returns a source that reads the segment's fields and row timestamps.
    static RowSource of(Segment segment) {
      return field ->
          field.id().equals(CollectionSchema.TIMESTAMP)
              ? new SystemField(segment::rowTsAt)
              : segment.reader(field);
    }

    /// Returns a source that also reads [CollectionSchema#PARTITION].
    default RowSource inPartition(PartitionId partition) {
      return field ->
          field.id().equals(CollectionSchema.PARTITION.id())
              ? new SystemField(_ -> partition.value())
              : reader(field);
    }
  }

  /// Resolves field ids, including those of the row timestamp and the partition.
  ///
  /// @throws DbException `FIELD_NOT_FOUND` if an id is unknown
  public static List<FieldSchema> fields(CollectionSchema schema, List<FieldId> ids) {
    List<FieldSchema> fields = new ArrayList<>(ids.size());
    for (FieldId id : ids) {
      FieldSchema field = SYSTEM_FIELDS.getOrDefault(id, schema.field(id));
      if (field == null) {
        throw DbException.withFields(ErrorCode.FIELD_NOT_FOUND, "field", id);
      }
      fields.add(field);
    }
    return fields;
  }

  /// Returns the minimum size of an output row, which is never less than the eight bytes of a key.
  public static long rowBytes(List<FieldSchema> fields) {
    long total = 0;
    for (FieldSchema field : fields) {
      if (field.type().isVariableWidth()) {
        total += Integer.BYTES; // The end offset.
      } else if (!(field.type().isVector() && field.isNullable())) { // Null vectors use no space.
        total += field.type().widthBytes(field.dim());
      }
    }
    return Math.max(total, Long.BYTES);
  }

  private long measure(FieldSchema field) {
    if (!field.type().isVariableWidth() && !(field.type().isVector() && field.isNullable())) {
      return (long) rows.length * field.type().widthBytes(field.dim());
    }
    Cancellation cancellation = WorkScope.cancellation();
    @Nullable FieldReader[] readers = new FieldReader[rowSources.size()];
    long bytes = 0;
    for (int i = 0; i < rows.length; i++) {
      cancellation.check();
      bytes += reader(field, sources[i], readers).dataBytes(rows[i]);
    }
    return bytes;
  }

  private FieldReader reader(FieldSchema field, int source, @Nullable FieldReader[] opened) {
    FieldReader reader = opened[source];
    if (reader == null) {
      reader = rowSources.get(source).reader(field);
      opened[source] = reader;
    }
    return reader;
  }

  /// Requests the values of all fields and sources, so that the disk reads them in one batch.
  private void prefetch() {
    int[] counts = new int[rowSources.size()];
    for (int i = 0; i < rows.length; i++) {
      counts[sources[i]]++;
    }
    int[][] bySource = new int[counts.length][];
    Arrays.setAll(bySource, source -> new int[counts[source]]);
    for (int i = rows.length - 1; i >= 0; i--) {
      bySource[sources[i]][--counts[sources[i]]] = rows[i];
    }
    for (FieldSchema field : fields) {
      WorkScope.checkCancelled();
      for (int source = 0; source < bySource.length; source++) {
        if (bySource[source].length > 0) {
          rowSources.get(source).reader(field).prefetch(bySource[source]);
        }
      }
    }
  }

  /// Copies the fields to the heap, one column each.
  public ColumnBatch fetch() {
    if (!fields.isEmpty()) {
      prefetch();
    }
    Cancellation cancellation = WorkScope.cancellation();
    Map<FieldId, Column> columns = new TreeMap<>();
    for (int f = 0; f < dataBytes.length; f++) {
      FieldSchema field = fields.get(f);
      @Nullable FieldReader[] readers = new FieldReader[rowSources.size()];
      ColumnBuilder builder =
          new ColumnBuilder(field.type(), field.dim(), rows.length, dataBytes[f]);
      for (int i = 0; i < rows.length; i++) {
        cancellation.check();
        reader(field, sources[i], readers).copy(rows[i], builder);
      }
      columns.put(field.id(), builder.build());
    }
    return new ColumnBatch(rows.length, columns);
  }

  /// Runs [#fetch] as a step of `execution` once its memory is reserved.
  public CompletableFuture<ColumnBatch> fetchIn(Execution execution) {
    return execution.run(sizeBytes, this::fetch);
  }
}
