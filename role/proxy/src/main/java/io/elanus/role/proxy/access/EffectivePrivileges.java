package io.elanus.role.proxy.access;

import io.elanus.wire.access.Operation;
import io.elanus.wire.access.Privileges;
import io.elanus.wire.meta.AccessMeta;
import io.elanus.wire.meta.DatabaseMeta;
import io.elanus.wire.meta.GrantMeta;
import io.elanus.wire.meta.PrivilegeGroupMeta;
import io.elanus.wire.meta.RoleMeta;
import io.elanus.wire.meta.UserMeta;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;

/// What one user may do and see: the grants of all roles, with groups and wildcards written out, so
/// that a check is a few look-ups.
///
/// Immutable.
final class EffectivePrivileges {
  private static final String ANY = GrantMeta.ANY;

  /// Of who passes every check.
  static final EffectivePrivileges ALL = new EffectivePrivileges(Set.of(RoleMeta.ADMIN));

  static final EffectivePrivileges NONE = new EffectivePrivileges(Set.of());

  private record Right(String privilege, String database, String object) {}

  private final Set<String> roles;
  private final Set<Right> rights = new HashSet<>();

  /// Without the default grants of `public`, which do not let anybody discover collections.
  private final Set<Right> explicit = new HashSet<>();

  private final Set<String> heldAnywhere = new HashSet<>();
  private final Set<String> databases = new HashSet<>();
  private final Set<Right> seen = new HashSet<>();

  private EffectivePrivileges(Set<String> roles) {
    this.roles = roles;
  }

  static EffectivePrivileges of(UserMeta user, AccessMeta access) {
    Set<String> roles = new TreeSet<>(user.roles());
    roles.add(RoleMeta.PUBLIC);
    EffectivePrivileges rights = new EffectivePrivileges(roles);
    List<GrantMeta> defaults = new ArrayList<>();
    for (String role : roles) {
      for (GrantMeta grant : access.grantsOf(role)) {
        if (isPublicDefault(grant)) {
          defaults.add(grant);
        } else {
          rights.add(grant, access);
        }
        if (!role.equals(RoleMeta.PUBLIC)) {
          rights.see(grant, access);
        }
      }
    }
    rights.explicit.addAll(rights.rights);
    defaults.forEach(grant -> rights.add(grant, access));
    rights.rights.forEach(right -> rights.heldAnywhere.add(right.privilege()));
    return rights;
  }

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

  /// A cluster-wide privilege counts everywhere when it was granted by its own name: whoever has
  /// everything in one database is no administrator of the cluster. The default database is the
  /// exception: a grant that names none lies there, and clients mean the whole server by it.
  private void add(GrantMeta grant, AccessMeta access) {
    String name = grant.privilege();
    GrantMeta.Scope on = grant.scope();
    if (name.equals(Privileges.ALL)) {
      boolean isWhole = on.database().equals(DatabaseMeta.DEFAULT_NAME) && on.object().equals(ANY);
      for (String each : Privileges.known()) {
        boolean isEverywhere = isWhole && Privileges.isClusterWide(each);
        rights.add(new Right(each, isEverywhere ? ANY : on.database(), on.object()));
      }
    } else if (name.equals(ANY)) {
      // Users are in no database.
      String database = on.objectType().equals(Privileges.USER) ? ANY : on.database();
      for (String each : Privileges.known()) {
        if (Privileges.typeOf(each).equals(on.objectType())) {
          rights.add(new Right(each, database, on.object()));
        }
      }
    } else if (access.group(name) == null && Privileges.oldGroup(name) == null) {
      rights.add(
          new Right(name, Privileges.isClusterWide(name) ? ANY : on.database(), on.object()));
    } else {
      addMember(name, on, access, new TreeSet<>());
    }
  }

  /// `groups` are those that this one is a member of: groups may contain each other. What a group
  /// on a collection holds for databases counts in the collection's.
  private void addMember(String name, GrantMeta.Scope on, AccessMeta access, Set<String> groups) {
    PrivilegeGroupMeta group = access.group(name);
    List<String> old = Privileges.oldGroup(name);
    if (group != null) {
      if (groups.add(name)) {
        group.privileges().forEach(member -> addMember(member, on, access, groups));
      }
    } else if (old != null) {
      old.forEach(member -> addMember(member, on, access, groups));
    } else {
      boolean isGlobal =
          Privileges.typeOf(name).equals(Privileges.GLOBAL) && !Privileges.isPerCollection(name);
      rights.add(new Right(name, on.database(), isGlobal ? ANY : on.object()));
    }
  }

  /// A collection is seen by who has a grant on it, or one for everything in its database.
  private void see(GrantMeta grant, AccessMeta access) {
    GrantMeta.Scope on = grant.scope();
    String privilege = grant.privilege();
    databases.add(on.database());
    if (privilege.equals(Privileges.ALL)) {
      seen.add(new Right("", on.database(), ANY));
    } else if (on.objectType().equals(Privileges.COLLECTION)
        || access.groups().containsKey(privilege)
        || (access.group(privilege) != null && privilege.startsWith(Privileges.COLLECTION))) {
      seen.add(new Right("", on.database(), on.object()));
    }
  }

  boolean permit(String privilege, String database, String object) {
    // The database of a cluster-wide call is only where its client happens to be connected.
    return isAdmin()
        || has(rights, privilege, Privileges.isClusterWide(privilege) ? ANY : database, object);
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
    return holds(rights, operation, database, collection)
        || (operation.policy() == Operation.Policy.ANY_GRANT
            && seesCollection(database, collection));
  }

  /// Returns whether the operation may disclose a collection that the client did not name: in a
  /// listing, or for a guessable id.
  boolean discloses(Operation operation, String database, String collection) {
    return seesCollection(database, collection)
        ? allows(operation, database, collection)
        : holds(explicit, operation, database, collection);
  }

  private boolean holds(Set<Right> in, Operation operation, String database, String collection) {
    for (String privilege : operation.privileges()) {
      if (Privileges.isPerCollection(privilege)
          ? has(in, privilege, database, collection)
          : has(in, privilege, Privileges.isClusterWide(privilege) ? ANY : database, ANY)) {
        return true;
      }
    }
    return isAdmin();
  }

  private static boolean has(Set<Right> in, String privilege, String database, String object) {
    return in.contains(new Right(privilege, database, object))
        || in.contains(new Right(privilege, database, ANY))
        || in.contains(new Right(privilege, ANY, ANY))
        || in.contains(new Right(privilege, ANY, object));
  }

  boolean seesDatabase(String name) {
    return isAdmin() || databases.contains(ANY) || databases.contains(name);
  }

  boolean seesCollection(String database, String name) {
    return isAdmin() || has(seen, "", database, name);
  }
}
