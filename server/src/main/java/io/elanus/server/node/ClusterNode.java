package io.elanus.server.node;

import io.elanus.base.config.Settings;
import io.elanus.base.id.NodeId;
import io.elanus.base.loop.SystemThreads;
import io.elanus.base.loop.Threads;
import io.elanus.base.time.SystemClock;
import io.elanus.base.trace.Tracer;
import io.elanus.engine.log.WalBackend;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.role.proxy.node.ProxyNode;
import io.elanus.server.cluster.Role;
import io.elanus.server.cluster.Session;
import io.elanus.server.cluster.SessionGuard;
import io.elanus.server.config.ClusterConfig;
import io.elanus.server.config.NodeSettings;
import io.elanus.server.config.StartupException;
import io.elanus.server.rpc.GrpcConnector;
import io.elanus.server.rpc.InternalAuth;
import io.elanus.server.rpc.InternalAuthConfig;
import io.elanus.server.rpc.InternalServer;
import io.elanus.server.transport.PortConfig;
import io.elanus.server.transport.PortServer;
import io.elanus.wire.http.HttpReply;
import io.elanus.wire.status.WireStatus;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;

/// A cluster member on the real network. Adds the internal RPC, client and management ports to a
/// [ClusterProcess].
///
/// When [#lost] fails, the node must be closed and restarted, because its work is reassigned.
///
/// Thread-safe.
public final class ClusterNode implements AutoCloseable {
  private static final long STARTUP_TIMEOUT_SECONDS = 60;

  /// The time allowed for winning the election before a coordinator runs the [StandbyWarmup].
  private static final Duration WARMUP_DELAY = Duration.ofSeconds(3);

  /// Connects a process to its storage backends.
  @FunctionalInterface
  public interface StorageOpener {
    /// Returns the backends, which the node closes on shutdown.
    StorageBackends open(Threads threads) throws StartupException;
  }

  private final List<Role> roles;
  private final NodeSettings settings;
  private final ServerRuntime runtime;
  private final CompletableFuture<Void> lost = new CompletableFuture<>();
  private @Nullable ClusterProcess process;
  private String internalAddress = "";
  private long startupMs;

  private ClusterNode(List<Role> roles, NodeSettings settings, Tracer tracer) {
    this.roles = List.copyOf(roles);
    this.settings = settings;
    this.runtime = new ServerRuntime(settings, tracer);
  }

  /// Starts a node and blocks until its session is registered. A coordinator may still be on
  /// standby.
  ///
  /// @param tracer closed together with the node
  /// @param stores a description of the storage backends, for logs and the status page
  /// @throws StartupException if startup fails; all resources have been released
  public static ClusterNode start(
      List<Role> roles, Settings settings, Tracer tracer, String stores, StorageOpener storage)
      throws StartupException {
    ClusterNode node = new ClusterNode(roles, NodeSettings.bind(settings), tracer);
    long startNanos = SystemClock.INSTANCE.nanoTime();
    try {
      node.start(stores, storage);
    } catch (StartupException | RuntimeException e) {
      node.runtime.close();
      throw e;
    }
    node.startupMs = (SystemClock.INSTANCE.nanoTime() - startNanos) / 1_000_000;
    node.runtime.logStarted(stores, node.startupMs);
    return node;
  }

