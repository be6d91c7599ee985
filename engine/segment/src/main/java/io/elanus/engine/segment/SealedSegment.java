package io.elanus.engine.segment;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.column.VectorOrdinals;
import io.elanus.base.error.Invariant;
import io.elanus.base.id.FieldId;
import io.elanus.base.memory.Workspace;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.MetricType;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.expr.index.ScalarIndex;
import io.elanus.engine.expr.plan.IndexPlan;
import io.elanus.engine.expr.source.ColumnSource;
import io.elanus.engine.expr.tree.PrimaryKeyLookup;
import io.elanus.engine.index.vector.ListOffsets;
import io.elanus.engine.index.vector.MaxSimSearcher;
import io.elanus.engine.index.vector.RowSet;
import io.elanus.engine.index.vector.SearchParams;
import io.elanus.engine.index.vector.TermStatistics;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.index.vector.VectorIndex;
import io.elanus.engine.index.vector.VectorIndexBuilder;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.engine.text.function.TextFunction;
import io.elanus.engine.text.terms.PackedTerms;
import io.elanus.engine.text.terms.TermIndex;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReferenceArray;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// A segment read in place from its files, which are mapped or in memory ([SegmentMemory]).
///
/// Opening checks the manifest, the sizes and the headers; blocks are verified before their first
/// use, or at once by [#verify] and [#verifyAll]. Errors: SEGMENT_LOAD_FAILED for a missing object,
/// DATA_INTEGRITY for a damaged one, both naming it.
///
/// Thread-safe: files are immutable; deletes have one writer at a time; indexes are swapped whole.
public final class SealedSegment implements Segment {
  private static final int CACHED_FILTERS = 16;

  /// Candidates up to one of so many rows are fetched one by one, more are tested in place.
  private static final int FEW_ROWS = 64;

  final GroupOrdinals.Cache groups = new GroupOrdinals.Cache();
  private final SegmentManifest manifest;
  private final SegmentRefCount refCount;
  private final Map<FieldId, MappedFile> files = new TreeMap<>();
  private final Map<FieldId, MappedFile> termFiles = new TreeMap<>();
  private final MappedFile keysFile;
  private final Map<FieldId, Column> columns = new ConcurrentHashMap<>();
  private final Map<FieldId, ZoneMap> zones = new ConcurrentHashMap<>();
  private final Map<FlatKey, VectorIndex> flats = new ConcurrentHashMap<>();
  private final Map<FieldId, TermIndex> terms = new ConcurrentHashMap<>();
  private final DeletedRows deletes;
  private final SegmentArena arena;
  private final FunctionBackfill late;
  private final Object indexLock = new Object();
  private final ColumnSource source = new Source();
  private volatile Map<FieldId, LazyIndex<VectorIndex>> indexes = Map.of();
  private volatile Map<String, FieldIndex> fieldIndexes = Map.of();
  private volatile @Nullable SortedKeyIndex keyIndex;
  private volatile @Nullable Column stampColumn;

  private final AtomicReferenceArray<@Nullable FilterRows> filterRows =
      new AtomicReferenceArray<>(CACHED_FILTERS);
  private final AtomicInteger filtersCached = new AtomicInteger();

  private record FlatKey(FieldId field, MetricType metric) {}

  private record FieldIndex(FieldId field, LazyIndex<ScalarIndex> index) {}

  /// The rows that pass a filter, deleted ones included: they never change.
  private record FilterRows(SegmentFilter filter, RowSet rows) {}

  private SealedSegment(String path, SegmentManifest manifest, SegmentMemory memory) {
    this.manifest = manifest;

    MappedFile keys = null;
    for (SegmentManifest.FileEntry entry : manifest.files()) {
      MappedFile file =
          MappedFile.open(memory, manifest.describe(path, entry), entry, manifest.rows());
      if (entry.name().equals(SegmentFormat.KEYS)) {
        keys = file;
      } else if (entry.isTerms()) {
        termFiles.put(entry.field(), file);
      } else {
        files.put(entry.field(), file);
      }
    }
    if (keys == null || !files.containsKey(CollectionSchema.TIMESTAMP)) {
      throw SegmentManifest.corrupt(path, "keys or timestamps are not in the manifest");
    }
    this.keysFile = keys;
    this.arena = new SegmentArena(memory.budget());
    this.deletes = new DeletedRows(arena);
    this.late = new FunctionBackfill(this::inputsOf, arena, memory.cancellation());
    this.refCount =
        new SegmentRefCount(() -> {
          arena.close();
          memory.close();
        });
    arena.addColumns(manifest.files().size());
  }

