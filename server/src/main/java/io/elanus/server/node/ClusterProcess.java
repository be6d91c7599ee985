package io.elanus.server.node;

import io.elanus.base.error.ErrorCode;
import io.elanus.base.error.FaultHandler;
import io.elanus.base.id.NodeId;
import io.elanus.base.loop.Loop;
import io.elanus.base.loop.Threads;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.random.Rng;
import io.elanus.base.trace.Tracer;
import io.elanus.base.work.FairPool;
import io.elanus.common.inference.InferenceRuntime;
import io.elanus.engine.segment.growing.GrowingRowStore;
import io.elanus.engine.text.file.FileResourceCache;
import io.elanus.role.coord.Coordinator;
import io.elanus.role.coord.context.CoordinatorDeps;
import io.elanus.role.data.DataNode;
import io.elanus.role.proxy.access.PollingAuthenticator;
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
import io.elanus.server.cluster.ChannelRouter;
import io.elanus.server.cluster.Connector;
import io.elanus.server.cluster.LeaderElection;
import io.elanus.server.cluster.LeaderRouter;
import io.elanus.server.cluster.Membership;
import io.elanus.server.cluster.Role;
import io.elanus.server.cluster.Session;
import io.elanus.server.cluster.Session.Member;
import io.elanus.server.cluster.SessionGuard;
import io.elanus.server.config.NodeSettings;
import io.elanus.wire.service.BroadcastService;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.service.DataCoordService;
import io.elanus.wire.service.DataNodeService;
import io.elanus.wire.service.DelegatorService;
import io.elanus.wire.service.ProxyCacheService;
import io.elanus.wire.service.QueryCoordService;
import io.elanus.wire.service.QueryNodeService;
import io.elanus.wire.service.StreamingService;
import io.elanus.wire.service.TsoService;
import io.micrometer.core.instrument.MeterRegistry;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/// Wires a set of roles to the rest of the cluster. Membership, leadership and channel ownership
/// come from the metadata store, and remote services from a [Connector]. The class opens no ports,
/// so the simulator runs it too.
///
/// A coordinator is on standby until it is elected. When [#lost] fails, the process must exit,
/// because its work is reassigned.
///
/// Thread-safe.
public final class ClusterProcess implements AutoCloseable {
  private static final int SEARCH_QUEUE_CAPACITY = 16_384;
  private static final int MAILBOX_CAPACITY = 65_536;

  /// The process-wide services that are injected into the roles.
  public record Host(
      Threads threads,
      Rng rng,
      FaultHandler faults,
      MeterRegistry metrics,
      Tracer tracer,
      MemoryBudget memory) {
    /// Creates a host without tracing or a memory limit.
    public Host(Threads threads, Rng rng, FaultHandler faults, MeterRegistry metrics) {
      this(threads, rng, faults, metrics, Tracer.NONE, MemoryBudget.unlimited());
    }
  }

  private final Host host;
  private final StorageBackends storage;
  private final NodeSettings settings;
  private final NodeId id;
  private final List<Role> roles;
  private final Duration ttl;
  private final Loop loop;
  private final Membership members;
  private final ChannelRouter router;
  private final LeaderRouter leader;
  private final Map<Class<?>, Object> services = new LinkedHashMap<>();
  private final List<AutoCloseable> resources = new ArrayList<>();
  private final CompletableFuture<Void> lost = new CompletableFuture<>();
  private volatile @Nullable Session session;

  /// Whether the coordinator has won the election and finished recovery.
  private volatile boolean serving;

  /// Set by [#leave], so that a session whose registration completes afterwards is closed at once.
  private volatile boolean leaving;

  private final @Nullable LeaderElection election;
  private final @Nullable Coordinator coordinator;
  private final @Nullable ProxyNode proxy;

