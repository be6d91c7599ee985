package io.elanus.wire.access;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// The table of client operations: the name, required privileges and rate class of each. gRPC
/// methods, REST routes, metrics and quotas refer to an entry instead of repeating these facts.
///
/// Where a Milvus request message declares a privilege in its `privilege_ext_obj` option, the entry
/// includes it, which `OperationTest` verifies. A gRPC method without an entry maps to [#UNKNOWN].
public enum Operation {
  // Reads and writes.
  DELETE("Delete", "Delete", RateClass.DML_DELETE),
  HYBRID_SEARCH("HybridSearch", "Search", RateClass.DQL_SEARCH),
  INSERT("Insert", "Insert", RateClass.DML_INSERT),
  QUERY("Query", "Query", RateClass.DQL_QUERY),
  RUN_ANALYZER("RunAnalyzer", Policy.ANY_GRANT, "Search"),
  SEARCH("Search", "Search", RateClass.DQL_SEARCH),
  UPSERT("Upsert", "Upsert", RateClass.DML_INSERT),

  // Databases.
  ALTER_DATABASE("AlterDatabase", "AlterDatabase", RateClass.DDL_DATABASE),
  CREATE_DATABASE("CreateDatabase", "CreateDatabase", RateClass.DDL_DATABASE),
  DESCRIBE_DATABASE("DescribeDatabase", Policy.AUTHENTICATED, "DescribeDatabase"),
  DROP_DATABASE("DropDatabase", "DropDatabase", RateClass.DDL_DATABASE),
  LIST_DATABASES("ListDatabases", Policy.AUTHENTICATED),

  // Collections, partitions and aliases.
  ADD_COLLECTION_FIELD("AddCollectionField", "AddCollectionField"),
  ADD_COLLECTION_FUNCTION("AddCollectionFunction", "CreateCollection"),
  ADD_COLLECTION_STRUCT_FIELD("AddCollectionStructField", "AddCollectionField"),
  ALTER_ALIAS("AlterAlias", "CreateAlias"),
  ALTER_COLLECTION("AlterCollection", "CreateCollection"),
  ALTER_COLLECTION_FIELD("AlterCollectionField", "CreateCollection"),
  ALTER_COLLECTION_FUNCTION("AlterCollectionFunction", "CreateCollection"),
  ALTER_COLLECTION_SCHEMA("AlterCollectionSchema", "AlterCollectionSchema"),
  BATCH_DESCRIBE_COLLECTION("BatchDescribeCollection", "DescribeCollection"),
  CREATE_ALIAS("CreateAlias", "CreateAlias"),
  CREATE_COLLECTION("CreateCollection", "CreateCollection", RateClass.DDL_COLLECTION),
  CREATE_PARTITION("CreatePartition", "CreatePartition", RateClass.DDL_PARTITION),
  DESCRIBE_ALIAS("DescribeAlias", "DescribeAlias"),
  DESCRIBE_COLLECTION("DescribeCollection", "DescribeCollection"),
  DROP_ALIAS("DropAlias", "DropAlias"),
  DROP_COLLECTION("DropCollection", "DropCollection", RateClass.DDL_COLLECTION),
  DROP_COLLECTION_FUNCTION("DropCollectionFunction", "CreateCollection"),
  DROP_PARTITION("DropPartition", "DropPartition", RateClass.DDL_PARTITION),
  GET_COLLECTION_STATISTICS("GetCollectionStatistics", "GetStatistics"),
  GET_LOAD_STATE("GetLoadState", "GetLoadState"),
  GET_LOADING_PROGRESS("GetLoadingProgress", "GetLoadState"),
  GET_PARTITION_STATISTICS("GetPartitionStatistics", "GetStatistics"),
  HAS_COLLECTION(
      "HasCollection",
      Policy.ANY_GRANT,
      "DescribeCollection",
      "CreateCollection",
      "DropCollection"),
  HAS_PARTITION("HasPartition", "HasPartition"),
  LIST_ALIASES("ListAliases", "ListAliases"),
  LOAD_COLLECTION("LoadCollection", "Load", RateClass.DDL_COLLECTION),
  LOAD_PARTITIONS("LoadPartitions", "Load", RateClass.DDL_PARTITION),
  RELEASE_COLLECTION("ReleaseCollection", "Release", RateClass.DDL_COLLECTION),
  RELEASE_PARTITIONS("ReleasePartitions", "Release", RateClass.DDL_PARTITION),
  RENAME_COLLECTION("RenameCollection", "RenameCollection"),
  SHOW_COLLECTIONS("ShowCollections", Policy.ANY_GRANT),
  SHOW_PARTITIONS("ShowPartitions", "ShowPartitions"),
  TRUNCATE_COLLECTION("TruncateCollection", "DropCollection"),