  /// Maps a segment's files. Blocks. The opener holds it once: [#release] when done.
  public static SealedSegment open(ObjectStore store, String path) {
    return open(store, path, SegmentMemory.mapped(store, Workspace.UNTRACKED));
  }

  /// The same with the files where `memory` opens them. It is closed with the segment, also when
  /// this fails.
  public static SealedSegment open(ObjectStore store, String path, SegmentMemory memory) {
    try {
      String key = SegmentFormat.key(path, SegmentFormat.MANIFEST);
      SegmentManifest manifest = SegmentManifest.decode(key, SegmentObjects.getOrFail(store, key));
      return new SealedSegment(path, manifest, memory);
    } catch (RuntimeException e) {
      memory.close();
      throw e;
    }
  }

  private Stream<MappedFile> allFiles() {
    return Stream.of(List.of(keysFile), files.values(), termFiles.values())
        .flatMap(Collection::stream);
  }

  public List<StoredFile> files() {
    return allFiles().map(MappedFile::stored).toList();
  }

  /// Verifies every block of a file now, so that no read has to; that reads all of it. Blocks.
  public void verify(StoredFile file) {
    allFiles().filter(one -> one.stored().equals(file)).forEach(MappedFile::verify);
  }

  /// The same for every file.
  public void verifyAll() {
    allFiles().forEach(MappedFile::verify);
  }

  @Override
  public int rows() {
    return manifest.rows();
  }

  public int schemaVersion() {
    return manifest.schemaVersion();
  }

  public HybridTs minTs() {
    return manifest.minTs();
  }

  public HybridTs maxTs() {
    return manifest.maxTs();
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
    long total = manifest.sizeBytes() + deletes.sizeBytes() + late.sizeBytes();
    for (LazyIndex<VectorIndex> one : indexes.values()) {
      VectorIndex index = one.getIfOpen();
      total += index == null ? 0 : index.sizeBytes();
    }
    for (TermIndex index : terms.values()) {
      total += index.sizeBytes();
    }
    for (FieldIndex one : fieldIndexes.values()) {
      ScalarIndex index = one.index.getIfOpen();
      total += index == null ? 0 : index.sizeBytes();
    }
    return total;
  }

  /// Whether a stored field holds vectors, or lists of them.
  public boolean isVector(FieldId field) {
    MappedFile file = files.get(field);
    return file != null && DataType.ofNumber(file.entry().type()).isVector();
  }

  @Override
  public void updateSchema(CollectionSchema schema) {
    late.register(schema, files::containsKey);
  }

  private List<ColumnBatch> inputsOf(TextFunction function) {
    Map<FieldId, Column> stored = new TreeMap<>();
    for (FieldSchema input : function.inputs()) {
      if (files.containsKey(input.id())) {
        stored.put(input.id(), columnOrFail(input.id()));
      }
    }
    return List.of(new ColumnBatch(rows(), stored));
  }

  /// The column of a field, in place when it is stored; null when the segment is older than the
  /// field and no function fills it.
  public @Nullable Column column(FieldId field) {
    Column cached = columns.get(field);
    if (cached != null) {
      return cached;
    }
    MappedFile file = files.get(field);
    if (file != null) {
      return columns.computeIfAbsent(field, id -> open(file));
    }
    GrowingColumn computed = late.column(field);
    return computed == null ? null : computed.view(rows());
  }

  private Column open(MappedFile file) {
    SegmentManifest.FileEntry entry = file.entry();
    var type = DataType.ofNumber(entry.type());
    var data = file.sectionOrFail(SegmentManifest.DATA);
    var validity = file.section(SegmentManifest.VALIDITY);
    if (type.isVariableWidth()) {
      var offsets = file.sectionOrFail(SegmentManifest.OFFSETS);
      return Column.variable(type, entry.dim(), rows(), data, offsets, validity);
    }
    Column column = Column.fixed(type, entry.dim(), rows(), data, validity);
    if (data.byteSize() != (long) column.ordinalAt(rows()) * type.widthBytes(entry.dim())) {
      throw SegmentManifest.corrupt(file.key(), "its data has the wrong length");
    }
    return column;
  }

