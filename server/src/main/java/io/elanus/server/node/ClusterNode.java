package io.elanus.server.node;

import io.elanus.base.config.Settings;
import io.elanus.base.id.NodeId;
import io.elanus.base.loop.SystemThreads;
import io.elanus.base.loop.Threads;
import io.elanus.base.time.SystemClock;
import io.elanus.base.trace.Tracer;
import io.elanus.engine.log.WalBackend;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.role.proxy.task.ProxyNode;
import io.elanus.server.cluster.Role;
import io.elanus.server.cluster.Session;
import io.elanus.server.cluster.SessionGuard;
import io.elanus.server.rpc.GrpcConnector;
import io.elanus.server.rpc.InternalAuth;
import io.elanus.server.rpc.InternalAuthConfig;
import io.elanus.server.rpc.InternalServer;
import io.elanus.server.rpc.PortConfig;
import io.elanus.server.rpc.PortServer;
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

/// A server process of a cluster, with some of the roles: it meets the others through the metadata
/// store and over gRPC, on a port of its own that clients have no business with.
///
/// A process whose [#lost] fails must be closed and started anew: others act as if it were gone.
///
/// Thread-safe.
public final class ClusterNode implements AutoCloseable {
  private static final long START_LIMIT_S = 60;
  private static final Duration REHEARSE_AFTER = Duration.ofSeconds(3);

  /// Opens the engines of a process.
  @FunctionalInterface
  public interface EngineOpener {
    EngineSource open(Threads threads) throws StartupException;
  }

  private final List<Role> roles;
  private final NodeSettings settings;
  private final ServerRuntime frame;
  private final CompletableFuture<Void> lost = new CompletableFuture<>();
  private @Nullable ClusterProcess process;
  private String internalAddress = "";
  private long startedInMs;

  private ClusterNode(List<Role> roles, NodeSettings settings, Tracer tracer) {
    this.roles = List.copyOf(roles);
    this.settings = settings;
    this.frame = new ServerRuntime(settings, tracer);
  }

  /// Starts a process and answers when the others can see it; a coordinator may be standing by
  /// then.
  ///
  /// @param tracer records the process's part of traces; closed with it
  /// @param stores what the engines are, for people
  /// @throws StartupException when it can't; nothing is left running then
  public static ClusterNode start(
      List<Role> roles, Settings settings, Tracer tracer, String stores, EngineOpener engines)
      throws StartupException {
    ClusterNode node = new ClusterNode(roles, NodeSettings.bind(settings), tracer);
    long began = SystemClock.INSTANCE.nanoTime();
    try {
      node.start(stores, engines);
    } catch (StartupException | RuntimeException e) {
      node.frame.close();
      throw e;
    }
    node.startedInMs = (SystemClock.INSTANCE.nanoTime() - began) / 1_000_000;
    node.frame.serving(stores, node.startedInMs);
    return node;
  }

  private void start(String stores, EngineOpener opener) throws StartupException {
    ClusterConfig cluster = settings.edge().cluster();
    InternalAuth auth = internalAuth(cluster);
    checkAddresses(cluster);
    SystemThreads threads = frame.threads();
    EngineSource engines = frame.keep(opener.open(threads));
    engines.spillDirectory().ifPresent(frame.memory()::spillTo);
    NodeId id = await(Session.newNodeId(engines.meta()), "the metadata store");
    GrpcConnector connector =
        frame.keep(
            new GrpcConnector(id, frame.loops(), threads.clock(), cluster.maxMessageBytes(), auth));
    ClusterProcess process =
        frame.keep(
            new ClusterProcess(
                new ClusterProcess.Host(
                    threads,
                    frame.rng(),
                    frame::onFault,
                    frame.metrics(),
                    frame.tracer(),
                    frame.memory()),
                engines,
                settings,
                id,
                roles,
                connector,
                cluster.sessionTtl()));
    this.process = process;
    connector.serveSelf(process.services());
    int port = openInternal(cluster, auth, threads, process);
    internalAddress = cluster.advertisedHost() + ":" + port;
    frame.keep(process::leave);
    process.lost().whenComplete((_, why) -> lost.completeExceptionally(why));
    if (roles.contains(Role.STREAMING_NODE)) {
      WalBackend wal = engines.wal();
      await(wal.reach(Duration.ofSeconds(START_LIMIT_S)), "the log");
      frame.watch(wal);
    }
    await(process.start(internalAddress), "the cluster");
    if (roles.contains(Role.COORDINATOR)) {
      threads.timers().after(REHEARSE_AFTER, threads.blocking("standby"), this::rehearse);
    }
    ProxyNode proxy = process.proxyNode();
    if (proxy != null) {
      frame.openClients(
          SessionGuard.guard(ProxyApi.class, proxy.clientApi(), process::isAlive),
          "DISTRIBUTED",
          id.value());
    }
    frame.openManagement(
        new NodeStatus(
            new NodeStatus.Subject(frame, id, roles, stores),
            threads.clock(),
            process.coordinatorOrNull(),
            process::leads),
        proxy == null ? frame.keep(process.newAuthenticator()) : proxy.access());
  }

