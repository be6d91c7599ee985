package io.elanus.wire.access;

import io.elanus.wire.meta.PrivilegeGroupMeta;
import io.elanus.wire.meta.RbacMeta;
import io.elanus.wire.proto.common.ObjectPrivilege;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Deque;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/// Milvus's privileges and built-in privilege groups. Names are those that clients use: the
/// constants of [ObjectPrivilege] without the `Privilege` or `PrivilegeGroup` prefix.
public final class Privileges {
  /// The object type of privileges on collections.
  public static final String COLLECTION = "Collection";

  /// The object type of privileges on databases and on the cluster.
  public static final String GLOBAL = "Global";

  /// The object type of privileges on user accounts.
  public static final String USER = "User";

  public static final List<String> OBJECT_TYPES = List.of(COLLECTION, GLOBAL, USER);

  /// The privilege that includes all others within a database.
  public static final String ALL = "All";

  /// The only cluster-level privilege that applies within a database (see [#isClusterWide]).
  public static final String RENAME_COLLECTION = "RenameCollection";

  /// The privileges that the role `public` initially holds on every collection.
  public static final List<String> PUBLIC_DEFAULTS =
      List.of("DescribeCollection", "ListAliases", "IndexDetail");

  /// The scope of a privilege. A built-in group contains privileges of one level only.
  public enum Level {
    CLUSTER,
    DATABASE,
    COLLECTION
  }

  private static final String PREFIX = "Privilege";
  private static final String GROUP_PREFIX = "PrivilegeGroup";

  /// Privileges that newer clients use but the Milvus 2.6 protos lack.
  private static final List<String> ADDED_AFTER_2_6 =
      words(
          """
          CreateSnapshot DropSnapshot ListSnapshots DescribeSnapshot RestoreSnapshot
          PinSnapshotData UnpinSnapshotData ExportSnapshot RestoreExternalSnapshot
          AlterCollectionSchema SkipRLS ViewRLS ManageRLS\
          """);

  private static final Set<String> NAMES = names();

  private static final Set<String> COLLECTION_SCOPED =
      new TreeSet<>(
          words(
              """
              Load Release Compaction Insert Delete Upsert GetStatistics CreateIndex IndexDetail
              DropIndex Search Flush Query LoadBalance Import GetLoadingProgress GetLoadState
              CreatePartition DropPartition ShowPartitions HasPartition GetFlushState ReadOnly
              ReadWrite GetImportProgress ListImport AddCollectionField CreateSnapshot DropSnapshot
              ListSnapshots DescribeSnapshot RestoreSnapshot AlterCollectionSchema SkipRLS ViewRLS
              ManageRLS\
              """));
  private static final Set<String> USER_SCOPED = new TreeSet<>(words("UpdateUser SelectUser"));

  private static final List<String> COLLECTION_READS =
      words(
          """
          Query Search IndexDetail GetFlushState GetLoadState GetLoadingProgress HasPartition
          ShowPartitions DescribeCollection DescribeAlias GetStatistics ListAliases
          GetImportProgress ListImport ListSnapshots DescribeSnapshot\
          """);
  private static final List<String> COLLECTION_WRITES =
      extend(
          COLLECTION_READS,
          """
          Load Release Insert Delete Upsert Import Flush Compaction LoadBalance CreateIndex
          DropIndex CreatePartition DropPartition AddCollectionField AlterCollectionSchema
          CreateSnapshot DropSnapshot\
          """);
  private static final List<String> COLLECTION_ADMIN =
      extend(COLLECTION_WRITES, "CreateAlias DropAlias RestoreSnapshot SkipRLS ViewRLS ManageRLS");

  private static final List<String> DATABASE_READS = words("ShowCollections DescribeDatabase");
  private static final List<String> DATABASE_WRITES = extend(DATABASE_READS, "AlterDatabase");
  private static final List<String> DATABASE_ADMIN =
      extend(DATABASE_WRITES, "CreateCollection DropCollection");

  private static final List<String> CLUSTER_READS =
      words(
          """
          ListDatabases SelectOwnership SelectUser DescribeResourceGroup ListResourceGroups
          ListPrivilegeGroups GetReplicateConfiguration ListFileResources\
          """);
  private static final List<String> CLUSTER_WRITES =
      extend(
          CLUSTER_READS,
          """
          FlushAll TransferNode TransferReplica UpdateResourceGroups AddFileResource
          RemoveFileResource PinSnapshotData UnpinSnapshotData\
          """);
  private static final List<String> CLUSTER_ADMIN =
      extend(
          CLUSTER_WRITES,
          """
          BackupRBAC RestoreRBAC CreateDatabase DropDatabase CreateOwnership DropOwnership
          ManageOwnership CreateResourceGroup DropResourceGroup UpdateUser RenameCollection
          CreatePrivilegeGroup DropPrivilegeGroup OperatePrivilegeGroup
          UpdateReplicateConfiguration ExportSnapshot RestoreExternalSnapshot\
          """);

  /// The default members of the built-in groups, in Milvus's order. Settings can override them.
  public static final List<PrivilegeGroupMeta> BUILT_IN =
      List.of(
          new PrivilegeGroupMeta("ClusterReadOnly", CLUSTER_READS),
          new PrivilegeGroupMeta("ClusterReadWrite", CLUSTER_WRITES),
          new PrivilegeGroupMeta("ClusterAdmin", CLUSTER_ADMIN),
          new PrivilegeGroupMeta("DatabaseReadOnly", DATABASE_READS),
          new PrivilegeGroupMeta("DatabaseReadWrite", DATABASE_WRITES),
          new PrivilegeGroupMeta("DatabaseAdmin", DATABASE_ADMIN),
          new PrivilegeGroupMeta("CollectionReadOnly", COLLECTION_READS),
          new PrivilegeGroupMeta("CollectionReadWrite", COLLECTION_WRITES),
          new PrivilegeGroupMeta("CollectionAdmin", COLLECTION_ADMIN));