  private void start(String stores, StorageOpener opener) throws StartupException {
    ClusterConfig cluster = settings.frontend().cluster();
    InternalAuth auth = internalAuth(cluster);
    checkAddresses(cluster);
    SystemThreads threads = runtime.threads();
    StorageBackends storage = runtime.register(opener.open(threads));
    storage.spillDirectory().ifPresent(runtime.memory()::spillTo);
    NodeId id = await(Session.newNodeId(storage.meta()), "the metadata store");
    GrpcConnector connector =
        runtime.register(
            new GrpcConnector(
                id, runtime.loops(), threads.clock(), cluster.maxMessageBytes(), auth));
    ClusterProcess process =
        runtime.register(
            new ClusterProcess(
                new ClusterProcess.Host(
                    threads,
                    runtime.rng(),
                    runtime::onFault,
                    runtime.metrics(),
                    runtime.tracer(),
                    runtime.memory()),
                storage,
                settings,
                id,
                roles,
                connector,
                cluster.sessionTtl()));
    this.process = process;
    connector.setLocalServices(process.services());
    int port = openInternalPort(cluster, auth, threads, process);
    internalAddress = cluster.advertisedHost() + ":" + port;
    runtime.register(process::leave);
    process.lost().whenComplete((_, cause) -> lost.completeExceptionally(cause));
    if (roles.contains(Role.STREAMING_NODE)) {
      WalBackend wal = storage.wal();
      await(wal.checkReachable(Duration.ofSeconds(STARTUP_TIMEOUT_SECONDS)), "the WAL");
      runtime.monitorWal(wal);
    }
    await(process.start(internalAddress), "the cluster");
    if (roles.contains(Role.COORDINATOR)) {
      threads.timers().after(WARMUP_DELAY, threads.blocking("standby"), this::warmUpIfStandby);
    }
    ProxyNode proxy = process.proxyNode();
    if (proxy != null) {
      runtime.openClientPort(
          SessionGuard.guard(ProxyApi.class, proxy.clientApi(), process::isAlive),
          "DISTRIBUTED",
          id.value());
    }
    runtime.openManagementPort(
        new NodeStateCollector(
            new NodeStateCollector.NodeDescriptor(runtime, id, roles, stores),
            threads.clock(),
            process.coordinatorOrNull(),
            process::isLeader),
        proxy == null ? runtime.register(process.newAuthenticator()) : proxy.authenticator());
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

  /// Loads the credentials for internal RPC. Only a loopback port may go without authentication.
  private InternalAuth internalAuth(ClusterConfig cluster) throws StartupException {
    InternalAuthConfig config = settings.frontend().security().internal();
    if (!config.isEnabled() && !internalListenAddress(cluster).isLoopback()) {
      throw new StartupException(
          "elanus.cluster.bind is "
              + cluster.bind()
              + ", but internal RPC is not authenticated: set the same elanus.cluster.secret in"
              + " all processes, or enable mutual TLS with common.security.internaltlsEnabled",
          null);
    }
    try {
      return InternalAuth.load(config);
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
      ClusterConfig cluster, InternalAuth auth, SystemThreads threads, ClusterProcess process)
      throws StartupException {
    PortConfig clients = settings.frontend().port();
    PortConfig config =
        new PortConfig(
            cluster.bind(),
            cluster.port(),
            cluster.maxMessageBytes(),
            clients.httpTimeout(),
            clients.netThreads());
    HttpReply notFound = HttpReply.text(404, "this port serves only internal RPC");
    try {
      PortServer server =
          runtime.register(
              new PortServer(
                  config,
                  auth.serverTls(),
                  runtime.loops(),
                  auth.protect(
                      new InternalServer(
                              threads.clock(), runtime.tracer(), runtime.memory(), runtime.loops())
                          .serveAll(process.services())),
                  _ -> CompletableFuture.completedFuture(notFound),
                  runtime.admission(Runnable::run),
                  /* callTimeout= */ null));
      return server.port();
    } catch (IOException e) {
      throw internalListenAddress(cluster).bindFailure(e);
    }
  }

  private static <T> T await(Future<T> future, String service) throws StartupException {
    try {
      return future.get(STARTUP_TIMEOUT_SECONDS, TimeUnit.SECONDS);
    } catch (ExecutionException e) {
      Throwable cause = WireStatus.classify(e);
      throw new StartupException("cannot connect to " + service + ": " + cause.getMessage(), cause);
    } catch (TimeoutException e) {
      throw new StartupException(
          service + " did not respond within " + STARTUP_TIMEOUT_SECONDS + " s; is it reachable?",
          e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new StartupException("interrupted while starting", e);
    }
  }

  /// Returns a future that fails when the session or the leadership is lost, and never completes
  /// normally.
  public CompletableFuture<Void> lost() {
    return lost;
  }

  /// Returns the roles of this node, for tests.
  ClusterProcess process() {
    return Objects.requireNonNull(process, "not started");
  }

  /// Returns the URI for clients, such as `http://127.0.0.1:19530`.
  public String uri() {
    return runtime.uri();
  }

  /// Returns the address that the client port listens on.
  public String address() {
    return runtime.address();
  }

  /// Returns the client port, or -1 without the proxy role.
  public int port() {
    return runtime.port();
  }

  /// Returns the address that the management port listens on.
  public String managementAddress() {
    return settings.frontend().server().managementBind();
  }

  /// Returns the management port, or -1 if it is disabled.
  public int managementPort() {
    return runtime.managementPort();
  }

  /// Returns the advertised `host:port` for internal RPC.
  public String internalAddress() {
    return internalAddress;
  }

  /// Returns the duration of startup in milliseconds.
  public long startupMs() {
    return startupMs;
  }

  /// Stops accepting requests, leaves the cluster and stops the roles. Idempotent.
  @Override
  public void close() {
    runtime.close();
  }
}
