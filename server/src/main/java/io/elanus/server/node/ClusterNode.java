package io.elanus.server.node;

import io.elanus.base.config.Settings;
import io.elanus.base.error.DbException;
import io.elanus.base.fs.DiskBudget;
import io.elanus.base.id.NodeId;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.SystemThreads;
import io.elanus.base.loop.Threads;
import io.elanus.base.trace.Tracer;
import io.elanus.common.upgrade.ClusterConversion;
import io.elanus.common.upgrade.Conversion;
import io.elanus.engine.storage.cache.BlockCache;
import io.elanus.engine.storage.meta.KeyValue;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.role.coord.context.FencedStore;
import io.elanus.role.proxy.node.ProxyNode;
import io.elanus.server.cluster.ReplicaReadiness;
import io.elanus.server.cluster.Role;
import io.elanus.server.cluster.SecretCheck;
import io.elanus.server.cluster.Session;
import io.elanus.server.config.ClusterConfig;
import io.elanus.server.config.NodeSettings;
import io.elanus.server.config.StartupException;
import io.elanus.server.identity.FormatCheck;
import io.elanus.server.identity.SemanticsCheck;
import io.elanus.server.identity.StoreCheck;
import io.elanus.server.identity.StoreCheck.DataStore;
import io.elanus.server.identity.StoreGuard;
import io.elanus.server.rpc.GrpcConnector;
import io.elanus.server.rpc.InternalAuth;
import io.elanus.server.rpc.InternalServer;
import io.elanus.server.rpc.TargetNode;
import io.elanus.server.status.DutyMonitor;
import io.elanus.server.status.MemberSurvey;
import io.elanus.server.status.NodeStatus;
import io.elanus.server.storage.DiskProbe;
import io.elanus.server.storage.StorageBackends;
import io.elanus.server.storage.StorageMonitor;
import io.elanus.server.transport.PortConfig;
import io.elanus.server.transport.PortServer;
import io.elanus.wire.http.HttpReply;
import io.elanus.wire.service.NodeService;
import io.elanus.wire.service.QueryCoordService;
import java.io.IOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// A cluster member on the real network. Adds the internal RPC, client and management ports to a
/// [ClusterProcess].
///
/// Thread-safe.
public final class ClusterNode extends ServerNode {
  private static final Logger log = LoggerFactory.getLogger(ClusterNode.class);
  private static final int CONNECT_ATTEMPTS = 4;

  /// The time that an operator has to stop the old processes, and to start a coordinator.
  private static final Duration CONVERSION_PATIENCE = Duration.ofMinutes(1);

  private static final long LEAVE_TIMEOUT_SECONDS = 1;

  /// The time allowed for winning the election before a coordinator runs the [StandbyWarmup].
  private static final Duration WARMUP_DELAY = Duration.ofSeconds(3);

  private static final Duration SPACE_CHECK_INTERVAL = Duration.ofSeconds(10);

  /// Connects a process to its storage backends.
  @FunctionalInterface
  public interface StorageOpener {
    /// Returns the backends, which the node closes on shutdown.
    StorageBackends open(Threads threads) throws StartupException;
  }

  private final List<Role> roles;

  private final CompletableFuture<Throwable> failure = new CompletableFuture<>();
  private @Nullable ClusterProcess process;
  private volatile String internalAddress = "";

  private ClusterNode(List<Role> roles, NodeSettings settings, Tracer tracer) {
    super(settings, tracer);
    this.roles = List.copyOf(roles);
  }

  /// Starts a node and blocks until its session is registered. A coordinator may still be on
  /// standby.
  ///
  /// @param tracer closed together with the node
  /// @param stores a description of the storage backends, for logs and the web console
  /// @throws StartupException if startup fails; all resources have been released
  public static ClusterNode start(
      List<Role> roles, Settings settings, Tracer tracer, String stores, StorageOpener storage)
      throws StartupException {
    ClusterNode node = new ClusterNode(roles, NodeSettings.bind(settings), tracer);
    node.startOrClose(stores, () -> node.start(stores, storage));
    return node;
  }

