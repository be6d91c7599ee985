package io.elanus.role.query.delegator;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.column.ContentSummary;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.config.ConfigBinder;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.DatabaseId;
import io.elanus.base.id.FieldId;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.NodeId;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.id.VChannel;
import io.elanus.base.loop.Threads;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.ConsistencyLevel;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.MetricType;
import io.elanus.base.time.Deadline;
import io.elanus.base.time.HybridTs;
import io.elanus.base.trace.Span;
import io.elanus.base.work.FairPool;
import io.elanus.engine.segment.format.DeltaLog;
import io.elanus.engine.segment.format.SegmentWriter;
import io.elanus.engine.segment.growing.GrowingRowStore;
import io.elanus.engine.segment.search.HitWindowCache;
import io.elanus.engine.storage.object.MemoryObjectStore;
import io.elanus.role.query.QueryConfig;
import io.elanus.role.query.QueryMetrics;
import io.elanus.role.query.load.LoadDefaults;
import io.elanus.role.query.load.LoadedDataMemory;
import io.elanus.role.query.load.QueryNode;
import io.elanus.role.query.load.SegmentLoader;
import io.elanus.role.query.search.FilterCache;
import io.elanus.wire.message.Message;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.DeltaLogMeta;
import io.elanus.wire.meta.IndexMeta;
import io.elanus.wire.meta.LoadMeta;
import io.elanus.wire.meta.LoadModes;
import io.elanus.wire.meta.PartitionMeta;
import io.elanus.wire.meta.SegmentIndexMeta;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DataCoordService.ChannelCheckpoint;
import io.elanus.wire.service.DataCoordService.ChannelRecovery;
import io.elanus.wire.service.DelegatorService.ParkShard;
import io.elanus.wire.service.DelegatorService.QueryView;
import io.elanus.wire.service.DelegatorService.UpdateView;
import io.elanus.wire.service.DelegatorService.ViewSegment;
import io.elanus.wire.service.DelegatorService.WatchShard;
import io.elanus.wire.service.Done;
import io.elanus.wire.service.OutputLimit;
import io.elanus.wire.service.QueryNodeService;
import io.elanus.wire.service.QueryNodeService.LoadSegment;
import io.elanus.wire.service.QueryNodeService.SegmentLoaded;
import io.elanus.wire.service.ReadRequest;
import io.elanus.wire.service.ReadRequest.Search.InternalOptions;
import io.elanus.wire.service.ReadResponse;
import io.elanus.wire.service.ServiceRegistry;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// A fixture with a delegator, its WAL, a QueryNode and an object store. Its methods stand in for
/// the proxy, the flusher and the coordinator.
///
/// Not thread-safe. Only reads may be issued concurrently.
final class TestShard implements ServiceRegistry<QueryNodeService> {
  static final CollectionId COLLECTION = new CollectionId(7);
  static final VChannel VCHANNEL = new VChannel("by-dev-rootcoord-dml_0_7v0");
  static final PartitionId PARTITION = new PartitionId(70);
  static final FieldId KEY = new FieldId(100);
  static final FieldId VECTOR = new FieldId(101);

  /// The smallest dimension whose vectors are quantized.
  static final int DIM = 32;

  static final FieldId TAG = new FieldId(102);

  /// A sparse vector field whose only term is the row's tag.
  static final FieldId TERMS = new FieldId(110);

  static final NodeId NODE = new NodeId(1);

  /// A test row. `tag` distinguishes versions of a key, and the vector is `(x, 0, ..., 0)`.
  record Row(long key, long tag, float x) {}

  final Threads threads;
  final ScriptedTail tail;
  final MemoryBudget memory = MemoryBudget.unlimited();
  final MemoryObjectStore store = new MemoryObjectStore();
  private final Supplier<QueryNode> nodeFactory;
  final QueryNode node;
  final DelegatorDeps deps;
  final Delegators delegators;
  final Map<NodeId, QueryNodeService> nodes = new TreeMap<>();

  /// Nodes that become visible on the next [#refresh].
  final Map<NodeId, QueryNodeService> newNodes = new TreeMap<>();

