package io.elanus.engine.segment.format;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.DefaultColumns;
import io.elanus.base.column.SegmentStats;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.error.Invariant;
import io.elanus.base.id.FieldId;
import io.elanus.base.memory.Workspace;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.FunctionSchema;
import io.elanus.base.time.HybridTs;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.segment.format.SegmentManifest.FileEntry;
import io.elanus.engine.segment.memory.FunctionBackfill;
import io.elanus.engine.storage.object.ObjectStore;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;

/// Writes one sealed segment as a compound object and a manifest. Writing the same directory again
/// replaces them.
///
/// Batches are retained without copying, so their memory must stay valid and unchanged until
/// [#finish]. A field that a batch lacks is written as its function output, its default or null.
/// Text is not analyzed for term indexes, which are built separately ([TermFile]).
///
/// Rows are stored in the order of addition, or sorted by the partition key if the schema has one
/// and no other clustering key, so that the rows of a tenant share pages and zones.
///
/// Not thread-safe.
public final class SegmentWriter {
  private final ObjectStore store;
  private final String path;
  private final CollectionSchema schema;
  private final List<ColumnBatch> batches = new ArrayList<>();
  private final List<long[]> timestamps = new ArrayList<>();
  private final List<FileEntry> files = new ArrayList<>();

  /// The positions, among all added rows, of those that are not written.
  private final BitSet omitted = new BitSet();

  private final @Nullable FieldSchema sortKey;
  private Workspace workspace = Workspace.UNTRACKED;
  private RowOrder order = RowOrder.AS_ADDED;
  private int addedRows;

  /// The number of added rows that are not omitted.
  private int rows;

  private long pendingBytes;
  private int backfilledVersion;

  /// Creates a writer for a segment with the fields of `schema` in the directory `path`.
  public SegmentWriter(ObjectStore store, String path, CollectionSchema schema) {
    this.store = store;
    this.path = path;
    this.schema = schema;
    this.sortKey = sortKey(schema);
  }

  private static @Nullable FieldSchema sortKey(CollectionSchema schema) {
    FieldSchema key = null;
    for (FieldSchema field : schema.fields()) {
      if (field.flags().partitionKey()) {
        key = field;
      } else if (field.flags().clusteringKey()) {
        return null; // Sorting would undo a clustering compaction.
      }
    }
    return key;
  }

  /// Adds rows that all have the timestamp `ts`.
  public void add(ColumnBatch batch, HybridTs ts) {
    long[] all = new long[batch.rows()];
    Arrays.fill(all, ts.value());
    add(batch, all);
  }

  /// Adds rows with one [HybridTs] value per row.
  public void add(ColumnBatch batch, long[] rowTs) {
    add(batch, rowTs, new BitSet());
  }

  /// Adds rows with one [HybridTs] value per row, except those at the offsets `skipped`.
  public void add(ColumnBatch batch, long[] rowTs, BitSet skipped) {
    Invariant.check(
        rowTs.length == batch.rows(), "%d timestamps, %d rows", rowTs.length, batch.rows());
    if (batch.rows() == skipped.cardinality()) {
      return;
    }
    batches.add(batch);
    timestamps.add(rowTs);
    skipped.stream().forEach(row -> omitted.set(addedRows + row));
    addedRows = Math.addExact(addedRows, batch.rows());
    rows += batch.rows() - skipped.cardinality();
    pendingBytes += batch.sizeBytes();
  }

  /// Declares that only deleted or expired rows lack the embeddings of the functions of this schema
  /// version, so that they need no further backfill.
  public void markBackfilled(int schemaVersion) {
    backfilledVersion = schemaVersion;
  }

  /// Returns the number of rows added so far.
  public int rows() {
    return rows;
  }

  /// Returns the size of the batches added so far.
  public long pendingBytes() {
    return pendingBytes;
  }

  /// Writes the segment, the manifest last, and returns the segment's statistics. Blocks on the
  /// object store.
  public SegmentStats finish() {
    return finish(Workspace.UNTRACKED);
  }

