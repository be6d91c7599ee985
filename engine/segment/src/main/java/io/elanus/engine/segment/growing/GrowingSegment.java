package io.elanus.engine.segment.growing;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.DefaultColumns;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.error.Invariant;
import io.elanus.base.id.FieldId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.MetricType;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.expr.eval.GroupKey;
import io.elanus.engine.index.vector.RowSet;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.index.vector.rabitq.ScanCodes;
import io.elanus.engine.index.vector.sparse.TermStatistics;
import io.elanus.engine.segment.GroupOrdinals;
import io.elanus.engine.segment.HitIdMapping;
import io.elanus.engine.segment.HitTieBreaker;
import io.elanus.engine.segment.PrimaryKeyRows;
import io.elanus.engine.segment.ReadPoint;
import io.elanus.engine.segment.SearchSpec;
import io.elanus.engine.segment.Segment;
import io.elanus.engine.segment.SegmentFilter;
import io.elanus.engine.segment.Selection;
import io.elanus.engine.segment.format.HashedKeys;
import io.elanus.engine.segment.memory.DeletedRows;
import io.elanus.engine.segment.memory.FunctionBackfill;
import io.elanus.engine.segment.memory.GrowingColumn;
import io.elanus.engine.segment.memory.OnDemandIndexes;
import io.elanus.engine.segment.memory.SegmentArena;
import io.elanus.engine.segment.memory.SegmentRefCount;
import io.elanus.engine.segment.memory.TermDictionaries;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/// An appendable in-memory segment.
///
/// Inserts and deletes arrive in timestamp order, so a delete affects only rows that are already
/// present. The rows visible at a timestamp are therefore a prefix minus the deleted rows, and
/// readers synchronize with the writer only through the published row count.
///
/// Thread-safe: there is one writer at a time, and readers see the rows published before their
/// call. Readers must hold a [pin][GrowingRowStore#pin] of the store that has the rows.
public final class GrowingSegment implements Segment {
  /// Fewer rows are scored about as fast as a query is prepared and their codes are read.
  private static final int MIN_ROWS_TO_ENCODE = 1024;

  /// Wide vectors are encoded once they have this size, because a search may read a small segment
  /// in every partition. It takes as long to read as the codes of 30 times as many rows.
  private static final int MIN_BYTES_TO_ENCODE = 1 << 20;

  /// The number of new rows that is worth a call to [#encode].
  private static final int ENCODING_STEP_ROWS = 64;

  private final GroupOrdinals.Cache groups;
  private final CollectionSchema schema;

  private final FieldSchema keyField;
  private final boolean stringKeys;
  private final SegmentArena arena;

  /// Cancelled by [#retire] to stop [#encode] and the builds of indexes.
  private final Cancellation retired = new Cancellation();

  private final Map<FieldId, GrowingCodes> codes = new ConcurrentHashMap<>();
  private final int minRowsToEncode;
  private final AtomicBoolean isEncodingClaimed = new AtomicBoolean();
  private final SegmentRefCount refCount = new SegmentRefCount(this::free);
  private final GrowingRows content;
  private final GrowingChunks chunks;
  private final GrowingKeyIndex keys;
  private final OnDemandIndexes indexes;

  private final GrowingFilterEvaluator filters;
  private final GrowingSearcher searcher;
  private final TermDictionaries dictionaries;
  private final DeletedRows deletes;
  private final FunctionBackfill backfill;

  private volatile List<IndexDefinition> definitions = List.of();

  /// The number of published rows. `chunks` has more while another consumer is ahead.
  private volatile int rows;

  /// The number of rows at the last successful [#claimEncoding]. Only the writer uses it.
  private int claimedRows;

  private long lastTs;
  private long lastDeleteTs;

  /// Creates an empty segment without a memory limit.
  public GrowingSegment(CollectionSchema schema) {
    this(schema, MemoryBudget.unlimited());
  }

  /// Creates an empty segment that reserves from `budget`, and spills to disk beyond it. It shares
  /// no rows and frees no memory before its last release, so its readers need no pin.
  public GrowingSegment(CollectionSchema schema, MemoryBudget budget) {
    this(new GrowingRowStore(budget).open(new SegmentId(0), HybridTs.ZERO, schema));
    chunks.arena().attach(content.store().pin()::close);
  }

