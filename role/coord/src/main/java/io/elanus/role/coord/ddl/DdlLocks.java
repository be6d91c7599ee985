package io.elanus.role.coord.ddl;

import io.elanus.base.id.CollectionId;
import io.elanus.role.coord.catalog.Catalog;
import io.elanus.wire.message.LockPattern;
import io.elanus.wire.message.ResourceKey;
import io.elanus.wire.meta.CollectionMeta;
import java.util.List;
import java.util.stream.Stream;

/// The resource keys that a DDL operation locks. The keys can depend on the catalog, for example
/// when an alias names the collection, so [DdlRunner] resolves them again once they are held.
///
/// Thread-safe.
@FunctionalInterface
interface DdlLocks {
  /// Locks the cluster exclusively.
  DdlLocks CLUSTER = _ -> LockPattern.CLUSTER.of(/* database= */ "", /* collection= */ "");

  /// Locks all users, roles, grants and privilege groups.
  DdlLocks RBAC = _ -> LockPattern.ACCESS.of(/* database= */ "", /* collection= */ "");

  /// Returns the keys for the current state of `catalog`.
  List<ResourceKey> resolve(Catalog catalog);

  /// Returns the keys that lock `collection` under its current name.
  static List<ResourceKey> keysOf(CollectionMeta collection) {
    return LockPattern.COLLECTION.of(collection.owner().databaseName(), collection.name());
  }

  /// Locks a database exclusively.
  static DdlLocks database(String database) {
    return _ -> LockPattern.DATABASE.of(database, /* collection= */ "");
  }

  /// Locks the collection that `nameOrAlias` refers to, and its database in shared mode.
  static DdlLocks collection(String database, String nameOrAlias) {
    return catalog ->
        LockPattern.COLLECTION.of(database, catalog.resolveName(database, nameOrAlias));
  }

  /// Like [#collection], but does not resolve aliases. Used to create or drop the name itself.
  static DdlLocks collectionName(String database, String name) {
    return _ -> LockPattern.COLLECTION.of(database, name);
  }

  /// Locks the former name of a retained collection, and the name that it gets. An empty `database`
  /// or `name` stands for the former one.
  static DdlLocks retained(CollectionId id, String database, String name) {
    return catalog -> {
      CollectionMeta meta = catalog.storedCollection(id);
      String formerDatabase = meta == null ? "" : meta.owner().databaseName();
      String formerName = meta == null ? "" : meta.name();
      return collectionName(formerDatabase, formerName)
          .and(
              collectionName(
                  database.isEmpty() ? formerDatabase : database,
                  name.isEmpty() ? formerName : name))
          .resolve(catalog);
    };
  }

  /// Locks both databases of a rename exclusively, and RBAC because grants follow the collection.
  /// An empty `target` stands for `source`.
  static DdlLocks rename(String source, String target) {
    DdlLocks from = _ -> LockPattern.RENAME.of(source, /* collection= */ "");
    return target.isEmpty()
        ? from
        : from.and(_ -> LockPattern.RENAME.of(target, /* collection= */ ""));
  }

  /// Returns the union of these locks and `other`.
  default DdlLocks and(DdlLocks other) {
    return catalog ->
        Stream.concat(resolve(catalog).stream(), other.resolve(catalog).stream())
            .distinct()
            .toList();
  }
}
