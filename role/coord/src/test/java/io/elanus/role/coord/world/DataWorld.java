package io.elanus.role.coord.world;

import io.elanus.base.column.SegmentStats;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.DatabaseId;
import io.elanus.base.id.FieldId;
import io.elanus.base.id.IndexId;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.NodeId;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.id.VChannel;
import io.elanus.base.random.Rng;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.ConsistencyLevel;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.storage.meta.MemoryMetaStore;
import io.elanus.engine.storage.object.MemoryObjectStore;
import io.elanus.role.coord.context.CoordConfig;
import io.elanus.role.coord.context.CoordinatorDeps;
import io.elanus.role.coord.context.FencedStore;
import io.elanus.role.coord.context.PartContext;
import io.elanus.role.coord.imports.ImportConfig;
import io.elanus.role.coord.imports.ImportCoord;
import io.elanus.role.coord.load.LoadConfig;
import io.elanus.role.coord.load.QueryCoord;
import io.elanus.role.coord.load.ReplicaNodes;
import io.elanus.role.coord.segments.DataCoord;
import io.elanus.role.coord.segments.SegmentsConfig;
import io.elanus.testkit.FaultyMetaStore;
import io.elanus.testkit.TestThreads;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.DeltaLogMeta;
import io.elanus.wire.meta.IndexMeta;
import io.elanus.wire.meta.LoadMeta;
import io.elanus.wire.meta.PartitionMeta;
import io.elanus.wire.meta.ResourceGroupMeta;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DataCoordService.ChannelCheckpoint;
import io.elanus.wire.service.DataCoordService.ChannelRecovery;
import io.elanus.wire.service.DataCoordService.CountRows;
import io.elanus.wire.service.DataCoordService.FindChannelRecovery;
import io.elanus.wire.service.DataCoordService.IndexStatus;
import io.elanus.wire.service.DataCoordService.ListIndexes;
import io.elanus.wire.service.DataCoordService.ListSegments;
import io.elanus.wire.service.DataNodeService;
import io.elanus.wire.service.DelegatorService;
import io.elanus.wire.service.DelegatorService.QueryView;
import io.elanus.wire.service.DelegatorService.ViewSegment;
import io.elanus.wire.service.QueryCoordService.FindLoad;
import io.elanus.wire.service.QueryCoordService.FindShards;
import io.elanus.wire.service.QueryCoordService.LoadStatus;
import io.elanus.wire.service.QueryCoordService.ShardList;
import io.elanus.wire.service.QueryNodeService;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/// The coordinator's data parts among fake nodes, on one thread and manual time. [#restart] kills
/// the parts and starts new ones on the same stores and nodes.
public final class DataWorld {
  public static final CallContext CONTEXT = CallContext.background("test");
  public static final CollectionId ID = new CollectionId(1);
  public static final PartitionId P1 = new PartitionId(11);
  public static final PartitionId P2 = new PartitionId(12);
  public static final VChannel V0 = new VChannel("by-dev-rootcoord-dml_0_1v0");
  public static final VChannel V1 = new VChannel("by-dev-rootcoord-dml_1_1v1");
  public static final FieldId KEY = new FieldId(100);
  public static final FieldId VECTOR = new FieldId(101);
  public static final FieldId NUMBER = new FieldId(102);
  public static final NodeId STREAMING = new NodeId(1);
  public static final NodeId QUERY = new NodeId(2);

  public final TestThreads threads;
  public final FaultyMetaStore meta;
  public final MemoryObjectStore objects = new MemoryObjectStore();
  public final FakeCatalog catalog = new FakeCatalog();
  public final FakeTso tso = new FakeTso();
  public final FakeWal wal = new FakeWal();
  public final FakeDataNode dataNode = new FakeDataNode(objects);
  public final FakeQueryNode queryNode = new FakeQueryNode(objects);
  public final FakeDelegator delegator = new FakeDelegator(this::checkView);
  public final FakeLinks<DataNodeService> dataNodes = new FakeLinks<>();
  public final FakeLinks<QueryNodeService> queryNodes = new FakeLinks<>();
  public final FakeLinks<DelegatorService> delegators = new FakeLinks<>();
  public final List<FakeQueryNode> allQueryNodes = new ArrayList<>();
  public final Set<CollectionId> changing = new TreeSet<>();
  public NodeId owner = STREAMING;
  public boolean leads = true;

