package io.elanus.frontend.grpc.service;

import io.elanus.base.error.DbException;
import io.elanus.role.proxy.api.Credentials;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.role.proxy.api.UserUpdate;
import io.elanus.wire.proto.common.ErrorCode;
import io.elanus.wire.proto.common.Status;
import io.elanus.wire.proto.milvus.CreateCredentialRequest;
import io.elanus.wire.proto.milvus.ListCredUsersResponse;
import io.elanus.wire.proto.milvus.MilvusServiceGrpc;
import io.elanus.wire.proto.milvus.UpdateCredentialRequest;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.status.WireStatus;
import java.nio.charset.StandardCharsets;
import java.util.Base64;
import java.util.concurrent.CompletableFuture;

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
    rpcs.call(
        MilvusServiceGrpc.getCreateCredentialMethod(),
        ErrorCode.CreateCredentialFailure,
        this::create);
    rpcs.call(
        MilvusServiceGrpc.getUpdateCredentialMethod(),
        ErrorCode.UpdateCredentialFailure,
        this::update);
    rpcs.ddl(
        MilvusServiceGrpc.getDeleteCredentialMethod(),
        ErrorCode.DeleteCredentialFailure,
        request -> new DdlRequest.DeleteCredential(request.getUsername().strip()));
    rpcs.call(
        MilvusServiceGrpc.getListCredUsersMethod(),
        ErrorCode.ListCredUsersFailure,
        (context, _) -> list(context));
  }

  private CompletableFuture<Status> create(CallContext context, CreateCredentialRequest request) {
    String password = decodePassword(request.getPassword(), "decode password fail");
    return proxy
        .createUser(
            context, new Credentials(request.getUsername(), password), request.getDescription())
        .thenApply(_ -> WireStatus.success());
  }

  private CompletableFuture<Status> update(CallContext context, UpdateCredentialRequest request) {
    boolean changed = !request.getNewPassword().isEmpty();
    String oldPassword = decodePassword(request.getOldPassword(), "decode old password failed");
    UserUpdate update =
        new UserUpdate(
            new Credentials(request.getUsername(), oldPassword),
            changed ? decodePassword(request.getNewPassword(), "decode password failed") : null,
            request.hasDescription() ? request.getDescription() : null);
    return proxy.updateUser(context, update).thenApply(_ -> WireStatus.success());
  }

  private CompletableFuture<ListCredUsersResponse> list(CallContext context) {
    return proxy
        .read(context, CatalogService.describeRbac())
        .thenApply(access ->
            ListCredUsersResponse.newBuilder()
                .setStatus(WireStatus.success())
                .addAllUsernames(access.users().keySet())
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