  /// The rows inserted into each segment; `growingTs` holds their time ticks in the same order.
  final Map<SegmentId, List<Row>> growing = new TreeMap<>();

  final Map<SegmentId, List<Long>> growingTs = new TreeMap<>();

  /// The sealed segments of the next query view. Tests edit it and then call [#updateView].
  final List<ViewSegment> viewSegments = new ArrayList<>();

  /// The compaction inputs that the next query view replaces.
  final List<SegmentId> replaced = new ArrayList<>();

  private final List<Deleted> unstoredDeletes = new ArrayList<>();
  private final List<DeltaLogMeta> deltas = new ArrayList<>();
  List<IndexMeta> indexes = List.of();

  /// The time tick up to which deletes are stored in delta logs.
  HybridTs deltaTick = HybridTs.ZERO;

  Map<String, String> properties = Map.of();

  /// The oldest timestamp that the next query view can be read at.
  HybridTs readableFrom = HybridTs.ZERO;

  HybridTs truncationTick = HybridTs.ZERO;
  long version = 1;
  long term = 1;
  boolean hasCoordinator = true;
  boolean isInCluster;
  private long nextDelta = 1;

  private record Deleted(long key, long tick) {}

  final SimpleMeterRegistry meters = new SimpleMeterRegistry();

  TestShard(Threads threads) {
    this.threads = threads;
    this.tail = new ScriptedTail(VCHANNEL, HybridTs.of(threads.clock().wallMs() - 1000, 0));
    QueryConfig config = ConfigBinder.defaults(QueryConfig.class);
    QueryMetrics metrics = new QueryMetrics(meters);
    FairPool pool = new FairPool(threads, "query/read", /* size= */ 2, /* queueBound= */ 1000);
    FilterCache filters = new FilterCache(memory.requestCache());
    HitWindowCache windows = HitWindowCache.of(memory);
    SegmentLoader loader =
        new SegmentLoader(
            store,
            ConfigBinder.defaults(LoadDefaults.class),
            new LoadedDataMemory(memory, metrics));
    this.nodeFactory = () -> new QueryNode(loader, threads, pool, filters, windows, metrics);
    this.node = nodeFactory.get();
    nodes.put(NODE, node);
    GrowingRowStore rows = new GrowingRowStore(memory);
    this.deps =
        new DelegatorDeps(tail, this, threads, pool, filters, windows, config, metrics, rows);
    this.delegators =
        new Delegators(
            deps,
            this,
            new ParkedShards(deps, _ -> term, () -> hasCoordinator, /* isLatestUsual= */ false),
            /* owners= */ null);
  }

  /// Creates a QueryNode that loads its own copies of segments.
  QueryNode newQueryNode() {
    return nodeFactory.get();
  }

  @Override
  public List<NodeId> nodes() {
    return List.copyOf(nodes.keySet());
  }

  @Override
  public boolean isRemote() {
    return isInCluster;
  }

  @Override
  public CompletableFuture<Void> refresh() {
    nodes.putAll(newNodes);
    return CompletableFuture.completedFuture(null);
  }

  @Override
  public QueryNodeService node(NodeId id) {
    QueryNodeService existing = nodes.get(id);
    if (existing == null) {
      throw DbException.withFields(ErrorCode.NODE_NOT_FOUND, "node", id);
    }
    return existing;
  }

  static CollectionSchema schema() {
    return new CollectionSchema(
        "c",
        "",
        /* dynamicFieldEnabled= */ false,
        1,
        List.of(
            FieldSchema.of(KEY.value(), "pk", DataType.INT64)
                .withFlags(FieldSchema.Flags.PRIMARY_KEY),
            FieldSchema.of(VECTOR.value(), "vec", DataType.FLOAT_VECTOR)
                .withTypeParams(Map.of("dim", Integer.toString(DIM))),
            FieldSchema.of(TAG.value(), "tag", DataType.INT64),
            FieldSchema.of(TERMS.value(), "terms", DataType.SPARSE_FLOAT_VECTOR)));
  }

  /// Adds a nullable INT64 field and returns the time tick of the change.
  HybridTs addField(FieldId id, String name) {
    List<FieldSchema> fields = new ArrayList<>(schema().fields());
    fields.add(
        FieldSchema.of(id.value(), name, DataType.INT64).withFlags(FieldSchema.Flags.NULLABLE));
    return alter(fields);
  }