  /// Where segments may be; every node when it is empty.
  public List<ReplicaNodes.Share> replicaNodes = List.of();

  public SegmentsConfig config = SegmentsConfig.DEFAULT;
  public DataCoord segments;
  public QueryCoord loads;
  public ImportCoord imports;
  public FencedStore store;

  /// A collection with `shards` shards (1 or 2) and the partitions 11 and 12; parts started.
  public DataWorld(int shards) {
    this(shards, new TestThreads());
  }

  public DataWorld(int shards, TestThreads threads) {
    this.threads = threads;
    this.meta = new FaultyMetaStore(new MemoryMetaStore(threads.clock(), threads.timers()));
    dataNodes.up(new NodeId(3), dataNode);
    queryNodes.up(QUERY, queryNode);
    delegators.up(STREAMING, delegator);
    allQueryNodes.add(queryNode);
    catalog.collections.put(ID, collection(shards));
    store = newStore();
    segments = makeSegments();
    loads = makeLoads();
    imports = makeImports();
    start();
    segments.collectGarbage(changing::contains);
  }

  private static CollectionMeta collection(int shards) {
    FieldSchema key =
        FieldSchema.of(KEY.value(), "pk", DataType.INT64)
            .withFlags(new FieldSchema.Flags(true, false, false, false, false, false, false));
    FieldSchema vector =
        FieldSchema.of(VECTOR.value(), "vec", DataType.FLOAT_VECTOR)
            .withTypeParams(Map.of("dim", "8"));
    FieldSchema number = FieldSchema.of(NUMBER.value(), "num", DataType.INT64);
    return new CollectionMeta(
        new CollectionMeta.Owner(new DatabaseId(1), "default", ID),
        new CollectionSchema("c", "", false, 1, List.of(key, vector, number)),
        shards == 1 ? List.of(V0) : List.of(V0, V1),
        List.of(
            new PartitionMeta(P1, "_default", HybridTs.ZERO),
            new PartitionMeta(P2, "p2", HybridTs.ZERO)),
        new CollectionMeta.Options(ConsistencyLevel.BOUNDED, Map.of()),
        HybridTs.ZERO,
        HybridTs.ZERO);
  }

  private FencedStore newStore() {
    FencedStore store = new FencedStore(meta);
    store.takeTerm().join();
    return store;
  }

  private PartContext context(FencedStore store) {
    CoordinatorDeps deps =
        new CoordinatorDeps(
            new CoordinatorDeps.Seams(
                threads, threads.clock(), new Rng(1), new SimpleMeterRegistry()),
            new CoordinatorDeps.Stores(meta, objects),
            new CoordinatorDeps.Nodes(
                new FakeLinks<>(), delegators, queryNodes, dataNodes, new FakeLinks<>()),
            wal,
            () -> leads,
            CoordConfig.DEFAULT);
    return new PartContext(deps, store, catalog, tso);
  }

  private DataCoord makeSegments() {
    return new DataCoord(context(store), config);
  }

  private QueryCoord makeLoads() {
    return new QueryCoord(
        context(new FencedStore(meta)),
        segments,
        pchannel -> owner,
        load ->
            replicaNodes.isEmpty()
                ? List.of(
                    new ReplicaNodes.Share(
                        ResourceGroupMeta.DEFAULT.name(), load.replicas(), queryNodes.nodes()))
                : replicaNodes,
        changing::contains,
        LoadConfig.DEFAULT);
  }

  private ImportCoord makeImports() {
    return new ImportCoord(context(store), segments, loads, ImportConfig.DEFAULT);
  }

  private void start() {
    threads.await(imports.open());
    threads.await(segments.start());
    threads.await(loads.start());
    threads.await(imports.start());
  }

