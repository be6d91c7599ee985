package io.elanus.role.proxy.node;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.error.ErrorText;
import io.elanus.role.proxy.access.AccessRule;
import io.elanus.role.proxy.access.Authorizer;
import io.elanus.role.proxy.api.RequestApi;
import io.elanus.role.proxy.cache.ClusterVersionCache;
import io.elanus.wire.access.Operation;
import io.elanus.wire.meta.ClusterVersion;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.RequestService;
import io.elanus.wire.service.RequestService.CancelOutcome;
import io.elanus.wire.service.RequestService.CancelRequest;
import io.elanus.wire.service.RequestService.ListRequests;
import io.elanus.wire.service.RequestService.RequestList;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/// Implements [RequestApi]: decides whose requests the caller may reach, and asks the `deployment`.
///
/// Thread-safe.
record RequestControl(
    RequestPipeline pipeline,
    Authorizer authorizer,
    ClusterVersionCache version,
    RequestService deployment)
    implements RequestApi {
  @Override
  public CompletableFuture<RequestList> list(CallContext context) {
    return run(
        Operation.LIST_REQUESTS,
        context,
        isAdmin -> deployment.list(context, new ListRequests(isAdmin)));
  }

  @Override
  public CompletableFuture<Void> cancel(CallContext context, String id) {
    // No id is this long, and the text is sent to every process.
    String bounded = ErrorText.abbreviate(id, 64);
    return run(
        Operation.CANCEL_REQUEST,
        context,
        isAdmin ->
            deployment
                .cancel(context, new CancelRequest(bounded, isAdmin))
                .thenAccept(outcome -> requireFound(outcome, bounded)));
  }

  private static void requireFound(CancelOutcome outcome, String id) {
    if (!outcome.isFound()) {
      throw outcome.unreachable() == 0
          ? DbException.invalid("no running request has the id " + id)
          : DbException.withMessageSuffix(
              ErrorCode.SERVICE_UNAVAILABLE,
              "the request " + id + " was not found, but not every process has responded");
    }
  }

  private <T> CompletableFuture<T> run(
      Operation operation, CallContext context, Function<Boolean, CompletableFuture<T>> call) {
    return pipeline.run(
        operation,
        context,
        AccessRule.none(),
        () ->
            version
                .require(context, ClusterVersion.RUNNING_REQUESTS, "listing or cancelling requests")
                .thenCompose(_ -> authorizer.isAdmin(context))
                .thenCompose(call));
  }
}
