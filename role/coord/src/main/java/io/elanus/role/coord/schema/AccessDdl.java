package io.elanus.role.coord.schema;

import io.elanus.role.coord.context.CoordConfig;
import io.elanus.wire.message.KeyShape;
import io.elanus.wire.message.Message.AlterAccess;
import io.elanus.wire.meta.AccessMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService.DdlReply;
import io.elanus.wire.service.DdlRequest;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/// Changes who may log in and what each may do. All hold the same key, so each sees what the last
/// one left.
///
/// Thread-safe: checks run on the broadcaster's loop.
final class AccessDdl {
  private final Catalog catalog;
  private final DdlRunner runner;
  private final UserRules users;
  private final RoleRules roles;

  /// `fixedRoles` are those of the settings.
  AccessDdl(Catalog catalog, DdlRunner runner, CoordConfig config, Set<String> fixedRoles) {
    this.catalog = catalog;
    this.runner = runner;
    this.users = new UserRules(config.users().maxUsers());
    this.roles = new RoleRules(config.roles().maxRoles(), fixedRoles);
  }

  CompletableFuture<DdlReply> alter(CallContext context, DdlRequest.Access request) {
    return runner.run(
        context,
        request,
        () -> KeyShape.ACCESS.of("", ""),
        () -> {
          AlterAccess change = change(catalog.access().now(), request);
          return change == null ? Plan.NOTHING : Plan.change(runner.address(change));
        });
  }

  private @Nullable AlterAccess change(AccessMeta now, DdlRequest.Access request) {
    return switch (request) {
      case DdlRequest.CreateCredential r -> users.create(now, r);
      case DdlRequest.UpdateCredential r -> users.update(now, r);
      case DdlRequest.DeleteCredential r -> users.delete(now, r);
      case DdlRequest.OperateUserRole r -> users.assign(now, r);
      case DdlRequest.CreateRole r -> roles.create(now, r);
      case DdlRequest.AlterRole r -> roles.alter(now, r);
      case DdlRequest.DropRole r -> roles.drop(now, r);
      case DdlRequest.OperatePrivilege r -> roles.grant(now, r);
      case DdlRequest.CreatePrivilegeGroup r -> PrivilegeGroupRules.create(now, r);
      case DdlRequest.DropPrivilegeGroup r -> PrivilegeGroupRules.drop(now, r);
      case DdlRequest.OperatePrivilegeGroup r -> PrivilegeGroupRules.alter(now, r);
      case DdlRequest.RestoreRBAC r -> new RestoreRules(users, roles).restore(now, r);
    };
  }
}
