package io.elanus.role.proxy.grpc;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.role.proxy.api.AccessApi;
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
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/// Lets calls through whose metadata `authorization` is the base64 of `user:password` of a user, if
/// logins are required. The others end here, before their request is read. Needs
/// [CallContextInterceptor] before it.
///
/// Thread-safe.
public final class LoginInterceptor implements ServerInterceptor {
  private static final Context.Key<String> USER = Context.key("elanus-user");
  private static final Metadata.Key<String> AUTHORIZATION =
      Metadata.Key.of("authorization", Metadata.ASCII_STRING_MARSHALLER);

  private static final String WRONG_LOGIN =
      "auth check failure, please check username and password are correct";

  private final AccessApi access;

  public LoginInterceptor(AccessApi access) {
    this.access = access;
  }

  /// Who makes the call under way on this thread; empty when logins are not required.
  static String user() {
    String user = USER.get();
    return user == null ? "" : user;
  }

  /// Whom the metadata names, whether or not its password is right; empty for nobody.
  static String claimedUser(Metadata headers) {
    String token = headers.get(AUTHORIZATION);
    try {
      Credentials given = token == null ? null : credentials(token);
      return given == null ? "" : given.user();
    } catch (IllegalArgumentException e) {
      return "";
    }
  }

  private static @Nullable Credentials credentials(String token) {
    return Credentials.of(new String(Base64.getDecoder().decode(token), StandardCharsets.UTF_8));
  }

  @Override
  public <Q, R> ServerCall.Listener<Q> interceptCall(
      ServerCall<Q, R> call, Metadata headers, ServerCallHandler<Q, R> next) {
    if (!access.isLoginRequired()) {
      return next.startCall(call, headers);
    }
    String token = headers.get(AUTHORIZATION);
    if (token == null) {
      return refuse(call, Status.UNAUTHENTICATED, "missing authorization in header");
    }
    @Nullable Credentials given;
    try {
      given = credentials(token);
    } catch (IllegalArgumentException e) {
      return refuse(call, Status.UNAUTHENTICATED, "invalid token format");
    }
    if (given == null) {
      return refuse(
          call, Status.UNAUTHENTICATED, "auth check failure, please check api key is correct");
    }
    Context context = Context.current().withValue(USER, given.user());
    CallContext made = CallContextInterceptor.call();
    CompletableFuture<ServerCall.Listener<Q>> begun =
        access
            .logIn(made, given, peer(call))
            .handle((right, failure) -> {
              if (failure != null) {
                // A client may try again: nobody said that its password is wrong.
                return refuse(
                    call,
                    Status.UNAVAILABLE,
                    "authentication is unavailable: " + WireStatus.classify(failure).getMessage());
              }
              return right
                  ? Contexts.interceptCall(context, call, headers, next)
                  : refuseLogin(call, made.requestId());
            });
    return begun.isDone()
        ? begun.join()
        : new GuardedListener<>(
            call, begun, _ -> CompletableFuture.completedFuture(Optional.empty()));
  }

  private static Peer peer(ServerCall<?, ?> call) {
    return call.getAttributes().get(Grpc.TRANSPORT_ATTR_REMOTE_ADDR)
            instanceof InetSocketAddress remote
        ? new Peer(remote.getAddress().getHostAddress(), Integer.toString(remote.getPort()))
        : new Peer("", null);
  }

  /// A client that connects gets the refusal as an answer: of an error of gRPC, pymilvus would only
  /// tell its user that the server may be unavailable.
  private static <Q, R> ServerCall.Listener<Q> refuseLogin(
      ServerCall<Q, R> call, String requestId) {
    MethodDescriptor<Q, R> method = call.getMethodDescriptor();
    String connect = MilvusServiceGrpc.getConnectMethod().getFullMethodName();
    if (!method.getFullMethodName().equals(connect)) {
      return refuse(call, Status.UNAUTHENTICATED, WRONG_LOGIN);
    }
    DbException why = DbException.of(ErrorCode.NEED_AUTHENTICATE, WRONG_LOGIN);
    ConnectResponse answer =
        ConnectResponse.newBuilder().setStatus(WireStatus.of(why, requestId)).build();
    call.sendHeaders(new Metadata());
    call.sendMessage(method.parseResponse(answer.toByteString().newInput()));
    return GuardedListener.refuse(call, Status.OK);
  }

  private static <Q> ServerCall.Listener<Q> refuse(
      ServerCall<Q, ?> call, Status status, String why) {
    return GuardedListener.refuse(call, status.withDescription(why));
  }
}
