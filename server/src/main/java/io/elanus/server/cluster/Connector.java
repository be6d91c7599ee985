package io.elanus.server.cluster;

import io.elanus.server.cluster.Session.Member;

/// Creates clients for the services of cluster members. Implemented over gRPC and by the
/// simulator's network.
///
/// Thread-safe.
public interface Connector {
  /// Returns a client for a service of `member`, which may be this process. The connection is
  /// established lazily. A call to an unreachable member fails with `NODE_NOT_AVAILABLE`, whose
  /// cause is a [java.net.SocketException], and more precisely a [java.net.ConnectException] if the
  /// request was not executed. A process that has rejoined rejects calls to its former node id.
  ///
  /// @param service an interface of `wire.service`
  <S> S connect(Member member, Class<S> service);

  /// Releases the connection to a member that has left the cluster.
  void disconnect(Member member);
}
