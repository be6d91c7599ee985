package io.elanus.role.coord.catalog;

import io.elanus.base.bytes.Sha256;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.DatabaseId;
import io.elanus.base.id.IndexId;
import io.elanus.wire.meta.PrincipalTags;
import java.nio.charset.StandardCharsets;

/// The catalog's keys in the metadata store. Every value is a record encoded as JSON. Backups and
/// replicas get only the kinds of record that `CatalogImage` reads.
///
/// | key | value |
/// | --- | --- |
/// | `catalog/database/<database id>` | DatabaseMeta |
/// | `catalog/collection/<collection id>` | CollectionMeta, including partitions |
/// | `catalog/retained/<collection id>` | Catalog.Retention |
/// | `catalog/start/<collection id>` | Catalog.StartPositions |
/// | `catalog/partition-drop/<collection id>` | Catalog.PartitionDrop |
/// | `catalog/alias/<database id>/<alias>` | AliasMeta |
/// | `catalog/index/<collection id>/<index id>` | IndexMeta |
/// | `catalog/load/<collection id>` | LoadMeta |
/// | `catalog/snapshot/<collection id>/<snapshot id>` | SnapshotMeta |
/// | `catalog/principal/<collection id>/<SHA-256 of the name>` | PrincipalTags |
/// | `catalog/user/<name>` | UserMeta |
/// | `catalog/role/<name>` | RoleMeta |
/// | `catalog/grant/<role>/<database>/<type>/<object>/<privilege>` | GrantMeta |
/// | `catalog/privilege-group/<name>` | PrivilegeGroupMeta |
/// | `catalog/replication` | ReplicateConfig |
/// | `catalog/resource-group/<name>` | ResourceGroupMeta |
/// | `catalog/file-resource/<name>` | FileResourceMeta |
public final class CatalogKeys {
  static final String ROOT = "catalog/";
  public static final String DATABASES = ROOT + "database/";
  public static final String COLLECTIONS = ROOT + "collection/";
  static final String START_POSITIONS = ROOT + "start/";
  static final String RETAINED = ROOT + "retained/";
  static final String PARTITION_DROPS = ROOT + "partition-drop/";
  static final String ALIASES = ROOT + "alias/";
  static final String INDEXES = ROOT + "index/";
  static final String LOADS = ROOT + "load/";
  public static final String SNAPSHOTS = ROOT + "snapshot/";
  static final String PRINCIPALS = ROOT + "principal/";
  public static final String USERS = ROOT + "user/";
  public static final String ROLES = ROOT + "role/";
  static final String GRANTS = ROOT + "grant/";
  static final String PRIVILEGE_GROUPS = ROOT + "privilege-group/";
  public static final String REPLICATION_STATE = ROOT + "replication-state";
  static final String RESOURCE_GROUPS = ROOT + "resource-group/";
  public static final String FILE_RESOURCES = ROOT + "file-resource/";

  private CatalogKeys() {}

  static String database(DatabaseId id) {
    return DATABASES + id.value();
  }

  static String collection(CollectionId id) {
    return COLLECTIONS + id.value();
  }

  static String retained(CollectionId id) {
    return RETAINED + id.value();
  }

  static String partitionDrop(CollectionId id) {
    return PARTITION_DROPS + id.value();
  }

  static String startPositions(CollectionId id) {
    return START_POSITIONS + id.value();
  }

  /// Returns the key prefix of a database's aliases.
  static String aliases(DatabaseId database) {
    return ALIASES + database.value() + "/";
  }

  static String alias(DatabaseId database, String alias) {
    return aliases(database) + alias;
  }

  /// Returns the key prefix of a collection's indexes.
  static String indexes(CollectionId collection) {
    return INDEXES + collection.value() + "/";
  }

  static String index(CollectionId collection, IndexId id) {
    return indexes(collection) + id.value();
  }

  /// Returns the key prefix of a collection's snapshots.
  static String snapshots(CollectionId collection) {
    return SNAPSHOTS + collection.value() + "/";
  }

  static String snapshot(CollectionId collection, long id) {
    return snapshots(collection) + id;
  }

  /// Returns the key prefix of a collection's principals.
  static String principals(CollectionId collection) {
    return PRINCIPALS + collection.value() + "/";
  }

  /// The name is hashed, because it may be any text.
  static String principal(PrincipalTags tags) {
    return principals(tags.collectionId())
        + Sha256.hex(tags.principal().getBytes(StandardCharsets.UTF_8));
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
