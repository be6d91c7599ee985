package io.elanus.role.coord.rbac;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.wire.access.Privileges;
import io.elanus.wire.message.ChangeSet;
import io.elanus.wire.message.Message.AlterAccess;
import io.elanus.wire.meta.GrantMeta;
import io.elanus.wire.meta.PrivilegeGroupMeta;
import io.elanus.wire.meta.RbacMeta;
import io.elanus.wire.meta.RoleMeta;
import io.elanus.wire.meta.UserMeta;
import io.elanus.wire.service.DdlRequest;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Validates role and grant requests and computes their changes.
///
/// @param builtInRoles roles defined by the settings; changing one fails with
///   PRIVILEGE_NOT_PERMITTED
public record RoleRules(int maxRoles, Set<String> builtInRoles) {
  /// Returns the change that creates a role. Throws PARAMETER_INVALID if it exists, or
  /// QUOTA_EXCEEDED at the role limit.
  public AlterAccess create(RbacMeta current, DdlRequest.CreateRole request) {
    if (current.roles().containsKey(request.role())) {
      throw DbException.invalid("role [%s] already exists".formatted(formatRole(request)));
    }
    checkLimit(current, /* added= */ 1);
    return AlterAccess.ofRoles(ChangeSet.of(new RoleMeta(request.role(), request.description())));
  }

  /// Formats the role in protobuf text format, as Milvus's error message does.
  private static String formatRole(DdlRequest.CreateRole request) {
    String name = "name:\"" + request.role() + "\"";
    return request.description().isEmpty()
        ? name
        : name + " description:\"" + request.description() + "\"";
  }

  void checkLimit(RbacMeta current, int added) {
    if (current.roles().size() + added > maxRoles) {
      throw DbException.withFields(
          ErrorCode.QUOTA_EXCEEDED,
          "reason",
          "unable to create role because the number of roles has reached the limit");
    }
  }

  /// Returns the change that sets the description of an existing role.
  public AlterAccess alter(RbacMeta current, DdlRequest.AlterRole request) {
    checkMutable(request.role(), "altered");
    if (!current.roles().containsKey(request.role())) {
      throw DbException.withExactMessage(ErrorCode.UNEXPECTED, "role not exists").asInput();
    }
    return AlterAccess.ofRoles(ChangeSet.of(new RoleMeta(request.role(), request.description())));
  }

  /// Returns the change that drops a role and removes it from its users. A role with grants
  /// requires `force`.
  public AlterAccess drop(RbacMeta current, DdlRequest.DropRole request) {
    String role = request.role();
    checkMutable(role, "dropped");
    current.requireRole(role);
    Collection<GrantMeta> grants = current.grantsOf(role);
    if (!grants.isEmpty() && !request.force()) {
      throw DbException.invalid(
          "fail to drop the role that it has privileges. Use REVOKE API to revoke privileges");
    }
    List<UserMeta> users = new ArrayList<>();
    for (UserMeta user : current.users().values()) {
      if (user.roles().contains(role)) {
        users.add(UserRules.withMembership(user, role, /* isMember= */ false));
      }
    }
    return new AlterAccess(
        users,
        List.of(),
        ChangeSet.without(role),
        new ChangeSet<>(List.of(), grants.stream().map(GrantMeta::key).toList()),
        ChangeSet.none());
  }

  private void checkMutable(String role, String verb) {
    String kind =
        RoleMeta.isBuiltIn(role) ? "default" : builtInRoles.contains(role) ? "builtin" : "";
    if (!kind.isEmpty()) {
      throw DbException.withMessagePrefix(
          ErrorCode.PRIVILEGE_NOT_PERMITTED,
          "the role[%s] is a %s role, which can't be %s".formatted(role, kind, verb));
    }
  }

  /// Returns the change that grants or revokes a privilege and its related privileges, or null for
  /// a no-op.
  public @Nullable AlterAccess grant(RbacMeta current, DdlRequest.OperatePrivilege request) {
    GrantMeta requested = request.grant();
    current.requireRole(requested.role());
    if (!current.users().containsKey(requested.grantor())) {
      throw DbException.invalid("the grantor user \"" + requested.grantor() + "\" does not exist");
    }
    // The public role is the only predefined role whose grants may change.
    if (!requested.role().equals(RoleMeta.PUBLIC)) {
      checkMutable(requested.role(), "altered");
    }
    // Only requests of Milvus's v1 API name an object type.
    if (request.typed()) {
      checkV1Grant(current, requested);
    } else {
      checkV2Grant(current, requested);
    }
    List<GrantMeta> put = new ArrayList<>();
    List<String> dropped = new ArrayList<>();
    List<String> privileges = new ArrayList<>(Privileges.impliedBy(requested.privilege()));
    privileges.addFirst(requested.privilege());
    for (String privilege : privileges) {
      GrantMeta grant =
          new GrantMeta(requested.role(), requested.scope(), privilege, requested.grantor());
      boolean granted = current.grants().containsKey(grant.key());
      if (granted && request.revoke()) {
        dropped.add(grant.key());
      } else if (!granted && !request.revoke()) {
        put.add(grant);
      }
    }
    return put.isEmpty() && dropped.isEmpty()
        ? null
        : AlterAccess.ofGrants(new ChangeSet<>(put, dropped));
  }

  /// The v1 API accepts only an individual privilege that matches the object type.
  private static void checkV1Grant(RbacMeta current, GrantMeta grant) {
    String privilege = grant.privilege();
    String type = grant.scope().objectType();
    if (privilege.equals(GrantMeta.ANY)) {
      return;
    }
    if (current.group(privilege) != null) {
      throw DbException.invalid(
          "can not operate the %s privilege group [%s]"
              .formatted(
                  current.groups().containsKey(privilege) ? "custom" : "built-in", privilege));
    }
    if (!Privileges.isKnown(privilege) || !Privileges.typeOf(privilege).equals(type)) {
      throw DbException.invalid(
          "not found the privilege name[%s] in object[%s]".formatted(privilege, type));
    }
  }

  /// The v2 API also accepts a group, whose level must match the grant's scope.
  private static void checkV2Grant(RbacMeta current, GrantMeta grant) {
    String name = grant.privilege();
    PrivilegeGroupMeta group = current.group(name);
    if (group == null) {
      if (!name.equals(GrantMeta.ANY) && !Privileges.isKnown(name)) {
        throw DbException.invalid("not found the privilege name[%s]".formatted(name));
      }
      return;
    }
    String first = PrivilegeGroupRules.firstPrivilegeOf(current, name);
    if (first == null) {
      return;
    }
    boolean anyDatabase = grant.scope().database().equals(GrantMeta.ANY);
    boolean anyCollection = grant.scope().object().equals(GrantMeta.ANY);
    switch (Privileges.levelOf(first)) {
      case CLUSTER -> {
        if (!anyDatabase || !anyCollection) {
          throw DbException.invalid(
              "dbName and collectionName should be * for the cluster level privilege: " + name);
        }
      }
      case DATABASE -> {
        if (!anyCollection) {
          throw DbException.invalid(
              "collectionName should be * for the database level privilege: " + name);
        }
      }
      case COLLECTION -> {
        if (anyDatabase && !anyCollection) {
          throw DbException.invalid(
              "please specify database name for the collection level privilege: " + name);
        }
      }
      case null -> throw DbException.invalid("not found the privilege level");
    }
  }
}