  /// Creates a segment that appends to `content`, which must be empty, and closes it when freed.
  public GrowingSegment(GrowingRows content) {
    this.content = content;
    this.schema = content.schema();
    this.arena = new SegmentArena(content.store().budget());
    this.chunks = content.chunks();
    this.keys =
        new GrowingKeyIndex(schema.primaryKey().id(), chunks, arena, content.store().epochs());
    this.deletes = new DeletedRows(arena);
    this.backfill = new FunctionBackfill(_ -> chunks.batches(rows), arena, Cancellation.NONE);
    this.indexes = new OnDemandIndexes(arena, content.store().epochs(), retired);
    this.dictionaries = new TermDictionaries(arena, this::rows, this::chunks);
    this.filters = new GrowingFilterEvaluator(this, chunks, backfill, indexes, arena);
    this.groups = new GroupOrdinals.Cache(arena);
    this.searcher = new GrowingSearcher(schema, chunks, backfill, codes, indexes);
    this.keyField = schema.primaryKey();
    this.stringKeys = keyField.type() != DataType.INT64;
    this.minRowsToEncode = minRowsToEncode(schema);
  }

  private static int minRowsToEncode(CollectionSchema schema) {
    long rows = MIN_ROWS_TO_ENCODE;
    for (FieldSchema field : schema.fields()) {
      if (ScanCodes.suits(field.type(), field.dim())) {
        rows = Math.min(rows, MIN_BYTES_TO_ENCODE / field.type().widthBytes(field.dim()));
      }
    }
    return (int) rows;
  }

  private void free() {
    arena.close();
    content.close();
  }

  /// Releases the owner's reference, and cancels [#encode] so that its caller releases theirs.
  public void retire() {
    retired.cancel(
        DbException.withMessageSuffix(ErrorCode.CANCELED, "the growing segment was released"));
    release();
  }

  /// Registers new derived fields. A schema change seals the segment, so no rows follow it.
  @Override
  public void updateSchema(CollectionSchema newer) {
    backfill.register(newer, id -> schema.field(id) != null);
  }

  /// Sets the collection's indexes, of which reads build the scalar and MinHash ones in memory. Key
  /// order, sparse vectors and selective filters are indexed without a definition.
  public void defineIndexes(List<IndexDefinition> current) {
    if (!current.equals(definitions)) {
      List<IndexDefinition> dropped = new ArrayList<>(definitions);
      dropped.removeAll(current);
      definitions = current;
      for (IndexDefinition index : dropped) {
        indexes.remove(kind ->
            kind instanceof OnDemandIndexes.Scalar scalar
                && scalar.field().id().equals(index.field())
                && index.params().equals(scalar.params()));
      }
    }
  }

  @Override
  public int rows() {
    return rows;
  }

  @Override
  public int schemaVersion() {
    return schema.version();
  }

  @Override
  public boolean retain() {
    return refCount.retain();
  }

  @Override
  public void release() {
    refCount.release();
  }

  @Override
  public long memoryBytes() {
    long codeBytes = codes.values().stream().mapToLong(GrowingCodes::sizeBytes).sum();
    return codeBytes
        + chunks.sizeBytes()
        + indexes.sizeBytes()
        + dictionaries.sizeBytes()
        + keys.sizeBytes()
        + deletes.sizeBytes()
        + backfill.sizeBytes();
  }

  /// Copies a batch into the segment and publishes it atomically. Only the writer may call this.
  ///
  /// @param batch the rows; missing fields get their function output, their default or null
  /// @param ts the rows' timestamp, which must not be below that of any earlier insert or delete
  public void append(ColumnBatch batch, HybridTs ts) {
    append(batch, ts, /* sourceTimeMs= */ 0);
  }

  /// Like [#append(ColumnBatch, HybridTs)], with the rows' [CollectionSchema#SOURCE_TIME].
  public void append(ColumnBatch batch, HybridTs ts, long sourceTimeMs) {
    boolean inOrder =
        Long.compareUnsigned(ts.value(), lastTs) >= 0
            && Long.compareUnsigned(ts.value(), lastDeleteTs) >= 0;
    Invariant.check(
        inOrder,
        "insert at %s precedes an earlier insert or delete (last insert at %s)",
        ts,
        new HybridTs(lastTs));
    lastTs = ts.value();
    Column keyColumn = batch.column(keyField.id());
    if (keyColumn == null) {
      throw DbException.withMessageSuffix(
          ErrorCode.SERVICE_INTERNAL, "batch has no primary key column");
    }
    content.append(batch, ts, sourceTimeMs);
    keys.add(keyColumn, rows);
    rows = content.rows();
  }

  /// Applies deletes. Only the writer may call this.
  @Override
  public void applyDeletes(HashedKeys hashed, long[] ticks) {
    PrimaryKeys deleted = hashed.keys();
    // Another consumer of the rows may move them meanwhile.
    try (var _ = content.store().pin()) {
      markDeleted(deleted, ticks);
    }
  }

  @Override
  public boolean mayDeleteMoreThan(int limit, HashedKeys hashed) {
    if (rows() - deletes.count() <= limit) {
      return false;
    }
    int count = 0;
    try (var _ = content.store().pin()) {
      for (int i = 0; i < hashed.keys().size(); i++) {
        GrowingKeyIndex.Lookup lookup = keys.lookup(hashed.keys(), i);
        for (int row = lookup.next(); row >= 0 && deletes.deleteTs(row) == 0; row = lookup.next()) {
          if (++count > limit) {
            return true;
          }
        }
      }
    }
    return false;
  }