  /// All columns but the timestamps, valid while the segment is held.
  public ColumnBatch columns() {
    Map<FieldId, Column> all = new TreeMap<>();
    for (FieldId id : files.keySet()) {
      if (!id.equals(CollectionSchema.TIMESTAMP)) {
        all.put(id, columnOrFail(id));
      }
    }
    late.fields().forEach(id -> all.put(id, columnOrFail(id)));
    return new ColumnBatch(rows(), all);
  }

  private Column columnOrFail(FieldId field) {
    Column column = column(field);
    Invariant.check(column != null, "segment has no field %s", field);
    return Objects.requireNonNull(column);
  }

  private Column timestamps() {
    Column cached = stampColumn;
    if (cached == null) {
      cached = columnOrFail(CollectionSchema.TIMESTAMP);
      stampColumn = cached;
    }
    return cached;
  }

  private @Nullable ZoneMap zonesOf(FieldId field) {
    ZoneMap cached = zones.get(field);
    if (cached != null) {
      return cached;
    }
    MappedFile file = files.get(field);
    if (file == null || !file.entry().has(SegmentManifest.ZONES)) {
      return null;
    }
    return zones.computeIfAbsent(
        field, id -> new ZoneMap(file.sectionOrFail(SegmentManifest.ZONES), zoneCount()));
  }

  private SortedKeyIndex keyIndex() {
    SortedKeyIndex cached = keyIndex;
    if (cached == null) {
      var rows = keysFile.sectionOrFail(SegmentManifest.OFFSETS);
      var sorted = keysFile.section(SegmentManifest.DATA);
      cached =
          sorted == null
              ? SortedKeyIndex.ofStrings(columnOrFail(manifest.keyField()), rows)
              : SortedKeyIndex.ofLongs(sorted, rows, rows());
      keyIndex = cached;
    }
    return cached;
  }

  /// Makes an index of a field, which [#attachIndex] may then swap in. `opener` gets
  /// [io.elanus.base.column.Column#vectors], or the lists if it has these.
  public VectorIndex openIndex(FieldId field, Function<Column, VectorIndex> opener) {
    Column vectors = columnOrFail(field).vectors();
    VectorIndex index = opener.apply(vectors);
    int count =
        vectors.type() == DataType.ARRAY_OF_VECTOR
            ? vectors.elements(index.vectors().type()).rows()
            : vectors.rows();
    if (index.rows() != count || index.dim() != vectors.dim()) {
      throw SegmentManifest.corrupt(
          "index of field " + field, index.rows() + " rows instead of " + count);
    }
    return index;
  }

  /// Swaps in an index that is open.
  public void attachIndex(FieldId field, Function<Column, VectorIndex> opener) {
    attachIndex(field, LazyIndex.of(openIndex(field, opener)));
  }

  /// Swaps in an index of a field. Running searches keep the one that they have.
  public void attachIndex(FieldId field, LazyIndex<VectorIndex> index) {
    synchronized (indexLock) {
      Map<FieldId, LazyIndex<VectorIndex>> next = new TreeMap<>(indexes);
      next.put(field, index);
      indexes = Map.copyOf(next);
    }
  }

  /// Adds an index that filters may use from now on, under a name of its own.
  public void attachScalarIndex(String name, FieldId field, LazyIndex<ScalarIndex> index) {
    synchronized (indexLock) {
      Map<String, FieldIndex> next = new TreeMap<>(fieldIndexes);
      next.put(name, new FieldIndex(field, index));
      fieldIndexes = Map.copyOf(next);
    }
  }

  /// Lets go of the filters' indexes whose name isn't in `names`.
  public void retainScalarIndexes(Set<String> names) {
    synchronized (indexLock) {
      Map<String, FieldIndex> next = new TreeMap<>(fieldIndexes);
      next.keySet().retainAll(names);
      fieldIndexes = Map.copyOf(next);
    }
  }

  /// How indexes find the rows of a filter; null when it tests the rows.
  public @Nullable IndexPlan plan(SegmentFilter filter) {
    return fieldIndexes.isEmpty() ? null : filter.predicate().plan(source);
  }

  /// [#plan] in words; `keys` when the filter names primary keys, `scan` when it tests the rows.
  public String describePlan(SegmentFilter filter) {
    IndexPlan plan = filter.lookup() == null ? plan(filter) : null;
    return filter.lookup() != null ? "keys" : plan == null ? "scan" : plan.toString();
  }

