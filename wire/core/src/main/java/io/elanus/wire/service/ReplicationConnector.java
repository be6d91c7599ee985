package io.elanus.wire.service;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.wire.meta.ReplicateConfig.Connection;
import java.util.concurrent.CompletableFuture;

/// Connects to other clusters.
///
/// Thread-safe.
@FunctionalInterface
public interface ReplicationConnector {
  /// The connector of a process without a network, whose connections fail every call.
  ReplicationConnector NONE =
      _ ->
          (_, _) ->
              CompletableFuture.failedFuture(
                  DbException.withMessageSuffix(
                      ErrorCode.SERVICE_UNAVAILABLE, "this process cannot reach other clusters"));

  /// Returns a client without blocking. Its calls fail with `SERVICE_UNAVAILABLE` if the cluster is
  /// unreachable, `NOT_AUTHENTICATED` if the token is not an administrator's, and
  /// `OPERATION_UNSUPPORTED` if it is not an Elanus cluster. Errors never contain the token.
  Peer connect(Connection connection);

  /// A client of another cluster. At most one [ReplicationRequest.Replicate] call per PChannel may
  /// be in flight.
  @FunctionalInterface
  interface Peer extends ReplicationService, AutoCloseable {
    /// Releases the connection and fails the calls in flight.
    @Override
    default void close() {}
  }
}