  /// Makes [#NUMBER] the clustering key, with segments of at most `rows`.
  public void clusterBy(long rows) {
    CollectionMeta collection = collection();
    FieldSchema.Flags key = new FieldSchema.Flags(false, false, false, true, false, false, false);
    CollectionSchema schema = collection.schema();
    List<FieldSchema> fields =
        schema.fields().stream().map(f -> f.id().equals(NUMBER) ? f.withFlags(key) : f).toList();
    catalog.collections.put(
        ID,
        new CollectionMeta(
            collection.owner(),
            new CollectionSchema(schema.name(), "", false, schema.version(), fields),
            collection.vchannels(),
            collection.partitions(),
            collection.options(),
            HybridTs.ZERO,
            HybridTs.ZERO));
    SegmentsConfig.Compaction before = config.compaction();
    config =
        new SegmentsConfig(
            config.indexing(),
            new SegmentsConfig.Compaction(
                before.auto(),
                rows,
                before.targetMb(),
                before.minInputs(),
                before.deletedShare(),
                before.maxDeltas(),
                before.checkDelay(),
                before.retention(),
                before.iteratorIdleTimeout()),
            config.garbage());
    restart();
  }

  /// Stops the parts where they stand and starts new ones; what nodes answer the old ones is lost.
  public void restart() {
    restartWithoutGarbageCollection();
    segments.collectGarbage(changing::contains);
    threads.pump();
  }

  public void restartWithoutGarbageCollection() {
    imports.close();
    loads.close();
    segments.close();
    threads.pump();
    store = newStore();
    segments = makeSegments();
    loads = makeLoads();
    imports = makeImports();
    start();
    threads.pump();
  }

  public FakeQueryNode addQueryNode(long id) {
    FakeQueryNode node = new FakeQueryNode(objects);
    queryNodes.up(new NodeId(id), node);
    allQueryNodes.add(node);
    return node;
  }

  /// A view names only segments that are loaded where it says, none twice, and no segment beside
  /// the one that replaced it.
  private void checkView(QueryView view) {
    Set<ViewSegment> seen = new HashSet<>();
    for (ViewSegment segment : view.segments()) {
      if (!seen.add(segment)) {
        throw new AssertionError("twice in view: " + segment);
      }
      FakeQueryNode node = (FakeQueryNode) queryNodes.node(segment.node());
      if (!node.loaded.containsKey(segment.segment())) {
        throw new AssertionError("not loaded: " + segment);
      }
      if (view.replaced().contains(segment.segment())) {
        throw new AssertionError("in the view and replaced: " + segment);
      }
    }
  }

  // What a test does.

  /// Of segment `id`, whose rows have timestamps of their own.
  public static SegmentStats stats(long id, int rows, SegmentStats.Spread... spreads) {
    return new SegmentStats(
        rows, 10L * rows, new HybridTs(id * 10), new HybridTs(id * 10 + 9), 1, List.of(spreads));
  }

  public SegmentMeta flush(long id, PartitionId partition, VChannel vchannel, int rows) {
    return flush(id, new SegmentMeta.Place(ID, partition, vchannel), stats(id, rows));
  }

  public SegmentMeta flush(long id, SegmentMeta.Place place, SegmentStats stats) {
    String path = place.folder(new SegmentId(id));
    objects.put(path + "/manifest", new byte[] {1});
    SegmentMeta segment = SegmentMeta.written(new SegmentId(id), place, path, stats);
    await(segments.reportFlushed(CONTEXT, segment));
    threads.pump();
    return segment;
  }

  public SegmentMeta flush(long id, int rows) {
    return flush(id, P1, V0, rows);
  }

  /// Enough small segments for one compaction.
  public void flushFour() {
    for (int i = 1; i <= 4; i++) {
      flush(i, 100);
    }
  }