  /// Creates the roles without starting them.
  ///
  /// @param id a node id from [Session#newNodeId]
  /// @param ttl the TTL of the session and leadership leases
  public ClusterProcess(
      Host host,
      StorageBackends storage,
      NodeSettings settings,
      NodeId id,
      List<Role> roles,
      Connector connector,
      Duration ttl) {
    this.host = host;
    this.storage = storage;
    this.settings = settings;
    this.id = id;
    this.roles = List.copyOf(roles);
    this.ttl = ttl;
    Threads threads = host.threads();
    this.loop = threads.loop("cluster", MAILBOX_CAPACITY);
    this.members = register(new Membership(storage.meta(), threads, loop, connector));
    this.router =
        register(
            new ChannelRouter(
                storage.meta(),
                threads,
                loop,
                members.registry(Role.STREAMING_NODE, StreamingService.class)));
    this.leader = register(new LeaderRouter(storage.meta(), threads, loop, members));
    this.election =
        roles.contains(Role.COORDINATOR)
            ? register(new LeaderElection(storage.meta(), threads, loop, id, ttl))
            : null;
    this.coordinator = election == null ? null : createCoordinator(election);
    if (!roles.equals(List.of(Role.PROXY))) {
      register(FileResourceCache.register(storage.objects()::get));
    }
    if (roles.contains(Role.QUERY_NODE) || roles.contains(Role.STREAMING_NODE)) {
      createQueryAndStreamingNodes();
    }
    InferenceRuntime models =
        register(InferenceRuntime.create(settings.frontend().proxy().models(), threads));
    if (roles.contains(Role.DATA_NODE)) {
      DataNode node =
          register(
              StandaloneRoles.dataNode(
                  threads, storage.objects(), settings, models, host.memory()));
      serve(DataNodeService.class, node);
    }
    this.proxy = roles.contains(Role.PROXY) ? createProxy(models) : null;
  }

  /// Registers a resource to be closed by [#close].
  private <T extends AutoCloseable> T register(T resource) {
    resources.add(resource);
    return resource;
  }

  private <S> void serve(Class<S> service, S implementation) {
    services.put(service, SessionGuard.guard(service, implementation, this::isAlive));
  }

  /// Rejects calls with `SERVICE_NOT_READY` after session loss, so that callers retry on the next
  /// leader.
  private <S> void serveAsLeader(Class<S> service, S implementation) {
    services.put(
        service,
        SessionGuard.guard(service, implementation, this::isAlive, ErrorCode.SERVICE_NOT_READY));
  }

  /// Returns whether the session is registered and guaranteed not to have expired.
  public boolean isAlive() {
    Session registered = session;
    return registered != null && registered.isAlive();
  }

  private Coordinator createCoordinator(LeaderElection leadership) {
    Coordinator built =
        register(
            new Coordinator(
                new CoordinatorDeps(
                    new CoordinatorDeps.Environment(
                        host.threads(),
                        host.threads().clock(),
                        host.rng(),
                        host.metrics(),
                        host.tracer()),
                    new CoordinatorDeps.Stores(storage.meta(), storage.objects()),
                    new CoordinatorDeps.Nodes(
                        members.registry(Role.STREAMING_NODE, StreamingService.class),
                        members.registry(Role.STREAMING_NODE, DelegatorService.class),
                        members.registry(Role.QUERY_NODE, QueryNodeService.class),
                        members.registry(Role.DATA_NODE, DataNodeService.class),
                        members.registry(Role.PROXY, ProxyCacheService.class)),
                    router,
                    leadership,
                    settings.coord().coord()),
                settings.coord().options().withMemoryBudget(host.memory())));
    serveAsLeader(TsoService.class, built.tso());
    serveAsLeader(CatalogService.class, built.catalog());
    serveAsLeader(DataCoordService.class, built.dataCoord());
    serveAsLeader(BroadcastService.class, built.acks());
    serveAsLeader(QueryCoordService.class, built.queryCoord());
    return built;
  }

  /// Creates whichever of the two roles this process has. They share a search pool and a filter
  /// cache.
  private void createQueryAndStreamingNodes() {
    Threads threads = host.threads();
    FairPool pool =
        new FairPool(
            threads,
            "query/search",
            Runtime.getRuntime().availableProcessors(),
            SEARCH_QUEUE_CAPACITY);
    FilterCache filters = new FilterCache(settings.workers().query().filterCacheSize());
    QueryMetrics metrics = new QueryMetrics(host.metrics());
    if (roles.contains(Role.QUERY_NODE)) {
      SegmentLoader loader =
          settings.workers().segmentLoader(storage.objects(), host.memory(), metrics);
      QueryNode node = register(new QueryNode(loader, threads, pool, filters, metrics));
      serve(QueryNodeService.class, node);
    }
    if (!roles.contains(Role.STREAMING_NODE)) {
      return;
    }
    GrowingRowStore growingRows = new GrowingRowStore(host.memory());
    StreamingNode streaming =
        register(
            new StreamingNode(
                new StreamingDeps(
                    new StreamingDeps.Storage(storage.wal(), storage.meta(), storage.objects()),
                    new StreamingDeps.Coordinator(
                        leader.client(TsoService.class),
                        leader.client(DataCoordService.class),
                        leader.client(BroadcastService.class)),
                    new StreamingDeps.Process(
                        threads, host.rng(), host.faults(), host.metrics(), growingRows),
                    settings.workers().streaming())));
    serve(StreamingService.class, streaming);
    Delegators delegators =
        register(
            new Delegators(
                new DelegatorDeps(
                    streaming,
                    members.registry(Role.QUERY_NODE, QueryNodeService.class),
                    threads,
                    pool,
                    filters,
                    settings.workers().query(),
                    metrics,
                    growingRows)));
    serve(DelegatorService.class, delegators);
  }