  /// Drops fields and returns the time tick of the change.
  HybridTs dropFields(FieldId... ids) {
    List<FieldSchema> fields = new ArrayList<>(schema().fields());
    fields.removeIf(field -> List.of(ids).contains(field.id()));
    return alter(fields);
  }

  private HybridTs alter(List<FieldSchema> fields) {
    CollectionSchema after = schema().nextVersion(fields, List.of(), List.of());
    return tail.append(
        new Message.AlterCollection(collection(after), "c", /* schemaChanged= */ true));
  }

  CollectionMeta collection() {
    return collection(schema());
  }

  private CollectionMeta collection(CollectionSchema schema) {
    return new CollectionMeta(
        new CollectionMeta.Owner(new DatabaseId(1), "default", COLLECTION),
        schema,
        List.of(VCHANNEL),
        List.of(new PartitionMeta(PARTITION, "_default", HybridTs.ZERO)),
        new CollectionMeta.Options(ConsistencyLevel.STRONG, properties),
        HybridTs.ZERO,
        HybridTs.ZERO);
  }

  static LoadMeta load() {
    return new LoadMeta(
        COLLECTION,
        /* wholeCollection= */ true,
        List.of(PARTITION),
        List.of(),
        /* replicas= */ 1,
        HybridTs.ZERO);
  }

  static ColumnBatch batch(List<Row> rows) {
    ColumnBuilder keys = new ColumnBuilder(DataType.INT64, 0, rows.size());
    ColumnBuilder vectors = new ColumnBuilder(DataType.FLOAT_VECTOR, DIM, rows.size());
    ColumnBuilder tags = new ColumnBuilder(DataType.INT64, 0, rows.size());
    ColumnBuilder terms = new ColumnBuilder(DataType.SPARSE_FLOAT_VECTOR, 0, rows.size());
    for (Row row : rows) {
      ByteBuffer term = ByteBuffer.allocate(8).order(ByteOrder.LITTLE_ENDIAN);
      terms.addBytes(term.putInt((int) row.tag).putFloat(1).array());
      keys.addInteger(row.key);
      vectors.addFloatVector(Arrays.copyOf(new float[] {row.x}, DIM), 0);
      tags.addInteger(row.tag);
    }
    Map<FieldId, Column> columns = new TreeMap<>();
    columns.put(KEY, keys.build());
    columns.put(VECTOR, vectors.build());
    columns.put(TAG, tags.build());
    columns.put(TERMS, terms.build());
    return new ColumnBatch(rows.size(), columns);
  }

  static Message.Insert insertOf(long segment, Row... rows) {
    return new Message.Insert(
        COLLECTION,
        PARTITION,
        new SegmentId(segment),
        /* schemaVersion= */ 1,
        batch(Arrays.asList(rows)));
  }

  static Message.Delete deleteOf(long... keys) {
    return new Message.Delete(COLLECTION, Message.Delete.ALL_PARTITIONS, PrimaryKeys.of(keys));
  }

  HybridTs insert(long segment, Row... rows) {
    return append(List.of(), segment, rows);
  }

  HybridTs delete(long... keys) {
    // The segment id is unused without rows.
    return append(Arrays.stream(keys).boxed().toList(), 0);
  }

  /// Appends deletes followed by inserts as one transaction.
  HybridTs append(List<Long> deletedKeys, long segment, Row... rows) {
    List<Message> bodies = new ArrayList<>();
    if (!deletedKeys.isEmpty()) {
      bodies.add(deleteOf(deletedKeys.stream().mapToLong(Long::longValue).toArray()));
    }
    if (rows.length > 0) {
      bodies.add(insertOf(segment, rows));
    }
    HybridTs tick = tail.append(bodies.toArray(new Message[0]));
    for (long key : deletedKeys) {
      unstoredDeletes.add(new Deleted(key, tick.value()));
    }
    if (rows.length > 0) {
      List<Row> segmentRows =
          growing.computeIfAbsent(new SegmentId(segment), id -> new ArrayList<>());
      List<Long> ts = growingTs.computeIfAbsent(new SegmentId(segment), id -> new ArrayList<>());
      for (Row row : rows) {
        segmentRows.add(row);
        ts.add(tick.value());
      }
    }
    return tick;
  }