  /// Like [#finish()], cancellable and with temporary buffers in `task`.
  public SegmentStats finish(Workspace task) {
    try (Workspace scratch = task.phase();
        var _ = WorkScope.of(scratch)) {
      workspace = scratch;
      batches.replaceAll(batch -> FunctionBackfill.complete(batch, schema, scratch));
      if (sortKey != null) {
        order =
            RowOrder.sortedBy(
                columnsOf(sortKey),
                columnsOf(schema.primaryKey()),
                timestamps,
                addedRows,
                workspace);
      }
      order = order.without(omitted);
      return writeSegment();
    }
  }

  private SegmentStats writeSegment() {
    HybridTs min = HybridTs.MAX;
    HybridTs max = HybridTs.ZERO;
    int position = 0;
    for (long[] batchTimestamps : timestamps) {
      for (long ts : batchTimestamps) {
        if (!omitted.get(position++)) {
          min = HybridTs.min(min, new HybridTs(ts));
          max = HybridTs.max(max, new HybridTs(ts));
        }
      }
    }
    if (rows == 0) {
      min = HybridTs.ZERO;
    }
    boolean needsTimestamps = !min.equals(max);
    store.put(
        SegmentFormat.key(path, SegmentFormat.COMPOUND),
        channel -> writeFiles(new BlockSink(workspace.cancellable(channel)), needsTimestamps));
    int version = schema.version();
    long unembedded = 0;
    long pending = 0;
    for (FunctionSchema function : schema.functions()) {
      long count = function.needsBackfillOf(0) ? unembeddedRows(function) : 0;
      unembedded += count;
      if (count > 0 && function.needsBackfillOf(backfilledVersion)) {
        version = Math.min(version, function.since() - 1);
        pending = Math.max(pending, count);
      }
    }
    SegmentManifest manifest =
        new SegmentManifest(
            rows, version, min, max, schema.primaryKey().id(), files, /* sourceTimeMs= */ 0);
    int manifestBytes = write(store, path, manifest);
    return new SegmentStats(
        rows,
        manifest.sizeBytes() + manifestBytes,
        min,
        max,
        version,
        timestampQuantiles(),
        unembedded == 0 ? 0 : (int) (rows - pending),
        SegmentStats.StoredFields.of(schema));
  }

  private void writeFiles(BlockSink sink, boolean needsTimestamps) throws IOException {
    for (FieldSchema field : schema.fields()) {
      try (var _ = WorkScope.temporary()) {
        files.add(writeField(sink, field));
      }
    }
    if (batches.stream()
        .anyMatch(batch -> batch.column(CollectionSchema.SOURCE_TIME.id()) != null)) {
      files.add(writeField(sink, CollectionSchema.SOURCE_TIME));
    }
    if (needsTimestamps) {
      files.add(writeTimestamps(sink));
    }
    files.add(writeKeys(sink, schema.primaryKey()));
    sink.flush();
  }

  private long unembeddedRows(FunctionSchema function) {
    long count = 0;
    int start = 0;
    for (ColumnBatch batch : batches) {
      count += kept(FunctionBackfill.unembeddedRows(batch, schema, function), start).count();
      start += batch.rows();
    }
    return count;
  }

  /// Removes the omitted rows from `offsets` into a part at the position `start`.
  private IntStream kept(IntStream offsets, int start) {
    return offsets.filter(row -> !omitted.get(start + row));
  }

  private long[] nonNullValues(FieldSchema field) {
    LongStream.Builder values = LongStream.builder();
    int start = 0;
    for (Column column : columnsOf(field)) {
      kept(IntStream.range(0, column.rows()), start)
          .filter(row -> !column.isNull(row))
          .forEach(row -> values.add(column.longAt(row)));
      start += column.rows();
    }
    return values.build().toArray();
  }

  private static int write(ObjectStore store, String path, SegmentManifest manifest) {
    byte[] bytes = manifest.encode();
    store.put(SegmentFormat.key(path, SegmentFormat.MANIFEST), bytes);
    return bytes.length;
  }

