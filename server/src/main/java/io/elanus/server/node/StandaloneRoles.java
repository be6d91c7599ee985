package io.elanus.server.node;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.NodeId;
import io.elanus.base.loop.Duty;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.Scheduler;
import io.elanus.base.loop.Threads;
import io.elanus.base.time.Deadline;
import io.elanus.base.work.FairPool;
import io.elanus.common.inference.InferenceRuntime;
import io.elanus.engine.segment.growing.GrowingRowStore;
import io.elanus.engine.segment.search.HitWindowCache;
import io.elanus.engine.text.file.FileResourceCache;
import io.elanus.role.coord.Coordinator;
import io.elanus.role.coord.context.CoordinatorDeps;
import io.elanus.role.coord.context.Leadership;
import io.elanus.role.data.DataNode;
import io.elanus.role.proxy.context.ProxyServices;
import io.elanus.role.proxy.node.ProxyNode;
import io.elanus.role.query.QueryMetrics;
import io.elanus.role.query.delegator.DelegatorDeps;
import io.elanus.role.query.delegator.Delegators;
import io.elanus.role.query.load.QueryNode;
import io.elanus.role.query.load.SegmentLoader;
import io.elanus.role.query.search.FilterCache;
import io.elanus.role.streaming.StreamingDeps;
import io.elanus.role.streaming.StreamingNode;
import io.elanus.server.cluster.SessionGuard;
import io.elanus.server.config.NodeSettings;
import io.elanus.server.storage.OpenStorageBackends;
import io.elanus.wire.service.DataNodeService;
import io.elanus.wire.service.DelegatorService;
import io.elanus.wire.service.ProxyCacheService;
import io.elanus.wire.service.QueryNodeService;
import io.elanus.wire.service.StreamingService;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Creates all roles of a standalone server and wires them together with direct method calls.
///
/// Thread-safe.
public final class StandaloneRoles implements AutoCloseable {
  /// The node id that all roles share. Additional QueryNodes get the following ids.
  static final NodeId NODE = new NodeId(1);

  private static final Duration STOP_POLL_INTERVAL = Duration.ofMillis(50);

  private final Threads threads;
  private final Coordinator coordinator;
  private final StreamingNode streaming;
  private final Delegators delegators;

  /// Holds the segments of released shards while writes look up their keys.
  private final QueryNode keyReader;

  private final List<QueryNode> queryNodes = new ArrayList<>();
  private final InferenceRuntime models;
  private final DataNode dataNode;
  private final ProxyNode proxy;
  private final QueryMetrics queryMetrics;
  private final FileResourceCache.Registration fileResourceRegistration;

  /// Fails with the first permanent error of opening a channel, and never completes normally.
  private final CompletableFuture<Void> walFailure = new CompletableFuture<>();

  /// Creates the roles without starting them. The caller keeps ownership of `storage`.
  public StandaloneRoles(Host host, OpenStorageBackends storage, NodeSettings settings) {
    threads = host.threads();
    LocalServiceRegistry<StreamingService> streamingRegistry = new LocalServiceRegistry<>();
    LocalServiceRegistry<DelegatorService> delegatorRegistry = new LocalServiceRegistry<>();
    LocalServiceRegistry<QueryNodeService> queryRegistry = new LocalServiceRegistry<>();
    LocalServiceRegistry<DataNodeService> dataRegistry = new LocalServiceRegistry<>();
    LocalServiceRegistry<ProxyCacheService> proxyRegistry = new LocalServiceRegistry<>();
    // Bound late, because the coordinator and the StreamingNode need each other.
    StreamingService wal =
        SessionGuard.intercept(StreamingService.class, this, this::callStreamingNode);
    fileResourceRegistration = FileResourceCache.register(storage.objects()::get);

    coordinator =
        new Coordinator(
            new CoordinatorDeps(
                new CoordinatorDeps.Environment(
                    threads, threads.clock(), host.rng(), host.metrics(), host.tracer()),
                host.guardedStores(storage, settings, /* standalone= */ true),
                new CoordinatorDeps.Nodes(
                    streamingRegistry,
                    delegatorRegistry,
                    queryRegistry,
                    dataRegistry,
                    proxyRegistry),
                wal,
                Leadership.SOLE,
                settings.coord(),
                host.peers()),
            settings.coordinatorOptions().withMemoryBudget(host.memory()));
    Futures.onComplete(coordinator.lost(), (_, cause) -> stopCoordinator(host, cause));
    GrowingRowStore growingRows = new GrowingRowStore(host.memory());
    streaming = host.newStreamingNode(storage, streamingServices(), growingRows, settings);
    streamingRegistry.add(NODE, wal);

    FairPool searchPool = host.newSearchPool(/* remoteSegments= */ false);
    FilterCache filters = new FilterCache(growingRows.budget().requestCache());
    HitWindowCache windows = HitWindowCache.of(growingRows.budget());
    queryMetrics = new QueryMetrics(host.metrics());
    SegmentLoader loader = settings.segmentLoader(storage.objects(), host.memory(), queryMetrics);
    for (int i = 0; i < settings.server().queryNodes(); i++) {
      addQueryNode(
          new QueryNode(loader, threads, searchPool, filters, windows, queryMetrics),
          queryRegistry);
    }
    keyReader = new QueryNode(loader, threads, searchPool, filters, windows, queryMetrics);
    LocalServiceRegistry<QueryNodeService> local = new LocalServiceRegistry<>();
    local.add(DelegatorService.ParkShard.NODE, keyReader);
    delegators =
        new Delegators(
            new DelegatorDeps(
                streaming,
                queryRegistry,
                threads,
                searchPool,
                filters,
                windows,
                settings.queryNode(),
                queryMetrics,
                growingRows),
            local);
    delegatorRegistry.add(NODE, delegators);

    models = host.newModels(settings, /* shared= */ null);
    dataNode = host.newDataNode(storage.objects(), settings, models);
    dataRegistry.add(NODE, dataNode);

    proxy = proxyNode(host, delegatorRegistry, settings);
    proxyRegistry.add(NODE, proxy);
  }