  private void markDeleted(PrimaryKeys deleted, long[] ticks) {
    for (int i = 0; i < ticks.length; i++) {
      long tick = ticks[i];
      if (Long.compareUnsigned(tick, lastDeleteTs) > 0) {
        lastDeleteTs = tick;
      }
      GrowingKeyIndex.Lookup lookup = keys.lookup(deleted, i);
      for (int row = lookup.next(); row >= 0; row = lookup.next()) {
        long deletedAt = deletes.deleteTs(row);
        if (deletedAt != 0 && Long.compareUnsigned(deletedAt, tick) <= 0) {
          break; // That earlier delete also covered all older rows of this key.
        }
        if (Long.compareUnsigned(rowTsAt(row), tick) < 0) {
          deletes.add(row, tick);
        }
      }
    }
  }

  @Override
  public long rowTsAt(int row) {
    return chunks.rowTsAt(row);
  }

  @Override
  public Selection select(ReadPoint point, @Nullable SegmentFilter filter) {
    // Rows from `bound` on are too new, and rows before `first` have expired.
    int bound = chunks.countUpTo(rows(), point.readTs().value());
    if (bound == 0) {
      return Selection.all(0);
    }
    int first = point.expired().value() == 0 ? 0 : chunks.countUpTo(bound, point.expired().value());
    if (point.cutoffMs() != 0) {
      first = Math.max(first, chunks.countWrittenBy(bound, point.cutoffMs()));
    }
    if (filter != null && filter.lookup() != null) {
      return selectKeys(point.readTs().value(), first, bound, filter);
    }
    if (filter == null && first == 0 && deletes.isEmpty()) {
      return Selection.all(bound);
    }
    long[] words =
        filter == null ? RowSet.all(bound).words() : filters.evaluate(filter, bound, definitions);
    clearBefore(words, first);
    deletes.clearDeleted(words, bound, point.readTs().value());
    return Selection.of(RowSet.of(words, bound));
  }

  @Override
  public String describePlan(SegmentFilter filter) {
    if (filter.lookup() != null) {
      return "keys";
    }
    return hasIndexesFor(filter) ? "indexes in memory" : "scan";
  }

  static void clearBefore(long[] words, int first) {
    int firstWord = first >> 6;
    Arrays.fill(words, 0, firstWord, 0);
    if ((first & 63) != 0) {
      words[firstWord] &= -1L << first;
    }
  }

  /// Evaluates a primary key filter through the key index, over the rows `[first, bound)`.
  private Selection selectKeys(long readTs, int first, int bound, SegmentFilter filter) {
    PrimaryKeys requested = Objects.requireNonNull(filter.lookup()).keys();
    int[] found = new int[requested.size()];
    int n = 0;
    for (int i = 0; i < requested.size(); i++) {
      GrowingKeyIndex.Lookup rowsOfKey = keys.lookup(requested, i);
      for (int row = rowsOfKey.next(); row >= 0; row = rowsOfKey.next()) {
        if (row >= bound) {
          continue;
        }
        if (row < first || deletes.isDeleted(row, readTs)) {
          break; // All older rows of this key have expired or are deleted too.
        }
        if (n == found.length) {
          found = Arrays.copyOf(found, 2 * n);
        }
        found[n++] = row;
      }
    }
    return PrimaryKeyRows.applyResidualFilter(this, filter, bound, found, n);
  }

  @Override
  public void search(
      SearchSpec spec, Selection selection, int fromQuery, int toQuery, TopK[] outs) {
    for (int q = fromQuery; q < toQuery; q++) {
      outs[q].reset(spec.k(), spec.metric());
    }
    if (!selection.isEmpty()) {
      searcher.search(spec, selection, definitions, fromQuery, toQuery, outs);
    }
    HitIdMapping mapping = hitMapping(spec);
    for (int q = fromQuery; q < toQuery; q++) {
      outs[q].finish();
      HitTieBreaker.breakTies(this, mapping, outs[q]);
    }
  }

  @Override
  public HitIdMapping hitMapping(SearchSpec spec) {
    FieldSchema field = schema.field(spec.field());
    return field == null || !spec.isElementLevel(field.type())
        ? HitIdMapping.ROWS
        : searcher.elements(spec, rows());
  }

  @Override
  public TermDictionaries termDictionaries() {
    return dictionaries;
  }

  @Override
  public void collectTermStatistics(FieldId field, Selection selection, TermStatistics out) {
    searcher.collectTermStatistics(field, selection, out);
  }