  private void start(String stores, StorageOpener opener) throws StartupException {
    ClusterConfig cluster = settings.cluster();
    checkSettings(settings);
    InternalAuth auth = internalAuth();
    checkAddresses(cluster);
    Protection protection = new Protection(settings, roles.contains(Role.PROXY));
    protection.checkLogins();
    SystemThreads threads = runtime.threads();
    StorageMonitor monitor = runtime.storageMonitor();
    StorageBackends storage = runtime.register(opener.open(threads));
    storage.spillDirectory().ifPresent(runtime.memory()::spillTo);
    watchCertificates(storage, auth);
    checkFormats(storage);
    protection.check(storage.meta());
    NodeId id = await(Session.newNodeId(storage.meta()), "the metadata store");
    GrpcConnector connector =
        runtime.register(
            new GrpcConnector(runtime.loops(), threads.clock(), cluster.maxMessageBytes(), auth));
    ClusterProcess process =
        runtime.register(
            new ClusterProcess(
                runtime.host(this::onFault),
                storage,
                settings,
                id,
                roles,
                connector,
                cluster.sessionTtl()));
    this.process = process;
    process.watchDisks(monitor::failing);
    ReplicaReadiness replicas =
        new ReplicaReadiness(process.leader().client(QueryCoordService.class), threads);
    NodeStatus status =
        new ClusterStatus(process, runtime, replicas, monitorDuties(storage.meta()));
    Map<Class<?>, Object> services = new HashMap<>(process.services());
    services.put(NodeService.class, newReporter(status, roles, this::internalAddress));
    connector.setLocalServices(process::id, services);
    internalAddress = cluster.advertisedHost() + ":" + openInternalPort(cluster, auth, services);
    runtime.register(this::leave);
    awaitWal(storage);
    monitorDisks(storage, monitor);
    checkStores(storage, id);
    join(storage, process);
    protection.remember(storage.meta());
    if (roles.contains(Role.QUERY_NODE) && process.leader().hadLeaderWithin(Duration.ZERO)) {
      replicas.start();
    }
    if (roles.contains(Role.COORDINATOR)) {
      threads.timers().after(WARMUP_DELAY, threads.blocking("standby"), this::warmUpIfStandby);
    }
    ProxyNode proxy = process.proxyNode();
    MemberSurvey survey = new MemberSurvey(process.members(), process.detector(), threads.clock());
    if (proxy != null) {
      runtime.openClientPort(process.clientApi(), "DISTRIBUTED", status, survey::run);
    }
    runtime.openManagementPort(
        new NodeStateCollector(
            new NodeStateCollector.NodeDescriptor(
                runtime,
                roles,
                stores,
                proxy,
                process.leader().client(NodeService.class),
                survey::processes),
            status,
            survey::run,
            threads.clock()),
        status,
        proxy == null ? runtime.register(process.newAuthenticator()) : proxy.authenticator());
  }

  private void watchCertificates(StorageBackends storage, InternalAuth auth) {
    storage.exportCertificates(runtime.certificates());
    runtime.certificates().watch("internal", auth.serverTls());
  }

  private void join(StorageBackends storage, ClusterProcess process) throws StartupException {
    SecretCheck secret =
        new SecretCheck(
            storage.meta(),
            runtime.threads(),
            settings.cluster().sessionTtl(),
            settings.internalAuth().secret(),
            settings.internalAuth().mayReplaceSecret());
    CompletableFuture<Throwable> refusal = secret.refusal();
    Futures.onSuccess(refusal, failure::complete);
    await(CompletableFuture.anyOf(process.start(internalAddress, secret), refusal), "the cluster");
    if (refusal.isDone()) {
      throw new StartupException(String.valueOf(refusal.join().getMessage()), refusal.join());
    }
  }

  private void onFault(String component, Throwable cause) {
    runtime.onFault(component, cause);
    if (component.equals(StoreGuard.COMPONENT)) {
      failure.complete(cause);
    }
  }

  /// Returns a future that completes with the error if the coordinator finds that the stores no
  /// longer belong together, or if the cluster has got another secret. The caller must then end the
  /// process.
  public CompletableFuture<Throwable> failure() {
    return failure.copy();
  }

