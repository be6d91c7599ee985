package io.elanus.frontend.grpc.service;

import io.elanus.base.error.DbException;
import io.elanus.frontend.grpc.interceptor.CallContextInterceptor;
import io.elanus.role.proxy.api.Credentials;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.role.proxy.api.UserUpdate;
import io.elanus.wire.proto.common.ErrorCode;
import io.elanus.wire.proto.common.Status;
import io.elanus.wire.proto.milvus.CreateCredentialRequest;
import io.elanus.wire.proto.milvus.DeleteCredentialRequest;
import io.elanus.wire.proto.milvus.ListCredUsersResponse;
import io.elanus.wire.proto.milvus.MilvusServiceGrpc;
import io.elanus.wire.proto.milvus.UpdateCredentialRequest;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.status.WireStatus;
import io.grpc.stub.StreamObserver;
import java.nio.charset.StandardCharsets;
import java.util.Base64;

/// Handles the credential RPCs. Passwords arrive Base64-encoded, and each RPC has its own legacy
/// error code.
///
/// Thread-safe.
@SuppressWarnings("deprecation") // Old SDKs read only the legacy error code.
final class UserCalls {
  private final ProxyApi proxy;

  UserCalls(ProxyApi proxy) {
    this.proxy = proxy;
  }

  void register(RpcRegistry rpcs) {
    rpcs.unary(MilvusServiceGrpc.getCreateCredentialMethod(), this::create);
    rpcs.unary(MilvusServiceGrpc.getUpdateCredentialMethod(), this::update);
    rpcs.unary(MilvusServiceGrpc.getDeleteCredentialMethod(), this::delete);
    rpcs.unary(MilvusServiceGrpc.getListCredUsersMethod(), (_, observer) -> list(observer));
  }

  private void create(CreateCredentialRequest request, StreamObserver<Status> observer) {
    CallContext context = CallContextInterceptor.current();
    GrpcResponses.respondWithStatus(
        observer,
        ErrorCode.CreateCredentialFailure,
        () ->
            proxy.createUser(
                context,
                new Credentials(
                    request.getUsername(),
                    decodePassword(request.getPassword(), "decode password fail")),
                request.getDescription()));
  }

  private void update(UpdateCredentialRequest request, StreamObserver<Status> observer) {
    CallContext context = CallContextInterceptor.current();

    GrpcResponses.respondWithStatus(
        observer,
        ErrorCode.UpdateCredentialFailure,
        () -> {
          boolean changed = !request.getNewPassword().isEmpty();
          String oldPassword =
              decodePassword(request.getOldPassword(), "decode old password failed");
          return proxy.updateUser(
              context,
              new UserUpdate(
                  new Credentials(request.getUsername(), oldPassword),
                  changed
                      ? decodePassword(request.getNewPassword(), "decode password failed")
                      : null,
                  request.hasDescription() ? request.getDescription() : null));
        });
  }

  private void delete(DeleteCredentialRequest request, StreamObserver<Status> observer) {
    CallContext context = CallContextInterceptor.current();
    GrpcResponses.respondWithStatus(
        observer,
        ErrorCode.DeleteCredentialFailure,
        () -> proxy.ddl(context, new DdlRequest.DeleteCredential(request.getUsername().strip())));
  }

  private void list(StreamObserver<ListCredUsersResponse> observer) {
    CallContext context = CallContextInterceptor.current();
    GrpcResponses.respond(
        observer,
        () -> proxy.read(context, CatalogService.describeRbac()),
        access ->
            ListCredUsersResponse.newBuilder()
                .setStatus(WireStatus.success())
                .addAllUsernames(access.users().keySet())
                .build(),
        status ->
            ListCredUsersResponse.newBuilder()
                .setStatus(WireStatus.withLegacyCode(status, ErrorCode.ListCredUsersFailure))
                .build());
  }

  private static String decodePassword(String base64, String errorMessage) {
    try {
      return new String(Base64.getDecoder().decode(base64), StandardCharsets.UTF_8);
    } catch (IllegalArgumentException e) {
      throw DbException.invalid(errorMessage).causedBy(e);
    }
  }
}