  /// Persists a growing segment and returns its metadata.
  SegmentMeta flush(long segment) {
    SegmentId id = new SegmentId(segment);
    return write(
        segment,
        Objects.requireNonNull(growing.get(id)),
        Objects.requireNonNull(growingTs.get(id)));
  }

  SegmentMeta write(long segment, List<Row> rows, List<Long> ts) {
    String path = "segments/7/70/" + segment;
    SegmentWriter writer = new SegmentWriter(store, path, schema());
    writer.add(batch(rows), ts.stream().mapToLong(Long::longValue).toArray());
    return SegmentMeta.flushed(
        new SegmentId(segment),
        new SegmentMeta.Location(COLLECTION, PARTITION, VCHANNEL),
        path,
        writer.finish());
  }

  /// Stores all deletes so far in a delta log; the next view's delta tick covers them.
  void storeDeletes() {
    if (unstoredDeletes.isEmpty()) {
      return;
    }
    long[] keys = unstoredDeletes.stream().mapToLong(Deleted::key).toArray();
    long[] ticks = unstoredDeletes.stream().mapToLong(Deleted::tick).toArray();
    long[] partitions = new long[keys.length];
    Arrays.fill(partitions, DeltaLog.ALL_PARTITIONS);
    String path = "deltas/" + nextDelta;
    ContentSummary written =
        new DeltaLog(PrimaryKeys.of(keys), ticks, partitions).write(store, path);
    deltas.add(
        new DeltaLogMeta(
            nextDelta++,
            COLLECTION,
            VCHANNEL,
            path,
            written.entries(),
            written.minTs(),
            written.maxTs()));
    deltaTick = written.maxTs();
    unstoredDeletes.clear();
  }

  CompletableFuture<SegmentLoaded> load(NodeId nodeId, SegmentMeta segment) {
    return node(nodeId)
        .load(
            CallContext.background("load"),
            new LoadSegment(segment, deltas, LoadModes.UNSPECIFIED));
  }

  SegmentMeta withIndex(SegmentMeta segment, SegmentIndexMeta index) {
    return segment.withIndexes(List.of(index));
  }

  QueryView view() {
    return new QueryView(
        version, List.copyOf(viewSegments), List.copyOf(replaced), deltaTick, readableFrom);
  }

  CompletableFuture<Done> watch(MessageId from) {
    return watch(from, load(), /* replica= */ 0);
  }

  /// Watches the shard from its beginning as one of `replicas`.
  CompletableFuture<Done> watchReplica(int replica, int replicas) {
    return watch(new MessageId(0), load().withGroups(Collections.nCopies(replicas, "g")), replica);
  }

  private CompletableFuture<Done> watch(MessageId from, LoadMeta load, int replica) {
    ChannelRecovery recovery =
        new ChannelRecovery(
            collection(),
            new ChannelCheckpoint(VCHANNEL, from, HybridTs.ZERO, truncationTick),
            List.of(),
            List.of());
    return delegators.watch(
        CallContext.background("watch"),
        new WatchShard(recovery, load, indexes, view(), replica, /* clockReset= */ null));
  }

  /// Describes the shard as closed, with `segment` and the WAL from here on.
  CompletableFuture<Done> park(SegmentMeta segment) {
    nodes.putIfAbsent(ParkShard.NODE, node);
    var checkpoint = new ChannelCheckpoint(VCHANNEL, tail.end(), tail.lastTick(), truncationTick);
    var recovery = new ChannelRecovery(collection(), checkpoint, List.of(), deltas);
    var placed = List.of(new ViewSegment(segment.id(), ParkShard.NODE));
    var view = new QueryView(ParkShard.VIEW_VERSION, placed, List.of(), deltaTick, readableFrom);
    var watch =
        new WatchShard(recovery, load(), indexes, view, /* replica= */ 0, /* clockReset= */ null);
    var segments = List.of(new LoadSegment(segment, deltas, LoadModes.UNSPECIFIED));
    return delegators.park(
        CallContext.background("park"), new ParkShard(version++, watch, segments));
  }

