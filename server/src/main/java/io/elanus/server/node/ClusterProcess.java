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
import io.elanus.engine.text.file.TextFiles;
import io.elanus.role.coord.Coordinator;
import io.elanus.role.coord.context.CoordinatorDeps;
import io.elanus.role.data.DataNode;
import io.elanus.role.proxy.access.PollingAuthenticator;
import io.elanus.role.proxy.model.Models;
import io.elanus.role.proxy.task.ProxyNode;
import io.elanus.role.proxy.task.ProxyServices;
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
import io.elanus.server.cluster.LeaderLink;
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

/// A process of a cluster: any roles, joined to those of other processes by the metadata store,
/// which tells who is alive, who leads and who owns which channel, and by a network.
///
/// A coordinator stands by until it is elected. A process whose [#lost] fails must end: others act
/// as if it were gone.
///
/// Thread-safe: fields are set once.
public final class ClusterProcess implements AutoCloseable {
  private static final int SEARCH_QUEUE_CAPACITY = 16_384;
  private static final int MAILBOX_CAPACITY = 65_536;

  /// What the process runs on.
  public record Host(
      Threads threads,
      Rng rng,
      FaultHandler faults,
      MeterRegistry metrics,
      Tracer tracer,
      MemoryBudget memory) {
    /// Without traces.
    public Host(Threads threads, Rng rng, FaultHandler faults, MeterRegistry metrics) {
      this(threads, rng, faults, metrics, Tracer.NONE, MemoryBudget.unlimited());
    }
  }

  private final Host host;
  private final EngineSource engines;
  private final NodeSettings settings;
  private final NodeId id;
  private final List<Role> roles;
  private final Duration ttl;
  private final Loop loop;
  private final Membership members;
  private final ChannelRouter router;
  private final LeaderLink leader;
  private final Map<Class<?>, Object> services = new LinkedHashMap<>();
  private final List<AutoCloseable> resources = new ArrayList<>();
  private final CompletableFuture<Void> lost = new CompletableFuture<>();
  private volatile @Nullable Session session;
  private volatile boolean serving;
  private volatile boolean leaving;
  private final @Nullable LeaderElection election;
  private final @Nullable Coordinator coordinator;
  private final @Nullable ProxyNode proxy;

  /// @param id this process's own ([io.elanus.server.cluster.Session#newNodeId])
  /// @param ttl after which a silent process counts as gone
  public ClusterProcess(
      Host host,
      EngineSource engines,
      NodeSettings settings,
      NodeId id,
      List<Role> roles,
      Connector connector,
      Duration ttl) {
    this.host = host;
    this.engines = engines;
    this.settings = settings;
    this.id = id;
    this.roles = List.copyOf(roles);
    this.ttl = ttl;
    Threads threads = host.threads();
    this.loop = threads.loop("cluster", MAILBOX_CAPACITY);
    this.members = register(new Membership(engines.meta(), threads, loop, connector));
    this.router =
        register(
            new ChannelRouter(
                engines.meta(),
                threads,
                loop,
                members.links(Role.STREAMING_NODE, StreamingService.class)));
    this.leader = register(new LeaderLink(engines.meta(), threads, loop, members));
    this.election =
        roles.contains(Role.COORDINATOR)
            ? register(new LeaderElection(engines.meta(), threads, loop, id, ttl))
            : null;
    this.coordinator = election == null ? null : createCoordinator(election);
    if (!roles.equals(List.of(Role.PROXY))) {
      register(TextFiles.from(engines.objects()::get));
    }
    if (roles.contains(Role.QUERY_NODE) || roles.contains(Role.STREAMING_NODE)) {
      createQueryAndStreamingNodes();
    }
    Models models = register(Models.of(settings.frontend().proxy().models(), threads));
    if (roles.contains(Role.DATA_NODE)) {
      DataNode node =
          register(
              StandaloneRoles.dataNode(
                  threads, engines.objects(), settings, models, host.memory()));
      serve(DataNodeService.class, node);
    }
    this.proxy = roles.contains(Role.PROXY) ? createProxy(models) : null;
  }

  private <T extends AutoCloseable> T register(T resource) {
    resources.add(resource);
    return resource;
  }

  private <S> void serve(Class<S> service, S implementation) {
    services.put(service, SessionGuard.guard(service, implementation, this::isAlive));
  }

