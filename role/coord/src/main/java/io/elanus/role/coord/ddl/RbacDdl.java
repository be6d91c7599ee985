package io.elanus.role.coord.ddl;

import io.elanus.role.coord.catalog.Catalog;
import io.elanus.role.coord.context.CoordConfig;
import io.elanus.role.coord.rbac.PrivilegeGroupRules;
import io.elanus.role.coord.rbac.RbacRestoreRules;
import io.elanus.role.coord.rbac.RoleRules;
import io.elanus.role.coord.rbac.UserRules;
import io.elanus.wire.message.Message.AlterAccess;
import io.elanus.wire.message.MessageType;
import io.elanus.wire.meta.RbacMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService.DdlResponse;
import io.elanus.wire.service.DdlRequest;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/// Runs changes of users, roles, grants and privilege groups. They all lock the same key and are
/// therefore serialized.
///
/// Thread-safe: validation runs on the broadcaster's event loop.
final class RbacDdl {
  private final Catalog catalog;
  private final DdlRunner runner;
  private final UserRules users;
  private final RoleRules roles;

  RbacDdl(Catalog catalog, DdlRunner runner, CoordConfig config, Set<String> builtInRoles) {
    this.catalog = catalog;
    this.runner = runner;
    this.users = new UserRules(config.users().maxUsers());
    this.roles = new RoleRules(config.roles().maxRoles(), builtInRoles);
  }

  CompletableFuture<DdlResponse> alter(CallContext context, DdlRequest.Access request) {
    return runner.run(
        context,
        request,
        DdlLocks.RBAC,
        DdlIdempotency.inCluster(MessageType.ALTER_ACCESS)
            .withCanonicalRequest(withoutPasswordHash(request)),
        () -> {
          AlterAccess change = change(catalog.rbac().current(), request);
          return change == null ? DdlPlan.NO_OP : DdlPlan.change(runner.route(change));
        });
  }

  private @Nullable AlterAccess change(RbacMeta current, DdlRequest.Access request) {
    return switch (request) {
      case DdlRequest.CreateCredential r -> users.create(current, r);
      case DdlRequest.UpdateCredential r -> users.update(current, r);
      case DdlRequest.DeleteCredential r -> users.delete(current, r);
      case DdlRequest.OperateUserRole r -> users.operateRole(current, r);
      case DdlRequest.CreateRole r -> roles.create(current, r);
      case DdlRequest.AlterRole r -> roles.alter(current, r);
      case DdlRequest.DropRole r -> roles.drop(current, r);
      case DdlRequest.OperatePrivilege r -> roles.grant(current, r);
      case DdlRequest.CreatePrivilegeGroup r -> PrivilegeGroupRules.create(current, r);
      case DdlRequest.DropPrivilegeGroup r -> PrivilegeGroupRules.drop(current, r);
      case DdlRequest.OperatePrivilegeGroup r -> PrivilegeGroupRules.alter(current, r);
      case DdlRequest.RestoreRBAC r -> new RbacRestoreRules(users, roles).restore(current, r);
    };
  }

  /// Returns the form in which a request is compared with its retries. The password hash is left
  /// out because every attempt has a new salt; the proxy compares the passwords instead.
  private static DdlRequest withoutPasswordHash(DdlRequest.Access request) {
    return switch (request) {
      case DdlRequest.CreateCredential r ->
          new DdlRequest.CreateCredential(r.username(), /* passwordHash= */ "", r.description());
      case DdlRequest.UpdateCredential r when r.passwordHash() != null ->
          DdlRequest.UpdateCredential.replayOnly(r.username(), r.description());
      default -> request;
    };
  }
}
