package io.elanus.server.node;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.loop.Futures;
import io.elanus.base.schema.IndexParamKeys;
import io.elanus.base.time.Clock;
import io.elanus.base.time.Deadline;
import io.elanus.role.coord.Coordinator;
import io.elanus.role.proxy.api.SampledRecall;
import io.elanus.role.proxy.api.SlowQuery;
import io.elanus.role.proxy.node.ProxyNode;
import io.elanus.server.cluster.Role;
import io.elanus.server.management.LogLevel;
import io.elanus.server.management.ManagementHandler;
import io.elanus.server.management.ManagementHandler.Broadcasts;
import io.elanus.server.management.ManagementHandler.ComponentHealth;
import io.elanus.server.management.NodeState;
import io.elanus.server.management.NodeState.Channel;
import io.elanus.server.management.NodeState.Collection;
import io.elanus.server.management.NodeState.Index;
import io.elanus.server.management.NodeState.Lock;
import io.elanus.server.management.NodeState.Memory;
import io.elanus.server.management.NodeState.Server;
import io.elanus.server.management.UsageReports;
import io.elanus.server.status.BuildVersion;
import io.elanus.server.status.ClusterView;
import io.elanus.server.status.NodeStatus;
import io.elanus.server.status.ProcessMeters;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DataCoordService;
import io.elanus.wire.service.DataCoordService.IndexStatus;
import io.elanus.wire.service.NodeService;
import io.elanus.wire.service.NodeService.NodeReport;
import io.elanus.wire.service.QueryCoordService;
import io.elanus.wire.service.QueryCoordService.LoadStatus;
import io.elanus.wire.status.WireStatus;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// Collects the state that the management port reports. Only the active coordinator includes
/// collections, channels and broadcasts.
///
/// Thread-safe.
final class NodeStateCollector implements ManagementHandler.Sources {
  private static final Duration TIMEOUT = Duration.ofSeconds(5);

  /// The time to wait for StreamingNodes, after which row counts omit their unflushed rows.
  private static final Duration UNFLUSHED_ROWS_TIMEOUT = Duration.ofSeconds(1);

  private final NodeDescriptor node;
  private final Clock clock;
  private final NodeStatus status;
  private final Supplier<CompletableFuture<List<NodeReport>>> reports;
  private final UsageReports usage;
  private final long startedNanos;

  /// Identifies the process.
  ///
  /// @param data a description of the storage location
  /// @param proxy the process's proxy, or null
  /// @param coordinator reaches the process of the active coordinator
  /// @param processes returns all live processes, including this one
  record NodeDescriptor(
      ServerRuntime runtime,
      List<Role> roles,
      String data,
      @Nullable ProxyNode proxy,
      NodeService coordinator,
      Supplier<List<NodeService>> processes) {
    NodeDescriptor {
      roles = List.copyOf(roles);
    }
  }

  NodeStateCollector(
      NodeDescriptor node,
      NodeStatus status,
      Supplier<CompletableFuture<List<NodeReport>>> reports,
      Clock clock) {
    this.reports = reports;
    this.node = node;
    this.status = status;
    this.clock = clock;
    this.usage =
        new UsageReports(
            node.runtime().usage(), node.coordinator(), node.processes(), node.runtime().threads());
    this.startedNanos = clock.nanoTime();
  }

  @Override
  public List<ComponentHealth> health() {
    return node.roles().stream()
        .map(role -> new ComponentHealth(role.label(), healthCode(role)))
        .toList();
  }

  private String healthCode(Role role) {
    if (status.isStopping()) {
      return "Stopping";
    }
    if (!healthProblems().isEmpty()) {
      return "Abnormal";
    }
    return role == Role.COORDINATOR && status.activeCoordinator() == null ? "StandBy" : "Healthy";
  }

  @Override
  public List<String> readinessProblems() {
    return status.readinessProblems();
  }

  @Override
  public List<String> livenessProblems() {
    return node.runtime().faultsNeedingRestart();
  }

  @Override
  public List<String> healthProblems() {
    return status.healthProblems();
  }

  @Override
  public CompletableFuture<NodeState> status() {
    Coordinator active = status.activeCoordinator();
    if (active == null) {
      return CompletableFuture.completedFuture(
          new NodeState(
              server(/* term= */ 0), List.of(), List.of(), List.of(), List.of(), List.of()));
    }
    ClusterView cluster = new ClusterView(active, clock);
    CompletableFuture<List<Collection>> collections = collections(active);
    CompletableFuture<List<Channel>> channels = cluster.channels();
    CompletableFuture<Broadcasts> broadcasts = cluster.broadcasts();
    CompletableFuture<List<Lock>> locks = cluster.locks();
    return CompletableFuture.allOf(collections, channels, broadcasts, locks)
        .thenApply(_ ->
            new NodeState(
                server(active.term()),
                collections.join(),
                channels.join(),
                broadcasts.join().broadcasts(),
                broadcasts.join().waiting(),
                locks.join()));
  }

