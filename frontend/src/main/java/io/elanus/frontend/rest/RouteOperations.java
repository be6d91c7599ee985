package io.elanus.frontend.rest;

import io.elanus.wire.access.Operation;
import java.util.Map;
import java.util.TreeMap;

/// Maps each route to its [io.elanus.wire.access.Operation], usually that of the equivalent gRPC
/// method.
///
/// Thread-safe.
final class RouteOperations {

  private static final Map<String, String> CALLS =
      table(
          """
          /aliases/alter AlterAlias
          /aliases/create CreateAlias
          /aliases/describe DescribeAlias
          /aliases/drop DropAlias
          /aliases/list ListAliases
          /collections/add_function AddCollectionFunction
          /collections/add_function_field AlterCollectionSchema
          /collections/alter_function AlterCollectionFunction
          /collections/alter_properties AlterCollection
          /collections/compact ManualCompaction
          /collections/create CreateCollection
          /collections/describe DescribeCollection
          /collections/drop DropCollection
          /collections/drop_function DropCollectionFunction
          /collections/drop_function_field AlterCollectionSchema
          /collections/drop_properties AlterCollection
          /collections/fields/add AddCollectionField
          /collections/fields/alter_properties AlterCollectionField
          /collections/fields/drop AlterCollectionSchema
          /collections/flush Flush
          /collections/get_compaction_state GetCompactionState
          /collections/get_load_state GetLoadState
          /collections/get_stats GetCollectionStatistics
          /collections/has HasCollection
          /collections/list ShowCollections
          /collections/load LoadCollection
          /collections/refresh_load LoadCollection
          /collections/release ReleaseCollection
          /collections/rename RenameCollection
          /collections/struct_fields/add AddCollectionStructField
          /collections/truncate TruncateCollection
          /common/run_analyzer RunAnalyzer
          /databases/alter AlterDatabase
          /databases/alter_properties AlterDatabase
          /databases/create CreateDatabase
          /databases/describe DescribeDatabase
          /databases/drop DropDatabase
          /databases/drop_properties AlterDatabase
          /databases/list ListDatabases
          /entities/advanced_search HybridSearch
          /entities/delete Delete
          /entities/get Query
          /entities/hybrid_search HybridSearch
          /entities/insert Insert
          /entities/query Query
          /entities/search Search
          /entities/upsert Upsert
          /file_resources/add AddFileResource
          /file_resources/list ListFileResources
          /file_resources/remove RemoveFileResource
          /indexes/alter_properties AlterIndex
          /indexes/create CreateIndex
          /indexes/describe DescribeIndex
          /indexes/drop DropIndex
          /indexes/drop_properties AlterIndex
          /indexes/list DescribeIndex
          /jobs/import/abort Import
          /jobs/import/commit Import
          /jobs/import/create Import
          /jobs/import/describe GetImportState
          /jobs/import/get_progress GetImportState
          /jobs/import/list ListImports
          /jobs/snapshot/describe GetRestoreSnapshotState
          /jobs/snapshot/export ExportSnapshot
          /jobs/snapshot/list ListRestoreSnapshotJobs
          /jobs/snapshot/restore_external RestoreExternalSnapshot
          /partitions/create CreatePartition
          /partitions/drop DropPartition
          /partitions/get_stats GetPartitionStatistics
          /partitions/has HasPartition
          /partitions/list ShowPartitions
          /partitions/load LoadPartitions
          /partitions/release ReleasePartitions
          /privilege_groups/add_privileges_to_group OperatePrivilegeGroup
          /privilege_groups/create CreatePrivilegeGroup
          /privilege_groups/drop DropPrivilegeGroup
          /privilege_groups/list ListPrivilegeGroups
          /privilege_groups/remove_privileges_from_group OperatePrivilegeGroup
          /quotacenter/describe GetQuotaMetrics
          /resource_groups/alter UpdateResourceGroups
          /resource_groups/create CreateResourceGroup
          /resource_groups/describe DescribeResourceGroup
          /resource_groups/drop DropResourceGroup
          /resource_groups/list ListResourceGroups
          /resource_groups/transfer_replica TransferReplica
          /roles/alter AlterRole
          /roles/create CreateRole
          /roles/describe SelectGrant
          /roles/drop DropRole
          /roles/grant_privilege OperatePrivilege
          /roles/grant_privilege_v2 OperatePrivilegeV2
          /roles/list SelectRole
          /roles/revoke_privilege OperatePrivilege
          /roles/revoke_privilege_v2 OperatePrivilegeV2
          /segments/describe GetPersistentSegmentInfo
          /users/create CreateCredential
          /users/describe SelectUser
          /users/drop DeleteCredential
          /users/grant_role OperateUserRole
          /users/list ListCredUsers
          /users/revoke_role OperateUserRole
          /users/update_password UpdateCredential
          """);

  private RouteOperations() {}

  private static Map<String, String> table(String rows) {
    Map<String, String> calls = new TreeMap<>();
    rows.lines().map(row -> row.split(" ")).forEach(row -> calls.put(row[0], row[1]));
    return calls;
  }

  /// Returns [io.elanus.wire.access.Operation#UNKNOWN], which is for administrators only, if the
  /// route is not listed.
  static Operation of(String route) {
    return Operation.of(CALLS.getOrDefault(route, ""));
  }
}
