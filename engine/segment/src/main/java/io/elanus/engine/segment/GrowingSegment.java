package io.elanus.engine.segment;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.error.Invariant;
import io.elanus.base.id.FieldId;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.memory.Workspace;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.expr.tree.PrimaryKeyLookup;
import io.elanus.engine.index.vector.ChunkScanner;
import io.elanus.engine.index.vector.IndexType;
import io.elanus.engine.index.vector.ListOffsets;
import io.elanus.engine.index.vector.MaxSimSearcher;
import io.elanus.engine.index.vector.RowSet;
import io.elanus.engine.index.vector.SearchParams;
import io.elanus.engine.index.vector.TermStatistics;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.index.vector.VectorIndex;
import io.elanus.engine.index.vector.VectorIndexBuilder;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import org.jspecify.annotations.Nullable;

/// Rows as they arrive, in off-heap chunks that double in size. Searches scan them, but for full
/// chunks that have got an index ([InterimIndexSlot]).
///
/// Rows and deletes come in the order of their ticks: a delete hits rows that are here already and
/// are older than it; a row that comes later is never older. So the rows visible at a timestamp are
/// a prefix less the deleted ones, and readers only need the published number of rows.
///
/// Thread-safe: one writer at a time; readers see the rows that were published before they asked.
public final class GrowingSegment implements Segment {
  private static final int FIRST_CHUNK_ROWS = 256;
  private static final int MAX_CHUNK_ROWS = 1 << 16;

  final GroupOrdinals.Cache groups = new GroupOrdinals.Cache();
  private final CollectionSchema schema;
  private final List<FieldSchema> fields;
  private final FieldSchema keyField;
  private final boolean stringKeys;
  private final SegmentArena arena;
  private final Cancellation retired = new Cancellation();
  private final Queue<Workspace> indexMemory = new ConcurrentLinkedQueue<>();
  private final MemoryBudget budget;
  private final SegmentRefCount refCount = new SegmentRefCount(this::free);
  private final KeyHashTable keys;
  private final DeletedRows deletes;
  private final FunctionBackfill backfill;
  private volatile GrowingChunk[] chunks = {};
  private volatile int rows;
  private long lastTs;
  private long lastDeleteTs;

  /// An empty segment with the fields of `schema`.
  public GrowingSegment(CollectionSchema schema) {
    this(schema, MemoryBudget.unlimited());
  }

  /// Creates an empty segment that reserves from `budget`, and spills to disk beyond it.
  public GrowingSegment(CollectionSchema schema, MemoryBudget budget) {
    this.budget = budget;
    this.arena = new SegmentArena(budget);
    this.keys = new KeyHashTable(arena);
    this.deletes = new DeletedRows(arena);
    this.backfill = new FunctionBackfill(_ -> batches(), arena, Cancellation.NONE);
    this.schema = schema;
    List<FieldSchema> sorted = new ArrayList<>(schema.fields());
    sorted.sort(Comparator.comparing(FieldSchema::id));
    this.fields = List.copyOf(sorted);
    this.keyField = schema.primaryKey();
    this.stringKeys = keyField.type() != DataType.INT64;
  }

  private void free() {

    indexMemory.forEach(Workspace::close);
    arena.close();
  }

  /// Opens the workspace of an interim index, which is closed with the segment at the latest. The
  /// caller must hold the segment.
  public Workspace openIndexWorkspace() {
    Workspace workspace = Workspace.open(budget, "an interim index", retired);
    indexMemory.add(workspace);
    return workspace;
  }

  /// Releases the owner's hold, and cancels the builds of interim indexes so that they release
  /// theirs.
  public void retire() {
    retired.cancel(DbException.described(ErrorCode.CANCELED, "the growing segment was released"));
    release();
  }

  /// A change of the schema seals the segment: no rows come after it.
  @Override
  public void updateSchema(CollectionSchema newer) {
    backfill.register(newer, id -> schema.field(id) != null);
  }

  private List<ColumnBatch> batches() {
    List<ColumnBatch> batches = new ArrayList<>();
    int published = rows;
    for (GrowingChunk chunk : chunks) {
      batches.add(chunk.batch(Math.min(chunk.capacity, published - chunk.firstRow)));
    }
    return batches;
  }