  /// For the coordinator's services: refused callers wait for the next one.
  private <S> void serveAsLeader(Class<S> service, S implementation) {
    services.put(
        service,
        SessionGuard.guard(service, implementation, this::isAlive, ErrorCode.SERVICE_NOT_READY));
  }

  /// Whether others certainly take this process for alive.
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
                    new CoordinatorDeps.Stores(engines.meta(), engines.objects()),
                    new CoordinatorDeps.Nodes(
                        members.links(Role.STREAMING_NODE, StreamingService.class),
                        members.links(Role.STREAMING_NODE, DelegatorService.class),
                        members.links(Role.QUERY_NODE, QueryNodeService.class),
                        members.links(Role.DATA_NODE, DataNodeService.class),
                        members.links(Role.PROXY, ProxyCacheService.class)),
                    router,
                    leadership,
                    settings.coord().coord()),
                settings.coord().parts().withMemoryBudget(host.memory())));
    serveAsLeader(TsoService.class, built.tso());
    serveAsLeader(CatalogService.class, built.catalog());
    serveAsLeader(DataCoordService.class, built.dataCoord());
    serveAsLeader(BroadcastService.class, built.acks());
    serveAsLeader(QueryCoordService.class, built.queryCoord());
    return built;
  }

  /// What searches: sealed segments on a QueryNode, shards on a StreamingNode.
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
          settings.workers().segmentLoader(engines.objects(), host.memory(), metrics);
      QueryNode node = register(new QueryNode(loader, threads, pool, filters, metrics));
      serve(QueryNodeService.class, node);
    }
    if (!roles.contains(Role.STREAMING_NODE)) {
      return;
    }
    StreamingNode streaming =
        register(
            new StreamingNode(
                new StreamingDeps(
                    new StreamingDeps.Engines(engines.wal(), engines.meta(), engines.objects()),
                    new StreamingDeps.Coordinator(
                        leader.client(TsoService.class),
                        leader.client(DataCoordService.class),
                        leader.client(BroadcastService.class)),
                    new StreamingDeps.Process(
                        threads, host.rng(), host.faults(), host.metrics(), host.memory()),
                    settings.workers().streaming())));
    serve(StreamingService.class, streaming);
    Delegators delegators =
        register(
            new Delegators(
                new DelegatorDeps(
                    streaming,
                    members.links(Role.QUERY_NODE, QueryNodeService.class),
                    threads,
                    pool,
                    filters,
                    settings.workers().query(),
                    metrics,
                    host.memory())));
    serve(DelegatorService.class, delegators);
  }

  private ProxyNode createProxy(Models models) {
    ProxyNode node =
        register(
            new ProxyNode(
                new ProxyServices(
                    leader.client(TsoService.class),
                    leader.client(CatalogService.class),
                    leader.client(DataCoordService.class),
                    leader.client(QueryCoordService.class),
                    router,
                    members.links(Role.STREAMING_NODE, DelegatorService.class)),
                new ProxyNode.Surroundings(
                    host.threads(), host.rng(), host.metrics(), models, host.memory()),
                settings.frontend().proxy()));
    serve(ProxyCacheService.class, node);
    return node;
  }

  /// What this process serves to others, by interface of `wire.service`. Calls are refused unless
  /// the process is certainly alive to others.
  public Map<Class<?>, Object> services() {
    return Map.copyOf(services);
  }

  /// The client's side; null without the role.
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

  /// The coordinator, active or standing by; null without the role.
  public @Nullable Coordinator coordinatorOrNull() {
    return coordinator;
  }

  public NodeId id() {
    return id;
  }

  /// Whether this process's coordinator is the active one and serves.
  public boolean isLeader() {
    LeaderElection leaderElection = election;
    return serving && leaderElection != null && leaderElection.isHeld();
  }

  /// Announces the process; completes when others can see it. A coordinator goes on to stand for
  /// election.
  ///
  /// @param address where its [#services] are reached, `host:port`
  public CompletableFuture<Void> start(String address) {
    Member member = new Member(id, roles, address);
    return CompletableFuture.allOf(members.start(), router.start(), leader.start())
        .thenCompose(_ -> Session.open(engines.meta(), host.threads(), loop, member, ttl))
        .thenAcceptAsync(this::onRegistered, loop);
  }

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

  /// Fails once this process has to end; never completes otherwise.
  public CompletableFuture<Void> lost() {
    return lost;
  }

  /// Tells the others at once that this process goes, so that its work moves. Idempotent.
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

  /// Leaves the cluster, then stops the roles, consumers before what they consume.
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
