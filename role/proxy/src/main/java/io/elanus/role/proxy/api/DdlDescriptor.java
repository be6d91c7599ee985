package io.elanus.role.proxy.api;

import io.elanus.wire.access.Operation;
import io.elanus.wire.service.DdlRequest;
import org.jspecify.annotations.Nullable;

/// The operation and the target of a DDL request. Metrics, quotas and authorization are derived
/// from it, so this is the only class of the proxy that has to list every type of [DdlRequest].
///
/// @param database the database that contains the target; empty if there is none
/// @param collection the name or alias of the existing collection that the request acts on. If it
///   is null, the request requires a cluster-wide privilege unless `DdlAuthorizer` has a rule for
///   it.
public record DdlDescriptor(Operation operation, String database, @Nullable String collection) {
  /// Describes a request. There is no default case, so a new request type must be added here.
  public static DdlDescriptor of(DdlRequest request) {
    return switch (request) {
      case DdlRequest.CreateDatabase _ -> global(Operation.CREATE_DATABASE);
      case DdlRequest.DropDatabase _ -> global(Operation.DROP_DATABASE);
      case DdlRequest.AlterDatabase _ -> global(Operation.ALTER_DATABASE);
      case DdlRequest.CreateCollection r ->
          new DdlDescriptor(Operation.CREATE_COLLECTION, r.database(), /* collection= */ null);
      case DdlRequest.DropCollection r -> on(Operation.DROP_COLLECTION, r.database(), r.name());
      case DdlRequest.ReplaceCollection r -> on(Operation.DROP_COLLECTION, r.database(), r.name());
      case DdlRequest.PinModel r -> on(Operation.ALTER_COLLECTION, r.database(), r.collection());
      case DdlRequest.UndropCollection _ -> global(Operation.UNDROP_COLLECTION);
      case DdlRequest.PurgeCollection _ -> global(Operation.PURGE_COLLECTION);
      case DdlRequest.TruncateCollection r ->
          on(Operation.TRUNCATE_COLLECTION, r.database(), r.name());
      case DdlRequest.RenameCollection r -> on(Operation.RENAME_COLLECTION, r.database(), r.name());
      case DdlRequest.AlterCollection r -> on(Operation.ALTER_COLLECTION, r.database(), r.name());
      case DdlRequest.AddField r ->
          on(Operation.ADD_COLLECTION_FIELD, r.database(), r.collection());
      case DdlRequest.AddStruct r ->
          on(Operation.ADD_COLLECTION_STRUCT_FIELD, r.database(), r.collection());
      case DdlRequest.AlterField r ->
          on(Operation.ALTER_COLLECTION_FIELD, r.database(), r.collection());
      case DdlRequest.FieldDrops r ->
          on(Operation.ALTER_COLLECTION_SCHEMA, r.database(), r.collection());
      case DdlRequest.AddFunctionField r ->
          on(Operation.ALTER_COLLECTION_SCHEMA, r.database(), r.collection());
      case DdlRequest.AddFunction r ->
          on(Operation.ADD_COLLECTION_FUNCTION, r.database(), r.collection());
      case DdlRequest.AlterFunction r ->
          on(Operation.ALTER_COLLECTION_FUNCTION, r.database(), r.collection());
      case DdlRequest.FenceWrites r ->
          on(Operation.ALTER_COLLECTION_FUNCTION, r.database(), r.collection());
      case DdlRequest.DropFunction r ->
          on(Operation.DROP_COLLECTION_FUNCTION, r.database(), r.collection());
      case DdlRequest.CreatePartition r ->
          on(Operation.CREATE_PARTITION, r.database(), r.collection());
      case DdlRequest.DropPartition r -> on(Operation.DROP_PARTITION, r.database(), r.collection());
      case DdlRequest.CreateAlias r -> on(Operation.CREATE_ALIAS, r.database(), r.collection());
      case DdlRequest.AlterAlias r -> on(Operation.ALTER_ALIAS, r.database(), r.collection());
      case DdlRequest.DropAlias r -> on(Operation.DROP_ALIAS, r.database(), r.alias());
      case DdlRequest.CreateIndex r -> on(Operation.CREATE_INDEX, r.database(), r.collection());
      case DdlRequest.AlterIndex r -> on(Operation.ALTER_INDEX, r.database(), r.collection());
      case DdlRequest.DropIndex r -> on(Operation.DROP_INDEX, r.database(), r.collection());
      case DdlRequest.Load r ->
          on(
              r.partitions().isEmpty() ? Operation.LOAD_COLLECTION : Operation.LOAD_PARTITIONS,
              r.database(),
              r.collection());
      case DdlRequest.Release r ->
          on(
              r.partitions().isEmpty()
                  ? Operation.RELEASE_COLLECTION
                  : Operation.RELEASE_PARTITIONS,
              r.database(),
              r.collection());
      case DdlRequest.TransferReplica r ->
          on(Operation.TRANSFER_REPLICA, r.database(), r.collection());
      case DdlRequest.Import r -> on(Operation.IMPORT, r.database(), r.collection());
      case DdlRequest.Snapshots r -> ofSnapshot(r);
      case DdlRequest.EndImport _ -> global(Operation.END_IMPORT);
      case DdlRequest.FlushAll _ -> global(Operation.FLUSH_ALL);
      case DdlRequest.ResourceGroups r -> ofResourceGroup(r);
      case DdlRequest.AddFileResource _ -> global(Operation.ADD_FILE_RESOURCE);
      case DdlRequest.RemoveFileResource _ -> global(Operation.REMOVE_FILE_RESOURCE);
      case DdlRequest.AlterReplication _ -> global(Operation.UPDATE_REPLICATE_CONFIGURATION);
      case DdlRequest.Access r -> ofRbac(r);
      case DdlRequest.RowPolicies r -> on(operationOf(r), r.database(), r.collection());
    };
  }

