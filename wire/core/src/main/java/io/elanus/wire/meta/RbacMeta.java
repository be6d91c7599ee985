package io.elanus.wire.meta;

import io.elanus.base.error.DbException;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// A snapshot of all authentication and RBAC metadata.
///
/// @param users keyed by user name
/// @param roles keyed by role name
/// @param grants keyed by [GrantMeta#key]
/// @param groups the custom privilege groups, keyed by name
/// @param builtIn the built-in privilege groups as configured, in listing order
public record RbacMeta(
    Map<String, UserMeta> users,
    Map<String, RoleMeta> roles,
    SortedMap<String, GrantMeta> grants,
    Map<String, PrivilegeGroupMeta> groups,
    List<PrivilegeGroupMeta> builtIn) {
  public static final RbacMeta NONE =
      new RbacMeta(Map.of(), Map.of(), new TreeMap<>(), Map.of(), List.of());

  public RbacMeta {
    users = Collections.unmodifiableMap(new TreeMap<>(users));
    roles = Collections.unmodifiableMap(new TreeMap<>(roles));
    grants = Collections.unmodifiableSortedMap(new TreeMap<>(grants));
    groups = Collections.unmodifiableMap(new TreeMap<>(groups));
    builtIn = List.copyOf(builtIn);
  }

  /// Checks that a role exists.
  ///
  /// @throws DbException `PARAMETER_INVALID` if it does not
  public void requireRole(String role) {
    if (!roles.containsKey(role)) {
      throw notFound("role");
    }
  }

  /// Returns the user with this name.
  ///
  /// @throws DbException `PARAMETER_INVALID` if there is none
  public UserMeta requireUser(String user) {
    UserMeta found = users.get(user);
    if (found == null) {
      throw notFound("user");
    }
    return found;
  }

  /// Returns the error for an unknown user or role, in Milvus's wording.
  private static DbException notFound(String kind) {
    return DbException.invalid(
        "not found the %1$s, maybe the %1$s isn't existed or internal system error"
            .formatted(kind));
  }

  /// Returns the grants of `role`, ordered by object and then by privilege.
  public Collection<GrantMeta> grantsOf(String role) {
    // '0' follows '/' in ASCII, so this range covers all keys with the prefix "role/".
    return grants.subMap(role + "/", role + "0").values();
  }

  /// Returns the built-in or custom privilege group with this name, or null.
  public @Nullable PrivilegeGroupMeta group(String name) {
    for (PrivilegeGroupMeta group : builtIn) {
      if (group.name().equals(name)) {
        return group;
      }
    }
    return groups.get(name);
  }
}