  // Indexes.
  ALTER_INDEX("AlterIndex", "CreateIndex"),
  CREATE_INDEX("CreateIndex", "CreateIndex", RateClass.DDL_INDEX),
  DESCRIBE_INDEX("DescribeIndex", "IndexDetail"),
  DESCRIBE_SEGMENT_INDEX_DATA("DescribeSegmentIndexData", Policy.AUTHENTICATED),
  DROP_INDEX("DropIndex", "DropIndex", RateClass.DDL_INDEX),
  GET_INDEX_BUILD_PROGRESS("GetIndexBuildProgress", "IndexDetail"),
  GET_INDEX_STATE("GetIndexState", "IndexDetail"),
  GET_INDEX_STATISTICS("GetIndexStatistics", "IndexDetail"),
  LIST_INDEXED_SEGMENT("ListIndexedSegment", Policy.AUTHENTICATED),

  // Segments, flush and compaction.
  FLUSH("Flush", "Flush", RateClass.DDL_FLUSH),
  FLUSH_ALL("FlushAll", "FlushAll"),
  GET_COMPACTION_STATE("GetCompactionState", Policy.ANY_GRANT, "Compaction"),
  GET_COMPACTION_STATE_WITH_PLANS("GetCompactionStateWithPlans", Policy.ANY_GRANT, "Compaction"),
  GET_FLUSH_ALL_STATE("GetFlushAllState", "FlushAll"),
  GET_FLUSH_STATE("GetFlushState", "GetFlushState"),
  GET_PERSISTENT_SEGMENT_INFO("GetPersistentSegmentInfo", Policy.ANY_GRANT, "GetStatistics"),
  GET_QUERY_SEGMENT_INFO("GetQuerySegmentInfo", Policy.ANY_GRANT, "GetStatistics"),
  MANUAL_COMPACTION("ManualCompaction", "Compaction", RateClass.DDL_COMPACTION),

  // Imports and snapshots.
  CREATE_SNAPSHOT("CreateSnapshot", "CreateSnapshot"),
  DESCRIBE_SNAPSHOT("DescribeSnapshot", "DescribeSnapshot"),
  DROP_SNAPSHOT("DropSnapshot", "DropSnapshot"),
  /// Commits or aborts an import job. It has no gRPC method.
  END_IMPORT("EndImport", "Import"),
  EXPORT_SNAPSHOT("ExportSnapshot", "ExportSnapshot"),
  GET_IMPORT_STATE("GetImportState", "GetImportProgress", "Import"),
  GET_RESTORE_SNAPSHOT_STATE(
      "GetRestoreSnapshotState", Policy.ANY_GRANT, "RestoreSnapshot", "CreateCollection"),
  IMPORT("Import", "Import", RateClass.DML_IMPORT),
  LIST_IMPORT_TASKS("ListImportTasks", Policy.AUTHENTICATED, "ListImport", "Import"),
  /// The REST counterpart of [#LIST_IMPORT_TASKS].
  LIST_IMPORTS("ListImports", "ListImport", "Import"),
  LIST_RESTORE_SNAPSHOT_JOBS("ListRestoreSnapshotJobs", "RestoreSnapshot"),
  LIST_SNAPSHOTS("ListSnapshots", "ListSnapshots"),
  PIN_SNAPSHOT_DATA("PinSnapshotData", "PinSnapshotData"),
  RESTORE_EXTERNAL_SNAPSHOT("RestoreExternalSnapshot", "RestoreExternalSnapshot"),
  RESTORE_SNAPSHOT("RestoreSnapshot", "RestoreSnapshot"),
  UNPIN_SNAPSHOT_DATA("UnpinSnapshotData", "UnpinSnapshotData"),

