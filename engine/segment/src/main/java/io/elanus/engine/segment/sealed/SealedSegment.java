package io.elanus.engine.segment.sealed;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.Columns;
import io.elanus.base.column.ContentSummary;
import io.elanus.base.column.DefaultColumns;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.column.VectorOrdinals;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.FieldId;
import io.elanus.base.memory.Workspace;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.MetricType;
import io.elanus.engine.expr.eval.GroupKey;
import io.elanus.engine.expr.index.ScalarIndex;
import io.elanus.engine.expr.plan.IndexPlan;
import io.elanus.engine.index.vector.BuildParams;
import io.elanus.engine.index.vector.RowSet;
import io.elanus.engine.index.vector.SearchParams;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.index.vector.VectorIndex;
import io.elanus.engine.index.vector.dense.ListOffsets;
import io.elanus.engine.index.vector.dense.MaxSimSearcher;
import io.elanus.engine.index.vector.dense.ReproducibleScan;
import io.elanus.engine.index.vector.sparse.TermStatistics;
import io.elanus.engine.segment.ElementSearcher;
import io.elanus.engine.segment.GroupOrdinals;
import io.elanus.engine.segment.HitIdMapping;
import io.elanus.engine.segment.HitTieBreaker;
import io.elanus.engine.segment.PrimaryKeyRows;
import io.elanus.engine.segment.ReadPoint;
import io.elanus.engine.segment.SearchSpec;
import io.elanus.engine.segment.Segment;
import io.elanus.engine.segment.Segment.FieldReader;
import io.elanus.engine.segment.SegmentFilter;
import io.elanus.engine.segment.Selection;
import io.elanus.engine.segment.format.HashedKeys;
import io.elanus.engine.segment.format.MappedFile;
import io.elanus.engine.segment.format.SegmentManifest;
import io.elanus.engine.segment.format.SegmentMemory;
import io.elanus.engine.segment.format.SortedKeyIndex;
import io.elanus.engine.segment.format.StoredFile;
import io.elanus.engine.segment.memory.DeletedRows;
import io.elanus.engine.segment.memory.OnDemandIndexes;
import io.elanus.engine.segment.memory.ReadEpochs;
import io.elanus.engine.segment.memory.SegmentRefCount;
import io.elanus.engine.segment.memory.TermDictionaries;
import io.elanus.engine.storage.object.ObjectReader;
import io.elanus.engine.storage.object.ObjectStore;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Function;
import java.util.function.IntToLongFunction;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/// A segment that is read in place from its files, which [SegmentMemory] maps or loads.
///
/// Opening checks the manifest, the file sizes and the headers. Block checksums are verified
/// lazily, or eagerly by [#verify] and [#verifyAll], so any read may fail with DATA_INTEGRITY.
///
/// Thread-safe: files are immutable, deletes may be applied concurrently, and indexes are replaced
/// atomically.
public final class SealedSegment implements Segment {
  private final SegmentManifest manifest;
  private final SealedColumns columns;
  private final SegmentIndexes indexes = new SegmentIndexes();
  private final SealedFilterEvaluator filters;
  private final SegmentMemory memory;
  private final ReadEpochs indexReads;
  private final OnDemandIndexes onDemand;
  private final TermDictionaries dictionaries;
  private final DeletedRows deletes;
  private final KeyBloomFilter keyFilter;
  private final SegmentRefCount refCount;
  private final GroupOrdinals.Cache groups;
  private volatile @Nullable InterimIndexes interimIndexes;
  private final AtomicBoolean isSuspect = new AtomicBoolean();

  private final String path;
  private final List<MappedFile> mappedFiles;

  /// Why the segment is quarantined, or null.
  private volatile @Nullable String damage;

  private volatile boolean wasRead;

  /// The faults of `memory` at the last [#discardDerived].
  private volatile long knownFaults;

  private SealedSegment(String path, SegmentManifest manifest, SegmentMemory memory) {
    this.manifest = manifest;
    this.path = path;
    this.memory = memory;
    this.indexReads = memory.reads();
    this.columns = new SealedColumns(path, manifest, memory);
    this.mappedFiles = columns.allFiles().toList();

    this.onDemand = new OnDemandIndexes(columns.allocator(), indexReads, memory.cancellation());
    this.dictionaries = new TermDictionaries(columns.allocator(), this::rows, this::chunks);
    this.filters = new SealedFilterEvaluator(columns, indexes, onDemand, dictionaries, memory);
    this.groups = new GroupOrdinals.Cache(columns.allocator());
    this.deletes = new DeletedRows(columns.allocator());
    this.keyFilter = new KeyBloomFilter(columns.allocator(), memory);
    this.refCount = new SegmentRefCount(columns::close);
  }

