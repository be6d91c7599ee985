package io.elanus.role.proxy.api;

import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.RequestService.RequestList;
import java.util.concurrent.CompletableFuture;

/// Lists and cancels the reads and writes that are running on any proxy. Users reach their own
/// requests, and administrators all. Both methods fail with OPERATION_UNSUPPORTED below cluster
/// version 14.
///
/// Thread-safe. No method blocks the calling thread.
public interface RequestApi {
  /// Returns the oldest requests, with their CPU time on all nodes.
  CompletableFuture<RequestList> list(CallContext context);

  /// Cancels a request, without waiting for its end. Fails with PARAMETER_INVALID if the caller can
  /// see none with this `id`, or with SERVICE_UNAVAILABLE if an unreachable process may have it.
  CompletableFuture<Void> cancel(CallContext context, String id);
}