  private static Operation operationOf(DdlRequest.RowPolicies request) {
    return switch (request) {
      case DdlRequest.PutRowPolicy r ->
          r.replaces() ? Operation.UPDATE_ROW_POLICY : Operation.CREATE_ROW_POLICY;
      case DdlRequest.DropRowPolicy _ -> Operation.DROP_ROW_POLICY;
      case DdlRequest.SetPrincipalTags _ -> Operation.SET_RLS_PRINCIPAL_TAGS;
      case DdlRequest.DeletePrincipalTags _ -> Operation.DELETE_RLS_PRINCIPAL_TAGS;
    };
  }

  private static DdlDescriptor ofSnapshot(DdlRequest.Snapshots request) {
    return switch (request) {
      case DdlRequest.CreateSnapshot r ->
          on(Operation.CREATE_SNAPSHOT, r.database(), r.collection());
      case DdlRequest.DropSnapshot r -> on(Operation.DROP_SNAPSHOT, r.database(), r.collection());
      case DdlRequest.PinSnapshotData r ->
          on(Operation.PIN_SNAPSHOT_DATA, r.database(), r.collection());
      case DdlRequest.RestoreSnapshot r ->
          on(Operation.RESTORE_SNAPSHOT, r.database(), r.collection());
      case DdlRequest.RestoreExternalSnapshot _ -> global(Operation.RESTORE_EXTERNAL_SNAPSHOT);
      case DdlRequest.UnpinSnapshotData _ -> global(Operation.UNPIN_SNAPSHOT_DATA);
    };
  }

  private static DdlDescriptor ofResourceGroup(DdlRequest.ResourceGroups request) {
    return switch (request) {
      case DdlRequest.CreateResourceGroup _ -> global(Operation.CREATE_RESOURCE_GROUP);
      case DdlRequest.UpdateResourceGroups _ -> global(Operation.UPDATE_RESOURCE_GROUPS);
      case DdlRequest.DropResourceGroup _ -> global(Operation.DROP_RESOURCE_GROUP);
      case DdlRequest.TransferNode _ -> global(Operation.TRANSFER_NODE);
    };
  }

  private static DdlDescriptor ofRbac(DdlRequest.Access request) {
    return switch (request) {
      case DdlRequest.CreateCredential _ -> global(Operation.CREATE_CREDENTIAL);
      case DdlRequest.UpdateCredential _ -> global(Operation.UPDATE_CREDENTIAL);
      case DdlRequest.DeleteCredential _ -> global(Operation.DELETE_CREDENTIAL);
      case DdlRequest.CreateRole _ -> global(Operation.CREATE_ROLE);
      case DdlRequest.AlterRole _ -> global(Operation.ALTER_ROLE);
      case DdlRequest.DropRole _ -> global(Operation.DROP_ROLE);
      case DdlRequest.OperateUserRole _ -> global(Operation.OPERATE_USER_ROLE);
      case DdlRequest.OperatePrivilege _ -> global(Operation.OPERATE_PRIVILEGE);
      case DdlRequest.CreatePrivilegeGroup _ -> global(Operation.CREATE_PRIVILEGE_GROUP);
      case DdlRequest.DropPrivilegeGroup _ -> global(Operation.DROP_PRIVILEGE_GROUP);
      case DdlRequest.OperatePrivilegeGroup _ -> global(Operation.OPERATE_PRIVILEGE_GROUP);
      case DdlRequest.RestoreRBAC _ -> global(Operation.RESTORE_RBAC);
    };
  }

  private static DdlDescriptor on(Operation operation, String database, String collection) {
    return new DdlDescriptor(operation, database, collection);
  }

  private static DdlDescriptor global(Operation operation) {
    return new DdlDescriptor(operation, "", /* collection= */ null);
  }
}