  /// Opens a segment with all files memory-mapped. Blocks on the object store. The caller owns one
  /// reference and must [#release] it.
  public static SealedSegment open(ObjectStore store, String path) {
    return open(store, path, SegmentMemory.mapped(store, Workspace.UNTRACKED));
  }

  /// Opens a segment. Blocks on the object store. The caller owns one reference.
  ///
  /// @param memory opens the files; closed with the segment, or immediately if this method fails
  /// @throws io.elanus.base.error.DbException SEGMENT_LOAD_FAILED if an object is missing,
  ///   DATA_INTEGRITY if one is corrupt, OPERATION_UNSUPPORTED if a newer version wrote it
  public static SealedSegment open(ObjectReader store, String path, SegmentMemory memory) {
    try {
      return new SealedSegment(path, SegmentManifest.read(store, path), memory);
    } catch (RuntimeException | InternalError e) {
      memory.close();
      throw e;
    }
  }

  /// See [SegmentManifest#checkMatches].
  public void checkMatches(String path, ContentSummary expected) {
    manifest.checkMatches(path, expected);
  }

  /// Returns the segment's files, excluding the manifest.
  public List<StoredFile> files() {
    return columns.allFiles().map(MappedFile::stored).toList();
  }

  /// Reads a whole file and verifies its checksums, so that later reads do not have to. Blocks.
  public void verify(StoredFile file) {
    columns.allFiles().filter(mapped -> mapped.stored().equals(file)).forEach(MappedFile::verify);
  }

  /// Prepares the primary key index, so that the first delete or lookup does not have to. From now
  /// on they do not wait for the object store either. Blocks.
  public void openKeyIndex() {
    columns
        .allFiles()
        .filter(file -> file.stored().kind() == StoredFile.Kind.KEY)
        .forEach(MappedFile::hold);
    columns.keyIndex();
  }

  /// Verifies every file; see [#verify].
  public void verifyAll() {
    columns.allFiles().forEach(MappedFile::verify);
  }

  /// Quarantines the segment for as long as it is open if blocks that reads no longer verify have
  /// changed (rule S-05). Other damage fails only the reads that touch it. Blocks.
  public void quarantineIfChanged() {
    try {
      columns.allFiles().forEach(MappedFile::reverify);
    } catch (DbException e) {
      damage = e.getMessage();
    }
  }

  /// Calls [#quarantineIfChanged] if another program may have written to the segment's object.
  /// Makes a system call, so reads leave this to a timer.
  public synchronized void verifyIfModified() {
    if (memory.takeModified() && !detectDamage()) {
      quarantineIfChanged();
      isSuspect.compareAndSet(false, damage != null);
    }
  }

  /// Returns whether a read has used the segment since the last call.
  public boolean takeWasRead() {
    boolean result = wasRead;
    if (result) {
      wasRead = false;
    }
    return result;
  }

  /// See [SegmentMemory#verifyCache].
  public void verifyCache() {
    memory.verifyCache();
  }

  /// Has the segment's cached files verified again, and returns false if it has none.
  public boolean distrustCache() {
    return memory.distrustCache();
  }

  /// Quarantines a local segment after a fault in a mapped page, so that its shard can go on.
  private void onUnreadable() {
    if (!distrustCache()) {
      damage = SegmentManifest.corrupt(path, "truncated or unreadable").getMessage();
      isSuspect.set(true);
    }
  }

  /// Quarantines the segment if a file has been truncated, and returns whether it is quarantined.
  private boolean detectDamage() {
    for (int i = 0; damage == null && i < mappedFiles.size(); i++) {
      if (mappedFiles.get(i).isTruncated()) {
        onUnreadable();
      }
    }
    return damage != null;
  }

  /// Throws DATA_INTEGRITY if the segment is truncated or quarantined.
  private void checkIntact() {
    markRead();
    detectDamage();
    checkNotQuarantined();
  }

  private void markRead() {
    if (!wasRead) {
      wasRead = true;
    }
  }