  private @Nullable FieldSchema field(FieldId id) {
    FieldSchema own = schema.field(id);
    return own == null ? backfill.field(id) : own;
  }

  @Override
  public int rows() {
    return rows;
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
    long total = keys.sizeBytes() + deletes.sizeBytes() + backfill.sizeBytes();
    for (GrowingChunk chunk : chunks) {
      total += chunk.sizeBytes();
    }
    return total;
  }

  /// Copies rows that become visible at `ts`, which is not below that of earlier rows and deletes.
  /// Writer only.
  public void append(ColumnBatch input, HybridTs ts) {
    ColumnBatch batch = FunctionBackfill.complete(input, schema);
    boolean inOrder =
        Long.compareUnsigned(ts.value(), lastTs) >= 0
            && Long.compareUnsigned(ts.value(), lastDeleteTs) >= 0;
    Invariant.check(inOrder, "rows at %s behind rows at %s", ts, new HybridTs(lastTs));
    lastTs = ts.value();
    int first = rows;
    int done = 0;
    while (done < batch.rows()) {
      GrowingChunk chunk = chunkFor(first + done);
      int position = first + done - chunk.firstRow;
      int count = Math.min(batch.rows() - done, chunk.capacity - position);
      chunk.append(batch, fields, new GrowingChunk.Slice(done, count, position), ts.value());
      done += count;
    }
    Column keyColumn = batch.column(keyField.id());
    if (keyColumn == null) {
      throw DbException.described(ErrorCode.SERVICE_INTERNAL, "rows without primary keys");
    }
    for (int i = 0; i < batch.rows(); i++) {
      keys.add(stringKeys ? hash(keyColumn, i) : keyColumn.longAt(i), first + i);
    }
    rows = first + batch.rows();
  }

  private GrowingChunk chunkFor(int row) {
    GrowingChunk[] current = chunks;
    if (current.length > 0) {
      GrowingChunk last = current[current.length - 1];
      if (row < last.firstRow + last.capacity) {
        return last;
      }
    }
    int capacity = Math.clamp(row, FIRST_CHUNK_ROWS, MAX_CHUNK_ROWS);
    GrowingChunk next = new GrowingChunk(fields, row, capacity, arena);
    arena.addColumns(fields.size());
    GrowingChunk[] more = Arrays.copyOf(current, current.length + 1);
    more[current.length] = next;
    chunks = more;
    return next;
  }

  private static long hash(Column column, int row) {
    MemorySegment data = column.data();
    int from = column.offsetAt(row);
    int to = column.offsetAt(row + 1);
    long hash = 0xcbf29ce484222325L;
    for (int i = from; i < to; i++) {
      hash = (hash ^ data.get(ValueLayout.JAVA_BYTE, i)) * 0x100000001b3L;
    }
    return hash;
  }

  private static long hash(byte[] bytes) {
    long hash = 0xcbf29ce484222325L;
    for (byte b : bytes) {
      hash = (hash ^ b) * 0x100000001b3L;
    }
    return hash;
  }

  private GrowingChunk chunkOf(int row) {
    GrowingChunk[] current = chunks;
    int low = 0;
    int high = current.length - 1;
    while (low < high) {
      int middle = (low + high + 1) >>> 1;
      if (current[middle].firstRow <= row) {
        low = middle;
      } else {
        high = middle - 1;
      }
    }
    return current[low];
  }

  /// Writer only, like [#append].
  @Override
  public void applyDeletes(PrimaryKeys deleted, long[] ticks) {
    for (int i = 0; i < ticks.length; i++) {
      long tick = ticks[i];
      if (Long.compareUnsigned(tick, lastDeleteTs) > 0) {
        lastDeleteTs = tick;
      }
      Lookup lookup = new Lookup(deleted, i);
      for (int row = lookup.next(); row >= 0; row = lookup.next()) {
        long cached = deletes.deleteTs(row);
        if (cached != 0 && Long.compareUnsigned(cached, tick) <= 0) {
          break; // Older rows of the key were hit by that delete too.
        }
        if (Long.compareUnsigned(rowTsAt(row), tick) < 0) {
          deletes.add(row, tick);
        }
      }
    }
  }

  /// Walks the rows of one key, newest first.
  private final class Lookup {
    private final byte @Nullable [] text;
    private int row;

