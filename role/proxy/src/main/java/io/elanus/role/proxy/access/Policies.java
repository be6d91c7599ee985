package io.elanus.role.proxy.access;

import io.elanus.wire.meta.AccessMeta;
import io.elanus.wire.meta.GrantMeta;
import io.elanus.wire.meta.UserMeta;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentMap;
import org.jspecify.annotations.Nullable;

/// One state of users and grants, with the rights of each user who has made a call since.
///
/// Thread-safe: by the concurrent map.
final class Policies {
  private final AccessMeta access;
  private final ConcurrentMap<String, EffectivePrivileges> rights = new ConcurrentHashMap<>();

  Policies(AccessMeta access) {
    this.access = access;
  }

  @Nullable UserMeta user(String name) {
    return access.users().get(name);
  }

  /// Those of a user who is gone are nobody's.
  EffectivePrivileges rightsOf(String name) {
    UserMeta user = user(name);
    return user == null
        ? EffectivePrivileges.NONE
        : rights.computeIfAbsent(name, _ -> EffectivePrivileges.of(user, access));
  }

  boolean seesEverything(String name, AccessConfig config) {
    return (name.equals(UserMeta.ROOT) && !config.rootShouldBindRole())
        || rightsOf(name).seesCollection(GrantMeta.ANY, GrantMeta.ANY);
  }
}