  /// Throws DATA_INTEGRITY if the segment is quarantined.
  private void checkNotQuarantined() {
    if (damage != null) {
      throw DbException.withExactMessage(
          ErrorCode.DATA_INTEGRITY,
          damage
              + "; the segment is quarantined: run 'elanus verify' for the ways to recover; if that finds no damage, release and load the collection");
    }
  }

  /// Records whether a read of this segment, among others, has met damage. Returns the previous
  /// value.
  public boolean setSuspect(boolean suspect) {
    return isSuspect.getAndSet(suspect);
  }

  @Override
  public int rows() {
    return manifest.rows();
  }

  @Override
  public int schemaVersion() {
    return manifest.schemaVersion();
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
    return columns.sizeBytes()
        + indexes.sizeBytes()
        + onDemand.sizeBytes()
        + dictionaries.sizeBytes()
        + deletes.sizeBytes();
  }

  @Override
  public void updateSchema(CollectionSchema schema) {
    columns.updateSchema(schema);
  }

  /// Returns whether the segment stores `field` and it holds vectors or embedding lists.
  public boolean isVector(FieldId field) {
    return columns.isVector(field);
  }

  /// Returns the column of a field without copying it; valid while the segment is retained.
  ///
  /// @return null if the field was added after the segment was written and derives from none of its
  ///   data
  public @Nullable Column column(FieldId field) {
    return columns.column(field);
  }

  /// Returns all columns except those of system fields; valid while the segment is retained.
  public ColumnBatch columns() {
    return columns.toBatch();
  }