  /// Whether searches of this field have an index, which may not be open yet.
  public boolean isIndexed(FieldId field) {
    return indexes.containsKey(field);
  }

  /// The index that searches of this field use; null when they scan.
  public @Nullable VectorIndex index(FieldId field) {
    LazyIndex<VectorIndex> index = indexes.get(field);
    return index == null ? null : index.get();
  }

  private VectorIndex indexFor(FieldId field, MetricType metric) {
    return indexFor(field, metric, columnOrFail(field).vectors());
  }

  private VectorIndex indexFor(FieldId field, MetricType metric, Column vectors) {
    VectorIndex index = index(field);
    if (index != null && index.metric() == metric) {
      return index;
    }
    return flats.computeIfAbsent(
        new FlatKey(field, metric), k -> VectorIndexBuilder.exact(vectors, k.metric));
  }

  @Override
  public void applyDeletes(PrimaryKeys keys, long[] ticks) {
    SortedKeyIndex index = keyIndex();
    for (int i = 0; i < ticks.length; i++) {
      int position = index.lowerBound(keys, i);
      while (index.matchesAt(position, keys, i)) {
        int row = index.rowAt(position);
        if (Long.compareUnsigned(rowTsAt(row), ticks[i]) < 0) {
          deletes.add(row, ticks[i]);
        }
        position++;
      }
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
    return timestamps().longAt(row);
  }

  /// Whether the point covers the timestamps of all rows.
  private boolean coversAll(ReadPoint point) {
    return point.readTs().isAtLeast(manifest.maxTs()) && manifest.minTs().isAfter(point.expired());
  }

  private boolean coversNone(ReadPoint point) {
    return rows() == 0
        || manifest.minTs().isAfter(point.readTs())
        || point.expired().isAtLeast(manifest.maxTs());
  }

  @Override
  public boolean mayMatch(@Nullable SegmentFilter filter) {
    if (filter == null || filter.zonePredicates().isEmpty()) {
      return true;
    }
    for (int zone = 0; zone < zoneCount(); zone++) {
      if (mayMatch(filter, zone)) {
        return true;
      }
    }
    return false;
  }

  private int zoneCount() {
    return (rows() + SegmentFormat.ZONE_ROWS - 1) / SegmentFormat.ZONE_ROWS;
  }

  @Override
  public Selection select(ReadPoint point, @Nullable SegmentFilter filter) {
    if (coversNone(point)) {
      return Selection.ofList(rows(), new int[0]);
    }
    if (filter != null && filter.lookup() != null) {
      return selectKeys(point, filter, filter.lookup());
    }
    RowSet visible = deletes.visible(rows(), point.readTs().value());
    boolean all = coversAll(point);
    if (filter == null && all) {
      return visible == null ? Selection.all(rows()) : Selection.of(visible);
    }
    RowSet passing = filter == null ? null : passing(filter);
    if (passing != null && visible == null && all) {
      return Selection.of(passing);
    }
    long[] words = passing == null ? RowSet.all(rows()).words() : passing.words().clone();
    if (visible != null) {
      long[] alive = visible.words();
      for (int w = 0; w < alive.length; w++) {
        words[w] &= alive[w];
      }
    }
    if (!all) {
      clearUncovered(words, point);
    }
    return Selection.of(RowSet.of(words, rows()));
  }

  private void clearUncovered(long[] words, ReadPoint point) {
    Column stamps = timestamps();
    for (int row = 0; row < rows(); row++) {
      if (!point.covers(stamps.longAt(row))) {
        words[row >> 6] &= ~(1L << row);
      }
    }
  }

  /// The rows that pass, from the last few filters' or evaluated now: a filter is often used again.
  private RowSet passing(SegmentFilter filter) {
    for (int i = 0; i < CACHED_FILTERS; i++) {
      FilterRows cached = filterRows.get(i);
      if (cached != null && cached.filter == filter) {
        return cached.rows;
      }
    }
    IndexPlan plan = plan(filter);
    long[] words = plan == null ? evaluate(filter) : planned(filter, plan);
    filter.predicate().sample(words);
    RowSet rows = RowSet.of(words, rows());
    int slot = Math.floorMod(filtersCached.getAndIncrement(), CACHED_FILTERS);
    filterRows.set(slot, new FilterRows(filter, rows));
    return rows;
  }

  private long[] planned(SegmentFilter filter, IndexPlan plan) {
    long[] words = plan.rows();
    if (plan.isExact()) {
      return words;
    }
    RowSet found = RowSet.of(words, rows());
    if (found.cardinality() > rows() / FEW_ROWS) {
      filter.predicate().retainMatching(source, words);
      return words;
    }
    int[] candidates = Selection.of(found).toRows();
    long[] passed = filter.test(this, candidates);
    for (int i = 0; i < candidates.length; i++) {
      if ((passed[i >> 6] >>> i & 1) == 0) {
        words[candidates[i] >> 6] &= ~(1L << candidates[i]);
      }
    }
    return words;
  }

  /// Evaluates the predicate over runs of zones that may hold a match.
  private long[] evaluate(SegmentFilter filter) {
    int rows = rows();
    long[] words = new long[(rows + 63) >> 6];
    int zoneCount = zoneCount();
    int zone = 0;
    while (zone < zoneCount) {
      if (!mayMatch(filter, zone)) {
        zone++;
        continue;
      }
      int first = zone;
      while (zone < zoneCount && mayMatch(filter, zone)) {
        zone++;
      }
      int to = Math.min(rows, zone * SegmentFormat.ZONE_ROWS);
      filter.predicate().evaluate(source, first * SegmentFormat.ZONE_ROWS, to, words);
    }
    return words;
  }

  private boolean mayMatch(SegmentFilter filter, int zone) {
    for (ZonePredicate test : filter.zonePredicates()) {
      ZoneMap of = zonesOf(test.field());
      if (of != null && !test.mayMatch(of, zone)) {
        return false;
      }
    }
    return true;
  }

  private Selection selectKeys(ReadPoint point, SegmentFilter filter, PrimaryKeyLookup lookup) {
    SortedKeyIndex index = keyIndex();
    PrimaryKeys keys = lookup.keys();
    int[] found = new int[keys.size()];
    int n = 0;
    for (int i = 0; i < keys.size(); i++) {
      int position = index.lowerBound(keys, i);
      while (index.matchesAt(position, keys, i)) {
        int row = index.rowAt(position);
        if (isVisible(row, point)) {
          if (n == found.length) {
            found = Arrays.copyOf(found, 2 * n);
          }
          found[n++] = row;
        }
        position++;
      }
    }
    return PrimaryKeyRows.applyResidualFilter(this, filter, rows(), found, n);
  }

  private boolean isVisible(int row, ReadPoint point) {
    if (!coversAll(point) && !point.covers(rowTsAt(row))) {
      return false;
    }
    if (deletes.isEmpty()) {
      return true;
    }
    long deleted = deletes.deleteTs(row);
    return deleted == 0 || Long.compareUnsigned(deleted, point.readTs().value()) > 0;
  }

  @Override
  public void search(
      SearchSpec spec, Selection selection, int fromQuery, int toQuery, TopK[] outs) {
    Column column = column(spec.field());
    if (selection.isEmpty() || column == null) { // Rows that are older than the field have none.
      for (int q = fromQuery; q < toQuery; q++) {
        outs[q].reset(spec.k(), spec.metric());
        outs[q].finish();
      }
      return;
    }
    if (column.type() == DataType.ARRAY_OF_VECTOR) {
      searchLists(spec, column, selection.asSet(), fromQuery, toQuery, outs);
      return;
    }
    VectorIndex index = indexFor(spec.field(), spec.metric());
    spec.checkQueries(index.vectors().type(), index.dim());
    SearchParams params = spec.paramsFor(index.type());
    RowSet set = selection.asSet();
    VectorOrdinals ordinals = column.ordinals();
    if (ordinals != null && set != null) {
      set = RowSet.of(ordinals.toOrdinalBits(set.words(), 0), ordinals.count());
    }
    spec.searcher(index).searchAll(spec.queries(), fromQuery, toQuery, spec.k(), params, set, outs);
    for (int q = fromQuery; q < toQuery; q++) {
      if (ordinals != null) {
        outs[q].renumber(ordinals::rowAt);
      }
      HitTieBreaker.breakTies(this, HitIdMapping.ROWS, outs[q]);
    }
  }

  /// By lists of vectors, or for single elements.
  private void searchLists(
      SearchSpec spec, Column column, @Nullable RowSet set, int from, int to, TopK[] outs) {
    boolean isOfElements = spec.isElementLevel(column.type());
    spec.checkQueries(isOfElements ? spec.elementType() : column.type(), column.dim());
    for (int q = from; q < to; q++) {
      outs[q].reset(spec.k(), spec.metric());
    }
    MetricType metric = spec.metric().elementMetric();
    VectorIndex index = indexFor(spec.field(), metric, column.elements(spec.elementType()));
    if (isOfElements) {
      elements(spec, column).search(spec, set, from, to, part -> index, outs);
    } else {
      SearchParams params = spec.paramsFor(index.type());
      MaxSimSearcher.of(column, index).search(spec.queries(), from, to, params, 0, set, outs);
    }
    HitIdMapping mapping = hitMapping(spec);
    for (int q = from; q < to; q++) {
      outs[q].finish();
      HitTieBreaker.breakTies(this, mapping, outs[q]);
    }
  }

  private ElementSearcher elements(SearchSpec spec, Column lists) {
    ListOffsets offsets = ListOffsets.of(lists, spec.elementType());
    return new ElementSearcher(List.of(new ElementSearcher.Chunk(offsets, source, 0)));
  }

  @Override
  public HitIdMapping hitMapping(SearchSpec spec) {
    Column column = column(spec.field());
    return column == null || !spec.isElementLevel(column.type())
        ? HitIdMapping.ROWS
        : elements(spec, column);
  }

  @Override
  public void collectTermStatistics(FieldId field, Selection selection, TermStatistics out) {
    if (!selection.isEmpty()) {
      out.add(indexFor(field, MetricType.BM25), selection.asSet());
    }
  }

  @Override
  public int[] firstByKey(Selection selection, long limit) {
    if (limit == 0 || selection.isEmpty()) {
      return new int[0];
    }
    int matching = selection.cardinality();
    if (matching < rows() / 16) {
      return PrimaryKeyRows.firstByKey(this, selection.toRows(), limit);
    }
    SortedKeyIndex index = keyIndex();
    int[] first = new int[(int) (limit < 0 ? matching : Math.min(limit, matching))];
    int n = 0;
    int previous = -1;
    for (int position = 0; position < index.size; position++) {
      int row = index.rowAt(position);
      if (!selection.contains(row)) {
        continue;
      }
      if (n > 0 && index.isSameKey(previous, position)) {
        first[n - 1] = PrimaryKeyRows.newer(this, first[n - 1], row);
      } else if (n == first.length) {
        break;
      } else {
        first[n++] = row;
      }
      previous = position;
    }
    return Arrays.copyOf(first, n);
  }

  @Override
  public PrimaryKeys keysAt(int[] rows) {
    Column keys = columnOrFail(manifest.keyField());
    if (keys.offsets() == null) {
      long[] values = new long[rows.length];
      for (int i = 0; i < rows.length; i++) {
        values[i] = keys.longAt(rows[i]);
      }
      return PrimaryKeys.of(values);
    }
    PrimaryKeyRows.reserveStrings(FieldReader.of(keys), rows);
    String[] values = new String[rows.length];
    for (int i = 0; i < rows.length; i++) {
      values[i] = keys.stringAt(rows[i]);
    }
    return PrimaryKeys.of(values);
  }

  @Override
  public FieldReader reader(FieldSchema field) {
    Column column = column(field.id());
    return column == null ? DefaultColumns.reader(field) : FieldReader.of(column);
  }

  private final class Source implements ColumnSource {
    @Override
    public int rows() {
      return manifest.rows();
    }

    @Override
    public @Nullable Column column(FieldId id) {
      return SealedSegment.this.column(id);
    }

    @Override
    public List<ScalarIndex> indexes(FieldId id) {
      return fieldIndexes.values().stream()
          .filter(one -> one.field.equals(id))
          .map(one -> one.index.get())
          .filter(Objects::nonNull)
          .toList();
    }

    @Override
    public TermIndex terms(FieldId id) {
      return terms.computeIfAbsent(
          id,
          field -> {
            MappedFile stored = termFiles.get(field);
            return stored == null || stored.entry().dim() != PackedTerms.VERSION
                ? TermIndex.allocatingFrom(arena, manifest.rows())
                : new TermIndex(manifest.rows(), block -> TermFile.read(stored, block));
          });
    }
  }
}
