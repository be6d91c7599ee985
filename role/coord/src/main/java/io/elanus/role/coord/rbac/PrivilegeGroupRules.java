package io.elanus.role.coord.rbac;

import io.elanus.base.error.DbException;
import io.elanus.wire.access.Privileges;
import io.elanus.wire.message.ChangeSet;
import io.elanus.wire.message.Message.AlterAccess;
import io.elanus.wire.meta.GrantMeta;
import io.elanus.wire.meta.PrivilegeGroupMeta;
import io.elanus.wire.meta.RbacMeta;
import io.elanus.wire.service.DdlRequest;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Validates privilege group requests and computes their changes. Invalid requests throw
/// PARAMETER_INVALID.
///
/// A privilege's *level* is the scope to which it applies: cluster, database or collection.
public final class PrivilegeGroupRules {
  private PrivilegeGroupRules() {}

  /// Returns the change that creates an empty group with an unused name.
  public static AlterAccess create(RbacMeta current, DdlRequest.CreatePrivilegeGroup request) {
    String name = request.group();
    if (current.groups().containsKey(name)) {
      throw DbException.invalid("privilege group name [%s] is defined by users".formatted(name));
    }
    checkNotBuiltIn(name);
    return put(new PrivilegeGroupMeta(name, List.of()));
  }

  /// Rejects the name of a built-in privilege or group, because a grant of it would be ambiguous.
  static void checkNotBuiltIn(String name) {
    if (Privileges.isKnown(name)) {
      throw DbException.invalid(
          "privilege group name [%s] is defined by built in privileges or privilege groups in system"
              .formatted(name));
    }
  }

  private static AlterAccess put(PrivilegeGroupMeta group) {
    return AlterAccess.ofGroups(ChangeSet.of(group));
  }

  /// Returns the change that drops a group, or null if it does not exist. The group must not be
  /// granted to any role.
  public static @Nullable AlterAccess drop(
      RbacMeta current, DdlRequest.DropPrivilegeGroup request) {
    String name = request.group();
    if (!current.groups().containsKey(name)) {
      return null;
    }
    for (GrantMeta grant : current.grants().values()) {
      if (grant.privilege().equals(name)) {
        throw DbException.invalid(
            "privilege group [%s] is used by role [%s], Use REVOKE API to revoke it first"
                .formatted(name, grant.role()));
      }
    }
    return AlterAccess.ofGroups(ChangeSet.without(name));
  }

  /// Returns the first individual privilege that `name` expands to, which determines a group's
  /// level, or null for an empty group.
  static @Nullable String firstPrivilegeOf(RbacMeta current, String name) {
    return firstPrivilegeOf(current, name, new HashSet<>());
  }

  /// Tracks `visited` groups because groups may contain each other.
  private static @Nullable String firstPrivilegeOf(
      RbacMeta current, String name, Set<String> visited) {
    PrivilegeGroupMeta group = current.group(name);
    if (group == null) {
      return name;
    }
    if (visited.add(name)) {
      for (String member : group.privileges()) {
        String first = firstPrivilegeOf(current, member, visited);
        if (first != null) {
          return first;
        }
      }
    }
    return null;
  }

  private static int countLevels(RbacMeta current, Set<String> privileges) {
    Set<Privileges.@Nullable Level> levels = new HashSet<>();
    for (String name : privileges) {
      String first = firstPrivilegeOf(current, name);
      if (first != null) {
        levels.add(Privileges.levelOf(first));
      }
    }
    return levels.size();
  }

  /// Returns the change that adds or removes members, or null for a no-op. All members must have
  /// the same privilege level.
  public static @Nullable AlterAccess alter(
      RbacMeta current, DdlRequest.OperatePrivilegeGroup request) {
    PrivilegeGroupMeta group = current.groups().get(request.group());
    if (group == null) {
      throw DbException.invalid(
          "there is no privilege group name [%s] defined in system to operate"
              .formatted(request.group()));
    }
    if (request.privileges().isEmpty()) {
      throw DbException.invalid("privileges is empty when alter the privilege group");
    }
    for (String name : request.privileges()) {
      if (!Privileges.isKnown(name) && !current.groups().containsKey(name)) {
        throw DbException.invalid(
            "there is no privilege name or privilege group name [%s] defined in system to operate"
                .formatted(name));
      }
    }
    Set<String> privileges = new LinkedHashSet<>(group.privileges());
    boolean changed =
        request.add()
            ? privileges.addAll(request.privileges())
            : privileges.removeAll(request.privileges());
    if (request.add() && countLevels(current, privileges) > 1) {
      throw DbException.invalid("privileges are not the same privilege level");
    }
    return changed ? put(new PrivilegeGroupMeta(group.name(), List.copyOf(privileges))) : null;
  }
}
