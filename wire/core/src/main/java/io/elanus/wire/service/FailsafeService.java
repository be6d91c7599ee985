package io.elanus.wire.service;

import io.elanus.base.id.NodeId;
import java.util.concurrent.CompletableFuture;

/// Lets the processes of a cluster establish that all of them have lost the metadata store, so that
/// they may continue to serve reads (rule R-11).
///
/// Thread-safe.
public interface FailsafeService {
  /// Grants a read lease: confirms that this process has no valid session, and has not seen the
  /// caller leave the cluster. It then changes nothing for the requested time, even if the store
  /// returns.
  ///
  /// @return fails with `SERVICE_NOT_READY` if it cannot confirm that
  CompletableFuture<Done> vouch(CallContext context, Vouch request);

  /// Asks on behalf of the member `node` for a read lease of `durationMs`.
  record Vouch(NodeId node, long durationMs) {}
}
