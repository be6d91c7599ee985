package io.elanus.role.coord.catalog;

import io.elanus.engine.storage.meta.Txn;
import io.elanus.wire.access.Privileges;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.message.ChangeSet;
import io.elanus.wire.message.Message.AlterAccess;
import io.elanus.wire.meta.AccessMeta;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.GrantMeta;
import io.elanus.wire.meta.PrivilegeGroupMeta;
import io.elanus.wire.meta.RoleMeta;
import io.elanus.wire.meta.UserMeta;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.stream.Stream;

/// The catalog's part about access: users, roles, grants and privilege groups.
///
/// Thread-safe: readers get an immutable snapshot; writers are on the broadcaster's loop.
public final class RbacCatalog {
  /// One kind of thing: its keys, its type, and how each is called.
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

    /// A backup may name a thing twice, a transaction may not.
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

  /// Keys of the grants that only the settings change, so no collection takes them along.
  private Set<String> builtInGrantKeys = Set.of();

  private volatile AccessMeta current = AccessMeta.NONE;

  /// Takes a stored value in, if it is about access.
  boolean loadEntry(String key, byte[] value) {
    return users.loadEntry(key, value)
        || roles.loadEntry(key, value)
        || grants.loadEntry(key, value)
        || groups.loadEntry(key, value);
  }

  /// Once all that is stored has been entered: answers what has to be stored too.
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
        new AccessMeta(users.entries, roles.entries, grants.entries, groups.entries, builtInGroups);
  }

  public AccessMeta current() {
    return current;
  }

  /// What becomes of the grants on a collection that gets another name; nothing for any other
  /// change.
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

  /// Grants on a collection end with it: a later one of its name is another.
  AlterAccess revokeGrants(CollectionMeta collection) {
    return AlterAccess.ofGrants(new ChangeSet<>(List.of(), keys(grantsOn(collection))));
  }

  /// Grants in a database end with it too.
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

  /// A user may have the collection's name.
  private List<GrantMeta> grantsOn(CollectionMeta collection) {
    return grantsIn(collection.owner().databaseName())
        .filter(grant ->
            !grant.scope().objectType().equals(Privileges.USER)
                && grant.scope().object().equals(collection.name()))
        .toList();
  }
}
