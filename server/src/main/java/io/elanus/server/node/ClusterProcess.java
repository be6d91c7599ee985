package io.elanus.server.node;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.elanus.base.id.NodeId;
import io.elanus.base.loop.Duty;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.Loop;
import io.elanus.base.loop.Scheduler;
import io.elanus.base.loop.Threads;
import io.elanus.base.time.Deadline;
import io.elanus.base.time.ExponentialBackoff;
import io.elanus.base.work.FairPool;
import io.elanus.common.inference.InferenceRuntime;
import io.elanus.engine.segment.growing.GrowingRowStore;
import io.elanus.engine.segment.search.HitWindowCache;
import io.elanus.engine.storage.cache.BlockCache;
import io.elanus.engine.storage.cache.CachedObjectStore;
import io.elanus.engine.storage.meta.Compare;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.engine.text.file.FileResourceCache;
import io.elanus.role.coord.Coordinator;
import io.elanus.role.proxy.access.PollingAuthenticator;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.role.proxy.context.ProxyServices;
import io.elanus.role.proxy.node.ProxyNode;
import io.elanus.role.proxy.quota.QuotaPeers;
import io.elanus.role.proxy.running.RequestSurvey;
import io.elanus.role.proxy.running.RunningRequests;
import io.elanus.role.query.QueryConfig;
import io.elanus.role.query.QueryMetrics;
import io.elanus.role.query.delegator.DelegatorDeps;
import io.elanus.role.query.delegator.Delegators;
import io.elanus.role.query.delegator.ParkedShards;
import io.elanus.role.query.load.QueryNode;
import io.elanus.role.query.load.SegmentLoader;
import io.elanus.role.query.search.FilterCache;
import io.elanus.role.streaming.StreamingDeps;
import io.elanus.role.streaming.StreamingNode;
import io.elanus.server.cluster.CatalogMirror;
import io.elanus.server.cluster.ChannelRouter;
import io.elanus.server.cluster.ClientGate;
import io.elanus.server.cluster.Connector;
import io.elanus.server.cluster.Failsafe;
import io.elanus.server.cluster.FailureDetector;
import io.elanus.server.cluster.LeaderRouter;
import io.elanus.server.cluster.LinkMonitor;
import io.elanus.server.cluster.Membership;
import io.elanus.server.cluster.Role;
import io.elanus.server.cluster.Session;
import io.elanus.server.cluster.SessionGuard;
import io.elanus.server.cluster.SessionKeeper;
import io.elanus.server.cluster.ShardLocator;
import io.elanus.server.config.NodeSettings;
import io.elanus.server.identity.FormatCheck;
import io.elanus.server.status.CacheMetrics;
import io.elanus.server.storage.BucketModels;
import io.elanus.server.storage.StorageBackends;
import io.elanus.wire.service.BroadcastService;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.service.DataCoordService;
import io.elanus.wire.service.DataNodeService;
import io.elanus.wire.service.DelegatorService;
import io.elanus.wire.service.DelegatorService.ParkShard;
import io.elanus.wire.service.Done;
import io.elanus.wire.service.FailsafeService;
import io.elanus.wire.service.ProbeService;
import io.elanus.wire.service.ProxyCacheService;
import io.elanus.wire.service.ProxyCacheService.InvalidateCache;
import io.elanus.wire.service.QueryCoordService;
import io.elanus.wire.service.QueryNodeService;
import io.elanus.wire.service.QuotaService;
import io.elanus.wire.service.ReplicationService;
import io.elanus.wire.service.RequestService;
import io.elanus.wire.service.ServiceRegistry;
import io.elanus.wire.service.StreamingService;
import io.elanus.wire.service.TailService;
import io.elanus.wire.service.TsoService;
import io.elanus.wire.service.WalRetention;
import io.micrometer.core.instrument.FunctionCounter;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Wires a set of roles to the rest of the cluster. Membership, leadership and channel ownership
/// come from the metadata store, and remote services from a [Connector]. The class opens no ports,
/// so the simulator runs it too.
///
/// A coordinator is on standby until it is elected. A process that loses its session, or the
/// leadership as its only role, [rejoins][SessionKeeper] under a new node id, after each role has
/// discarded what other nodes may have taken over:
///
/// | Role | Discards | Keeps |
/// | --- | --- | --- |
/// | coordinator | everything | |
/// | StreamingNode | its channels and their delegators | |
/// | proxy | its caches | client connections |
/// | QueryNode | its delegators | loaded segments, which catch up on deletes when assigned again |
/// | DataNode | | running tasks, which end with their calls |
///
/// Thread-safe.
public final class ClusterProcess implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(ClusterProcess.class);
  private static final int MAILBOX_CAPACITY = 65_536;

  /// The time for which a drained process keeps rejecting calls before it leaves. Peers cancel
  /// their calls to a member that has left, and could not tell whether those were executed.
  private static final Duration LINGER = Duration.ofMillis(500);

  /// The time that a coordinator handover waits for running DDL, during which new DDL is held up.
  private static final Duration MAX_DDL_WAIT = Duration.ofSeconds(5);

  /// The delay before rejoining after the second and later failed recoveries in a row. It must
  /// outgrow the three seconds by which each attempt advances the TSO, or rows would expire early.
  private static final ExponentialBackoff RECOVERY_BACKOFF =
      new ExponentialBackoff(Duration.ofSeconds(1), Duration.ofSeconds(10));

  private final Host host;
  private final StorageBackends storage;
  private final NodeSettings settings;
  private final List<Role> roles;
  private final Connector connector;
  private final Duration ttl;
  private final Loop loop;
  private final Executor waits;
  private final Membership members;
  private final ChannelRouter router;
  private final LeaderRouter leader;
  private final SessionKeeper session;
  private final FailureDetector detector;
  private final Failsafe failsafe;
  private final RunningRequests requests;
  private final Map<Class<?>, Object> services = new LinkedHashMap<>();
  private final List<AutoCloseable> resources = new ArrayList<>();
  private final @Nullable ProxyNode proxy;
  private @Nullable StreamingNode streamingNode;
  private @Nullable Delegators shardDelegators;
  private @Nullable QueryNode queryNode;
  private @Nullable QueryMetrics queryMetrics;
  private @Nullable ProxyCacheService proxyCaches;
  private volatile @Nullable CoordinatorCandidate candidate;
  private volatile Supplier<List<String>> failingDisks = List::of;

  /// The end of the time that a drain leaves to the warm-up of other nodes, or null before a drain.
  private volatile @Nullable Deadline warmupDeadline;

  /// The latest candidate that has read the members, even if `candidate` has replaced it.
  private volatile @Nullable CoordinatorCandidate campaigned;

  /// Creates the roles without starting them.
  ///
  /// @param id the first node id, from [Session#newNodeId]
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
    LinkMonitor links = register(new LinkMonitor(connector, host.threads()));
    this.connector = links;
    this.roles = List.copyOf(roles);
    this.ttl = ttl;
    Threads threads = host.threads();
    this.loop = threads.loop("cluster", MAILBOX_CAPACITY);
    this.waits = threads.blocking("cluster/wait");
    this.members = register(new Membership(storage.meta(), threads, loop, links));
    this.router =
        register(
            new ChannelRouter(
                storage.meta(),
                threads,
                loop,
                members.registry(Role.STREAMING_NODE, StreamingService.class)));
    this.leader = register(new LeaderRouter(storage.meta(), threads, loop, members));
    this.session =
        new SessionKeeper(storage.meta(), threads, ttl, id, roles, maxVersion(), new Rejoiner());
    this.detector = register(newDetector(links));
    this.failsafe =
        register(new Failsafe(storage.meta(), threads, loop, ttl, session, members, this::isKept));
    services.put(FailsafeService.class, failsafe);
    this.requests = new RunningRequests(threads, host.rng().split("requests").nextLong());
    services.put(RequestService.class, requests);
    if (roles.contains(Role.COORDINATOR)) {
      candidate = newCandidate();
      register(() -> candidate().close());
      CoordinatorCandidate.SERVICES.keySet().forEach(this::serveAsLeader);
    }
    if (!roles.equals(List.of(Role.PROXY))) {
      register(FileResourceCache.register(storage.objects()::get));
      storage.objects().requestCounts().forEach(this::exportRequests);
    }
    if (roles.contains(Role.QUERY_NODE) || roles.contains(Role.STREAMING_NODE)) {
      createQueryAndStreamingNodes();
    }
    BucketModels shared =
        storage
            .spillDirectory()
            .map(spill -> new BucketModels(spill.resolveSibling("model-cache"), storage::objects))
            .orElse(null);
    InferenceRuntime models = register(host.newModels(settings, shared));
    if (roles.contains(Role.DATA_NODE)) {
      serve(DataNodeService.class, register(host.newDataNode(cachedObjects(), settings, models)));
    }
    BlockCache cache = blockCache();
    if (cache != null) {
      CacheMetrics.register(cache, host.metrics());
    }
    this.proxy = roles.contains(Role.PROXY) ? createProxy(models) : null;
  }

  private void exportRequests(String kind, Number count) {
    FunctionCounter.builder("elanus_object_store_requests", count, Number::doubleValue)
        .description("Requests to the object store, including retries")
        .tag("kind", kind)
        .register(host.metrics());
  }

  /// The session covers the metadata store.
  private FailureDetector newDetector(LinkMonitor links) {
    if (roles.contains(Role.STREAMING_NODE)) {
      links.add(storage.wal());
    }
    if (!roles.equals(List.of(Role.PROXY))) {
      links.add(storage.objects(), /* writes= */ !roles.equals(List.of(Role.QUERY_NODE)));
    }
    services.put(
        ProbeService.class,
        (ProbeService) (_, _) -> CompletableFuture.completedFuture(Done.INSTANCE));
    LocalHealth local = new LocalHealth(host.threads(), () -> candidate, () -> failingDisks.get());
    return new FailureDetector(
        storage.meta(), host.threads(), host.metrics(), ttl, session, links, local);
  }

  /// Sets the source of the names of the local disks that fail. It must not block.
  public void watchDisks(Supplier<List<String>> failing) {
    failingDisks = failing;
  }

  /// Describes the channels of this process whose WAL is damaged.
  List<String> walDamage() {
    return streamingNode == null ? List.of() : streamingNode.damage();
  }

  /// Returns the recurring work that this process has now. Does not block.
  List<Duty> duties() {
    List<Duty> duties = new ArrayList<>(streamingNode == null ? List.of() : streamingNode.duties());
    CoordinatorCandidate current = candidate;
    if (current != null && current.isElected()) {
      duties.addAll(current.coordinator().duties());
    }
    return duties;
  }

  public FailureDetector detector() {
    return detector;
  }

  private int maxVersion() {
    return settings.cluster().maxVersion();
  }

  private ObjectStore cachedObjects() {
    return storage.cachedObjects(roles.contains(Role.QUERY_NODE) ? "query" : "data");
  }

  /// Returns the block cache, or null if the roles need none. Confined to the startup thread.
  @Nullable BlockCache blockCache() {
    return (roles.contains(Role.QUERY_NODE) || roles.contains(Role.DATA_NODE))
            && cachedObjects() instanceof CachedObjectStore cached
        ? cached.cache()
        : null;
  }

  /// Registers a resource to be closed by [#close].
  private <T extends AutoCloseable> T register(T resource) {
    resources.add(resource);
    return resource;
  }

  private <S> void serve(Class<S> service, S implementation) {
    boolean reads =
        service == DelegatorService.class
            || service == QueryNodeService.class
            || service == TailService.class;
    BooleanSupplier isOpen = reads ? failsafe::mayRead : failsafe::isAlive;
    services.put(service, SessionGuard.guard(service, implementation, isOpen));
  }

  private boolean isKept(NodeId node) {
    CoordinatorCandidate latest = campaigned;
    return latest == null || latest.hasKept(node);
  }

  /// Returns what decides whether the process serves reads without a valid session.
  public Failsafe failsafe() {
    return failsafe;
  }

  private <S> void serveAsLeader(Class<S> service) {
    services.put(
        service,
        SessionGuard.intercept(
            service, this, (arguments, call) -> candidate().serve(service, arguments, call)));
  }

  /// Returns whether the session is registered and guaranteed not to have expired, and the process
  /// is not bound by a [read lease][Failsafe].
  public boolean isAlive() {
    return failsafe.isAlive();
  }

  private CoordinatorCandidate newCandidate() {
    return new CoordinatorCandidate(host, storage, settings, connector, loop, router);
  }

  private CoordinatorCandidate candidate() {
    return Objects.requireNonNull(candidate);
  }

  /// Creates whichever of the two roles this process has. They share a search pool and a filter
  /// cache.
  private void createQueryAndStreamingNodes() {
    Threads threads = host.threads();
    boolean isRemote =
        roles.contains(Role.QUERY_NODE) && cachedObjects() instanceof CachedObjectStore;
    FairPool pool = host.newSearchPool(isRemote);
    FilterCache filters = new FilterCache(host.memory().requestCache());
    HitWindowCache windows = HitWindowCache.of(host.memory());
    QueryMetrics metrics = new QueryMetrics(host.metrics());
    queryMetrics = metrics;
    ObjectStore segments = roles.contains(Role.QUERY_NODE) ? cachedObjects() : storage.objects();
    SegmentLoader loader = settings.segmentLoader(segments, host.memory(), metrics);
    if (roles.contains(Role.QUERY_NODE)) {
      var peers = members.registry(Role.QUERY_NODE, QueryNodeService.class);
      var cluster = new QueryNode.Cluster(peers, () -> isUrgent(peers.isStopping(id())));
      QueryNode node =
          register(new QueryNode(loader, threads, pool, filters, windows, metrics, cluster));
      serve(QueryNodeService.class, node);
      queryNode = node;
    }
    GrowingRowStore rows = new GrowingRowStore(host.memory());
    QueryConfig config = settings.queryNode();
    StreamingNode streaming =
        roles.contains(Role.STREAMING_NODE) ? createStreamingNode(rows) : null;
    Function<ServiceRegistry<QueryNodeService>, DelegatorDeps> deps =
        nodes ->
            new DelegatorDeps(
                streaming, nodes, threads, pool, filters, windows, config, metrics, rows);
    ParkedShards parked = null;
    LocalServiceRegistry<QueryNodeService> local = new LocalServiceRegistry<>();
    if (streaming != null) {
      local.add(
          ParkShard.NODE,
          register(new QueryNode(loader, threads, pool, filters, windows, metrics)));
      parked =
          new ParkedShards(
              deps.apply(local),
              streaming::term,
              () -> isAlive() && leader.hadLeaderWithin(Duration.ZERO),
              /* isLatestUsual= */ storage.hasSlowWal());
    }
    var queryNodes = members.registry(Role.QUERY_NODE, QueryNodeService.class);
    if (queryNode != null) {
      queryNodes = new DirectRegistry<>(queryNodes, this::id, queryNode);
    }
    TailService owners = router.tails(members.registry(Role.STREAMING_NODE, TailService.class));
    Delegators delegators = register(new Delegators(deps.apply(queryNodes), local, parked, owners));
    serve(DelegatorService.class, delegators);
    streamingNode = streaming;
    shardDelegators = delegators;
  }

  /// Returns whether this node's segments must move without a warm-up. A node that is stopping
  /// without a drain has withdrawn from service, and may be failing its reads.
  private boolean isUrgent(boolean isStopping) {
    Deadline deadline = warmupDeadline;
    return deadline == null ? isStopping : deadline.hasPassed(host.threads().clock());
  }

  private StreamingNode createStreamingNode(GrowingRowStore rows) {
    StreamingDeps.Coordinator coordinator =
        new StreamingDeps.Coordinator(
            leader.client(TsoService.class),
            leader.client(DataCoordService.class),
            leader.client(BroadcastService.class),
            leader.client(WalRetention.class));
    StreamingNode streaming = register(host.newStreamingNode(storage, coordinator, rows, settings));
    serve(StreamingService.class, streaming);
    serve(TailService.class, streaming);
    return streaming;
  }

  private ProxyNode createProxy(InferenceRuntime models) {
    ShardLocator locator =
        new ShardLocator(
            router::withCurrentOwner,
            members.registry(Role.QUERY_NODE, DelegatorService.class),
            host.threads().clock());
    CatalogMirror mirror = new CatalogMirror(leader::client, locator, host.threads(), loop);
    ProxyNode node =
        register(
            new ProxyNode(
                new ProxyServices(
                    leader.client(TsoService.class),
                    leader.client(CatalogService.class, mirror::answer),
                    leader.client(DataCoordService.class, mirror::answer),
                    leader.client(QueryCoordService.class, mirror::answer),
                    router,
                    members.delegators(/* isLeader= */ null),
                    leader.client(ReplicationService.class)),
                new ProxyNode.Environment(
                    host.threads(),
                    host.rng(),
                    host.metrics(),
                    models,
                    host.memory(),
                    host.usage(),
                    quotaPeers(),
                    new RequestSurvey(requests, this::requestServices, host.threads().clock()),
                    storage.hasSlowWal()),
                settings.proxy()));
    proxyCaches =
        (context, request) -> {
          mirror.invalidate(request);
          return node.invalidate(context, request);
        };
    serve(ProxyCacheService.class, proxyCaches);
    return node;
  }

  private List<RequestService> requestServices() {
    return members.all().stream().map(each -> members.connect(each, RequestService.class)).toList();
  }

  RunningRequests requests() {
    return requests;
  }

  private QuotaPeers quotaPeers() {
    var proxies = members.registry(Role.PROXY, ProxyCacheService.class);
    return new QuotaPeers(leader.client(QuotaService.class), () -> proxies.nodes().size());
  }

  /// Returns the local services, keyed by their `wire.service` interface. Except for [ProbeService]
  /// and [RequestService], they reject calls unless [#isAlive] or the [Failsafe] allows a read.
  public Map<Class<?>, Object> services() {
    return Map.copyOf(services);
  }

  /// Returns the proxy, or null without that role.
  public @Nullable ProxyNode proxyNode() {
    return proxy;
  }

  /// Returns the API to serve to clients. A request that arrives while the process is not
  /// [alive][#isAlive] waits for up to one session TTL and then fails with `NODE_NOT_AVAILABLE`.
  public ProxyApi clientApi() {
    ProxyApi api = Objects.requireNonNull(proxy, "this process has no proxy").clientApi();
    return new ClientGate(session, failsafe, host.threads(), waits, ttl).protect(api);
  }

  /// Creates an authenticator for a process without a proxy. The caller closes it.
  PollingAuthenticator newAuthenticator() {
    return new PollingAuthenticator(
        leader.client(CatalogService.class),
        host.threads(),
        host.metrics(),
        settings.proxy().access());
  }

  /// Returns the active or standby coordinator, or null without that role.
  public @Nullable Coordinator coordinatorOrNull() {
    CoordinatorCandidate current = candidate;
    return current == null ? null : current.coordinator();
  }

  /// Returns the node id, which changes when the process rejoins.
  public NodeId id() {
    return session.id();
  }

  /// Returns whether this process is the active coordinator and has finished recovery.
  public boolean isLeader() {
    CoordinatorCandidate current = candidate;
    return current != null && current.isActive();
  }

  /// Returns whether the process is draining or has left.
  public boolean isStopping() {
    return session.isStopping();
  }

  NodeActivity activity() {
    return NodeActivity.of(proxy, queryMetrics);
  }

  Membership members() {
    return members;
  }

  LeaderRouter leader() {
    return leader;
  }

  /// Joins the cluster. The future completes once the session is stored; a coordinator then joins
  /// the election.
  ///
  /// @param address the `host:port` at which [#services] are reachable
  public CompletableFuture<Void> start(String address) {
    return start(address, SessionKeeper.Admission.ALWAYS);
  }

  /// Like [#start(String)], but stores a session only if `admission` allows it.
  CompletableFuture<Void> start(String address, SessionKeeper.Admission admission) {
    return CompletableFuture.allOf(
            members.start(),
            router.start(),
            leader.start(),
            detector.start(),
            failsafe.start(),
            FormatCheck.verifyVersion(storage.meta(), maxVersion()))
        .thenCompose(_ -> session.start(address, admission));
  }

  /// Thread-safe: `this` guards the succession of candidates.
  private final class Rejoiner implements SessionKeeper.Listener {
    private int failedRecoveries;
    private @Nullable CoordinatorCandidate started;
    private @Nullable CoordinatorCandidate deposed;
    private CompletableFuture<?> replaced = Futures.done();

    @Override
    public void onJoined(Session joined, boolean isResumed) {
      members.setLocalSession(joined);
      detector.onJoined(joined);
      // Only now: the coordinator invalidates the caches of the proxies whose session is stored.
      if (proxyCaches != null && !isResumed) {
        Futures.detach(
            "invalidating the caches of the proxy",
            proxyCaches.invalidate(CallContext.background("join"), InvalidateCache.EVERYTHING));
      }
      campaign(joined);
    }

    private boolean isOnlyCoordinator() {
      return roles.equals(List.of(Role.COORDINATOR));
    }

    /// Has the current candidate join the election, unless it has done so.
    private synchronized void campaign(Session joined) {
      CoordinatorCandidate current = candidate;
      if (current == null || current.equals(started)) {
        return;
      }
      started = current;
      Futures.onComplete(
          current.campaign(session.id(), ttl, failsafe::isAlive, () -> campaigned = current),
          (_, cause) -> {
            if (isOnlyCoordinator()) {
              session.abandon(joined, cause);
              return;
            }
            // The other roles keep their work, which they could not take up again during an outage.
            log.atWarn()
                .log("the coordinator becomes a standby: {}", Futures.unwrap(cause).getMessage());
            Futures.detach(
                "rejoining the election",
                replace(current, Futures.done())
                    .thenCompose(_ ->
                        Scheduler.on(host.threads(), waits)
                            .poll(ttl.dividedBy(30), session::isAlive, session::isStopping))
                    .thenAccept(isAlive -> {
                      if (isAlive) {
                        campaign(joined);
                      }
                    }));
          });
    }

    @Override
    public @Nullable Compare resumeCondition() {
      return isOnlyCoordinator() ? null : failsafe.resumeCondition();
    }

    @Override
    public CompletableFuture<?> fence() {
      CompletableFuture<?> channelsClosed =
          streamingNode == null
              ? Futures.done()
              : streamingNode.closeChannels("this node has lost its session");
      CoordinatorCandidate current = candidate;
      return CompletableFuture.allOf(
          channelsClosed,
          current == null ? Futures.done() : replace(current, channelsClosed),
          shardDelegators == null ? Futures.done() : shardDelegators.stopFollowers(),
          detector.readmission());
    }

    /// Has `current` resign, and creates its successor once `ready` has completed. Idempotent.
    ///
    /// @return completes when the successor may join the election
    private synchronized CompletableFuture<?> replace(
        CoordinatorCandidate current, CompletableFuture<?> ready) {
      if (current.equals(deposed) || !current.equals(candidate)) {
        return replaced;
      }
      deposed = current;
      current.resign();
      replaced =
          ready.thenRunAsync(
              () -> {
                current.close();
                if (!isStopping()) {
                  candidate = newCandidate();
                }
              },
              waits);
      failedRecoveries = current.hasFailedRecovery() ? failedRecoveries + 1 : 0;
      if (failedRecoveries >= 2) {
        Duration delay = RECOVERY_BACKOFF.delay(failedRecoveries - 2);
        replaced =
            CompletableFuture.allOf(replaced, Scheduler.on(host.threads(), waits).delay(delay));
      }
      return replaced;
    }
  }

  /// Announces that this process is about to stop, so that its work is moved to other nodes.
  public CompletableFuture<?> markStopping() {
    return session.markStopping();
  }

  /// Hands the leadership, the channels and the segments over to other nodes, while serving what
  /// has not moved yet. It does not wait for work that no other node can take.
  ///
  /// @return completes, never exceptionally, when the process can [#leave] without interrupting
  ///   clients, or after `timeout`
  public CompletableFuture<Void> drain(Duration timeout) {
    return drain(newDrain(timeout));
  }

  /// Begins a drain, whose second half is reserved for the handover.
  Drain newDrain(Duration timeout) {
    warmupDeadline = Deadline.after(host.threads().clock(), timeout.dividedBy(2));
    return new Drain(host.threads(), waits, timeout);
  }

  CompletableFuture<Void> drain(Drain drain) {
    CompletableFuture<?> announced = markStopping();
    return drain
        .await("the metadata store", announced::isDone, ttl)
        .thenCompose(_ -> handOverLeadership(drain))
        .thenCompose(_ -> drain.await("channels to move", this::holdsNoChannels))
        .thenCompose(_ -> drain.await("segments to move", this::holdsNoSegments))
        .thenCompose(_ -> drain.pause(isAlive() ? LINGER : Duration.ZERO));
  }

  private CompletableFuture<Void> handOverLeadership(Drain drain) {
    CoordinatorCandidate current = candidate;
    return current == null
        ? CompletableFuture.completedFuture(null)
        : drain
            .await("running DDL requests", current::finishDdl, MAX_DDL_WAIT)
            .thenRun(current::resign)
            // Its background work would otherwise continue while the other roles drain.
            .thenRunAsync(current::close, waits);
  }

  private boolean holdsNoChannels() {
    return streamingNode == null
        || !canHandOver(Role.STREAMING_NODE)
        || (streamingNode.isIdle() && Objects.requireNonNull(shardDelegators).isIdle());
  }

  private boolean holdsNoSegments() {
    return queryNode == null
        || !canHandOver(Role.QUERY_NODE)
        || (queryNode.isIdle() && !Objects.requireNonNull(shardDelegators).hasFollowers());
  }

  /// Returns whether another node can take over the work of `role`, and a coordinator can move it.
  private boolean canHandOver(Role role) {
    return isAlive() && members.hasActive(role) && members.hasActive(Role.COORDINATOR);
  }

  /// Revokes the session and the leadership, so that failover starts immediately. Idempotent.
  ///
  /// @return completes when the metadata store has responded, and never fails
  @CanIgnoreReturnValue
  public CompletableFuture<Void> leave() {
    CoordinatorCandidate current = candidate;
    if (current != null) {
      current.resign();
    }
    return session.leave();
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
