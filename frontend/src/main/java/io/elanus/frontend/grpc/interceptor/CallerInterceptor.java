package io.elanus.frontend.grpc.interceptor;

import com.google.protobuf.Message;
import io.elanus.frontend.grpc.convert.BulkRequest;
import io.elanus.role.proxy.api.PermissionDenied;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.wire.access.Caller;
import io.elanus.wire.access.Operation;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.status.WireStatus;
import io.grpc.Context;
import io.grpc.Contexts;
import io.grpc.Metadata;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.ServerInterceptor;
import io.grpc.Status;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/// Adds the authenticated user and the method's [Operation] to the call context, which the proxy
/// uses for authorization. Must run after [AuthenticationInterceptor].
///
/// Thread-safe.
public final class CallerInterceptor implements ServerInterceptor {
  private final ProxyApi proxy;
  private final boolean enabled;

  public CallerInterceptor(ProxyApi proxy) {
    this.proxy = proxy;
    this.enabled = proxy.authenticator().isAuthenticationRequired();
  }

  @Override
  public <Q, R> ServerCall.Listener<Q> interceptCall(
      ServerCall<Q, R> call, Metadata headers, ServerCallHandler<Q, R> next) {
    if (!enabled) {
      return next.startCall(call, headers);
    }
    Operation operation =
        Operation.of(String.valueOf(call.getMethodDescriptor().getBareMethodName()));
    Caller caller =
        new Caller(
            AuthenticationInterceptor.user(), operation, CallContextInterceptor.database(""));
    CallContext context = CallContextInterceptor.current().withCaller(caller);
    Context scope = CallContextInterceptor.with(context);
    // Rejects a caller who holds the privilege on no object before the request is converted.
    return new GuardedListener<>(
        call,
        CompletableFuture.completedFuture(Contexts.interceptCall(scope, call, headers, next)),
        request ->
            proxy
                .precheck(context, database(request, caller))
                .handle((_, failure) ->
                    Optional.ofNullable(failure).map(CallerInterceptor::toGrpcStatus)));
  }

  /// Maps a failed privilege check to a gRPC status: PERMISSION_DENIED for a denial, and the
  /// retriable UNAVAILABLE if the check could not be completed.
  public static Status toGrpcStatus(Throwable failure) {
    return PermissionDenied.isCauseOf(failure)
        ? Status.PERMISSION_DENIED.withDescription(WireStatus.classify(failure).getMessage())
        : Status.UNAVAILABLE.withDescription("privileges can't be checked: " + failure);
  }

  private static String database(Object request, Caller caller) {
    Message message = (Message) (request instanceof BulkRequest<?> bulk ? bulk.message() : request);
    var field = message.getDescriptorForType().findFieldByName("db_name");
    return field != null && message.getField(field) instanceof String name && !name.isEmpty()
        ? name
        : caller.database();
  }
}