  // Users and RBAC.
  ADD_USER_TAGS("AddUserTags", "UpdateUser"),
  ALTER_ROLE("AlterRole", "CreateOwnership"),
  BACKUP_RBAC("BackupRBAC", "BackupRBAC"),
  CREATE_CREDENTIAL("CreateCredential", "CreateOwnership"),
  CREATE_PRIVILEGE_GROUP("CreatePrivilegeGroup", "CreatePrivilegeGroup"),
  CREATE_ROLE("CreateRole", "CreateOwnership"),
  DELETE_CREDENTIAL("DeleteCredential", "DropOwnership"),
  DELETE_USER_TAGS("DeleteUserTags", "UpdateUser"),
  DROP_PRIVILEGE_GROUP("DropPrivilegeGroup", "DropPrivilegeGroup"),
  DROP_ROLE("DropRole", "DropOwnership"),
  GET_USER_TAGS("GetUserTags", "SelectUser"),
  LIST_CRED_USERS("ListCredUsers", "SelectOwnership"),
  LIST_PRIVILEGE_GROUPS("ListPrivilegeGroups", "ListPrivilegeGroups"),
  LIST_USERS_WITH_TAG("ListUsersWithTag", "SelectUser"),
  OPERATE_PRIVILEGE("OperatePrivilege", "ManageOwnership"),
  OPERATE_PRIVILEGE_GROUP("OperatePrivilegeGroup", "OperatePrivilegeGroup"),
  OPERATE_PRIVILEGE_V2("OperatePrivilegeV2", "ManageOwnership"),
  OPERATE_USER_ROLE("OperateUserRole", "ManageOwnership"),
  RESTORE_RBAC("RestoreRBAC", "RestoreRBAC"),
  SELECT_GRANT("SelectGrant", Policy.AUTHENTICATED, "SelectOwnership"),
  SELECT_ROLE("SelectRole", "SelectOwnership"),
  SELECT_USER("SelectUser", Policy.AUTHENTICATED, "SelectUser"),
  UPDATE_CREDENTIAL("UpdateCredential", Policy.AUTHENTICATED, "UpdateUser"),

  // Row policies.
  CREATE_ROW_POLICY("CreateRowPolicy", "ManageRLS"),
  DELETE_RLS_PRINCIPAL_TAGS("DeleteRLSPrincipalTags", "ManageRLS"),
  DROP_ROW_POLICY("DropRowPolicy", "ManageRLS"),
  GET_RLS_PRINCIPAL_TAGS("GetRLSPrincipalTags", "ViewRLS"),
  LIST_RLS_PRINCIPALS("ListRLSPrincipals", "ViewRLS"),
  LIST_ROW_POLICIES("ListRowPolicies", "ViewRLS"),
  SET_RLS_PRINCIPAL_TAGS("SetRLSPrincipalTags", "ManageRLS"),
  /// The part of another operation that bypasses the policies. It has no gRPC method.
  SKIP_RLS("SkipRLS", "SkipRLS"),
  UPDATE_ROW_POLICY("UpdateRowPolicy", "ManageRLS"),

