package io.elanus.role.coord.rbac;

import io.elanus.base.error.DbException;
import io.elanus.wire.access.Privileges;
import io.elanus.wire.message.ChangeSet;
import io.elanus.wire.message.Message.AlterAccess;
import io.elanus.wire.meta.AccessMeta;
import io.elanus.wire.meta.GrantMeta;
import io.elanus.wire.meta.PrivilegeGroupMeta;
import io.elanus.wire.service.DdlRequest;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// What follows from requests about privilege groups (rbac.md, section 7); null for nothing.
///
/// Thread-safe: stateless.
public final class PrivilegeGroupRules {
  private PrivilegeGroupRules() {}

  public static AlterAccess create(AccessMeta current, DdlRequest.CreatePrivilegeGroup request) {
    String name = request.group();
    if (current.groups().containsKey(name)) {
      throw DbException.invalid("privilege group name [%s] is defined by users".formatted(name));
    }
    checkNotBuiltIn(name);
    return put(new PrivilegeGroupMeta(name, List.of()));
  }

  /// A grant of the name would mean either.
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

  public static @Nullable AlterAccess drop(
      AccessMeta current, DdlRequest.DropPrivilegeGroup request) {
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

  /// The first single privilege that a name stands for, which says the level of a group; null for a
  /// group without any.
  static @Nullable String firstPrivilegeOf(AccessMeta current, String name) {
    return firstPrivilegeOf(current, name, new HashSet<>());
  }

  /// `visited` are the groups on the way here: groups may contain each other.
  private static @Nullable String firstPrivilegeOf(
      AccessMeta current, String name, Set<String> visited) {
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

  private static int countLevels(AccessMeta current, Set<String> privileges) {
    Set<Privileges.@Nullable Level> levels = new HashSet<>();
    for (String name : privileges) {
      String first = firstPrivilegeOf(current, name);
      if (first != null) {
        levels.add(Privileges.levelOf(first));
      }
    }
    return levels.size();
  }

  /// Adds privileges to a group or takes them out.
  public static @Nullable AlterAccess alter(
      AccessMeta current, DdlRequest.OperatePrivilegeGroup request) {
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