  /// Sends the next view version, built from `viewSegments` and `replaced`.
  CompletableFuture<Done> updateView() {
    version++;
    return delegators.updateView(
        CallContext.background("update"),
        new UpdateView(VCHANNEL, load(), indexes, view(), /* replica= */ 0));
  }

  static ReadRequest.Scope scope() {
    return new ReadRequest.Scope(VCHANNEL, COLLECTION, List.of(), /* ignoreGrowing= */ false);
  }

  CompletableFuture<ReadResponse> query(
      String filter, HybridTs guarantee, @Nullable HybridTs readTs, Deadline deadline) {
    return delegators.read(
        new CallContext(deadline, "query"),
        new ReadRequest.Query(
            scope(),
            new ReadRequest.Guarantee(guarantee, readTs),
            filter,
            List.of(KEY, TAG),
            /* limit= */ -1));
  }

  /// Queries all rows, traced under `span`.
  CompletableFuture<ReadResponse> query(Span span, HybridTs guarantee, Deadline deadline) {
    return query(span, "", guarantee, deadline);
  }

  CompletableFuture<ReadResponse> query(
      Span span, String filter, HybridTs guarantee, Deadline deadline) {
    return delegators.read(
        new CallContext(deadline, "query").withSpan(span),
        new ReadRequest.Query(
            scope(),
            new ReadRequest.Guarantee(guarantee, /* readTs= */ null),
            filter,
            List.of(KEY, TAG),
            /* limit= */ -1));
  }

  CompletableFuture<ReadResponse> query(HybridTs guarantee) {
    return query("", guarantee, null, Deadline.NONE);
  }

  CompletableFuture<ReadResponse> count(HybridTs guarantee) {
    return delegators.read(
        CallContext.background("count"),
        new ReadRequest.Count(
            scope(), new ReadRequest.Guarantee(guarantee, /* readTs= */ null), ""));
  }

  CompletableFuture<ReadResponse> countTerms(HybridTs guarantee, int... terms) {
    return delegators.read(
        CallContext.background("countTerms"),
        new ReadRequest.CountTerms(
            scope(), new ReadRequest.Guarantee(guarantee, /* readTs= */ null), TERMS, terms));
  }

  CompletableFuture<ReadResponse> search(
      HybridTs guarantee, int k, Map<String, String> params, float... queries) {
    return search(Span.NONE, guarantee, k, params, queries);
  }

  CompletableFuture<ReadResponse> search(
      Span span, HybridTs guarantee, int k, Map<String, String> params, float... queries) {
    return search(span, guarantee, k, params, InternalOptions.DEFAULT, queries);
  }

  CompletableFuture<ReadResponse> search(
      Span span,
      HybridTs guarantee,
      int k,
      Map<String, String> params,
      InternalOptions options,
      float... queries) {
    ColumnBuilder vectors = new ColumnBuilder(DataType.FLOAT_VECTOR, DIM, queries.length);
    for (float query : queries) {
      vectors.addFloatVector(Arrays.copyOf(new float[] {query}, DIM), 0);
    }
    return delegators.read(
        CallContext.background("search").withSpan(span),
        new ReadRequest.Search(
            scope(),
            new ReadRequest.Guarantee(guarantee, /* readTs= */ null),
            "",
            new ReadRequest.Search.Target(
                VECTOR, MetricType.L2, vectors.build(), k, params, options),
            List.of(TAG),
            /* grouping= */ null,
            /* boosting= */ null,
            OutputLimit.LARGEST));
  }

  /// Formats the rows of a query response as `key:tag`.
  static List<String> rowsOf(ReadResponse response) {
    ReadResponse.Rows rows = (ReadResponse.Rows) response;
    Column tags = Objects.requireNonNull(rows.fields().column(TAG));
    List<String> found = new ArrayList<>();
    for (int i = 0; i < rows.keys().size(); i++) {
      found.add(rows.keys().keyAt(i) + ":" + tags.longAt(i));
    }
    return found;
  }
}
