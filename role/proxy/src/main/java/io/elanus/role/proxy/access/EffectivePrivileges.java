package io.elanus.role.proxy.access;

import io.elanus.wire.access.Operation;
import io.elanus.wire.access.Privileges;
import io.elanus.wire.meta.DatabaseMeta;
import io.elanus.wire.meta.GrantMeta;
import io.elanus.wire.meta.RbacMeta;
import io.elanus.wire.meta.RoleMeta;
import io.elanus.wire.meta.UserMeta;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;

/// The privileges and catalog visibility of one user. The grants of all roles are merged and
/// privilege groups are expanded in advance, so that a check takes a few hash lookups.
///
/// Immutable.
final class EffectivePrivileges {
  /// The wildcard `*`, which stands for all databases, objects or privileges.
  private static final String ANY = GrantMeta.ANY;

  /// The privileges of an administrator, who passes every check.
  static final EffectivePrivileges ALL = new EffectivePrivileges(Set.of(RoleMeta.ADMIN));

  static final EffectivePrivileges NONE = new EffectivePrivileges(Set.of());

  private record Permission(String privilege, String database, String object) {}

  private final Set<String> roles;
  private final Set<Permission> permissions = new HashSet<>();

  /// The permissions without the default grants of `public`, which must not allow discovering
  /// collections.
  private final Set<Permission> explicit = new HashSet<>();

  /// The privileges that the user holds on at least one object.
  private final Set<String> heldAnywhere = new HashSet<>();

  private final Set<String> visibleDatabases = new HashSet<>();

  /// The scopes in which collections are visible. The privilege of each entry is empty.
  private final Set<Permission> visibleCollections = new HashSet<>();

  private EffectivePrivileges(Set<String> roles) {
    this.roles = roles;
  }

  static EffectivePrivileges of(UserMeta user, RbacMeta rbac) {
    return of(user.roles(), rbac);
  }

  /// Returns the privileges of a user who has `ownRoles` besides `public`.
  static EffectivePrivileges of(Collection<String> ownRoles, RbacMeta rbac) {
    Set<String> roles = new TreeSet<>(ownRoles);
    roles.add(RoleMeta.PUBLIC);
    EffectivePrivileges result = new EffectivePrivileges(roles);
    List<GrantMeta> defaults = new ArrayList<>();
    for (String role : roles) {
      for (GrantMeta grant : rbac.grantsOf(role)) {
        if (isPublicDefault(grant)) {
          defaults.add(grant);
        } else {
          result.add(grant, rbac);
        }
        if (!role.equals(RoleMeta.PUBLIC)) {
          result.addVisibility(grant, rbac);
        }
      }
    }
    result.explicit.addAll(result.permissions);
    defaults.forEach(grant -> result.add(grant, rbac));
    result.permissions.forEach(permission -> result.heldAnywhere.add(permission.privilege()));
    return result;
  }

  /// Returns whether a grant is one of the initial grants of `public`, the role that every user
  /// has.
  private static boolean isPublicDefault(GrantMeta grant) {
    return grant.role().equals(RoleMeta.PUBLIC)
        && grant.scope().database().equals(ANY)
        && Privileges.PUBLIC_DEFAULTS.contains(grant.privilege());
  }

  boolean isAdmin() {
    return roles.contains(RoleMeta.ADMIN);
  }

  boolean hasRole(String role) {
    return roles.contains(role);
  }

  /// Expands a grant. A cluster-wide privilege applies everywhere if it is granted by name, but not
  /// as part of `All` on one database. The default database is the exception: a grant without a
  /// database is stored there, and clients use it to mean the whole server.
  private void add(GrantMeta grant, RbacMeta rbac) {
    String name = grant.privilege();
    GrantMeta.Scope scope = grant.scope();
    if (name.equals(Privileges.ALL)) {
      boolean coversServer =
          scope.database().equals(DatabaseMeta.DEFAULT_NAME) && scope.object().equals(ANY);
      for (String privilege : Privileges.known()) {
        boolean isEverywhere = coversServer && Privileges.isClusterWide(privilege);
        permissions.add(
            new Permission(privilege, isEverywhere ? ANY : scope.database(), scope.object()));
      }
    } else if (name.equals(ANY)) {
      // Users do not belong to a database.
      String database = scope.objectType().equals(Privileges.USER) ? ANY : scope.database();
      for (String privilege : Privileges.known()) {
        if (Privileges.typeOf(privilege).equals(scope.objectType())) {
          permissions.add(new Permission(privilege, database, scope.object()));
        }
      }
    } else if (rbac.group(name) == null && Privileges.legacyGroup(name) == null) {
      // A single privilege: neither a group nor one of v1's ReadOnly, ReadWrite and Admin.
      permissions.add(
          new Permission(
              name, Privileges.isClusterWide(name) ? ANY : scope.database(), scope.object()));
    } else {
      Privileges.membersOf(name, rbac).forEach(member -> addMember(member, scope));
    }
  }