    Lookup(PrimaryKeys of, int index) {
      switch (of) {
        case PrimaryKeys.Longs(long[] values) -> {
          text = null;
          row = keys.newest(values[index]);
        }
        case PrimaryKeys.Strings(String[] values) -> {
          text = values[index].getBytes(StandardCharsets.UTF_8);
          row = keys.newest(hash(text));
        }
      }
    }

    int next() {
      while (row >= 0) {
        int found = row;
        row = keys.olderThan(found);
        if (text == null || isText(found, text)) {
          return found;
        }
      }
      return -1;
    }

    private boolean isText(int found, byte[] expected) {
      GrowingChunk chunk = chunkOf(found);
      int index = found - chunk.firstRow;
      Column column = chunk.column(chunk.columnIndexOf(keyField.id())).view(index + 1);
      long from = column.offsetAt(index);
      return column.lengthBytesAt(index) == expected.length
          && MemorySegment.mismatch(
                  column.data(),
                  from,
                  from + expected.length,
                  MemorySegment.ofArray(expected),
                  0,
                  expected.length)
              < 0;
    }
  }

  @Override
  public int deletedRows() {
    return deletes.count();
  }

  @Override
  public long deleteTickAt(int row) {
    return deletes.deleteTs(row);
  }

  @Override
  public long rowTsAt(int row) {
    GrowingChunk chunk = chunkOf(row);
    return chunk.tsAt(row - chunk.firstRow);
  }

  /// How many of the first `count` rows have a timestamp up to `ts`: they are the first ones.
  private int countUpTo(int count, long ts) {
    if (count == 0 || Long.compareUnsigned(rowTsAt(count - 1), ts) <= 0) {
      return count;
    }
    int low = 0;
    int high = count - 1;
    while (low < high) {
      int middle = (low + high) >>> 1;
      if (Long.compareUnsigned(rowTsAt(middle), ts) <= 0) {
        low = middle + 1;
      } else {
        high = middle;
      }
    }
    return low;
  }

  @Override
  public Selection select(ReadPoint point, @Nullable SegmentFilter filter) {
    int bound = countUpTo(rows, point.readTs().value());
    if (bound == 0) {
      return Selection.all(0);
    }
    int first = point.expired().value() == 0 ? 0 : countUpTo(bound, point.expired().value());
    if (filter != null && filter.lookup() != null) {
      return selectKeys(point.readTs().value(), first, bound, filter);
    }
    if (filter == null && first == 0 && deletes.isEmpty()) {
      return Selection.all(bound);
    }
    long[] words = filter == null ? RowSet.all(bound).words() : evaluate(filter, bound);
    clearBefore(words, first);
    deletes.clearDeleted(words, bound, point.readTs().value());
    return Selection.of(RowSet.of(words, bound));
  }

  private static void clearBefore(long[] words, int first) {
    int whole = first >> 6;
    Arrays.fill(words, 0, whole, 0);
    if ((first & 63) != 0) {
      words[whole] &= -1L << first;
    }
  }

  private long[] evaluate(SegmentFilter filter, int bound) {
    long[] words = new long[(bound + 63) >> 6];
    for (GrowingChunk chunk : chunks) {
      int count = Math.min(chunk.capacity, bound - chunk.firstRow);
      if (count <= 0) {
        break;
      }
      long[] bits = filter.predicate().evaluate(chunk.source(count));
      System.arraycopy(bits, 0, words, chunk.firstRow >> 6, bits.length);
    }
    filter.predicate().sample(words);
    return words;
  }

  private Selection selectKeys(long readTs, int first, int bound, SegmentFilter filter) {
    PrimaryKeyLookup lookup = java.util.Objects.requireNonNull(filter.lookup());
    PrimaryKeys expected = lookup.keys();
    int[] found = new int[expected.size()];
    int n = 0;
    for (int i = 0; i < expected.size(); i++) {
      Lookup rowsOfKey = new Lookup(expected, i);
      for (int row = rowsOfKey.next(); row >= 0; row = rowsOfKey.next()) {
        if (row < first || row >= bound || isDeleted(row, readTs)) {
          continue;
        }
        if (n == found.length) {
          found = Arrays.copyOf(found, 2 * n);
        }
        found[n++] = row;
      }
    }
    return PrimaryKeyRows.applyResidualFilter(this, filter, bound, found, n);
  }