  private CompletableFuture<List<Collection>> collections(Coordinator active) {
    CallContext context =
        new CallContext(Deadline.after(clock, UNFLUSHED_ROWS_TIMEOUT), "node state");
    List<CompletableFuture<Optional<Collection>>> futures =
        active.catalogView().collections().stream()
            .map(meta -> collection(active, context, meta))
            .toList();
    return Futures.allOf(futures)
        .thenApply(_ -> futures.stream().flatMap(future -> future.join().stream()).toList());
  }

  @Override
  public @Nullable LogLevel logLevel() {
    return node.runtime().logLevel;
  }

  @Override
  public long nodeId() {
    return status.id().value();
  }

  @Override
  public List<SlowQuery> slowQueries() {
    ProxyNode proxy = node.proxy();
    return proxy == null ? List.of() : proxy.slowQueries();
  }

  @Override
  public UsageReports usage() {
    return usage;
  }

  @Override
  public List<SampledRecall> sampledRecalls() {
    ProxyNode proxy = node.proxy();
    return proxy == null ? List.of() : proxy.sampledRecalls();
  }

  @Override
  public CompletableFuture<String> inspect(String view) {
    return node.coordinator()
        .inspect(
            new CallContext(Deadline.after(clock, TIMEOUT), "console"),
            new NodeService.Inspect(view))
        .handle((inspection, failure) -> {
          if (failure == null) {
            return inspection.json();
          }
          DbException error = WireStatus.classify(failure);
          throw error.code() == ErrorCode.DEADLINE_EXCEEDED
              ? DbException.withMessageSuffix(
                      ErrorCode.SERVICE_NOT_READY, "no coordinator responds")
                  .causedBy(error)
              : error;
        });
  }

  @Override
  public CompletableFuture<List<NodeReport>> nodes() {
    return reports.get();
  }

  @Override
  public ManagementHandler.@Nullable Cluster cluster() {
    Coordinator active = status.activeCoordinator();
    return active == null ? null : new ClusterView(active, clock);
  }

  private Server server(long term) {
    ServerRuntime runtime = node.runtime();
    List<String> problems = healthProblems();
    return new Server(
        problems.isEmpty() ? "healthy" : "abnormal: " + String.join(", ", problems),
        status.id().value(),
        node.roles().stream().map(Role::label).toList(),
        BuildVersion.PRODUCT,
        BuildVersion.MILVUS_API,
        runtime.port() < 0 ? "" : runtime.address() + ":" + runtime.port(),
        node.data(),
        (clock.nanoTime() - startedNanos) / 1_000_000_000,
        term,
        memory());
  }

  private static Memory memory() {
    Runtime runtime = Runtime.getRuntime();
    return new Memory(
        runtime.totalMemory() - runtime.freeMemory(),
        runtime.maxMemory(),
        ProcessMeters.residentBytes());
  }

  /// Returns empty if the collection was dropped concurrently.
  private static CompletableFuture<Optional<Collection>> collection(
      Coordinator coordinator, CallContext context, CollectionMeta meta) {
    DataCoordService data = coordinator.dataCoord();
    // The state is needed most while a StreamingNode is down.
    CompletableFuture<Long> rows =
        data.countRows(context, new DataCoordService.CountRows(meta.id(), null))
            .exceptionallyCompose(_ ->
                data.countRows(
                    context,
                    new DataCoordService.CountRows(meta.id(), null, /* flushedOnly= */ true)))
            .thenApply(DataCoordService.RowCount::rows);
    CompletableFuture<List<IndexStatus>> indexes =
        coordinator
            .dataCoord()
            .indexes(context, new DataCoordService.ListIndexes(meta.id()))
            .thenApply(DataCoordService.IndexList::indexes);
    CompletableFuture<LoadStatus> load =
        coordinator
            .queryCoord()
            .loadStatus(context, new QueryCoordService.FindLoad(meta.id(), List.of()));
    return CompletableFuture.allOf(rows, indexes, load)
        .thenApply(_ -> Optional.of(collection(meta, rows.join(), indexes.join(), load.join())))
        .exceptionallyCompose(failure -> {
          DbException error = WireStatus.classify(failure);
          return error.code() == ErrorCode.COLLECTION_NOT_FOUND
              ? CompletableFuture.completedFuture(Optional.empty())
              : CompletableFuture.failedFuture(error);
        });
  }

  private static Collection collection(
      CollectionMeta meta, long rows, List<IndexStatus> indexes, LoadStatus load) {
    return new Collection(
        meta.owner().databaseName(),
        meta.name(),
        switch (load.state()) {
          case NOT_LOADED -> "not loaded";
          case LOADING -> "loading";
          case LOADED -> "loaded";
        },
        load.progress(),
        rows,
        indexes.stream().map(NodeStateCollector::index).toList(),
        meta.schema().fields().size(),
        meta.partitions().size(),
        meta.shards());
  }

  /// Converts an index status, whose state is a number of Milvus's `IndexState` enum.
  private static Index index(IndexStatus status) {
    return new Index(
        status.index().name(),
        IndexParamKeys.indexType(status.index().buildParams()),
        switch (status.state()) {
          case 1 -> "unissued";
          case 2 -> "in progress";
          case 3 -> "finished";
          default -> "failed";
        },
        status.indexedRows(),
        status.totalRows(),
        status.failReason());
  }
}
