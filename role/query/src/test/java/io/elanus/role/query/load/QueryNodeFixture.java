package io.elanus.role.query.load;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.column.SegmentStats;
import io.elanus.base.config.ConfigBinder;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.FieldId;
import io.elanus.base.id.IndexId;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.id.VChannel;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.memory.MemoryPool;
import io.elanus.base.memory.MemoryUse;
import io.elanus.base.memory.Reservation;
import io.elanus.base.memory.Workspace;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.MetricType;
import io.elanus.base.time.HybridTs;
import io.elanus.base.work.FairPool;
import io.elanus.engine.expr.eval.ScalarIndexBuilder;
import io.elanus.engine.expr.index.ScalarIndex;
import io.elanus.engine.expr.index.ScalarIndexFormat;
import io.elanus.engine.index.VectorIndexBuilder;
import io.elanus.engine.index.VectorIndexFormat;
import io.elanus.engine.index.vector.BuildContext;
import io.elanus.engine.index.vector.BuildParams;
import io.elanus.engine.index.vector.VectorIndex;
import io.elanus.engine.segment.format.SegmentWriter;
import io.elanus.engine.segment.sealed.SealedSegment;
import io.elanus.engine.segment.search.HitWindowCache;
import io.elanus.engine.storage.object.MemoryObjectStore;
import io.elanus.role.query.QueryMetrics;
import io.elanus.role.query.search.FilterCache;
import io.elanus.testkit.TestThreads;
import io.elanus.wire.meta.LoadModes;
import io.elanus.wire.meta.SegmentIndexMeta;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.OutputLimit;
import io.elanus.wire.service.QueryNodeService.LoadSegment;
import io.elanus.wire.service.QueryNodeService.ReadSnapshot;
import io.elanus.wire.service.QueryNodeService.SearchSegments;
import io.elanus.wire.service.QueryNodeService.SegmentHits;
import io.elanus.wire.service.ReadRequest;
import io.elanus.wire.service.ReadRequest.Search.InternalOptions;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/// A QueryNode and a stored segment with two indexed vector fields.
///
/// Not thread-safe.
final class QueryNodeFixture {
  static final CallContext CONTEXT = CallContext.background("test");
  private static final CollectionId COLLECTION = new CollectionId(7);
  private static final VChannel VCHANNEL = new VChannel("by-dev-rootcoord-dml_0_7v0");
  private static final PartitionId PARTITION = new PartitionId(70);
  static final SegmentId SEGMENT = new SegmentId(3);
  static final String PATH = "segments/7/70/3";
  static final FieldId KEY = new FieldId(100);
  static final FieldId VECTOR_FIELD_A = new FieldId(101);
  static final FieldId VECTOR_FIELD_B = new FieldId(102);
  static final SegmentIndexMeta INDEX_A = indexMeta(1, VECTOR_FIELD_A, "indexes/7/3/1-9");
  static final SegmentIndexMeta INDEX_B = indexMeta(2, VECTOR_FIELD_B, "indexes/7/3/2-9");

  /// A second build of [#INDEX_B] under another path.
  static final SegmentIndexMeta REBUILT_INDEX_B = indexMeta(2, VECTOR_FIELD_B, "indexes/7/3/2-10");

  static final int ROWS = 1500;

  final TestThreads threads = new TestThreads();
  final MemoryObjectStore store = new MemoryObjectStore();
  final SimpleMeterRegistry meters = new SimpleMeterRegistry();
  final MemoryBudget budget;
  final QueryNode node;

  /// The parameters with which [#writeSegment] builds the vector indexes.
  BuildParams params = BuildParams.hnsw(/* m= */ 8, /* efConstruction= */ 60);

  /// The size of the segment that [#writeSegment] writes.
  int rows = ROWS;

  /// Creates a node that has `memoryLimitBytes` for data that is not memory-mapped.
  QueryNodeFixture(long memoryLimitBytes) {
    this(memoryLimitBytes, Integer.MAX_VALUE);
  }

  QueryNodeFixture(long memoryLimitBytes, int maxMappings) {
    budget = budgetWithRoomFor(memoryLimitBytes, maxMappings);
    QueryMetrics metrics = new QueryMetrics(meters);
    node =
        new QueryNode(
            new SegmentLoader(
                store,
                ConfigBinder.defaults(LoadDefaults.class),
                new LoadedDataMemory(budget, metrics)),
            threads,
            new FairPool(threads, "query/read", /* size= */ 2, /* queueBound= */ 100),
            new FilterCache(budget.requestCache()),
            HitWindowCache.of(budget),
            metrics);
  }

  private static SegmentIndexMeta indexMeta(long id, FieldId field, String path) {
    return new SegmentIndexMeta(new IndexId(id), field, path, /* sizeBytes= */ 1, ROWS);
  }

  static CollectionSchema schema() {
    FieldSchema key =
        FieldSchema.of(KEY.value(), "pk", DataType.INT64).withFlags(FieldSchema.Flags.PRIMARY_KEY);
    FieldSchema ascending =
        FieldSchema.of(VECTOR_FIELD_A.value(), "ascending", DataType.FLOAT_VECTOR)
            .withTypeParams(Map.of("dim", "2"));
    FieldSchema descending =
        FieldSchema.of(VECTOR_FIELD_B.value(), "descending", DataType.FLOAT_VECTOR)
            .withTypeParams(Map.of("dim", "2"));
    return new CollectionSchema(
        "c", "", /* dynamicFieldEnabled= */ false, 1, List.of(key, ascending, descending));
  }

