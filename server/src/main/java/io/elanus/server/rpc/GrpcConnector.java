package io.elanus.server.rpc;

import io.elanus.base.id.NodeId;
import io.elanus.base.time.Clock;
import io.elanus.server.cluster.Connector;
import io.elanus.server.cluster.Session.Member;
import io.elanus.server.cluster.SessionGuard;
import io.elanus.server.transport.EventLoops;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// Connects to cluster members over gRPC, with one connection per member. Services of this process
/// are called directly.
///
/// Thread-safe.
public final class GrpcConnector implements Connector, AutoCloseable {
  private final EventLoops loops;
  private final Clock clock;
  private final int maxReceiveBytes;
  private final InternalAuth auth;
  private final ConcurrentHashMap<NodeId, RpcConnection> connections = new ConcurrentHashMap<>();
  private volatile Predicate<NodeId> isLocal = _ -> false;
  private volatile Map<Class<?>, Object> localServices = Map.of();

  /// Creates a connector that accepts responses of up to `maxReceiveBytes`.
  public GrpcConnector(EventLoops loops, Clock clock, int maxReceiveBytes, InternalAuth auth) {
    this.auth = auth;
    this.loops = loops;
    this.clock = clock;
    this.maxReceiveBytes = maxReceiveBytes;
  }

  /// Sets the current id of this process and its services, keyed by their `wire.service` interface.
  public void setLocalServices(Supplier<NodeId> self, Map<Class<?>, Object> services) {
    isLocal = node -> node.equals(self.get());
    localServices = Map.copyOf(services);
  }

  @Override
  public <S> S connect(Member member, Class<S> service) {
    @Nullable Object local = isLocal.test(member.node()) ? localServices.get(service) : null;
    if (local != null) {
      return SessionGuard.guard(service, service.cast(local), () -> isLocal.test(member.node()));
    }
    return connections.computeIfAbsent(member.node(), _ -> open(member)).client(service);
  }

  private RpcConnection open(Member member) {
    String address = member.address();
    int colon = address.lastIndexOf(':');
    String host = address.substring(0, colon);
    int port = Integer.parseInt(address.substring(colon + 1));
    return new RpcConnection(
        host, port, loops, clock, maxReceiveBytes, auth, TargetNode.addressing(member.node()));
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
