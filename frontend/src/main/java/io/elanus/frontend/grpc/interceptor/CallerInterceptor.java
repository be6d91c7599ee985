package io.elanus.frontend.grpc.interceptor;

import io.elanus.frontend.grpc.CallGate;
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

/// Adds the authenticated user and the method's [io.elanus.wire.access.Operation] to the call
/// context, which the proxy uses for authorization, and opens the [CallGate] unless the user holds
/// the privilege on no object. Must run after [AuthenticationInterceptor].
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
    CallGate gate = CallGate.current();
    if (!enabled) {
      gate.admit("");
      return next.startCall(call, headers);
    }
    Operation operation = CallContextInterceptor.current().caller().operation();
    Caller caller =
        new Caller(
            AuthenticationInterceptor.user(), operation, CallContextInterceptor.database(""));
    CallContext context = CallContextInterceptor.current().withCaller(caller);
    Context scope = CallContextInterceptor.with(context);
    return GuardedListener.of(
        call,
        proxy
            .precheck(context, caller.database())
            .handle((_, failure) -> {
              if (failure == null) {
                gate.admit(caller.user());
                return Contexts.interceptCall(scope, call, headers, next);
              }
              caller.account().failed(failure);
              return GuardedListener.close(call, toGrpcStatus(failure));
            }));
  }

  /// Maps a failed privilege check to a gRPC status: PERMISSION_DENIED for a denial, and the
  /// retriable UNAVAILABLE if the check could not be completed.
  public static Status toGrpcStatus(Throwable failure) {
    return PermissionDenied.isCauseOf(failure)
        ? Status.PERMISSION_DENIED.withDescription(WireStatus.classify(failure).getMessage())
        : Status.UNAVAILABLE.withDescription("privileges can't be checked: " + failure);
  }
}
