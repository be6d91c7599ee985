package io.elanus.server.rpc;

import io.elanus.base.id.NodeId;
import io.elanus.base.time.Clock;
import io.elanus.server.cluster.Connector;
import io.elanus.server.cluster.Session.Member;
import io.elanus.server.transport.EventLoops;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/// Connects to cluster members over gRPC, with one connection per member. Services of this process
/// are called directly.
///
/// Thread-safe.
public final class GrpcConnector implements Connector, AutoCloseable {
  private final NodeId self;
  private final EventLoops loops;
  private final Clock clock;
  private final int maxReceiveBytes;
  private final InternalAuth auth;
  private final ConcurrentHashMap<NodeId, RpcConnection> connections = new ConcurrentHashMap<>();
  private volatile Map<Class<?>, Object> localServices = Map.of();

  /// Creates a connector for node `self` that accepts responses of up to `maxReceiveBytes`.
  public GrpcConnector(
      NodeId self, EventLoops loops, Clock clock, int maxReceiveBytes, InternalAuth auth) {
    this.auth = auth;
    this.self = self;
    this.loops = loops;
    this.clock = clock;
    this.maxReceiveBytes = maxReceiveBytes;
  }

  /// Sets the services of this process, keyed by their `wire.service` interface.
  public void setLocalServices(Map<Class<?>, Object> services) {
    localServices = Map.copyOf(services);
  }

  @Override
  public <S> S connect(Member member, Class<S> service) {
    @Nullable Object local = member.node().equals(self) ? localServices.get(service) : null;
    if (local != null) {
      return service.cast(local);
    }
    return connections.computeIfAbsent(member.node(), _ -> open(member.address())).client(service);
  }

  private RpcConnection open(String address) {
    int colon = address.lastIndexOf(':');
    String host = address.substring(0, colon);
    int port = Integer.parseInt(address.substring(colon + 1));
    return new RpcConnection(host, port, loops, clock, maxReceiveBytes, auth);
  }

  @Override
  public void disconnect(Member member) {
    RpcConnection connection = connections.remove(member.node());
    if (connection != null) {
      connection.shutdownNow();
    }
  }

  @Override
  public void close() {
    connections.values().forEach(RpcConnection::shutdownNow);
    connections.values().forEach(RpcConnection::close);
  }
}