  /// Whoever leads by now has no time for it, nor a need.
  private void rehearse() {
    if (!process().leads()) {
      StandbyWarmup.run();
    }
  }

  private void checkAddresses(ClusterConfig cluster) throws StartupException {
    frame.checkAddresses(roles.contains(Role.PROXY));
    internal(cluster).check();
    String host = cluster.advertisedHost();
    if (host.equals("0.0.0.0") || host.equals("::")) {
      throw new StartupException(
          "elanus.cluster.bind is "
              + host
              + ", which tells other processes nothing: set elanus.cluster.address to the name or"
              + " address at which they reach this machine",
          null);
    }
  }

  private InternalAuth internalAuth(ClusterConfig cluster) throws StartupException {
    InternalAuthConfig config = settings.edge().security().internal();
    if (!config.isEnabled() && !internal(cluster).isLoopback()) {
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

  private static ListenAddress internal(ClusterConfig cluster) {
    return new ListenAddress(
        "cluster",
        cluster.bind(),
        cluster.port(),
        "--set elanus.cluster.port=N",
        "--set elanus.cluster.bind=ADDRESS");
  }

  /// The port for the other processes.
  private int openInternal(
      ClusterConfig cluster, InternalAuth auth, SystemThreads threads, ClusterProcess process)
      throws StartupException {
    PortConfig clients = settings.edge().port();
    PortConfig config =
        new PortConfig(
            cluster.bind(),
            cluster.port(),
            cluster.maxMessageBytes(),
            clients.httpTimeout(),
            clients.netThreads());
    HttpReply nothing = HttpReply.text(404, "this port is for other processes of the cluster");
    try {
      PortServer server =
          frame.keep(
              new PortServer(
                  config,
                  auth.serverTls(),
                  frame.loops(),
                  auth.protect(
                      new InternalServer(
                              threads.clock(), frame.tracer(), frame.memory(), frame.loops())
                          .serveAll(process.services())),
                  _ -> CompletableFuture.completedFuture(nothing),
                  frame.admission(Runnable::run),
                  null));
      return server.port();
    } catch (IOException e) {
      throw internal(cluster).refused(e);
    }
  }

  private static <T> T await(Future<T> answer, String whose) throws StartupException {
    try {
      return answer.get(START_LIMIT_S, TimeUnit.SECONDS);
    } catch (ExecutionException e) {
      Throwable cause = WireStatus.classify(e);
      throw new StartupException(whose + " can't be joined: " + cause.getMessage(), cause);
    } catch (TimeoutException e) {
      throw new StartupException(
          whose + " did not answer within " + START_LIMIT_S + " s; is it reachable?", e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new StartupException("interrupted while starting", e);
    }
  }

  /// Fails once this process has to end; never completes otherwise.
  public CompletableFuture<Void> lost() {
    return lost;
  }

  /// The roles themselves.
  ClusterProcess process() {
    return Objects.requireNonNull(process, "not started");
  }

  /// What clients connect to, for example `http://127.0.0.1:19530`.
  public String uri() {
    return frame.uri();
  }

  /// The address that clients reach.
  public String address() {
    return frame.address();
  }

  /// The client port, -1 without the proxy's role.
  public int port() {
    return frame.port();
  }

  /// The address that the management port listens on.
  public String managementAddress() {
    return settings.edge().server().managementBind();
  }

  /// The management port, -1 when there is none.
  public int managementPort() {
    return frame.managementPort();
  }

  /// Where other processes reach this one.
  public String internalAddress() {
    return internalAddress;
  }

  /// From the call to ready, milliseconds.
  public long startedInMs() {
    return startedInMs;
  }

  /// Takes no more requests, leaves the cluster, then stops everything. Idempotent.
  @Override
  public void close() {
    frame.close();
  }
}