  /// Converts stores of an earlier format. It precedes the first write, so that those of a newer
  /// one stay as they are.
  private void checkFormats(StorageBackends storage) throws StartupException {
    MetaStore meta = storage.meta();
    // On a busy machine, a new JVM can take longer to connect than one request may last.
    CompletableFuture<Optional<KeyValue>> read = meta.get(FencedStore.TERM_KEY);
    for (int attempt = 1; attempt < CONNECT_ATTEMPTS; attempt++) {
      read = read.exceptionallyCompose(_ -> meta.get(FencedStore.TERM_KEY));
    }
    await(read, "the metadata store");
    var channels = settings.coord().channels();
    Conversion conversion =
        storage.conversion(
            runtime.threads(), runtime.rng(), channels.prefix(), channels.clusterPrefix());
    try {
      new ClusterConversion(conversion, runtime.threads())
          .run(
              roles.contains(Role.COORDINATOR),
              settings.cluster().sessionTtl().plus(CONVERSION_PATIENCE));
    } catch (DbException e) {
      throw new StartupException(String.valueOf(e.getMessage()), e);
    }
    await(FormatCheck.verifyVersion(meta, settings.cluster().maxVersion()), "the metadata store");
  }

  @Override
  public NodeActivity activity() {
    return process().activity();
  }

  /// Refuses to join with a WAL or an object store that does not belong to the metadata, or with an
  /// object store that lacks a guarantee.
  private void checkStores(StorageBackends storage, NodeId id) throws StartupException {
    if (roles.equals(List.of(Role.PROXY)) || settings.server().forceStart()) {
      return;
    }
    boolean usesWal = roles.contains(Role.COORDINATOR) || roles.contains(Role.STREAMING_NODE);
    String prefix = settings.coord().channels().prefix();
    // The roles have connected to the stores that they use, so any thread may obtain those.
    StoreCheck check =
        new StoreCheck(
            storage.meta(),
            () -> storage.wal().identity(prefix),
            storage::objects,
            runtime.threads().blocking("store/check"),
            /* standalone= */ false);
    await(
        check.verify(usesWal ? Set.of(DataStore.values()) : Set.of(DataStore.OBJECTS)),
        "the stores");
    if (usesWal) {
      Runnable semantics = () -> SemanticsCheck.run(storage.objects(), id);
      await(CompletableFuture.runAsync(semantics, Runnable::run), "the object store");
    }
  }

  private void awaitWal(StorageBackends storage) throws StartupException {
    if (roles.contains(Role.STREAMING_NODE)) {
      await(storage.wal().checkReachable(Duration.ofSeconds(RESPONSE_TIMEOUT_SECONDS)), "the WAL");
      await(storage.wal().checkRetention(settings.coord().channels().prefix()), "the WAL");
    }
  }

  /// A standby checks the space too, because a full store lets no coordinator take office.
  private DutyMonitor monitorDuties(MetaStore meta) {
    DutyMonitor duties =
        runtime.register(new DutyMonitor(process()::duties, runtime.threads(), runtime.metrics()));
    if (roles.contains(Role.COORDINATOR)) {
      runtime
          .storageMonitor()
          .repeat(SPACE_CHECK_INTERVAL, () -> duties.setSpaceProblem(meta.checkSpace()));
    }
    return duties;
  }

  private void monitorDisks(StorageBackends storage, StorageMonitor monitor) {
    int minFreeMb = settings.server().minFreeMb();
    DiskBudget local =
        roles.equals(List.of(Role.PROXY)) ? new DiskBudget() : storage.objects().stagingDisk();
    storage
        .spillDirectory()
        .ifPresent(path ->
            new DiskProbe("local", path, local, minFreeMb).start(monitor, runtime.metrics()));
    BlockCache cache = process().blockCache();
    if (cache != null) {
      new DiskProbe("cache", cache.directory(), cache.disk(), minFreeMb)
          .start(monitor, runtime.metrics());
    }
  }

  /// Waits briefly for the revocation, which closing the store's client would cancel.
  private void leave() throws InterruptedException, ExecutionException {
    try {
      process().leave().get(LEAVE_TIMEOUT_SECONDS, TimeUnit.SECONDS);
    } catch (TimeoutException e) {
      log.atWarn().log("the metadata store does not respond; the session will expire instead");
    }
  }