  // Cluster administration and diagnostics.
  ADD_FILE_RESOURCE("AddFileResource", "AddFileResource"),
  ALLOC_TIMESTAMP("AllocTimestamp", Policy.AUTHENTICATED),
  CALC_DISTANCE("CalcDistance", Policy.AUTHENTICATED),
  CANCEL_REQUEST("CancelRequest", Policy.AUTHENTICATED),
  CHECK_HEALTH("CheckHealth", Policy.AUTHENTICATED),
  CONNECT("Connect", Policy.AUTHENTICATED),
  CREATE_RESOURCE_GROUP("CreateResourceGroup", "CreateResourceGroup"),
  CREATE_REPLICATE_STREAM("CreateReplicateStream"),
  DESCRIBE_RESOURCE_GROUP("DescribeResourceGroup", "DescribeResourceGroup"),
  DROP_RESOURCE_GROUP("DropResourceGroup", "DropResourceGroup"),
  DUMMY("Dummy", Policy.AUTHENTICATED, "Query"),
  DUMP_MESSAGES("DumpMessages"),
  GET_COMPONENT_STATES("GetComponentStates", Policy.AUTHENTICATED),
  GET_METRICS("GetMetrics", "DescribeResourceGroup"),
  GET_QUOTA_METRICS("GetQuotaMetrics", Policy.ANY_GRANT, "GetStatistics"),
  GET_REPLICAS("GetReplicas", Policy.ANY_GRANT, "GetLoadState"),
  GET_REPLICATE_CONFIGURATION("GetReplicateConfiguration", "GetReplicateConfiguration"),
  GET_REPLICATE_INFO("GetReplicateInfo"),
  GET_VERSION("GetVersion", Policy.AUTHENTICATED),
  LIST_FILE_RESOURCES("ListFileResources", "ListFileResources"),
  LIST_REQUESTS("ListRequests", Policy.AUTHENTICATED),
  LIST_RESOURCE_GROUPS("ListResourceGroups", "ListResourceGroups"),
  LOAD_BALANCE("LoadBalance", "LoadBalance"),
  MANAGE_REPLICATION("ManageReplication"),
  VERIFY_STORAGE("VerifyStorage"),
  REPAIR_STORAGE("RepairStorage"),
  LIST_DROPPED_COLLECTIONS("ListDroppedCollections"),
  UNDROP_COLLECTION("UndropCollection"),
  PURGE_COLLECTION("PurgeCollection"),
  UPGRADE_CLUSTER("UpgradeCluster"),
  DESCRIBE_MODEL("DescribeModel", Policy.AUTHENTICATED),
  INSTALL_MODEL("InstallModel"),
  REGISTER_LINK("RegisterLink", Policy.AUTHENTICATED),
  REMOVE_FILE_RESOURCE("RemoveFileResource", "RemoveFileResource"),
  REPLICATE_MESSAGE("ReplicateMessage", Policy.AUTHENTICATED),
  TRANSFER_NODE("TransferNode", "TransferNode"),
  TRANSFER_REPLICA("TransferReplica", "TransferReplica"),
  UPDATE_REPLICATE_CONFIGURATION("UpdateReplicateConfiguration", "UpdateReplicateConfiguration"),
  UPDATE_RESOURCE_GROUPS("UpdateResourceGroups", "UpdateResourceGroups"),

  /// Any other operation. Only administrators may run it.
  UNKNOWN("Unknown");

  /// Determines which users may start an operation. Every object that the operation touches is
  /// authorized separately, whatever the policy.
  public enum Policy {
    /// Users who hold one of the privileges on at least one object. This is the default.
    PRIVILEGED,
    /// Every authenticated user.
    AUTHENTICATED,
    /// Every authenticated user; any grant on a collection counts as the privilege on it.
    ANY_GRANT
  }

  private static final Map<String, Operation> BY_WIRE_NAME = new HashMap<>();

  static {
    for (Operation operation : values()) {
      BY_WIRE_NAME.put(operation.wireName, operation);
    }
  }

  private final String wireName;
  private final Policy policy;
  private final @Nullable RateClass rateClass;

  @SuppressWarnings("ImmutableEnumChecker") // Created by List.of.
  private final List<String> privileges;

  Operation(String wireName, String... privileges) {
    this(wireName, Policy.PRIVILEGED, privileges);
  }

  Operation(String wireName, Policy policy, String... privileges) {
    this(wireName, policy, List.of(privileges), null);
  }

  Operation(String wireName, String privilege, RateClass rateClass) {
    this(wireName, Policy.PRIVILEGED, List.of(privilege), rateClass);
  }

  Operation(
      String wireName, Policy policy, List<String> privileges, @Nullable RateClass rateClass) {
    this.wireName = wireName;
    this.policy = policy;
    this.privileges = privileges;
    this.rateClass = rateClass;
  }

  /// Returns the operation with the given [#wireName()], or [#UNKNOWN] if there is none.
  public static Operation of(String wireName) {
    return BY_WIRE_NAME.getOrDefault(wireName, UNKNOWN);
  }

  /// Returns the bare name of the gRPC method, which is also the `function_name` label in metrics.
  public String wireName() {
    return wireName;
  }

  public Policy policy() {
    return policy;
  }

  /// Returns the privileges that allow the operation on an object. Any one of them suffices.
  public List<String> privileges() {
    return privileges;
  }

  /// Returns the privilege that a denial reports, without the `Privilege` prefix.
  public String privilege() {
    return privileges.isEmpty() ? Privileges.ALL : privileges.getFirst();
  }

  /// Returns the quota that the operation is charged to, or null if it is never rate limited.
  public @Nullable RateClass rateClass() {
    return rateClass;
  }
}