  private boolean isDeleted(int row, long readTs) {
    if (deletes.isEmpty()) {
      return false;
    }
    long tick = deletes.deleteTs(row);
    return tick != 0 && Long.compareUnsigned(tick, readTs) <= 0;
  }

  @Override
  public void search(
      SearchSpec spec, Selection selection, int fromQuery, int toQuery, TopK[] outs) {
    for (int q = fromQuery; q < toQuery; q++) {
      outs[q].reset(spec.k(), spec.metric());
    }
    if (!selection.isEmpty()) {
      scan(spec, selection, fromQuery, toQuery, outs);
    }
    HitIdMapping mapping = hitMapping(spec);
    for (int q = fromQuery; q < toQuery; q++) {
      outs[q].finish();
      HitTieBreaker.breakTies(this, mapping, outs[q]);
    }
  }

  private void scan(SearchSpec spec, Selection selection, int fromQuery, int toQuery, TopK[] outs) {
    FieldSchema field = field(spec.field());
    if (field == null) {
      return; // Rows that are older than the field have none.
    }
    RowSet set = selection.asSet();
    if (spec.isElementLevel(field.type())) {
      spec.checkQueries(spec.elementType(), field.dim());
      elements(spec, selection.bound())
          .search(spec, set, fromQuery, toQuery, slot -> exact(slot.offsets().lists(), spec), outs);
      return;
    }
    spec.checkQueries(field.type(), field.dim());
    if (field.type() == DataType.ARRAY_OF_VECTOR) {
      scanLists(spec, selection.bound(), set, fromQuery, toQuery, outs);
      return;
    }
    ChunkScanner scan =
        new ChunkScanner(spec.queries(), spec.metric(), spec.paramsFor(IndexType.FLAT), outs);
    GrowingColumn computed = backfill.column(field.id());
    if (computed != null) {
      scan.scan(computed.forScan(selection.bound(), 0), fromQuery, toQuery, set);
      return;
    }
    for (GrowingChunk chunk : chunks) {
      int count = Math.min(chunk.capacity, selection.bound() - chunk.firstRow);
      if (count <= 0) {
        break;
      }
      InterimIndexSlot slot =
          count == chunk.capacity && !spec.isExhaustive() ? chunk.indexSlot(field.id()) : null;
      VectorIndex index = slot == null ? null : slot.index();
      if (slot != null && index != null && index.metric() == spec.metric()) {
        searchIndex(index, chunk.firstRow, slot.sliceFilter(set), spec, fromQuery, toQuery, outs);
        continue;
      }
      GrowingColumn column = chunk.column(chunk.columnIndexOf(field.id()));
      scan.scan(column.forScan(count, chunk.firstRow), fromQuery, toQuery, set);
      if (slot != null) {
        slot.recordScans(toQuery - fromQuery);
      }
    }
  }

  private ElementSearcher elements(SearchSpec spec, int bound) {
    List<ElementSearcher.Chunk> slots = new ArrayList<>();
    for (GrowingChunk chunk : chunks) {
      int count = Math.min(chunk.capacity, bound - chunk.firstRow);
      if (count > 0) {
        Column lists = chunk.column(chunk.columnIndexOf(spec.field())).view(count);
        ListOffsets mapping = ListOffsets.of(lists, spec.elementType());
        slots.add(new ElementSearcher.Chunk(mapping, chunk.source(count), chunk.firstRow));
      }
    }
    return new ElementSearcher(slots);
  }

  @Override
  public HitIdMapping hitMapping(SearchSpec spec) {
    FieldSchema field = schema.field(spec.field());
    return field == null || !spec.isElementLevel(field.type())
        ? HitIdMapping.ROWS
        : elements(spec, rows);
  }

  private void scanLists(
      SearchSpec spec, int bound, @Nullable RowSet set, int fromQuery, int toQuery, TopK[] outs) {
    SearchParams params = spec.paramsFor(IndexType.FLAT);
    for (GrowingChunk chunk : chunks) {
      int count = Math.min(chunk.capacity, bound - chunk.firstRow);
      if (count <= 0) {
        break;
      }
      Column column = chunk.column(chunk.columnIndexOf(spec.field())).view(count);
      MaxSimSearcher.of(column, exact(column, spec))
          .search(spec.queries(), fromQuery, toQuery, params, chunk.firstRow, set, outs);
    }
  }

