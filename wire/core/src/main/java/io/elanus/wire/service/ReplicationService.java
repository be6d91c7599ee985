package io.elanus.wire.service;

import java.util.concurrent.CompletableFuture;

/// Cross-cluster replication, as offered by a coordinator to its proxies and by a cluster to
/// operators and to other clusters. See docs/internals/replication.md.
///
/// Thread-safe.
@FunctionalInterface
public interface ReplicationService {
  /// Runs a request. Every request is safe to retry. One that cannot succeed in the cluster's
  /// current state fails with `PARAMETER_INVALID`.
  ///
  /// @return the response type that the request's documentation names
  CompletableFuture<ReplicationResponse> call(CallContext context, ReplicationRequest request);
}
