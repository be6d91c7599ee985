package io.elanus.frontend.grpc.service;

import io.elanus.base.error.DbException;
import io.elanus.frontend.grpc.convert.RbacMessages;
import io.elanus.frontend.grpc.convert.UnsupportedFields;
import io.elanus.frontend.grpc.interceptor.AuthenticationInterceptor;
import io.elanus.frontend.grpc.interceptor.CallContextInterceptor;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.wire.access.Privileges;
import io.elanus.wire.meta.GrantMeta;
import io.elanus.wire.proto.common.ErrorCode;
import io.elanus.wire.proto.milvus.GrantEntity;
import io.elanus.wire.proto.milvus.MilvusServiceGrpc;
import io.elanus.wire.proto.milvus.OperatePrivilegeRequest;
import io.elanus.wire.proto.milvus.OperatePrivilegeType;
import io.elanus.wire.proto.milvus.OperatePrivilegeV2Request;
import io.elanus.wire.proto.milvus.SelectGrantRequest;
import io.elanus.wire.proto.milvus.SelectGrantResponse;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.status.WireStatus;
import java.util.concurrent.CompletableFuture;

/// Handles the RPCs that grant, revoke and list the privileges of roles.
///
/// Thread-safe.
@SuppressWarnings("deprecation") // Old SDKs read only the legacy error code.
final class GrantCalls {
  private final ProxyApi proxy;

  GrantCalls(ProxyApi proxy) {
    this.proxy = proxy;
  }

  void register(RpcRegistry rpcs) {
    rpcs.ddl(
        MilvusServiceGrpc.getOperatePrivilegeMethod(),
        ErrorCode.OperatePrivilegeFailure,
        GrantCalls::toOperatePrivilege);
    rpcs.ddl(
        MilvusServiceGrpc.getOperatePrivilegeV2Method(),
        ErrorCode.OperatePrivilegeFailure,
        GrantCalls::toOperatePrivilegeV2);
    rpcs.call(MilvusServiceGrpc.getSelectGrantMethod(), ErrorCode.SelectGrantFailure, this::select);
  }

  /// Grants or revokes a privilege on an object of an explicit type (version 1 of the API).
  private static DdlRequest toOperatePrivilege(OperatePrivilegeRequest request) {
    String grantor = AuthenticationInterceptor.user();
    GrantEntity entity = request.getEntity();
    String database = CallContextInterceptor.database(entity.getDbName());
    if (!request.hasEntity()) {
      throw DbException.invalid("the entity in the request is nil");
    }
    return new DdlRequest.OperatePrivilege(
        new GrantMeta(
            entity.getRole().getName().strip(),
            new GrantMeta.Scope(database, entity.getObject().getName(), entity.getObjectName()),
            entity.getGrantor().getPrivilege().getName(),
            grantor),
        /* typed= */ true,
        /* revoke= */ UnsupportedFields.known("type", request.getType())
            == OperatePrivilegeType.Revoke);
  }

  /// Grants or revokes a privilege or privilege group on a database or collection (version 2).
  private static DdlRequest toOperatePrivilegeV2(OperatePrivilegeV2Request request) {
    String privilege = request.getGrantor().getPrivilege().getName();
    GrantMeta grant =
        new GrantMeta(
            request.getRole().getName().strip(),
            new GrantMeta.Scope(
                CallContextInterceptor.database(request.getDbName()),
                Privileges.typeOf(privilege),
                request.getCollectionName()),
            privilege,
            AuthenticationInterceptor.user());
    return new DdlRequest.OperatePrivilege(
        grant,
        /* typed= */ false,
        /* revoke= */ UnsupportedFields.known("type", request.getType())
            == OperatePrivilegeType.Revoke);
  }

  private CompletableFuture<SelectGrantResponse> select(
      CallContext context, SelectGrantRequest request) {
    GrantEntity entity = request.getEntity();
    String database = CallContextInterceptor.database(entity.getDbName());
    return proxy
        .listGrants(
            context,
            entity.getRole().getName(),
            new GrantMeta.Scope(database, entity.getObject().getName(), entity.getObjectName()))
        .thenApply(grants -> {
          SelectGrantResponse.Builder response = SelectGrantResponse.newBuilder();
          grants.forEach(grant -> response.addEntities(RbacMessages.toEntity(grant)));
          return response.setStatus(WireStatus.success()).build();
        });
  }
}
