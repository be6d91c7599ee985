package io.elanus.role.proxy.access;

import io.elanus.role.proxy.api.ManagementAccess;
import io.elanus.wire.access.Operation;
import io.elanus.wire.meta.GrantMeta;
import io.elanus.wire.meta.RbacMeta;
import io.elanus.wire.meta.UserMeta;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentMap;
import org.jspecify.annotations.Nullable;

/// A snapshot of all users and grants. The effective privileges of each user are computed lazily
/// and cached.
///
/// Thread-safe.
final class RbacSnapshot {
  private final RbacMeta rbac;
  private final ConcurrentMap<String, EffectivePrivileges> privilegesByUser =
      new ConcurrentHashMap<>();

  RbacSnapshot(RbacMeta rbac) {
    this.rbac = rbac;
  }

  @Nullable UserMeta user(String name) {
    return rbac.users().get(name);
  }

  /// Returns the privileges of a user; an unknown user has none.
  EffectivePrivileges privilegesOf(String name) {
    UserMeta user = user(name);
    return user == null
        ? EffectivePrivileges.NONE
        : privilegesByUser.computeIfAbsent(name, _ -> EffectivePrivileges.of(user, rbac));
  }

  ManagementAccess managementAccess(String name, AccessConfig config) {
    EffectivePrivileges privileges = privilegesOf(name);
    if (privileges.isAdmin() || (name.equals(UserMeta.ROOT) && !config.rootShouldBindRole())) {
      return ManagementAccess.ADMIN;
    }
    return privileges.allows(Operation.QUERY, GrantMeta.ANY, GrantMeta.ANY)
        ? ManagementAccess.MONITOR
        : ManagementAccess.NONE;
  }
}