  private static VectorIndex exact(Column lists, SearchSpec spec) {
    return VectorIndexBuilder.exact(
        lists.elements(spec.elementType()), spec.metric().elementMetric());
  }

  @Override
  public void collectTermStatistics(FieldId field, Selection selection, TermStatistics out) {
    RowSet set = selection.asSet();
    GrowingColumn computed = backfill.column(field);
    if (computed != null) {
      out.add(computed.view(selection.bound()), 0, set);
      return;
    }
    for (GrowingChunk chunk : chunks) {
      int count = Math.min(chunk.capacity, selection.bound() - chunk.firstRow);
      if (count <= 0) {
        break;
      }
      out.add(chunk.column(chunk.columnIndexOf(field)).view(count), chunk.firstRow, set);
    }
  }

  private static void searchIndex(
      VectorIndex index,
      int firstRow,
      @Nullable RowSet rows,
      SearchSpec spec,
      int fromQuery,
      int toQuery,
      TopK[] outs) {
    SearchParams params = spec.paramsFor(index.type());
    TopK found = new TopK();
    for (int q = fromQuery; q < toQuery; q++) {
      index.search(spec.queries(), q, spec.k(), params, rows, found);
      for (int i = 0; i < found.size(); i++) {
        outs[q].offer(firstRow + found.rowAt(i), found.scoreAt(i));
      }
    }
  }

  /// Rows whose vectors of the field have an index by now.
  public int indexedRows(FieldId field) {
    if (schema.field(field) == null) {
      return 0;
    }
    int indexed = 0;
    int published = rows;
    for (GrowingChunk chunk : chunks) {
      boolean isFull = chunk.firstRow + chunk.capacity <= published;
      indexed += isFull && chunk.indexSlot(field).index() != null ? chunk.capacity : 0;
    }
    return indexed;
  }

  /// Parts of a vector field that have been scanned often enough for an index to be worth its
  /// build. Each is answered once, to whoever builds it, holding the segment meanwhile.
  public List<InterimIndexSlot> claimIndexBuilds(FieldId field) {
    if (schema.field(field) == null) {
      return List.of();
    }
    List<InterimIndexSlot> slots = new ArrayList<>(0);
    int published = rows;
    for (GrowingChunk chunk : chunks) {
      if (chunk.firstRow + chunk.capacity <= published && chunk.indexSlot(field).tryClaimBuild()) {
        slots.add(chunk.indexSlot(field));
      }
    }
    return slots;
  }

  @Override
  public int[] firstByKey(Selection selection, long limit) {
    if (limit == 0 || selection.isEmpty()) {
      return new int[0];
    }
    return PrimaryKeyRows.firstByKey(this, selection.toRows(), limit);
  }

  @Override
  public PrimaryKeys keysAt(int[] rowIds) {
    ChunkCursor cursor = new ChunkCursor(keyField.id());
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
      return FieldReader.of(computed.view(rows));
    }
    if (schema.field(field.id()) == null) {
      return DefaultColumns.reader(field);
    }
    return new ChunkCursor(field.id());
  }

  /// Finds a field's column for a row, quickly for rows near the last one.
  private final class ChunkCursor implements FieldReader {
    private final FieldId field;
    private @Nullable GrowingChunk chunk;
    private @Nullable Column column;
    private int index;

    ChunkCursor(FieldId field) {
      this.field = field;
    }

    Column columnAt(int row) {
      GrowingChunk position = chunk;
      Column cached = column;
      if (position == null
          || cached == null
          || row < position.firstRow
          || row - position.firstRow >= cached.rows()) {
        position = chunkOf(row);
        cached =
            position
                .column(position.columnIndexOf(field))
                .view(Math.min(position.capacity, rows - position.firstRow));
        chunk = position;
        column = cached;
      }
      index = row - position.firstRow;
      return cached;
    }

    @Override
    public void copy(int row, ColumnBuilder to) {
      to.addFrom(columnAt(row), index);
    }

    @Override
    public int dataBytes(int row) {
      return columnAt(row).dataBytesAt(index);
    }

    int index() {
      return index;
    }
  }
}
