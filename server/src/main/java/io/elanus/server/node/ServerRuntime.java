package io.elanus.server.node;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.error.FaultHandler;
import io.elanus.base.loop.Scheduler;
import io.elanus.base.loop.SystemThreads;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.random.Rng;
import io.elanus.base.time.SteadyClock;
import io.elanus.base.time.SystemClock;
import io.elanus.base.trace.Tracer;
import io.elanus.base.work.FairKey;
import io.elanus.base.work.FairPool;
import io.elanus.frontend.accesslog.AccessLog;
import io.elanus.frontend.accesslog.AccessLogConfig;
import io.elanus.frontend.accesslog.AccessLogWriter;
import io.elanus.frontend.grpc.ProxyInfo;
import io.elanus.frontend.grpc.interceptor.AccessLogInterceptor;
import io.elanus.frontend.grpc.interceptor.AuthenticationInterceptor;
import io.elanus.frontend.grpc.interceptor.CallContextInterceptor;
import io.elanus.frontend.grpc.interceptor.CallerInterceptor;
import io.elanus.frontend.grpc.service.MilvusServiceHandler;
import io.elanus.frontend.grpc.service.ReplicationHandler;
import io.elanus.frontend.log.LogQueue;
import io.elanus.frontend.rest.RestHandler;
import io.elanus.role.proxy.api.Authenticator;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.role.proxy.usage.UsageLedger;
import io.elanus.server.cluster.HealthReport.State;
import io.elanus.server.config.NodeSettings;
import io.elanus.server.config.StartupException;
import io.elanus.server.management.Console;
import io.elanus.server.management.LogLevel;
import io.elanus.server.management.ManagementAuthentication;
import io.elanus.server.management.ManagementHandler;
import io.elanus.server.management.MetricsExporter;
import io.elanus.server.rpc.GrpcReplicationConnector;
import io.elanus.server.rpc.ReplicationTlsConfig;
import io.elanus.server.status.BuildVersion;
import io.elanus.server.status.CoordinatorMeters;
import io.elanus.server.status.GrpcHealth;
import io.elanus.server.status.MemoryMetrics;
import io.elanus.server.status.NodeStatus;
import io.elanus.server.status.ProcessMeters;
import io.elanus.server.storage.StorageMonitor;
import io.elanus.server.transport.Admission;
import io.elanus.server.transport.BrowserGuard;
import io.elanus.server.transport.CertificateMeters;
import io.elanus.server.transport.EventLoops;
import io.elanus.server.transport.HttpPort;
import io.elanus.server.transport.PortConfig;
import io.elanus.server.transport.PortServer;
import io.elanus.server.transport.TlsConfig;
import io.elanus.server.transport.TlsIdentity;
import io.elanus.wire.http.HttpHandler;
import io.elanus.wire.service.NodeService.NodeReport;
import io.elanus.wire.service.ReplicationConnector;
import io.elanus.wire.status.WireStatus;
import io.grpc.BindableService;
import io.grpc.ServerInterceptors;
import io.grpc.ServerServiceDefinition;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// The infrastructure of a server process, independent of its roles: threads, memory budget,
/// metrics, ports, health and shutdown order.
///
/// Configured by the startup thread and thread-safe afterwards.
final class ServerRuntime implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(ServerRuntime.class);

  /// The Milvus version reported to clients.
  private static final String CONTRACT_VERSION = "v2.6.17";

  /// The interval between checks for renewed certificates.
  private static final Duration TLS_RELOAD_INTERVAL = Duration.ofSeconds(10);

  private final NodeSettings settings;
  private final Tracer tracer;
  private final MemoryBudget memory;
  private final SteadyClock clock;
  private final UsageLedger usage;
  private final ListenAddress clients;
  private final ListenAddress management;

  /// The first unexpected failure of a component, or null.
  private final AtomicReference<@Nullable Throwable> fault = new AtomicReference<>();

  volatile @Nullable LogLevel logLevel;
  private final AtomicBoolean closed = new AtomicBoolean();
  private final List<AutoCloseable> resources = new ArrayList<>();

  /// The seed mixes both clocks, so that processes are unlikely to share it.
  private final Rng rng =
      new Rng(SystemClock.INSTANCE.nanoTime() ^ SystemClock.INSTANCE.wallMs() << 20);

  private final MetricsExporter metrics = new MetricsExporter();
  private @Nullable SystemThreads threads;
  private @Nullable EventLoops loops;
  private @Nullable RestHandler rest;
  private @Nullable TlsIdentity tls;
  private @Nullable TlsIdentity managementTls;
  private @Nullable StorageMonitor storageMonitor;
  private @Nullable GrpcHealth grpcHealth;
  private @Nullable PortServer clientPort;
  private int port = -1;
  private int managementPort = -1;
  private @Nullable String dataLocation;

  /// Takes ownership of `tracer` and closes it last, after every component that records spans.
  ServerRuntime(NodeSettings settings, Tracer tracer) {
    this.settings = settings;
    this.tracer = register(tracer);
    this.memory = settings.memory().newBudget();
    MemoryMetrics.register(settings.memory(), memory, metrics.registry());
    ProcessMeters.register(metrics.registry());
    // Without the uptime, a laptop that wakes up could not be told from a wrong clock.
    this.clock =
        new SteadyClock(
            SystemClock.INSTANCE,
            () -> SystemClock.uptimeMs().orElse(0),
            SystemClock.uptimeMs().isPresent() ? settings.server().stepProbation() : Duration.ZERO);
    this.usage = new UsageLedger(clock);
    Gauge.builder("elanus_clock_step_seconds", clock, each -> each.aheadMs() / 1000.0)
        .description(
            "Size of a forward step of the system clock that the process does not follow yet")
        .register(metrics.registry());
    PortConfig config = settings.port();
    this.clients = new ListenAddress("client", config.bind(), config.port(), "--port", "--bind");
    this.management =
        new ListenAddress(
            "management",
            settings.server().managementBind(),
            settings.server().managementPort(),
            "--management-port",
            "--management-bind");
  }

  /// Validates the listen addresses and certificates before any storage is opened.
  void checkAddresses(boolean withClients) throws StartupException {
    if (withClients) {
      clients.checkBindable();
      tls = readCertificates(settings.tls());
    }
    if (management.port() < 0) {
      return;
    }
    if (withClients && management.port() > 0 && management.port() == clients.port()) {
      throw new StartupException(
          "client and management port are both "
              + clients.port()
              + "; choose another with --port or --management-port",
          null);
    }
    management.checkBindable();
    managementTls =
        readCertificates(settings.tls().withMode(settings.server().managementTlsMode()));
  }

  private static @Nullable TlsIdentity readCertificates(TlsConfig config) throws StartupException {
    try {
      return config.isEnabled() ? new TlsIdentity(config) : null;
    } catch (IOException e) {
      throw new StartupException(String.valueOf(e.getMessage()), e);
    }
  }

  CertificateMeters certificates() {
    return new CertificateMeters(metrics(), clock);
  }

  private void watchForRenewal(String use, @Nullable TlsIdentity identity) {
    certificates().watch(use, identity);
    if (identity != null) {
      Executor blocking = threads().blocking("server/tls");
      register(threads().timers().every(TLS_RELOAD_INTERVAL, blocking, identity::refresh)::cancel);
    }
  }

  /// Registers a resource to be closed on shutdown, in reverse order of registration.
  <T extends AutoCloseable> T register(T resource) {
    resources.add(resource);
    return resource;
  }

  /// Returns the thread factory, creating it on first use.
  SystemThreads threads() {
    SystemThreads running = threads;
    if (running == null) {
      running =
          register(
              new SystemThreads("elanus", this::onFault, clock, settings.memory().totalBytes()));
      threads = running;
    }
    return running;
  }

  /// Returns the monitor of the stores, creating it on first use.
  StorageMonitor storageMonitor() {
    StorageMonitor monitor = storageMonitor;
    if (monitor == null) {
      monitor = register(new StorageMonitor(threads()));
      monitor.watch(StorageMonitor.CLOCK, clock::problem);
      storageMonitor = monitor;
    }
    return monitor;
  }

  /// Returns the network event loops, starting them on first use.
  EventLoops loops() {
    EventLoops running = loops;
    if (running == null) {
      int count = settings.port().netThreads();
      running =
          register(
              new EventLoops(
                  "elanus",
                  count > 0 ? count : Math.max(1, threads().cores() / 2),
                  threads().blocking("offload")));
      loops = running;
    }
    return running;
  }

  MemoryBudget memory() {
    return memory;
  }

  /// Returns the services for the roles, which report their failures to `faults`.
  Host host(FaultHandler faults) {
    ReplicationConnector peers =
        settings
            .replicationTargets()
            .restrict(
                new GrpcReplicationConnector(
                    loops(), threads().clock(), settings.replicationTls()));
    return new Host(
        threads(), rng, faults, metrics(), tracer, memory, peers, UnaryOperator.identity(), usage);
  }

  Rng rng() {
    return rng;
  }

  UsageLedger usage() {
    return usage;
  }

  Admission admission(Function<Object, Executor> largeRequestExecutors) {
    return new Admission(threads().clock(), rng, memory, largeRequestExecutors);
  }

  Tracer tracer() {
    return tracer;
  }

  MeterRegistry metrics() {
    return metrics.registry();
  }

  private AccessLog accessLog() throws StartupException {
    AccessLogConfig config = settings.accessLog();
    if (!config.output().enabled()) {
      return AccessLog.DISABLED;
    }
    try {
      return new AccessLog(
          config.formats(),
          register(
              new AccessLogWriter(
                  config.output(),
                  threads().pool("proxy/access-log", /* threads= */ 1, /* queueBound= */ 2),
                  LogQueue.DEFAULT_CAPACITY_BYTES,
                  threads().clock())));
    } catch (IOException e) {
      throw new StartupException("the access log can't be written: " + e, e);
    }
  }

  /// Opens the port for gRPC and REST clients.
  ///
  /// @param deployMode `STANDALONE` or `DISTRIBUTED`, as reported to clients
  /// @param reports describes all processes of the deployment
  void openClientPort(
      ProxyApi proxy,
      String deployMode,
      NodeStatus status,
      Supplier<CompletableFuture<List<NodeReport>>> reports)
      throws StartupException {
    PortConfig config = settings.port();
    EventLoops network = loops();
    FairPool largeRequests =
        register(
            new FairPool(
                threads(), "proxy/large", Math.max(2, threads().cores()), /* queueBound= */ 1024));
    Function<Object, Executor> largeRequestExecutors =
        client ->
            task -> {
              String user = client instanceof String name ? name : ""; // Otherwise an address.
              largeRequests.execute(
                  FairKey.of(client),
                  Cancellation.NONE,
                  () -> usage.runStep(user, threads(), task));
            };
    grpcHealth = register(new GrpcHealth(status, threads()));
    ProxyInfo info =
        new ProxyInfo(
            CONTRACT_VERSION,
            BuildVersion.PRODUCT,
            deployMode,
            status::id,
            config.bind(),
            status::problems,
            reports);
    AccessLog accessLog = accessLog();
    List<ServerServiceDefinition> services =
        List.of(
            intercept(new MilvusServiceHandler(proxy, info, threads().clock()), proxy, accessLog),
            intercept(new ReplicationHandler(proxy), proxy, accessLog),
            grpcHealth.service());
    RestHandler restHandler =
        new RestHandler(
            proxy,
            tracer,
            threads().clock(),
            largeRequestExecutors,
            accessLog,
            settings.proxy().rest().int64AsNumber());
    rest = restHandler;
    watchForRenewal("client", tls);
    try {
      PortServer server =
          register(
              new PortServer(
                  config,
                  tls,
                  network,
                  services,
                  browserGuard(clients, restHandler),
                  admission(largeRequestExecutors),
                  settings.proxy().timing().defaultTimeout()));
      port = server.port();
      clientPort = server;
    } catch (IOException e) {
      throw clients.bindFailure(e);
    }
  }

  private ServerServiceDefinition intercept(
      BindableService service, ProxyApi proxy, AccessLog accessLog) {
    return ServerInterceptors.interceptForward(
        service,
        new CallContextInterceptor(
            threads().clock(), rng, tracer, settings.proxy().timing().defaultTimeout()),
        new AccessLogInterceptor(accessLog, threads().clock()),
        new AuthenticationInterceptor(proxy.authenticator()),
        new CallerInterceptor(proxy));
  }

  /// Moves clients away and finishes their requests.
  ///
  /// @param delay the time for which the port keeps serving while load balancers notice
  CompletableFuture<Void> drainClientPort(Drain drain, Duration delay) {
    PortServer server = clientPort;
    if (server == null) {
      return CompletableFuture.completedFuture(null);
    }
    Objects.requireNonNull(grpcHealth).enterTerminalState();
    server.stopKeepAlive();
    return drain
        .pause(delay)
        .thenRun(server::shutdown)
        .thenCompose(_ -> drain.await("client requests to finish", server::isTerminated));
  }

  /// Opens the management port unless it is disabled. Call this after [#openClientPort], whose REST
  /// handler the console uses.
  void openManagementPort(
      ManagementHandler.Sources sources, NodeStatus status, Authenticator authenticator)
      throws StartupException {
    if (management.port() < 0) {
      return;
    }
    EventLoops network = loops();
    metrics.beforeScrape(new CoordinatorMeters(status, metrics(), threads().clock())::refresh);
    Executor blocking = threads().blocking("server/management");
    ManagementAuthentication pages =
        new ManagementAuthentication(
            authenticator,
            new ManagementHandler(sources, metrics, blocking),
            Scheduler.on(threads(), blocking));
    HttpHandler handler =
        browserGuard(
                management,
                new Console(authenticator, consoleData(), BuildVersion.PRODUCT, blocking, pages))
            .acceptingOwnOrigin();
    watchForRenewal("management", managementTls);
    ReplicationTlsConfig peers = settings.replicationTls();
    certificates().read("replication", peers.certificate(), peers.authorities());
    HttpPort.Tls secured =
        managementTls == null
            ? null
            : new HttpPort.Tls(managementTls, browserGuard(management, pages.openPathsOnly()));
    try {
      HttpPort http =
          register(
              new HttpPort(
                  management.host(),
                  management.port(),
                  secured,
                  network,
                  handler,
                  admission(_ -> Runnable::run)));
      managementPort = http.port();
    } catch (IOException e) {
      throw management.bindFailure(e);
    }
  }

  /// The management port must not expose an API that the client port protects by its address or by
  /// TLS. Loopback is no exception, because mutual TLS also keeps out local users.
  private Console.Data consoleData() throws StartupException {
    if (rest == null) {
      return new Console.Data.Unavailable(
          "This process serves no clients. Open the console of a proxy.");
    }
    int tlsMode = settings.tls().mode();
    if (settings.server().managementTlsMode() < tlsMode) {
      return new Console.Data.Unavailable(
          "The management port is less protected than the client port, so it serves no data. Set elanus.management.tlsMode to "
              + tlsMode
              + ".");
    }
    return management.isWithin(clients)
        ? new Console.Data.Available(rest, uri())
        : new Console.Data.Unavailable(
            "The management port is less protected than the client port, so it serves no data. Bind it to a loopback address and reach it through a tunnel.");
  }

  private BrowserGuard browserGuard(ListenAddress address, HttpHandler handler)
      throws StartupException {
    return new BrowserGuard(settings.browsers(), address.host(), address.isLoopback(), handler);
  }

  /// Logs a component's unexpected failure and marks the process as unhealthy.
  void onFault(String component, Throwable thrown) {
    fault.compareAndSet(null, thrown);
    log.atError().setCause(thrown).addKeyValue("component", component).log("component failed");
  }

  /// Describes the failure of a component, which is permanent.
  List<String> faults() {
    Throwable failure = fault.get();
    return failure == null ? List.of() : List.of(String.valueOf(failure.getMessage()));
  }

  /// Describes the failure of a component, or else the stalled event loops. A failure whose cause
  /// is corrupt data is omitted: a restart would find the same data, and would lose the rows that
  /// are still readable in memory.
  List<String> faultsNeedingRestart() {
    Throwable failure = fault.get();
    return failure == null || WireStatus.classify(failure).code() == ErrorCode.DATA_INTEGRITY
        ? LocalHealth.stalledLoops(threads(), LocalHealth.STALL_LIMIT)
            .map(State.STALLED::describe)
            .toList()
        : faults();
  }

  /// Returns the address that the client port listens on.
  String address() {
    return settings.port().bind();
  }

  /// Returns the URI for clients, such as `http://127.0.0.1:19530`.
  String uri() {
    return ListenAddress.uri(tls != null, address(), port);
  }

  /// Returns the client port, or -1 without one.
  int port() {
    return port;
  }

  /// Returns the management port, or -1 if it is disabled.
  int managementPort() {
    return managementPort;
  }

  /// Logs the end of startup and enables the matching message on shutdown.
  ///
  /// @param data a description of the storage location
  void logStarted(String data, long startupMs) {
    dataLocation = data;
    log.atInfo()
        .addKeyValue("port", port)
        .addKeyValue("data", data)
        .addKeyValue("ms", startupMs)
        .log("serving");
  }

  /// Closes the registered resources in reverse order, starting with the ports. Idempotent.
  @Override
  public void close() {
    if (!closed.compareAndSet(false, true)) {
      return;
    }
    for (AutoCloseable resource : resources.reversed()) {
      try {
        resource.close();
      } catch (Exception e) {
        // Continue, or the data directory would stay locked.
        log.atWarn().setCause(e).log("a component did not close cleanly");
      }
    }
    metrics.close();
    if (dataLocation != null) {
      log.atInfo().addKeyValue("data", dataLocation).log("stopped");
    }
  }
}