  /// Adds a member of a group. If the group is granted on a collection, its database-level
  /// privileges apply to that collection's database.
  private void addMember(String name, GrantMeta.Scope scope) {
    boolean isGlobal =
        Privileges.typeOf(name).equals(Privileges.GLOBAL) && !Privileges.isPerCollection(name);
    permissions.add(new Permission(name, scope.database(), isGlobal ? ANY : scope.object()));
  }

  /// A collection is visible to users with a grant on it or on everything in its database.
  private void addVisibility(GrantMeta grant, RbacMeta rbac) {
    GrantMeta.Scope scope = grant.scope();
    String privilege = grant.privilege();
    visibleDatabases.add(scope.database());
    if (privilege.equals(Privileges.ALL)) {
      visibleCollections.add(new Permission("", scope.database(), ANY));
    } else if (scope.objectType().equals(Privileges.COLLECTION)
        || rbac.groups().containsKey(privilege)
        || (rbac.group(privilege) != null && privilege.startsWith(Privileges.COLLECTION))) {
      visibleCollections.add(new Permission("", scope.database(), scope.object()));
    }
  }

  /// Returns whether the user holds one specific privilege on `object`.
  boolean permits(String privilege, String database, String object) {
    // The database that the client is connected to is irrelevant for a cluster-wide privilege.
    return isAdmin()
        || has(
            permissions, privilege, Privileges.isClusterWide(privilege) ? ANY : database, object);
  }

  /// Returns false if the operation is denied whatever its objects are.
  boolean mayStart(Operation operation) {
    if (isAdmin() || operation.policy() != Operation.Policy.PRIVILEGED) {
      return true;
    }
    for (String privilege : operation.privileges()) {
      if (heldAnywhere.contains(privilege)) {
        return true;
      }
    }
    return false;
  }

  /// Returns whether the operation is allowed on a collection that the client named.
  ///
  /// @param collection its own name, never an alias; `*` for the whole database
  boolean allows(Operation operation, String database, String collection) {
    return holds(permissions, operation, database, collection)
        || (operation.policy() == Operation.Policy.ANY_GRANT
            && canSeeCollection(database, collection));
  }

  /// Returns whether the operation may disclose a collection that the client did not name: in a
  /// listing, or for a guessable id.
  boolean discloses(Operation operation, String database, String collection) {
    return canSeeCollection(database, collection)
        ? allows(operation, database, collection)
        : holds(explicit, operation, database, collection);
  }

  /// Returns whether the user is an administrator or `granted` has any one of the operation's
  /// privileges, each looked up at its own level: collection, database or cluster.
  private boolean holds(
      Set<Permission> granted, Operation operation, String database, String collection) {
    for (String privilege : operation.privileges()) {
      if (Privileges.isPerCollection(privilege)
          ? has(granted, privilege, database, collection)
          : has(granted, privilege, Privileges.isClusterWide(privilege) ? ANY : database, ANY)) {
        return true;
      }
    }
    return isAdmin();
  }

  private static boolean has(
      Set<Permission> granted, String privilege, String database, String object) {
    return granted.contains(new Permission(privilege, database, object))
        || granted.contains(new Permission(privilege, database, ANY))
        || granted.contains(new Permission(privilege, ANY, ANY))
        || granted.contains(new Permission(privilege, ANY, object));
  }

  boolean canSeeDatabase(String name) {
    return isAdmin() || visibleDatabases.contains(ANY) || visibleDatabases.contains(name);
  }

  boolean canSeeCollection(String database, String name) {
    return isAdmin() || has(visibleCollections, "", database, name);
  }
}
