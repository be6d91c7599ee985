package io.elanus.frontend.grpc.interceptor;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.frontend.grpc.CallGate;
import io.elanus.role.proxy.api.Authenticator;
import io.elanus.role.proxy.api.Credentials;
import io.elanus.role.proxy.api.Peer;
import io.elanus.wire.proto.milvus.ConnectResponse;
import io.elanus.wire.proto.milvus.MilvusServiceGrpc;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.status.WireStatus;
import io.grpc.Context;
import io.grpc.Contexts;
import io.grpc.Grpc;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.ServerInterceptor;
import io.grpc.Status;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.util.Base64;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/// Authenticates calls by their `authorization` metadata, the Base64 encoding of `user:password`. A
/// call that fails is closed before its request is read. Does nothing if authentication is
/// disabled. Must run after [CallContextInterceptor], and before [CallerInterceptor], which opens
/// the [CallGate].
///
/// Thread-safe.
public final class AuthenticationInterceptor implements ServerInterceptor {
  private static final Context.Key<String> USER = Context.key("elanus-user");
  private static final Metadata.Key<String> AUTHORIZATION =
      Metadata.Key.of("authorization", Metadata.ASCII_STRING_MARSHALLER);

  private static final String INVALID_CREDENTIALS =
      "auth check failure, please check username and password are correct";

  private final Authenticator authenticator;

  public AuthenticationInterceptor(Authenticator authenticator) {
    this.authenticator = authenticator;
  }

  /// Returns the authenticated user of the current call, or an empty string if authentication is
  /// disabled.
  public static String user() {
    String user = USER.get();
    return user == null ? "" : user;
  }

  /// Returns the unverified user name in the metadata, or an empty string if there is none.
  static String claimedUser(Metadata headers) {
    String token = headers.get(AUTHORIZATION);
    try {
      Credentials credentials = token == null ? null : decodeToken(token);
      return credentials == null ? "" : credentials.user();
    } catch (IllegalArgumentException e) {
      return "";
    }
  }

  private static @Nullable Credentials decodeToken(String token) {
    return Credentials.parse(new String(Base64.getDecoder().decode(token), StandardCharsets.UTF_8));
  }

  @Override
  public <Q, R> ServerCall.Listener<Q> interceptCall(
      ServerCall<Q, R> call, Metadata headers, ServerCallHandler<Q, R> next) {
    if (!authenticator.isAuthenticationRequired()) {
      return next.startCall(call, headers);
    }
    CallGate.current().hold();
    String token = headers.get(AUTHORIZATION);
    if (token == null) {
      return reject(call, Status.UNAUTHENTICATED, "missing authorization in header");
    }
    @Nullable Credentials credentials;
    try {
      credentials = decodeToken(token);
    } catch (IllegalArgumentException e) {
      return reject(call, Status.UNAUTHENTICATED, "invalid token format");
    }
    // A token without a colon is an API key, which is not supported.
    if (credentials == null) {
      return reject(
          call, Status.UNAUTHENTICATED, "auth check failure, please check api key is correct");
    }
    Context context = Context.current().withValue(USER, credentials.user());
    CallContext callContext = CallContextInterceptor.current();
    CompletableFuture<ServerCall.Listener<Q>> listener =
        authenticator
            .authenticate(callContext, credentials, peer(call))
            .handle((authenticated, failure) -> {
              if (failure != null) {
                // Retriable, because the password has not been checked.
                return reject(
                    call,
                    Status.UNAVAILABLE,
                    "authentication is unavailable: " + WireStatus.classify(failure).getMessage());
              }
              return authenticated
                  ? Contexts.interceptCall(context, call, headers, next)
                  : rejectCredentials(call, callContext.requestId());
            });
    return GuardedListener.of(call, listener);
  }

  private static Peer peer(ServerCall<?, ?> call) {
    return call.getAttributes().get(Grpc.TRANSPORT_ATTR_REMOTE_ADDR)
            instanceof InetSocketAddress remote
        ? new Peer(remote.getAddress().getHostAddress(), Integer.toString(remote.getPort()))
        : new Peer("", /* connection= */ null);
  }

  /// Rejects invalid credentials. Connect receives the error in its response, because pymilvus
  /// reports any gRPC error from Connect as an unavailable server.
  private static <Q, R> ServerCall.Listener<Q> rejectCredentials(
      ServerCall<Q, R> call, String requestId) {
    MethodDescriptor<Q, R> method = call.getMethodDescriptor();
    String connect = MilvusServiceGrpc.getConnectMethod().getFullMethodName();
    if (!method.getFullMethodName().equals(connect)) {
      return reject(call, Status.UNAUTHENTICATED, INVALID_CREDENTIALS);
    }
    DbException reason =
        DbException.withMessagePrefix(ErrorCode.NEED_AUTHENTICATE, INVALID_CREDENTIALS);
    ConnectResponse response =
        ConnectResponse.newBuilder().setStatus(WireStatus.of(reason, requestId)).build();
    call.sendHeaders(new Metadata());
    call.sendMessage(method.parseResponse(response.toByteString().newInput()));
    return GuardedListener.close(call, Status.OK);
  }

  private static <Q> ServerCall.Listener<Q> reject(
      ServerCall<Q, ?> call, Status status, String reason) {
    return GuardedListener.close(call, status.withDescription(reason));
  }
}
