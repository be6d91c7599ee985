package io.elanus.role.proxy.access;

import com.github.benmanes.caffeine.cache.Cache;
import com.github.benmanes.caffeine.cache.Caffeine;
import io.elanus.role.proxy.api.ManagementAccess;
import io.elanus.wire.access.Operation;
import io.elanus.wire.meta.GrantMeta;
import io.elanus.wire.meta.RbacMeta;
import io.elanus.wire.meta.UserMeta;
import org.jspecify.annotations.Nullable;

/// A snapshot of all users and grants. The effective privileges of each user are computed lazily
/// and cached.
///
/// Thread-safe.
final class RbacSnapshot {
  private final RbacMeta rbac;

  /// The values are soft, because all users of a role have their own expansion of its grants.
  private final Cache<String, EffectivePrivileges> privilegesByUser =
      Caffeine.newBuilder().softValues().executor(Runnable::run).build();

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
        : privilegesByUser.get(name, _ -> EffectivePrivileges.of(user, rbac));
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