  private ProxyNode createProxy(InferenceRuntime models) {
    ProxyNode node =
        register(
            new ProxyNode(
                new ProxyServices(
                    leader.client(TsoService.class),
                    leader.client(CatalogService.class),
                    leader.client(DataCoordService.class),
                    leader.client(QueryCoordService.class),
                    router,
                    members.registry(Role.STREAMING_NODE, DelegatorService.class)),
                new ProxyNode.Environment(
                    host.threads(), host.rng(), host.metrics(), models, host.memory()),
                settings.frontend().proxy()));
    serve(ProxyCacheService.class, node);
    return node;
  }

  /// Returns the local services, keyed by their `wire.service` interface. They reject calls unless
  /// [#isAlive].
  public Map<Class<?>, Object> services() {
    return Map.copyOf(services);
  }

  /// Returns the proxy, or null without that role.
  public @Nullable ProxyNode proxyNode() {
    return proxy;
  }

  /// Creates an authenticator for a process without a proxy. The caller closes it.
  PollingAuthenticator newAuthenticator() {
    return new PollingAuthenticator(
        leader.client(CatalogService.class),
        host.threads(),
        host.metrics(),
        settings.frontend().proxy().access());
  }

  /// Returns the active or standby coordinator, or null without that role.
  public @Nullable Coordinator coordinatorOrNull() {
    return coordinator;
  }

  public NodeId id() {
    return id;
  }

  /// Returns whether this process is the active coordinator and has finished recovery.
  public boolean isLeader() {
    LeaderElection leaderElection = election;
    return serving && leaderElection != null && leaderElection.isHeld();
  }

  /// Registers the session. The future completes once it is stored; a coordinator then joins the
  /// election.
  ///
  /// @param address the `host:port` at which [#services] are reachable
  public CompletableFuture<Void> start(String address) {
    Member member = new Member(id, roles, address);
    return CompletableFuture.allOf(members.start(), router.start(), leader.start())
        .thenCompose(_ -> Session.open(storage.meta(), host.threads(), loop, member, ttl))
        .thenAcceptAsync(this::onRegistered, loop);
  }

  /// Forwards the loss of the new session to `lost`. A coordinator also joins the election and
  /// starts once it has won.
  private void onRegistered(Session registered) {
    session = registered;
    if (leaving) {
      registered.close();
      return;
    }
    members.setLocalSession(registered);
    registered.lost().whenComplete((_, cause) -> lost.completeExceptionally(cause));
    LeaderElection leaderElection = election;
    Coordinator candidate = coordinator;
    if (leaderElection == null || candidate == null) {
      return;
    }
    leaderElection.lost().whenComplete((_, cause) -> lost.completeExceptionally(cause));
    candidate.lost().whenComplete((_, cause) -> lost.completeExceptionally(cause));
    leaderElection
        .campaign()
        .thenCompose(_ -> candidate.start())
        .whenComplete((_, failure) -> {
          if (failure == null) {
            serving = true;
          } else {
            lost.completeExceptionally(failure);
          }
        });
  }

  /// Returns a future that fails when the session or the leadership is lost, and never completes
  /// normally.
  public CompletableFuture<Void> lost() {
    return lost;
  }

  /// Asks the coordinator to move this process's work to other nodes.
  public CompletableFuture<?> markStopping() {
    Session registered = session;
    return registered == null ? CompletableFuture.completedFuture(null) : registered.markStopping();
  }

  /// Revokes the session and the leadership, so that failover starts immediately. Idempotent.
  public void leave() {
    leaving = true;
    Session registered = session;
    if (registered != null) {
      registered.close();
    }
    if (election != null) {
      election.close();
    }
  }

  /// Leaves the cluster and stops the roles in reverse order of creation.
  @Override
  public void close() {
    leave();
    for (AutoCloseable resource : resources.reversed()) {
      try {
        resource.close();
      } catch (Exception e) {
        host.faults().onFault("cluster/close", e);
      }
    }
    loop.close();
  }
}
