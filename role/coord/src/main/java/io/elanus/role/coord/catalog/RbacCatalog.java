package io.elanus.role.coord.catalog;

import io.elanus.base.error.DbException;
import io.elanus.engine.storage.meta.Txn;
import io.elanus.wire.access.Privileges;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.message.ChangeSet;
import io.elanus.wire.message.Message.AlterAccess;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.GrantMeta;
import io.elanus.wire.meta.PrivilegeGroupMeta;
import io.elanus.wire.meta.RbacMeta;
import io.elanus.wire.meta.RoleMeta;
import io.elanus.wire.meta.UserMeta;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.stream.Stream;

/// The users, roles, grants and privilege groups of the [Catalog].
///
/// Thread-safe: readers get an immutable snapshot; writes are confined to the broadcaster's event
/// loop.
public final class RbacCatalog {
  /// The entities of one type, each stored under `prefix` plus its name.
  private record Table<T>(
      String prefix, Class<T> type, Function<T, String> name, TreeMap<String, T> entries) {
    Table(String prefix, Class<T> type, Function<T, String> name) {
      this(prefix, type, name, new TreeMap<>());
    }

    boolean loadEntry(String key, byte[] value) {
      if (!key.startsWith(prefix)) {
        return false;
      }
      T entry = WireJson.read(value, type);
      entries.put(name.apply(entry), entry);
      return true;
    }

    /// Deduplicates puts: a backup may list an entity twice, but a transaction must not repeat a
    /// key.
    void write(ChangeSet<T> change, Txn.Builder txn) {
      TreeMap<String, T> put = new TreeMap<>();
      change.put().forEach(entry -> put.put(name.apply(entry), entry));
      put.forEach((key, entry) -> txn.put(prefix + key, WireJson.write(entry)));
      change.dropped().forEach(entry -> txn.delete(prefix + entry));
    }

    void apply(ChangeSet<T> change) {
      change.put().forEach(entry -> entries.put(name.apply(entry), entry));
      change.dropped().forEach(entries::remove);
    }
  }

  private final Table<UserMeta> users =
      new Table<>(CatalogKeys.USERS, UserMeta.class, UserMeta::name);
  private final Table<RoleMeta> roles =
      new Table<>(CatalogKeys.ROLES, RoleMeta.class, RoleMeta::name);
  private final Table<GrantMeta> grants =
      new Table<>(CatalogKeys.GRANTS, GrantMeta.class, GrantMeta::key);
  private final Table<PrivilegeGroupMeta> groups =
      new Table<>(CatalogKeys.PRIVILEGE_GROUPS, PrivilegeGroupMeta.class, PrivilegeGroupMeta::name);
  private List<PrivilegeGroupMeta> builtInGroups = List.of();

  /// Grants defined by the settings. Renames and drops leave them unchanged.
  private Set<String> builtInGrantKeys = Set.of();

  private volatile RbacMeta current = RbacMeta.NONE;

  /// Loads a stored entry. Returns false if `key` is not an RBAC key.
  boolean loadEntry(String key, byte[] value) {
    return users.loadEntry(key, value)
        || roles.loadEntry(key, value)
        || grants.loadEntry(key, value)
        || groups.loadEntry(key, value);
  }

  /// Publishes the loaded entries and returns the defaults that still have to be persisted.
  AlterAccess finishLoading(RbacDefaults defaults) {
    builtInGroups = defaults.groups();
    builtInGrantKeys = Set.copyOf(keys(defaults.builtInRolesChange().grants().put()));
    publish();
    return defaults.missingDefaults(current);
  }

  void write(AlterAccess change, Txn.Builder txn) {
    users.write(new ChangeSet<>(change.users(), change.droppedUsers()), txn);
    roles.write(change.roles(), txn);
    grants.write(change.grants(), txn);
    groups.write(change.groups(), txn);
  }

  void apply(AlterAccess change) {
    users.apply(new ChangeSet<>(change.users(), change.droppedUsers()));
    roles.apply(change.roles());
    grants.apply(change.grants());
    groups.apply(change.groups());
    publish();
  }

  private void publish() {
    current =
        new RbacMeta(users.entries, roles.entries, grants.entries, groups.entries, builtInGroups);
  }

  /// Returns an immutable snapshot of all RBAC metadata.
  public RbacMeta current() {
    return current;
  }

  /// Returns the change that moves a renamed collection's grants; empty if it was not renamed.
  AlterAccess moveGrants(CollectionMeta before, CollectionMeta after) {
    if (before.name().equals(after.name()) && before.owner().equals(after.owner())) {
      return AlterAccess.NONE;
    }
    List<GrantMeta> moved = new ArrayList<>();
    for (GrantMeta grant : grantsOn(before)) {
      GrantMeta.Scope scope =
          new GrantMeta.Scope(
              after.owner().databaseName(), grant.scope().objectType(), after.name());
      moved.add(new GrantMeta(grant.role(), scope, grant.privilege(), grant.grantor()));
    }
    return AlterAccess.ofGrants(new ChangeSet<>(moved, keys(grantsOn(before))));
  }

  /// Throws PARAMETER_INVALID if a grant on a collection allows changing its database. It would
  /// allow the same in the database to which it moves with the collection.
  public void checkGrantsCanMove(CollectionMeta collection) {
    for (GrantMeta grant : grantsOn(collection)) {
      if (Privileges.membersOf(grant.privilege(), current).stream()
          .anyMatch(Privileges::changesDatabase)) {
        throw DbException.invalid(
            "role %s has %s on %s, which includes privileges on its database; revoke it before moving the collection to another one"
                .formatted(grant.role(), grant.privilege(), collection.qualifiedName()));
      }
    }
  }

  /// Returns the change that revokes a dropped collection's grants, so that a later collection with
  /// the same name does not inherit them.
  AlterAccess revokeGrants(CollectionMeta collection) {
    return AlterAccess.ofGrants(new ChangeSet<>(List.of(), keys(grantsOn(collection))));
  }

  /// Returns the change that revokes the grants in a dropped database.
  AlterAccess revokeGrants(String database) {
    return AlterAccess.ofGrants(new ChangeSet<>(List.of(), keys(grantsIn(database).toList())));
  }

  private static List<String> keys(List<GrantMeta> grants) {
    return grants.stream().map(GrantMeta::key).toList();
  }

  private Stream<GrantMeta> grantsIn(String database) {
    return grants.entries.values().stream()
        .filter(grant ->
            grant.scope().database().equals(database) && !builtInGrantKeys.contains(grant.key()));
  }

  /// Excludes grants on a user who has the same name as the collection.
  private List<GrantMeta> grantsOn(CollectionMeta collection) {
    return grantsIn(collection.owner().databaseName())
        .filter(grant ->
            !grant.scope().objectType().equals(Privileges.USER)
                && grant.scope().object().equals(collection.name()))
        .toList();
  }
}
