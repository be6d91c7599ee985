package io.elanus.bench.scale;

import io.elanus.base.column.SegmentStats;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.loop.Futures;
import io.elanus.base.time.HybridTs;
import io.elanus.role.coord.segment.ObjectPaths;
import io.elanus.server.cluster.Role;
import io.elanus.server.node.ClusterProcess;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.IndexMeta;
import io.elanus.wire.meta.SegmentIndexMeta;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.service.CatalogService.FindCollection;
import io.elanus.wire.service.DataCoordService;
import io.elanus.wire.service.DataCoordService.FindFlushState;
import io.elanus.wire.service.DataCoordService.FlushCollection;
import io.elanus.wire.service.DataCoordService.ListIndexes;
import io.elanus.wire.service.QueryCoordService;
import io.elanus.wire.service.QueryCoordService.FindLoad;
import io.elanus.wire.service.QueryCoordService.LoadState;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import java.util.function.IntFunction;

/// Fills a [LocalCluster] to a given size through the coordinator's API. There is one real
/// StreamingNode per PChannel, the proxies are real, and the remaining nodes are [FakeQueryNode]s.
/// The segments are registered as flushed and indexed, but have no files.
///
/// Thread-safe after construction.
final class Population {
  private static final int CONCURRENCY = 400;

  /// Large enough not to be compacted.
  private static final int SEGMENT_ROWS = 900_000;

  /// A collection and its index.
  private record Indexed(CollectionMeta meta, IndexMeta index) {}

  final LocalCluster cluster;
  final ClusterSize size;

  /// The coordinator that created the collections.
  final ClusterProcess firstCoordinator;

  private final Map<Integer, Indexed> collections = new ConcurrentHashMap<>();

  /// Far above the ids that the TSO allocates.
  private final AtomicLong segmentIds = new AtomicLong(1_000_000_000);

  /// Starts the members, and returns once every collection is loaded.
  Population(LocalCluster cluster, ClusterSize size) throws IOException {
    this.cluster = cluster;
    this.size = size;
    cluster.startFakeQueryNodes(size.nodes() - size.proxies() - size.channels());
    cluster.start(Role.STREAMING_NODE, size.channels());
    this.firstCoordinator = cluster.start(Role.COORDINATOR, 1);
    cluster.await(firstCoordinator::isLeader);

    CatalogService catalog = cluster.coordinator(CatalogService.class);
    DataCoordService data = cluster.coordinator(DataCoordService.class);
    QueryCoordService query = cluster.coordinator(QueryCoordService.class);
    forEach(size.collections(), i -> create(catalog, data, i));
    forEach(
        Math.toIntExact(size.segments()),
        i ->
            addSegment(
                data, i % size.collections(), collection(i % size.collections()).createdTs()));
    forEach(
        size.collections(),
        i ->
            checkpoint(data, collection(i).id())
                .thenCompose(_ -> catalog.ddl(cluster.context(), Requests.load(name(i))))
                .thenCompose(_ -> loaded(query, i)));
    cluster.start(Role.PROXY, size.proxies());
  }

  /// Returns the settings with which all members of a cluster of this size must run.
  static Map<String, String> settings(ClusterSize size) {
    // The model describes open collections.
    return Map.of("rootCoord.dmlChannelNum", "" + size.channels(), "elanus.idle.timeout", "0");
  }

  static String name(int number) {
    return "collection" + number;
  }

  private CollectionMeta collection(int number) {
    return Objects.requireNonNull(collections.get(number)).meta();
  }

  /// Runs `task` for the numbers below `count` with bounded concurrency, and waits for all.
  static void forEach(int count, IntFunction<CompletableFuture<?>> task) {
    Queue<CompletableFuture<?>> running = new ArrayDeque<>();
    for (int i = 0; i < count; i++) {
      if (running.size() == CONCURRENCY) {
        running.remove().join();
      }
      running.add(task.apply(i));
    }
    running.forEach(CompletableFuture::join);
  }

  private CompletableFuture<?> create(CatalogService catalog, DataCoordService data, int number) {
    CallContext context = cluster.context();
    String name = name(number);
    return catalog
        .ddl(context, Requests.create(name, size.shards(), size.fields()))
        .thenCompose(_ -> catalog.ddl(context, Requests.index(name)))
        .thenCompose(_ -> catalog.collection(context, FindCollection.byName(Requests.DB, name)))
        .thenCompose(view ->
            data.indexes(context, new ListIndexes(view.meta().id()))
                .thenAccept(list ->
                    collections.put(
                        number, new Indexed(view.meta(), list.indexes().getFirst().index()))));
  }

  /// Registers an indexed segment whose rows were written at `ts`.
  CompletableFuture<?> addSegment(DataCoordService data, int number, HybridTs ts) {
    CollectionMeta meta = collection(number);
    IndexMeta index = Objects.requireNonNull(collections.get(number)).index();
    SegmentId id = new SegmentId(segmentIds.incrementAndGet());
    int shard = (int) (id.value() / size.collections() % size.shards());
    SegmentMeta.Location location =
        new SegmentMeta.Location(
            meta.id(), meta.partitions().getFirst().id(), meta.vchannels().get(shard));
    long bytes = 4L * Requests.DIM * SEGMENT_ROWS;
    SegmentStats stats =
        new SegmentStats(SEGMENT_ROWS, bytes, ts, ts, meta.schema().version(), List.of());
    String path = ObjectPaths.index(meta.id(), id, index.id(), id.value());
    return data.reportFlushed(
        cluster.context(),
        SegmentMeta.flushed(id, location, location.directory(id), stats)
            .withIndexes(
                List.of(
                    new SegmentIndexMeta(index.id(), index.fieldId(), path, bytes, SEGMENT_ROWS))));
  }

  /// Flushes a collection, so that its shards have checkpoints like those of a used one.
  private CompletableFuture<?> checkpoint(DataCoordService data, CollectionId id) {
    return data.flush(cluster.context(), new FlushCollection(id))
        .thenCompose(flush ->
            poll(
                context ->
                    data.flushState(context, new FindFlushState(id, List.of(), flush.flushTs()))
                        .thenApply(DataCoordService.FlushState::flushed),
                cluster.context()));
  }

  /// Completes once the coordinator reports the collection as loaded.
  CompletableFuture<?> loaded(QueryCoordService query, int number) {
    FindLoad request = new FindLoad(collection(number).id(), List.of());
    return poll(
        context -> query.loadStatus(context, request).thenApply(s -> s.state() == LoadState.LOADED),
        cluster.context());
  }

  private CompletableFuture<Boolean> poll(
      Function<CallContext, CompletableFuture<Boolean>> condition, CallContext context) {
    if (context.deadline().hasPassed(cluster.threads.clock())) {
      return CompletableFuture.failedFuture(DbException.of(ErrorCode.DEADLINE_EXCEEDED));
    }
    Executor later = CompletableFuture.delayedExecutor(100, TimeUnit.MILLISECONDS);
    return condition
        .apply(context)
        .thenCompose(holds ->
            holds
                ? CompletableFuture.completedFuture(true)
                : Futures.done().thenComposeAsync(_ -> poll(condition, context), later));
  }
}