  /// Opens a vector index without attaching it. Fails with DATA_INTEGRITY if its shape does not
  /// match the column.
  ///
  /// @param opener receives the field's non-null vectors, or its embedding lists
  public VectorIndex openIndex(FieldId field, Function<Column, VectorIndex> opener) {
    Column vectors = columns.columnOrFail(field).vectors();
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

  /// Attaches or replaces the vector index of a field. Searches in flight keep the previous one.
  public void attachIndex(FieldId field, LazyIndex<VectorIndex> index) {
    indexes.attachVector(field, index);
    onDemand.remove(
        kind -> kind instanceof OnDemandIndexes.Vectors built && built.field().equals(field));
  }

  /// Lets later searches of a field scan its vectors.
  public void discardIndex(FieldId field) {
    indexes.detachVector(field);
  }

  /// Tracks the reads that use vector indexes, so that the file of a replaced one can be freed, and
  /// those that use cached blocks, so that these can be evicted. A read holds a pin from before it
  /// obtains an index or a value until its last use. Keys and zone maps need none.
  public ReadEpochs indexReads() {
    return indexReads;
  }

  /// Returns a number that differs before and after a read if the files that it used have turned
  /// out to be damaged or lost meanwhile.
  public long faults() {
    long faults = memory.faults();
    if (faults != knownFaults) {
      discardDerived();
      knownFaults = faults;
    }
    return faults + (detectDamage() ? 1 : 0);
  }

  /// Discards what reads have cached, because they may have seen a damaged file before that was
  /// noticed.
  public void discardDerived() {
    if (retain()) {
      try {
        columns.discardDerived();
        filters.discardDerived();
        groups.clear();
        dictionaries.discard();
        onDemand.remove(_ -> true);
        indexes.discardBruteForce();
        interimIndexes = null;
      } finally {
        release();
      }
    }
  }

  /// Lets searches quantize the vectors of fields that are waiting for an index, after which they
  /// are approximate.
  ///
  /// @param indexedFields the fields that have their index, or need none
  /// @param executor runs a task while it retains this segment, or not at all
  public void enableInterimIndexes(Set<FieldId> indexedFields, Executor executor) {
    interimIndexes = new InterimIndexes(indexedFields, columns.allocator(), executor);
  }

  /// Lets selective filters build scalar indexes in memory. Reads must then pin [#indexReads].
  ///
  /// @param executor queues a task that runs like a read of this segment. Its future must also
  ///   complete if the task never runs.
  public void enableAutomaticIndexes(Function<Runnable, Future<?>> executor) {
    filters.enableAutomaticIndexes(executor);
  }

  /// Lets filters read a term file or a shredded file instead of analyzing or parsing its column.
  /// The file must stay valid until the segment is closed.
  public void attachTerms(MappedFile file) {
    columns.attachTerms(file);
  }

  /// Lets later filters analyze or parse the column again.
  public void detachTerms(FieldId field) {
    columns.detachTerms(field);
  }

  /// Attaches or replaces the scalar index with this name. A field can have several.
  public void attachScalarIndex(String name, FieldId field, LazyIndex<ScalarIndex> index) {
    indexes.attachScalar(name, field, index);
  }

  /// Detaches the scalar index with this name, if there is one.
  ///
  /// @param onUnused runs, on any thread, once no read uses the index, and may free its memory
  public void detachScalarIndex(String name, Runnable onUnused) {
    indexes.detachScalar(name, onUnused);
  }

  /// Opens the scalar index with this name unless it has been detached. Blocks.
  public void openScalarIndex(String name) {
    indexes.openScalar(name);
  }

  /// Returns the plan that evaluates `filter` with scalar indexes, or null if it needs a scan.
  public @Nullable IndexPlan plan(SegmentFilter filter) {
    memory.restore();
    return filters.plan(filter);
  }

  @Override
  public String describePlan(SegmentFilter filter) {
    IndexPlan plan = filter.lookup() == null ? plan(filter) : null;
    return filter.lookup() != null ? "keys" : plan == null ? "scan" : plan.toString();
  }

  /// Returns whether a vector index is attached to the field, without opening it.
  public boolean isIndexed(FieldId field) {
    return indexes.hasVectorIndex(field);
  }

  /// Opens and returns the field's vector index, or returns null if searches use brute force.
  public @Nullable VectorIndex index(FieldId field) {
    memory.restore();
    return indexes.vectorIndex(field);
  }

  /// Returns the field's vector index if it is already open, otherwise null. Never blocks.
  public @Nullable VectorIndex indexIfOpen(FieldId field) {
    return indexes.vectorIndexIfOpen(field);
  }

  /// Fails with a retriable IO_FAILED if a cached file is damaged. The caller must then repeat it.
  @Override
  public void applyDeletes(HashedKeys keys, long[] ticks) {
    Runnable checkCache = memory.watchCache();
    try {
      // Unlike a wrong read, a wrong delete would outlast the repair of the file.
      verifyIfModified();
      if (!detectDamage()) {
        KeyVersions versions = versions();
        int[] candidates = keyFilter.candidates(versions.index(), keys);
        versions.delete(
            keys.keys().take(candidates),
            Arrays.stream(candidates).mapToLong(i -> ticks[i]).toArray(),
            checkCache);
      }
    } catch (InternalError | IndexOutOfBoundsException e) {
      onUnreadable();
      checkCache.run();
    }
  }

  @Override
  public boolean mayDeleteMoreThan(int limit, HashedKeys keys) {
    if (rows() <= limit) {
      return false;
    }
    try {
      KeyVersions versions = versions();
      return versions.countLive(keys.keys().take(keyFilter.candidates(versions.index(), keys)))
          > limit;
    } catch (DbException | InternalError | IndexOutOfBoundsException _) {
      return true; // The delete itself deals with the damage.
    }
  }

  /// Returns, for each row, the last row with its primary key and timestamp, which reads take as
  /// the newest of them.
  public int[] lastRepeats() {
    return versions().lastRepeats();
  }

  private KeyVersions versions() {
    memory.repair();
    return new KeyVersions(columns.keyIndex(), columns::rowTsAt, deletes);
  }

  /// Returns the number of rows that are deleted at any timestamp.
  public int deletedRows() {
    checkNotQuarantined();
    return deletes.count();
  }

  /// Returns the earliest delete timestamp of a row, or 0 if it is not deleted.
  public long deleteTickAt(int row) {
    checkNotQuarantined();
    return deletes.deleteTs(row);
  }

  @Override
  public long rowTsAt(int row) {
    return columns.rowTsAt(row);
  }

  private boolean coversNone(ReadPoint point) {
    return rows() == 0
        || manifest.minTs().isAfter(point.readTs())
        || point.expired().isAtLeast(manifest.maxTs());
  }

  @Override
  public boolean mayMatch(@Nullable SegmentFilter filter) {
    if (filter != null) {
      markRead();
    }
    try {
      return damage != null
          || (filters.mayMatch(filter) && mayHaveKeys(filter))
          || detectDamage(); // Its zone maps may be damaged too.
    } catch (DbException e) {
      if (e.code() != ErrorCode.DATA_INTEGRITY && e.code() != ErrorCode.IO_FAILED) {
        throw e;
      }
      return true; // The read of the segment reports it.
    } catch (InternalError e) {
      onUnreadable();
      return true;
    }
  }

  private boolean mayHaveKeys(@Nullable SegmentFilter filter) {
    if (filter == null || filter.lookup() == null || !keyFilter.excludesAll(filter.lookup())) {
      return true;
    }
    filter.keyCondition().report("Bloom filter skip", rows(), /* bytes= */ 0);
    return false;
  }

  @Override
  public Selection select(ReadPoint point, @Nullable SegmentFilter filter) {
    checkIntact();
    memory.restore();
    Selection selected = selectByTimestamp(point, filter);
    if (point.cutoffMs() == 0
        || selected.isEmpty()
        || columns.minSourceTimeMs() > point.cutoffMs()) {
      return selected;
    }
    IntToLongFunction times = Objects.requireNonNull(sourceTimes());
    return selected.filter(row -> {
      long timeMs = times.applyAsLong(row);
      return timeMs == 0 || timeMs > point.cutoffMs();
    });
  }

  /// Returns the [CollectionSchema#SOURCE_TIME] by row, or null if no row was replicated.
  public @Nullable IntToLongFunction sourceTimes() {
    return columns.sourceTimes();
  }

  private Selection selectByTimestamp(ReadPoint point, @Nullable SegmentFilter filter) {
    if (coversNone(point)) {
      return Selection.ofList(rows(), new int[0]);
    }
    if (filter != null && filter.lookup() != null) {
      return selectKeys(point, filter, filter.lookup());
    }
    RowSet visible = deletes.visible(rows(), point.readTs().value());
    boolean all = point.coversAll(manifest.minTs(), manifest.maxTs());
    if (filter == null && all) {
      return visible == null ? Selection.all(rows()) : Selection.of(visible);
    }
    RowSet passing = filter == null ? null : filters.evaluate(filter, this);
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
    Selection undeleted = Selection.of(RowSet.of(words, rows()));
    return all ? undeleted : undeleted.filter(row -> point.covers(rowTsAt(row)));
  }

  /// Evaluates a primary key filter through the key index instead of a scan.
  private Selection selectKeys(ReadPoint point, SegmentFilter filter, HashedKeys lookup) {
    KeyVersions versions = versions();
    IntStream.Builder visible = IntStream.builder();
    for (int i : keyFilter.candidates(versions.index(), lookup)) {
      versions.forEachVisible(lookup.keys(), i, point, visible);
    }
    int[] found = visible.build().toArray();
    return PrimaryKeyRows.applyResidualFilter(this, filter, rows(), found, found.length);
  }

  @Override
  public void search(
      SearchSpec spec, Selection selection, int fromQuery, int toQuery, TopK[] outs) {
    memory.restore();
    Column column = column(spec.field());
    if (selection.isEmpty() || column == null) { // A segment that predates the field has no column.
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
    VectorIndex index = indexFor(spec.field(), spec.metric(), column.vectors());
    spec.checkQueries(index.vectors().type(), index.dim());
    SearchParams params = spec.paramsFor(index.type());
    InterimIndexes interim = interimIndexes;
    if (interim != null && !isIndexed(spec.field())) {
      index = interim.replace(spec.field(), index);
    }
    RowSet set = selection.asOrdinalsOf(column);
    VectorOrdinals ordinals = column.ordinals();
    Column queries = spec.queries();
    if (spec.minK() == 0
        || !ReproducibleScan.searchPruned(index, queries, spec.minK(), params, set, outs[0])) {
      spec.searcher(index).searchAll(queries, fromQuery, toQuery, spec.k(), params, set, outs);
    }
    for (int q = fromQuery; q < toQuery; q++) {
      if (ordinals != null) {
        outs[q].renumber(ordinals::rowAt);
      }
      HitTieBreaker.breakTies(this, HitIdMapping.ROWS, outs[q]);
    }
  }

  /// Returns the attached index, or else postings that are built in memory, or else a scan.
  private VectorIndex indexFor(FieldId field, MetricType metric, Column vectors) {
    if (vectors.type() == DataType.SPARSE_FLOAT_VECTOR
        && !isIndexed(field)
        && Columns.dataBytes(vectors, 0, vectors.rows()) >= OnDemandIndexes.MIN_SPARSE_BYTES) {
      var kind = new OnDemandIndexes.Vectors(field, BuildParams.sparse(), metric);
      var postings = onDemand.read().get(kind, /* firstRow= */ 0, vectors, /* isComplete= */ true);
      if (postings != null) {
        return postings.index();
      }
    }
    return indexes.forSearch(field, metric, vectors, columns.allocator());
  }

  /// Runs a MAX_SIM or element-level search on a column of embedding lists.
  private void searchLists(
      SearchSpec spec, Column column, @Nullable RowSet set, int from, int to, TopK[] outs) {
    boolean isElementLevel = spec.isElementLevel(column.type());
    spec.checkQueries(isElementLevel ? spec.elementType() : column.type(), column.dim());
    for (int q = from; q < to; q++) {
      outs[q].reset(spec.k(), spec.metric());
    }
    MetricType metric = spec.metric().elementMetric();
    VectorIndex index =
        indexes.forSearch(
            spec.field(), metric, column.elements(spec.elementType()), columns.allocator());
    if (isElementLevel) {
      elements(spec, column).search(spec, set, from, to, _ -> index, outs);
    } else {
      SearchParams params = spec.paramsFor(index.type());
      MaxSimSearcher.of(column, spec.searcher(index))
          .search(spec.queries(), from, to, params, 0, set, outs);
    }
    HitIdMapping mapping = hitMapping(spec);
    for (int q = from; q < to; q++) {
      outs[q].finish();
      HitTieBreaker.breakTies(this, mapping, outs[q]);
    }
  }

  private ElementSearcher elements(SearchSpec spec, Column lists) {
    ListOffsets offsets = ListOffsets.of(lists, spec.elementType());
    return new ElementSearcher(List.of(new ElementSearcher.Chunk(offsets, filters.source(), 0)));
  }

  @Override
  public HitIdMapping hitMapping(SearchSpec spec) {
    Column column = column(spec.field());
    return column == null || !spec.isElementLevel(column.type())
        ? HitIdMapping.ROWS
        : elements(spec, column);
  }

  @Override
  public TermDictionaries termDictionaries() {
    return dictionaries;
  }

  @Override
  public void collectTermStatistics(FieldId field, Selection selection, TermStatistics out) {
    if (!selection.isEmpty()) {
      memory.restore();
      Column vectors = columns.columnOrFail(field).vectors();
      out.add(indexFor(field, MetricType.BM25, vectors), selection.asSet());
    }
  }

  @Override
  public int[] firstByKey(Selection selection, long limit) {
    if (limit == 0 || selection.isEmpty()) {
      return new int[0];
    }
    int matching = selection.cardinality();
    boolean stringKeys = columns.columnOrFail(manifest.keyField()).type() != DataType.INT64;
    if (PrimaryKeyRows.isSortCheaper(matching, rows(), stringKeys)) {
      return PrimaryKeyRows.firstByKey(this, selection.toRows(), limit);
    }
    int wanted = (int) (limit < 0 ? matching : Math.min(limit, matching));
    return new SealedKeyOrder(columns.keyIndex(), selection.asSet()).first(this, wanted);
  }

  @Override
  public int[] nextByKey(Selection selection, @Nullable PrimaryKeys from, int count) {
    return new SealedKeyOrder(keyIndex(), selection.asSet()).next(from, count);
  }

  @Override
  public boolean hasIndexesFor(SegmentFilter filter) {
    return filters.hasIndexes(filter);
  }

  @Override
  public PrimaryKeys keysAt(int[] rows) {
    Column keys = columns.columnOrFail(manifest.keyField());
    keys.prefetch(rows, rows.length);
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
    checkIntact();
    memory.restore();
    Column column = column(field.id());
    return column == null ? FieldReader.ofDefault(field) : FieldReader.of(column);
  }

  @Override
  public List<Column> chunks(FieldSchema field) {
    checkIntact();
    memory.restore();
    Column column = column(field.id());
    return column == null ? DefaultColumns.chunks(field, rows()) : List.of(column);
  }

  /// Returns the primary key index, in which the rows of each key are in timestamp order.
  public SortedKeyIndex keyIndex() {
    return versions().index();
  }

  @Override
  public int[] rowsOf(HashedKeys keys, Selection selection) {
    KeyVersions versions = versions();
    IntStream.Builder rows = IntStream.builder();
    for (int i : keyFilter.candidates(versions.index(), keys)) {
      versions.all(keys.keys(), i).filter(selection::contains).forEach(rows);
    }
    return rows.build().toArray();
  }

  @Override
  public GroupOrdinals groupOrdinals(GroupKey key) {
    memory.restore();
    return groups.of(this, key);
  }
}