  /// Skips the warm-up on a leader, where it would only compete with real work.
  private void warmUpIfStandby() {
    if (!process().isLeader()) {
      StandbyWarmup.run();
    }
  }

  private void checkAddresses(ClusterConfig cluster) throws StartupException {
    runtime.checkAddresses(roles.contains(Role.PROXY));
    internalListenAddress(cluster).checkBindable();
  }

  /// Checks that the internal port has an address to advertise, and that it is authenticated unless
  /// it is on loopback. Opens no port and no file.
  ///
  /// @throws StartupException if a node with these settings could not start
  public static void checkSettings(NodeSettings settings) throws StartupException {
    ClusterConfig cluster = settings.cluster();
    if (!settings.internalAuth().isEnabled() && !internalListenAddress(cluster).isLoopback()) {
      throw new StartupException(
          "elanus.cluster.bind is "
              + cluster.bind()
              + ", but internal RPC is not authenticated: set the same elanus.cluster.secret in"
              + " all processes, or enable mutual TLS with common.security.internaltlsEnabled",
          null);
    }
    String host = cluster.advertisedHost();
    if (host.equals("0.0.0.0") || host.equals("::")) {
      throw new StartupException(
          "elanus.cluster.bind is "
              + host
              + ", which cannot be advertised: set elanus.cluster.address to the name or"
              + " address at which other processes reach this machine",
          null);
    }
  }

  private InternalAuth internalAuth() throws StartupException {
    try {
      return InternalAuth.load(settings.internalAuth());
    } catch (IOException e) {
      throw new StartupException(String.valueOf(e.getMessage()), e);
    }
  }

  private static ListenAddress internalListenAddress(ClusterConfig cluster) {
    return new ListenAddress(
        "cluster",
        cluster.bind(),
        cluster.port(),
        "--set elanus.cluster.port=N",
        "--set elanus.cluster.bind=ADDRESS");
  }

  /// Opens the internal RPC port and returns its number.
  private int openInternalPort(
      ClusterConfig cluster, InternalAuth auth, Map<Class<?>, Object> services)
      throws StartupException {
    PortConfig clients = settings.port();
    PortConfig config =
        new PortConfig(
            cluster.bind(),
            cluster.port(),
            cluster.maxMessageBytes(),
            clients.httpTimeout(),
            clients.netThreads());
    HttpReply notFound = HttpReply.text(404, "this port serves only internal RPC");
    InternalServer rpc =
        new InternalServer(
            runtime.threads().clock(),
            runtime.tracer(),
            runtime.memory(),
            runtime.loops(),
            process().requests());
    try {
      PortServer server =
          runtime.register(
              new PortServer(
                  config,
                  auth.serverTls(),
                  runtime.loops(),
                  auth.protect(new TargetNode(process()::id).protect(rpc.serveAll(services))),
                  _ -> CompletableFuture.completedFuture(notFound),
                  runtime.admission(_ -> Runnable::run),
                  /* callTimeout= */ null));
      return server.port();
    } catch (IOException e) {
      throw internalListenAddress(cluster).bindFailure(e);
    }
  }

  /// Prepares to [#close] without interrupting clients: fails the readiness check, finishes client
  /// requests, and hands the leadership, channels and segments over to other nodes. Blocks for at
  /// most `common.gracefulStopTimeout`.
  public void drain() {
    ClusterConfig cluster = settings.cluster();
    Drain drain = process().newDrain(cluster.gracefulStopTimeout());
    log.atInfo().log("draining");
    Futures.detach("announcing the drain", process().markStopping());
    runtime
        .drainClientPort(drain, cluster.drainDelay())
        .thenCompose(_ -> process().drain(drain))
        .join();
  }

  /// Returns the roles of this node, for tests.
  ClusterProcess process() {
    return Objects.requireNonNull(process, "not started");
  }

  /// Returns the advertised `host:port` for internal RPC.
  public String internalAddress() {
    return internalAddress;
  }
}