  /// Returns the number of vectors of `field` that have codes.
  public int indexedRows(FieldId field) {
    GrowingCodes encoded = codes.get(field);
    return encoded == null ? 0 : encoded.encodedVectors();
  }

  /// Returns whether enough rows have been appended for a call to [#encode], and no such call is
  /// pending. If so, the caller must arrange for one. Only the writer may call this.
  public boolean claimEncoding() {
    boolean isDue = rows >= minRowsToEncode && rows - claimedRows >= ENCODING_STEP_ROWS;
    if (isDue && isEncodingClaimed.compareAndSet(false, true)) {
      claimedRows = rows;
      return true;
    }
    return false;
  }

  /// Gives the vectors that are published by now their RaBitQ codes, which make searches faster but
  /// not quite exact. The caller must have retained the segment.
  ///
  /// @param metrics the fields to encode, which must have numeric dense vectors, with the metric of
  ///   their searches
  /// @throws DbException CANCELED once the segment is retired, or if there is no room for codes
  public void encode(Map<FieldId, MetricType> metrics) {
    // Rows that arrive from now on need another call.
    isEncodingClaimed.set(false);
    int published = rows;
    metrics.forEach((field, metric) -> {
      if (schema.field(field) != null) {
        encode(
            codes.computeIfAbsent(field, _ -> new GrowingCodes(field, metric, arena)), published);
      }
    });
  }

  private void encode(GrowingCodes target, int published) {
    for (GrowingChunk chunk : chunks.all()) {
      int count = Math.min(chunk.capacity, published - chunk.firstRow);
      if (count > 0) {
        try (var _ = content.store().pin()) {
          target.encode(chunk, count, retired);
        }
      }
    }
  }

  @Override
  public int[] firstByKey(Selection selection, long limit) {
    if (limit == 0 || selection.isEmpty()) {
      return new int[0];
    }
    int bound = selection.bound();
    if (bound < OnDemandIndexes.MIN_SEGMENT_ROWS
        || PrimaryKeyRows.isSortCheaper(selection.cardinality(), bound, stringKeys)) {
      return PrimaryKeyRows.firstByKey(this, selection.toRows(), limit);
    }

    return GrowingKeyOrder.first(
        this, chunks.parts(keyField.id(), bound), indexes.read(), selection, limit);
  }

  @Override
  public int[] nextByKey(Selection selection, @Nullable PrimaryKeys from, int count) {
    return GrowingKeyOrder.next(
        chunks.parts(keyField.id(), selection.bound()), indexes.read(), selection, from, count);
  }

  @Override
  public boolean hasIndexesFor(SegmentFilter filter) {
    return filters.usesIndexes(filter, rows(), definitions);
  }

  @Override
  public PrimaryKeys keysAt(int[] rowIds) {
    GrowingChunks.ChunkCursor cursor = chunks.cursor(keyField.id());
    if (stringKeys) {
      PrimaryKeyRows.reserveStrings(cursor, rowIds);
      String[] values = new String[rowIds.length];
      for (int i = 0; i < rowIds.length; i++) {
        values[i] = cursor.columnAt(rowIds[i]).stringAt(cursor.index());
      }
      return PrimaryKeys.of(values);
    }
    long[] values = new long[rowIds.length];
    for (int i = 0; i < rowIds.length; i++) {
      values[i] = cursor.columnAt(rowIds[i]).longAt(cursor.index());
    }
    return PrimaryKeys.of(values);
  }

  @Override
  public FieldReader reader(FieldSchema field) {
    GrowingColumn computed = backfill.column(field.id());
    if (computed != null) {
      return FieldReader.of(computed.view(rows()));
    }
    if (schema.field(field.id()) == null) {
      return FieldReader.ofDefault(field);
    }
    return chunks.cursor(field.id());
  }

  @Override
  public List<Column> chunks(FieldSchema field) {
    GrowingColumn computed = backfill.column(field.id());
    if (computed != null) {
      return List.of(computed.view(rows()));
    }
    return schema.field(field.id()) == null
        ? DefaultColumns.chunks(field, rows())
        : chunks.parts(field.id(), rows()).stream().map(GrowingChunks.Part::view).toList();
  }

  @Override
  public int[] rowsOf(HashedKeys wanted, Selection selection) {
    IntStream.Builder found = IntStream.builder();
    for (int i = 0; i < wanted.keys().size(); i++) {
      GrowingKeyIndex.Lookup lookup = keys.lookup(wanted.keys(), i);
      for (int row = lookup.next(); row >= 0; row = lookup.next()) {
        if (selection.contains(row)) {
          found.add(row);
        }
      }
    }
    return found.build().toArray();
  }

  @Override
  public GroupOrdinals groupOrdinals(GroupKey key) {
    return groups.of(this, key);
  }
}
