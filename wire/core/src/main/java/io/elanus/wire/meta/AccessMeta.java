package io.elanus.wire.meta;

import io.elanus.base.error.DbException;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// Who may log in, and what each may do: users, roles and privilege groups by name, grants by
/// [GrantMeta#key]. `builtIn` are the groups of the settings, in their documented order.
///
/// Immutable.
public record AccessMeta(
    Map<String, UserMeta> users,
    Map<String, RoleMeta> roles,
    SortedMap<String, GrantMeta> grants,
    Map<String, PrivilegeGroupMeta> groups,
    List<PrivilegeGroupMeta> builtIn) {
  public static final AccessMeta NONE =
      new AccessMeta(Map.of(), Map.of(), new TreeMap<>(), Map.of(), List.of());

  public AccessMeta {
    users = Collections.unmodifiableMap(new TreeMap<>(users));
    roles = Collections.unmodifiableMap(new TreeMap<>(roles));
    grants = Collections.unmodifiableSortedMap(new TreeMap<>(grants));
    groups = Collections.unmodifiableMap(new TreeMap<>(groups));
    builtIn = List.copyOf(builtIn);
  }

  /// Throws `PARAMETER_INVALID` when there is no such role.
  public void requireRole(String role) {
    if (!roles.containsKey(role)) {
      throw notFound("role");
    }
  }

  /// Throws `PARAMETER_INVALID` when there is no such user.
  public UserMeta requireUser(String user) {
    UserMeta found = users.get(user);
    if (found == null) {
      throw notFound("user");
    }
    return found;
  }

  private static DbException notFound(String kind) {
    return DbException.invalid(
        "not found the %1$s, maybe the %1$s isn't existed or internal system error"
            .formatted(kind));
  }

  /// Ordered by object, then privilege.
  public Collection<GrantMeta> grantsOf(String role) {
    // The character after the slash: everything that begins with the role's name and a slash.
    return grants.subMap(role + "/", role + "0").values();
  }

  /// The group of this name, whoever made it; null when there is none.
  public @Nullable PrivilegeGroupMeta group(String name) {
    for (PrivilegeGroupMeta group : builtIn) {
      if (group.name().equals(name)) {
        return group;
      }
    }
    return groups.get(name);
  }
}