  public void delta(long id, VChannel vchannel, int entries, long minTs, long maxTs) {
    String path = "deltas/" + ID + "/" + vchannel + "/" + id;
    objects.put(path, new byte[] {1});
    await(
        segments.reportDelta(
            CONTEXT,
            new DeltaLogMeta(
                id, ID, vchannel, path, entries, new HybridTs(minTs), new HybridTs(maxTs))));
    threads.pump();
  }

  public void checkpoint(VChannel vchannel, long tick) {
    await(
        segments.reportCheckpoint(
            CONTEXT, new ChannelCheckpoint(vchannel, new MessageId(tick), new HybridTs(tick))));
    threads.pump();
  }

  /// What the flusher reports when it has met a truncation.
  public void truncate(VChannel vchannel, long tick) {
    HybridTs at = new HybridTs(tick);
    await(
        segments.reportCheckpoint(
            CONTEXT, new ChannelCheckpoint(vchannel, new MessageId(tick), at, at)));
    threads.pump();
  }

  public IndexMeta createIndex(long id, FieldId field, String type) {
    Map<String, String> params = Map.of("index_type", type, "metric_type", "L2");
    IndexMeta index =
        new IndexMeta(new IndexId(id), ID, field, "i" + id, params, params, new HybridTs(1));
    catalog.indexes.add(index);
    segments.indexCreated(index);
    loads.indexCreated(index);
    threads.pump();
    return index;
  }

  public void load(PartitionId... partitions) {
    LoadMeta load =
        new LoadMeta(
            ID, partitions.length == 0, List.of(partitions), List.of(), 1, new HybridTs(1));
    catalog.loads.put(ID, load);
    loads.loadChanged(load);
    threads.pump();
  }

  public void release() {
    catalog.loads.remove(ID);
    loads.loadDropped(ID);
    threads.pump();
  }

  public <T> T await(CompletableFuture<T> future) {
    return threads.await(future);
  }

  public LoadStatus status(PartitionId... partitions) {
    return threads.await(
        loads.loadStatus(CONTEXT, new FindLoad(ID, List.of(partitions))), Duration.ofMillis(50));
  }

  public IndexStatus indexStatus() {
    return await(segments.indexes(CONTEXT, new ListIndexes(ID))).indexes().getFirst();
  }

  public List<SegmentMeta> live() {
    return await(segments.segments(CONTEXT, new ListSegments(ID))).segments();
  }

  public long rows(@Nullable PartitionId partition) {
    return await(segments.countRows(CONTEXT, new CountRows(ID, partition))).rows();
  }

  /// What the first shard has to replay.
  public ChannelRecovery recovery() {
    return await(segments.channelRecovery(CONTEXT, new FindChannelRecovery(V0)));
  }

  public ShardList shards() {
    return await(loads.shards(CONTEXT, new FindShards(ID)));
  }

  /// What the first shard serves.
  public QueryView served() {
    return Objects.requireNonNull(delegator.shards.get(V0)).view();
  }

  /// The collection as the catalog holds it.
  public CollectionMeta collection() {
    return Objects.requireNonNull(catalog.collections.get(ID));
  }

  /// With what a segment was loaded on the first QueryNode.
  public QueryNodeService.LoadSegment loadedWith(long segment) {
    return Objects.requireNonNull(queryNode.loaded.get(new SegmentId(segment)));
  }

  public List<Long> liveIds() {
    return live().stream().map(segment -> segment.id().value()).toList();
  }

  /// All segments that a replay has to know, live or not.
  public List<Long> knownIds(VChannel vchannel) {
    return await(segments.channelRecovery(CONTEXT, new FindChannelRecovery(vchannel)))
        .segments()
        .stream()
        .map(segment -> segment.id().value())
        .toList();
  }

  /// Segments of the view that a shard is served with.
  public List<Long> view(VChannel vchannel) {
    FakeDelegator.Served served = delegator.shards.get(vchannel);
    return served == null
        ? List.of()
        : served.view().segments().stream().map(s -> s.segment().value()).toList();
  }

  public List<Long> loadedIds() {
    return queryNode.loaded.keySet().stream().map(SegmentId::value).toList();
  }
}
