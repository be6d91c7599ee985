package io.elanus.frontend.grpc.service;

import io.elanus.base.error.DbException;
import io.elanus.base.secret.Bcrypt;
import io.elanus.frontend.grpc.convert.RbacMessages;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.wire.meta.RbacMeta;
import io.elanus.wire.meta.RoleMeta;
import io.elanus.wire.meta.UserMeta;
import io.elanus.wire.proto.common.ErrorCode;
import io.elanus.wire.proto.milvus.BackupRBACMetaResponse;
import io.elanus.wire.proto.milvus.MilvusServiceGrpc;
import io.elanus.wire.proto.milvus.RBACMeta;
import io.elanus.wire.proto.milvus.RestoreRBACMetaRequest;
import io.elanus.wire.proto.milvus.RoleEntity;
import io.elanus.wire.proto.milvus.UserInfo;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.status.WireStatus;
import java.util.concurrent.CompletableFuture;

/// Handles BackupRBAC and RestoreRBAC. A backup contains all users, roles, grants and privilege
/// groups except the built-in ones.
///
/// Thread-safe.
@SuppressWarnings("deprecation") // Old SDKs read only the legacy error code.
final class RbacBackupCalls {
  private final ProxyApi proxy;

  RbacBackupCalls(ProxyApi proxy) {
    this.proxy = proxy;
  }

  void register(RpcRegistry rpcs) {
    rpcs.call(MilvusServiceGrpc.getBackupRBACMethod(), (context, _) -> backup(context));
    rpcs.ddl(
        MilvusServiceGrpc.getRestoreRBACMethod(),
        ErrorCode.OperatePrivilegeFailure,
        RbacBackupCalls::toRestoreRBAC);
  }

  private CompletableFuture<BackupRBACMetaResponse> backup(CallContext context) {
    return proxy
        .read(context, CatalogService.describeRbac())
        .thenApply(access ->
            BackupRBACMetaResponse.newBuilder()
                .setStatus(WireStatus.success())
                .setRBACMeta(toProto(access))
                .build());
  }

  private static RBACMeta toProto(RbacMeta access) {
    RBACMeta.Builder backup = RBACMeta.newBuilder();
    for (UserMeta user : access.users().values()) {
      if (!user.name().equals(UserMeta.ROOT)) {
        backup.addUsers(RbacMessages.toInfo(user));
      }
    }
    for (RoleMeta role : access.roles().values()) {
      if (!RoleMeta.isBuiltIn(role.name())) {
        backup.addRoles(RbacMessages.toEntity(role));
        access
            .grantsOf(role.name())
            .forEach(grant -> backup.addGrants(RbacMessages.toEntity(grant)));
      }
    }
    access
        .groups()
        .values()
        .forEach(group -> backup.addPrivilegeGroups(RbacMessages.toInfo(group)));
    return backup.build();
  }

  private static DdlRequest toRestoreRBAC(RestoreRBACMetaRequest request) {
    RBACMeta backup = request.getRBACMeta();
    return new DdlRequest.RestoreRBAC(
        backup.getUsersList().stream().map(RbacBackupCalls::toUser).toList(),
        backup.getRolesList().stream().map(RbacMessages::toRole).toList(),
        backup.getGrantsList().stream().map(RbacMessages::toGrant).toList(),
        backup.getPrivilegeGroupsList().stream().map(RbacMessages::toGroup).toList());
  }

  /// Converts a user, whose `password` is a bcrypt hash. Its cost is limited, because verification
  /// time grows exponentially with it. Any other text leaves the user without a password.
  private static UserMeta toUser(UserInfo info) {
    int cost = Bcrypt.cost(info.getPassword());
    if (cost > Bcrypt.MAX_COST) {
      throw DbException.outOfRange(
          "invalid bcrypt cost of a password hash", cost, Bcrypt.MIN_COST, Bcrypt.MAX_COST);
    }
    return new UserMeta(
        info.getUser(),
        info.getPassword(),
        "",
        info.getRolesList().stream().map(RoleEntity::getName).toList());
  }
}
