package io.elanus.server.rpc;

import io.elanus.base.loop.SystemThreads;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.random.Rng;
import io.elanus.base.time.SystemClock;
import io.elanus.base.trace.Tracer;
import io.elanus.role.proxy.running.RunningRequests;
import io.elanus.server.transport.Admission;
import io.elanus.server.transport.EventLoops;
import io.elanus.server.transport.PortConfig;
import io.elanus.server.transport.PortServer;
import io.elanus.wire.http.HttpHandler;
import io.elanus.wire.http.HttpReply;
import io.grpc.ServerServiceDefinition;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/// The network stack of one process in a test: servers on free loopback ports and connections to
/// other ports, sharing one event loop. Closing it closes all of them.
///
/// Not thread-safe.
public final class LoopbackNetwork implements AutoCloseable {
  private static final String HOST = "127.0.0.1";
  private static final int MAX_RECEIVE_BYTES = 64 << 20;

  private final EventLoops loops;
  final MemoryBudget memory = MemoryBudget.unlimited();
  final SystemThreads threads = new SystemThreads("loopback", (_, _) -> {});
  final RunningRequests running = new RunningRequests(threads, /* firstId= */ 1);
  private final InternalAuth auth;
  private final List<PortServer> servers = new ArrayList<>();
  private final List<RpcConnection> connections = new ArrayList<>();

  public LoopbackNetwork(String node) {
    this(node, InternalAuth.NONE);
  }

  public LoopbackNetwork(String node, InternalAuth auth) {
    this.auth = auth;
    loops = new EventLoops(node, 1, Thread::startVirtualThread);
  }

  /// Returns a factory for this process's service definitions.
  public InternalServer services() {
    return new InternalServer(SystemClock.INSTANCE, Tracer.NONE, memory, loops, running);
  }

  /// Serves `services` on a free port.
  public PortServer listen(ServerServiceDefinition... services) {
    return listen(MAX_RECEIVE_BYTES, services);
  }

  /// Serves `rest` and `services` on a free port.
  public PortServer listenWith(HttpHandler rest, ServerServiceDefinition... services) {
    return listen(MAX_RECEIVE_BYTES, rest, services);
  }

  PortServer listen(int maxReceiveBytes, ServerServiceDefinition... services) {
    return listen(
        maxReceiveBytes,
        call -> CompletableFuture.completedFuture(HttpReply.text(404, "not here")),
        services);
  }

  private PortServer listen(
      int maxReceiveBytes, HttpHandler rest, ServerServiceDefinition... services) {
    PortConfig config =
        new PortConfig(
            HOST, /* port= */ 0, maxReceiveBytes, Duration.ofMinutes(1), /* netThreads= */ 1);
    try {
      PortServer server =
          new PortServer(
              config,
              auth.serverTls(),
              loops,
              auth.protect(List.of(services)),
              rest,
              new Admission(
                  SystemClock.INSTANCE, new Rng(1), MemoryBudget.unlimited(), _ -> Runnable::run),
              /* callTimeout= */ null);
      servers.add(server);
      return server;
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /// Connects to a port of another process.
  public RpcConnection connect(int port) {
    return connect(port, MAX_RECEIVE_BYTES);
  }

  RpcConnection connect(int port, int maxReceiveBytes) {
    RpcConnection connection =
        new RpcConnection(HOST, port, loops, SystemClock.INSTANCE, maxReceiveBytes, auth);
    connections.add(connection);
    return connection;
  }

  @Override
  public void close() {
    connections.forEach(RpcConnection::close);
    servers.forEach(PortServer::close);
    loops.close();
    threads.close();
  }
}
