package io.elanus.role.coord.catalog;

import io.elanus.base.id.CollectionId;
import io.elanus.base.id.DatabaseId;
import io.elanus.base.id.IndexId;

/// Keys of the catalog in the metadata store; every value is the JSON of its record.
///
/// | key | value |
/// | --- | --- |
/// | `catalog/database/<database id>` | DatabaseMeta |
/// | `catalog/collection/<collection id>` | CollectionMeta, partitions included |
/// | `catalog/start/<collection id>` | where each VChannel begins |
/// | `catalog/alias/<database id>/<alias>` | AliasMeta |
/// | `catalog/index/<collection id>/<index id>` | IndexMeta |
/// | `catalog/load/<collection id>` | LoadMeta |
/// | `catalog/snapshot/<collection id>/<snapshot id>` | SnapshotMeta |
/// | `catalog/user/<name>` | UserMeta |
/// | `catalog/role/<name>` | RoleMeta |
/// | `catalog/grant/<role>/<database>/<type>/<object>/<privilege>` | GrantMeta |
/// | `catalog/privilege-group/<name>` | PrivilegeGroupMeta |
/// | `catalog/replication` | ReplicateConfig |
/// | `catalog/resource-group/<name>` | ResourceGroupMeta |
/// | `catalog/file-resource/<name>` | FileResourceMeta |
///
/// Thread-safe: stateless.
final class CatalogKeys {
  static final String ROOT = "catalog/";
  static final String DATABASES = ROOT + "database/";
  static final String COLLECTIONS = ROOT + "collection/";
  static final String START_POSITIONS = ROOT + "start/";
  static final String ALIASES = ROOT + "alias/";
  static final String INDEXES = ROOT + "index/";
  static final String LOADS = ROOT + "load/";
  static final String SNAPSHOTS = ROOT + "snapshot/";
  static final String USERS = ROOT + "user/";
  static final String ROLES = ROOT + "role/";
  static final String GRANTS = ROOT + "grant/";
  static final String PRIVILEGE_GROUPS = ROOT + "privilege-group/";
  static final String REPLICATION = ROOT + "replication";
  static final String RESOURCE_GROUPS = ROOT + "resource-group/";
  static final String FILE_RESOURCES = ROOT + "file-resource/";

  private CatalogKeys() {}

  static String database(DatabaseId id) {
    return DATABASES + id.value();
  }

  static String collection(CollectionId id) {
    return COLLECTIONS + id.value();
  }

  static String startPositions(CollectionId id) {
    return START_POSITIONS + id.value();
  }

  /// Prefix of all aliases of a database.
  static String aliases(DatabaseId database) {
    return ALIASES + database.value() + "/";
  }

  static String alias(DatabaseId database, String alias) {
    return aliases(database) + alias;
  }

  /// Prefix of all indexes of a collection.
  static String indexes(CollectionId collection) {
    return INDEXES + collection.value() + "/";
  }

  static String index(CollectionId collection, IndexId id) {
    return indexes(collection) + id.value();
  }

  /// Prefix of all snapshots of a collection.
  static String snapshots(CollectionId collection) {
    return SNAPSHOTS + collection.value() + "/";
  }

  static String snapshot(CollectionId collection, long id) {
    return snapshots(collection) + id;
  }

  static String resourceGroup(String name) {
    return RESOURCE_GROUPS + name;
  }

  static String fileResource(String name) {
    return FILE_RESOURCES + name;
  }

  static String load(CollectionId id) {
    return LOADS + id.value();
  }
}