  /// Writes the segment and its indexes. For each key below `rows`, the vector in [#VECTOR_FIELD_A]
  /// is `(key, 0)` and the one in [#VECTOR_FIELD_B] is `(ROWS - key, 0)`.
  SegmentMeta writeSegment() {
    ColumnBuilder keys = new ColumnBuilder(DataType.INT64, 0, rows);
    ColumnBuilder ascending = new ColumnBuilder(DataType.FLOAT_VECTOR, 2, rows);
    ColumnBuilder descending = new ColumnBuilder(DataType.FLOAT_VECTOR, 2, rows);
    for (int i = 0; i < rows; i++) {
      keys.addInteger(i);
      ascending.addFloatVector(new float[] {i, 0}, 0);
      descending.addFloatVector(new float[] {ROWS - i, 0}, 0);
    }
    Map<FieldId, Column> columns = new TreeMap<>();
    columns.put(KEY, keys.build());
    columns.put(VECTOR_FIELD_A, ascending.build());
    columns.put(VECTOR_FIELD_B, descending.build());
    SegmentWriter writer = new SegmentWriter(store, PATH, schema());
    writer.add(new ColumnBatch(rows, columns), new HybridTs(5));
    SegmentStats written = writer.finish();
    build(columns, INDEX_A);
    build(columns, INDEX_B);
    build(columns, REBUILT_INDEX_B);
    return SegmentMeta.flushed(
        SEGMENT, new SegmentMeta.Location(COLLECTION, PARTITION, VCHANNEL), PATH, written);
  }

  private void build(Map<FieldId, Column> columns, SegmentIndexMeta meta) {
    Column vectors = Objects.requireNonNull(columns.get(meta.fieldId()));
    VectorIndex index =
        VectorIndexBuilder.build(
            params, MetricType.L2, vectors, BuildContext.singleThreaded(/* seed= */ 1));
    store.put(
        meta.path(), out -> VectorIndexFormat.write(index, /* isEmbeddingList= */ false, out));
  }

  /// Writes a scalar index on the primary key.
  SegmentIndexMeta buildKeyIndex() {
    SegmentIndexMeta meta = indexMeta(3, KEY, "indexes/7/3/3-9");
    SealedSegment segment = SealedSegment.open(store, PATH);
    ScalarIndex index =
        ScalarIndexBuilder.build(
            schema().primaryKey(),
            Objects.requireNonNull(segment.column(KEY)),
            Map.of("index_type", "STL_SORT"),
            Workspace.UNTRACKED);
    store.put(meta.path(), out -> ScalarIndexFormat.write(index, out));
    segment.release();
    return meta;
  }

  void load(SegmentMeta segment, SegmentIndexMeta... indexes) {
    threads.await(
        node.load(
            CONTEXT,
            new LoadSegment(
                segment.withIndexes(List.of(indexes)), List.of(), LoadModes.UNSPECIFIED)));
  }

  @Nullable VectorIndex indexOf(FieldId field) {
    LoadedSegment held = Objects.requireNonNull(node.acquire(SEGMENT));
    SealedSegment segment = held.segment();
    try {
      return segment.index(field);
    } finally {
      segment.release();
    }
  }

  /// Returns the primary key of the row whose vector in `field` is closest to `(x, 0)`.
  long nearest(FieldId field, float x) {
    SegmentHits hits = threads.await(search(List.of(SEGMENT), field, x));
    assertThat(hits.counts()).containsExactly(1);
    return (Long) hits.keys().keyAt(0);
  }

  /// Starts a search for the row that is closest to `(x, 0)`.
  CompletableFuture<SegmentHits> search(List<SegmentId> segments, FieldId field, float x) {
    return node.search(
        CONTEXT,
        new SearchSegments(
            segments,
            new ReadSnapshot(new HybridTs(9), HybridTs.ZERO, schema(), /* ttlMs= */ 0),
            searchOf(field, x, Map.of("ef", "64"), InternalOptions.DEFAULT)));
  }

  static ReadRequest.Search searchOf(
      FieldId field, float x, Map<String, String> params, InternalOptions options) {
    ColumnBuilder query = new ColumnBuilder(DataType.FLOAT_VECTOR, 2, 1);
    query.addFloatVector(new float[] {x, 0}, 0);
    return new ReadRequest.Search(
        new ReadRequest.Scope(VCHANNEL, COLLECTION, List.of(), /* ignoreGrowing= */ false),
        new ReadRequest.Guarantee(HybridTs.ZERO, /* readTs= */ null),
        "",
        new ReadRequest.Search.Target(field, MetricType.L2, query.build(), 1, params, options),
        List.of(),
        /* grouping= */ null,
        /* boosting= */ null,
        OutputLimit.LARGEST);
  }

  void assertBothFieldsSearchable() {
    for (int key = 0; key < ROWS; key += 97) {
      assertThat(nearest(VECTOR_FIELD_A, key)).isEqualTo(key);
      assertThat(nearest(VECTOR_FIELD_B, ROWS - key)).isEqualTo(key);
    }
  }

  /// Returns a budget whose segment pool is filled up except for `bytes`.
  private static MemoryBudget budgetWithRoomFor(long bytes, int maxMappings) {
    MemoryBudget budget = new MemoryBudget(1L << 50, 1L << 50, maxMappings);
    MemoryPool pool = budget.pool(MemoryUse.SEGMENTS);
    if (bytes < pool.limitBytes()) {
      Reservation others = pool.open("other data");
      others.grow(pool.limitBytes());
      // Also exhaust the headroom that the pool keeps for small reservations.
      for (long step = pool.limitBytes(); step > 0; ) {
        step = pool.open("small data").tryGrow(step) ? step : step / 2;
      }
      others.shrink(bytes);
    }
    return budget;
  }
}