  /// A standalone server owns its metadata exclusively, so only a bug deposes its coordinator. No
  /// standby takes over, and the fault makes the liveness check ask for a restart.
  private void stopCoordinator(Host host, Throwable cause) {
    host.faults().onFault("coord", Futures.unwrap(cause));
    threads.blocking("coord/stop").execute(coordinator::close);
  }

  private CompletableFuture<?> callStreamingNode(
      Object[] arguments, Function<Object, CompletableFuture<?>> call) {
    CompletableFuture<?> response = call.apply(streaming);
    return arguments[1] instanceof StreamingService.OpenChannel
        ? response.whenComplete((_, failure) -> failStartupIfPermanent(failure))
        : response;
  }

  /// Detects a channel that cannot be opened because its WAL is corrupt or has a newer format. The
  /// coordinator would retry indefinitely, as it must in a cluster.
  private void failStartupIfPermanent(@Nullable Throwable failure) {
    if (failure != null
        && Futures.unwrap(failure) instanceof DbException error
        && (error.code() == ErrorCode.DATA_INTEGRITY
            || error.code() == ErrorCode.OPERATION_UNSUPPORTED)) {
      walFailure.completeExceptionally(error);
    }
  }

  List<Duty> duties() {
    return Stream.concat(coordinator.duties().stream(), streaming.duties().stream()).toList();
  }

  List<String> walDamage() {
    return streaming.damage();
  }

  private StreamingDeps.Coordinator streamingServices() {
    return new StreamingDeps.Coordinator(
        coordinator.tso(), coordinator.dataCoord(), coordinator.acks(), coordinator.retention());
  }

  private ProxyNode proxyNode(
      Host host, LocalServiceRegistry<DelegatorService> delegatorRegistry, NodeSettings settings) {
    return new ProxyNode(
        new ProxyServices(
            coordinator.tso(),
            coordinator.catalog(),
            coordinator.dataCoord(),
            coordinator.queryCoord(),
            streaming,
            delegatorRegistry,
            coordinator.replication()),
        new ProxyNode.Environment(
            host.threads(), host.rng(), host.metrics(), models, host.memory(), host.usage()),
        settings.proxy());
  }

  private void addQueryNode(QueryNode node, LocalServiceRegistry<QueryNodeService> registry) {
    registry.add(new NodeId(NODE.value() + queryNodes.size()), node);
    queryNodes.add(node);
  }

  /// Recovers the stored state. The future completes when all channels are open and DDL is
  /// accepted, and fails on a permanent error such as a corrupt WAL.
  public CompletableFuture<Void> start() {
    CompletableFuture<Void> ready =
        coordinator.start().thenCompose(_ -> coordinator.whenChannelsReady());
    return CompletableFuture.anyOf(ready, walFailure).thenAccept(_ -> {});
  }

  /// Flushes what would take long to replay, and waits for the indexes of the new segments, so that
  /// the next start has nothing to catch up on. Gives up at `deadline`, which loses no data.
  CompletableFuture<?> prepareStop(Deadline deadline) {
    return streaming
        .flushBacklogs(deadline)
        .thenCompose(hasFlushed ->
            hasFlushed ? awaitBackgroundWork(deadline) : CompletableFuture.completedFuture(null));
  }

  private CompletableFuture<Void> awaitBackgroundWork(Deadline deadline) {
    return coordinator
        .pendingWork()
        .thenCompose(work ->
            work.isEmpty() || deadline.hasPassed(threads.clock())
                ? CompletableFuture.completedFuture(null)
                : Scheduler.on(threads, Runnable::run)
                    .delay(STOP_POLL_INTERVAL)
                    .thenCompose(_ -> awaitBackgroundWork(deadline)));
  }

  NodeActivity activity() {
    return NodeActivity.of(proxy, queryMetrics);
  }

  Coordinator coordinator() {
    return coordinator;
  }

  /// Returns the proxy, the entry point for client requests.
  public ProxyNode proxy() {
    return proxy;
  }

  /// Stops the roles, callers before the services that they call.
  @Override
  public void close() {
    proxy.close();
    coordinator.close();
    delegators.close();
    queryNodes.forEach(QueryNode::close);
    keyReader.close();
    dataNode.close();
    models.close();
    streaming.close();
    fileResourceRegistration.close();
  }
}