  /// Returns the value distribution of each field that is or may become the TTL field.
  private List<SegmentStats.Quintiles> timestampQuantiles() {
    return schema.fields().stream()
        .filter(field -> field.type().canHoldExpiry())
        .map(field -> SegmentStats.Quintiles.of(field.id(), nonNullValues(field), rows))
        .toList();
  }

  /// Sets the timestamp of every row of the segment in the directory `path` to `ts`. Only the
  /// manifest is rewritten, so the change is atomic and idempotent. The segment must not be open.
  ///
  /// @param sourceTimeMs the [CollectionSchema#SOURCE_TIME] of every row
  public static void rewriteTimestamps(
      ObjectStore store, String path, HybridTs ts, long sourceTimeMs) {
    write(store, path, SegmentManifest.read(store, path).withTimestamp(ts, sourceTimeMs));
  }

  /// Returns the field's columns in the order of addition, with defaults for the batches that lack
  /// it.
  private List<Column> columnsOf(FieldSchema field) {
    List<Column> columns = new ArrayList<>();
    int missing = 0;
    for (ColumnBatch batch : batches) {
      Column column = batch.column(field.id());
      if (column == null) {
        missing += batch.rows();
        continue;
      }
      if (column.type() != field.type() || column.dim() != field.dim()) {
        throw DbException.withMessageSuffix(
            ErrorCode.SERVICE_INTERNAL,
            "field " + field.name() + " holds " + column.type() + " of dimension " + column.dim());
      }
      columns.addAll(DefaultColumns.chunks(field, missing));
      missing = 0;
      columns.add(column);
    }
    columns.addAll(DefaultColumns.chunks(field, missing));
    return columns;
  }

  private FileEntry writeField(BlockSink sink, FieldSchema field) throws IOException {
    List<Column> columns = columnsOf(field);
    return write(
        sink,
        SegmentFormat.columnName(field.id()),
        field.id(),
        field.type().number(),
        field.dim(),
        sections ->
            new ColumnFileWriter(field.type(), columns, rows, order)
                .write(sections, order.isSorted() && field.equals(sortKey)));
  }

  private FileEntry writeTimestamps(BlockSink sink) throws IOException {
    FieldId id = CollectionSchema.TIMESTAMP;
    return write(
        sink,
        SegmentFormat.columnName(id),
        id,
        DataType.INT64.number(),
        /* dim= */ 0,
        sections -> {
          sections.begin(SegmentManifest.DATA);
          order.forEachRun(
              timestamps,
              batch -> batch.length,
              (batch, from, to) -> {
                for (int row = from; row < to; row++) {
                  sections.sink().i64(batch[row]);
                }
              });
          sections.end(SegmentManifest.DATA);
        });
  }

  private FileEntry writeKeys(BlockSink sink, FieldSchema key) throws IOException {
    RowSorter sorter = new RowSorter(workspace, rows);
    order.forEachRun(columnsOf(key), sorter::addAll);
    return write(
        sink, SegmentFormat.KEYS, key.id(), /* type= */ 0, /* dim= */ 0, sorter::writeKeyFile);
  }

  /// Writes the sections of one file.
  interface SectionWriter {
    void write(SectionSink sections) throws IOException;
  }

  private FileEntry write(
      BlockSink sink, String name, FieldId field, int type, int dim, SectionWriter writer)
      throws IOException {
    return writeFile(sink, name, field, type, dim, rows, writer);
  }

  static FileEntry writeFile(
      BlockSink sink, String name, FieldId field, int type, int dim, int rows, SectionWriter writer)
      throws IOException {
    sink.beginFile();
    sink.i32(SegmentFormat.MAGIC);
    sink.i32(SegmentFormat.VERSION);
    sink.i64(field.value());
    sink.i32(type);
    sink.i32(dim);
    sink.i32(rows);
    sink.align();
    SectionSink sections = new SectionSink(sink);
    writer.write(sections);
    sink.align();
    long tableOffset = sink.position();
    int checksum = sink.writeChecksumTable();
    return new FileEntry(
        name, field, type, dim, sink.position(), sections.table(), tableOffset, checksum);
  }
}
