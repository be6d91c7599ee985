package io.elanus.role.coord.rbac;

import io.elanus.base.error.DbException;
import io.elanus.wire.access.Privileges;
import io.elanus.wire.message.ChangeSet;
import io.elanus.wire.message.Message.AlterAccess;
import io.elanus.wire.meta.GrantMeta;
import io.elanus.wire.meta.PrivilegeGroupMeta;
import io.elanus.wire.meta.RbacMeta;
import io.elanus.wire.meta.RoleMeta;
import io.elanus.wire.meta.UserMeta;
import io.elanus.wire.service.DdlRequest;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/// Validates a RestoreRBAC request, which is accepted or rejected as a whole.
public record RbacRestoreRules(UserRules users, RoleRules roles) {
  /// Returns the change that adds the backup's entities, or null if it is empty.
  ///
  /// @throws DbException PARAMETER_INVALID if an entity exists or a reference is unknown,
  ///   QUOTA_EXCEEDED above the user or role limit
  public @Nullable AlterAccess restore(RbacMeta current, DdlRequest.RestoreRBAC backup) {
    if (backup.isEmpty()) {
      return null;
    }
    backup.roles().forEach(role -> requireNew(current.roles(), role.name(), "role"));
    backup.groups().forEach(group -> requireNew(current.groups(), group.name(), "privilege group"));
    backup.groups().forEach(group -> PrivilegeGroupRules.checkNotBuiltIn(group.name()));
    backup.users().forEach(user -> requireNew(current.users(), user.name(), "user"));
    users.checkLimit(current, backup.users().size());
    roles.checkLimit(current, backup.roles().size());
    Set<String> groups = new TreeSet<>(current.groups().keySet());
    backup.groups().stream().map(PrivilegeGroupMeta::name).forEach(groups::add);
    Set<String> roleNames = new TreeSet<>(current.roles().keySet());
    backup.roles().stream().map(RoleMeta::name).forEach(roleNames::add);
    for (GrantMeta grant : backup.grants()) {
      String privilege = grant.privilege();
      if (!privilege.equals(GrantMeta.ANY)
          && !groups.contains(privilege)
          && !Privileges.isKnown(privilege)) {
        throw DbException.invalid("privilege [%s] does not exist".formatted(privilege));
      }
      requireRole(roleNames, grant.role());
    }
    for (UserMeta user : backup.users()) {
      user.roles().forEach(role -> requireRole(roleNames, role));
    }
    return new AlterAccess(
        backup.users(),
        List.of(),
        new ChangeSet<>(backup.roles(), List.of()),
        new ChangeSet<>(backup.grants(), List.of()),
        new ChangeSet<>(backup.groups(), List.of()));
  }

  private static void requireNew(Map<String, ?> present, String name, String kind) {
    if (present.containsKey(name)) {
      throw DbException.invalid("%s [%s] already exists".formatted(kind, name));
    }
  }

  private static void requireRole(Set<String> roleNames, String role) {
    if (!roleNames.contains(role)) {
      throw DbException.invalid("role [%s] does not exist".formatted(role));
    }
  }
}
