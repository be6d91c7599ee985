package io.elanus.wire.service;

import java.util.concurrent.CompletableFuture;

/// Lets the failure detector test the link to a process of a cluster (rule R-27).
///
/// Thread-safe.
@FunctionalInterface
public interface ProbeService {
  /// Responds at once on the network thread, even while the process is fenced or overloaded.
  CompletableFuture<Done> ping(CallContext context, Ping request);

  /// Requests a response.
  record Ping() {}
}
