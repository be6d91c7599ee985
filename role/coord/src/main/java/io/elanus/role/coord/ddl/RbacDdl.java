package io.elanus.role.coord.ddl;

import io.elanus.role.coord.catalog.Catalog;
import io.elanus.role.coord.context.CoordConfig;
import io.elanus.role.coord.rbac.PrivilegeGroupRules;
import io.elanus.role.coord.rbac.RbacRestoreRules;
import io.elanus.role.coord.rbac.RoleRules;
import io.elanus.role.coord.rbac.UserRules;
import io.elanus.wire.message.Message.AlterAccess;
import io.elanus.wire.meta.RbacMeta;
import io.elanus.wire.service.DdlRequest;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Runs changes of users, roles, grants and privilege groups. They all lock the same key and are
/// therefore serialized.
///
/// Thread-safe: validation runs on the broadcaster's event loop.
final class RbacDdl {
  private final Catalog catalog;
  private final UserRules users;
  private final RoleRules roles;

  RbacDdl(Catalog catalog, CoordConfig config, Set<String> builtInRoles) {
    this.catalog = catalog;
    this.users = new UserRules(config.users().maxUsers());
    this.roles = new RoleRules(config.roles().maxRoles(), builtInRoles);
  }

  DdlPlan alter(DdlRequest.Access request) {
    AlterAccess change = change(catalog.rbac().current(), request);
    return change == null ? DdlPlan.NO_OP : DdlPlan.change(change);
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
}