  private static final List<String> LEGACY_READS =
      words(
          """
          Query Search IndexDetail GetFlushState GetLoadState GetLoadingProgress HasPartition
          ShowPartitions ShowCollections ListAliases ListDatabases DescribeCollection
          DescribeDatabase DescribeAlias GetStatistics\
          """);
  private static final List<String> LEGACY_WRITES =
      extend(
          LEGACY_READS,
          """
          CreateIndex DropIndex CreatePartition DropPartition Load Release Insert Delete Upsert
          Import Flush Compaction LoadBalance RenameCollection CreateAlias DropAlias\
          """);
  private static final List<String> LEGACY_ADMIN =
      extend(
          LEGACY_WRITES,
          """
          CreateCollection DropCollection CreateOwnership DropOwnership SelectOwnership
          ManageOwnership SelectUser UpdateUser BackupRBAC RestoreRBAC CreateResourceGroup
          UpdateResourceGroups DropResourceGroup DescribeResourceGroup ListResourceGroups
          TransferReplica TransferNode CreateDatabase DropDatabase AlterDatabase
          UpdateReplicateConfiguration\
          """);

  private Privileges() {}

  private static List<String> words(String text) {
    return List.of(text.split("\\s+"));
  }

  private static List<String> extend(List<String> base, String text) {
    List<String> all = new ArrayList<>(base);
    all.addAll(words(text));
    return List.copyOf(all);
  }

  private static Set<String> names() {
    Set<String> names = new TreeSet<>(ADDED_AFTER_2_6);
    for (ObjectPrivilege privilege : ObjectPrivilege.values()) {
      if (privilege != ObjectPrivilege.UNRECOGNIZED) {
        names.add(name(privilege));
      }
    }
    return Collections.unmodifiableSet(names);
  }

  static String name(ObjectPrivilege privilege) {
    String name = privilege.name();
    return name.substring((name.startsWith(GROUP_PREFIX) ? GROUP_PREFIX : PREFIX).length());
  }

  /// Returns the names of all privileges and built-in groups.
  public static Set<String> known() {
    return NAMES;
  }

  /// Returns whether `name` is a privilege or a built-in group.
  public static boolean isKnown(String name) {
    return NAMES.contains(name);
  }

  /// Returns the object type that a privilege applies to; `Global` for an unknown name.
  public static String typeOf(String privilege) {
    return COLLECTION_SCOPED.contains(privilege)
        ? COLLECTION
        : USER_SCOPED.contains(privilege) ? USER : GLOBAL;
  }

  /// Returns the level of a privilege, or null if no built-in group contains it.
  public static @Nullable Level levelOf(String privilege) {
    if (CLUSTER_ADMIN.contains(privilege)) {
      return Level.CLUSTER;
    }
    if (DATABASE_ADMIN.contains(privilege)) {
      return Level.DATABASE;
    }
    return COLLECTION_ADMIN.contains(privilege) ? Level.COLLECTION : null;
  }

  /// Returns whether a privilege is independent of any database. `RenameCollection` is not, despite
  /// its level: it applies in the collection's database.
  public static boolean isClusterWide(String privilege) {
    return levelOf(privilege) == Level.CLUSTER && !privilege.equals(RENAME_COLLECTION);
  }

  /// Returns whether a grant of the privilege on one collection applies to just that collection.
  /// Other privileges apply to a whole database or to the cluster.
  public static boolean isPerCollection(String privilege) {
    return COLLECTION_SCOPED.contains(privilege)
        || COLLECTION_ADMIN.contains(privilege)
        || privilege.equals(RENAME_COLLECTION);
  }

  /// Returns whether a privilege allows changing a database or the set of its collections.
  public static boolean changesDatabase(String privilege) {
    return levelOf(privilege) == Level.DATABASE && !DATABASE_READS.contains(privilege);
  }

  /// Returns the privileges in a group and in the groups that it contains, or none if `name` is not
  /// a group.
  public static Set<String> membersOf(String name, RbacMeta rbac) {
    Set<String> members = new TreeSet<>();
    Set<String> visited = new TreeSet<>();
    Deque<String> pending = new ArrayDeque<>(List.of(name));
    while (!pending.isEmpty()) {
      String next = pending.pop();
      PrivilegeGroupMeta group = rbac.group(next);
      List<String> children = group != null ? group.privileges() : legacyGroup(next);
      if (children != null && visited.add(next)) {
        pending.addAll(children);
      } else if (children == null && !next.equals(name)) {
        members.add(next);
      }
    }
    return members;
  }

  /// Returns the privileges that are granted implicitly with `privilege`.
  public static List<String> impliedBy(String privilege) {
    return switch (privilege) {
      case "Load" -> List.of("GetLoadState", "GetLoadingProgress");
      case "Flush" -> List.of("GetFlushState");
      default -> List.of();
    };
  }

  /// Returns the members of the v1 group `ReadOnly`, `ReadWrite` or `Admin`, which mix levels.
  /// Returns null for any other name.
  public static @Nullable List<String> legacyGroup(String name) {
    return switch (name) {
      case "ReadOnly" -> LEGACY_READS;
      case "ReadWrite" -> LEGACY_WRITES;
      case "Admin" -> LEGACY_ADMIN;
      default -> null;
    };
  }
}
