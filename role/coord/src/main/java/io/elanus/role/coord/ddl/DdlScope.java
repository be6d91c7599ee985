package io.elanus.role.coord.ddl;

import static io.elanus.wire.message.MessageType.ADD_FILE_RESOURCE;
import static io.elanus.wire.message.MessageType.ALTER_ACCESS;
import static io.elanus.wire.message.MessageType.ALTER_ALIAS;
import static io.elanus.wire.message.MessageType.ALTER_COLLECTION;
import static io.elanus.wire.message.MessageType.ALTER_DATABASE;
import static io.elanus.wire.message.MessageType.ALTER_INDEX;
import static io.elanus.wire.message.MessageType.ALTER_LOAD_CONFIG;
import static io.elanus.wire.message.MessageType.ALTER_REPLICATE_CONFIG;
import static io.elanus.wire.message.MessageType.ALTER_RESOURCE_GROUPS;
import static io.elanus.wire.message.MessageType.CREATE_COLLECTION;
import static io.elanus.wire.message.MessageType.CREATE_DATABASE;
import static io.elanus.wire.message.MessageType.CREATE_INDEX;
import static io.elanus.wire.message.MessageType.CREATE_PARTITION;
import static io.elanus.wire.message.MessageType.CREATE_SNAPSHOT;
import static io.elanus.wire.message.MessageType.DROP_ALIAS;
import static io.elanus.wire.message.MessageType.DROP_COLLECTION;
import static io.elanus.wire.message.MessageType.DROP_DATABASE;
import static io.elanus.wire.message.MessageType.DROP_INDEX;
import static io.elanus.wire.message.MessageType.DROP_LOAD_CONFIG;
import static io.elanus.wire.message.MessageType.DROP_PARTITION;
import static io.elanus.wire.message.MessageType.DROP_RESOURCE_GROUP;
import static io.elanus.wire.message.MessageType.DROP_SNAPSHOT;
import static io.elanus.wire.message.MessageType.FLUSH_ALL;
import static io.elanus.wire.message.MessageType.IMPORT;
import static io.elanus.wire.message.MessageType.PIN_SNAPSHOT;
import static io.elanus.wire.message.MessageType.REMOVE_FILE_RESOURCE;
import static io.elanus.wire.message.MessageType.TRUNCATE_COLLECTION;
import static io.elanus.wire.message.MessageType.UNDROP_COLLECTION;

import io.elanus.wire.message.MessageType;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.service.DdlRequest.Access;
import io.elanus.wire.service.DdlRequest.AddFileResource;
import io.elanus.wire.service.DdlRequest.AlterAlias;
import io.elanus.wire.service.DdlRequest.AlterCollection;
import io.elanus.wire.service.DdlRequest.AlterDatabase;
import io.elanus.wire.service.DdlRequest.AlterField;
import io.elanus.wire.service.DdlRequest.AlterIndex;
import io.elanus.wire.service.DdlRequest.AlterReplication;
import io.elanus.wire.service.DdlRequest.CreateAlias;
import io.elanus.wire.service.DdlRequest.CreateCollection;
import io.elanus.wire.service.DdlRequest.CreateDatabase;
import io.elanus.wire.service.DdlRequest.CreateIndex;
import io.elanus.wire.service.DdlRequest.CreatePartition;
import io.elanus.wire.service.DdlRequest.CreateSnapshot;
import io.elanus.wire.service.DdlRequest.DropAlias;
import io.elanus.wire.service.DdlRequest.DropCollection;
import io.elanus.wire.service.DdlRequest.DropDatabase;
import io.elanus.wire.service.DdlRequest.DropIndex;
import io.elanus.wire.service.DdlRequest.DropPartition;
import io.elanus.wire.service.DdlRequest.DropResourceGroup;
import io.elanus.wire.service.DdlRequest.DropSnapshot;
import io.elanus.wire.service.DdlRequest.EndImport;
import io.elanus.wire.service.DdlRequest.FenceWrites;
import io.elanus.wire.service.DdlRequest.FieldChanges;
import io.elanus.wire.service.DdlRequest.FlushAll;
import io.elanus.wire.service.DdlRequest.Functions;
import io.elanus.wire.service.DdlRequest.Import;
import io.elanus.wire.service.DdlRequest.Load;
import io.elanus.wire.service.DdlRequest.PinSnapshotData;
import io.elanus.wire.service.DdlRequest.PurgeCollection;
import io.elanus.wire.service.DdlRequest.Release;
import io.elanus.wire.service.DdlRequest.RemoveFileResource;
import io.elanus.wire.service.DdlRequest.RenameCollection;
import io.elanus.wire.service.DdlRequest.ReplaceCollection;
import io.elanus.wire.service.DdlRequest.ResourceGroups;
import io.elanus.wire.service.DdlRequest.RestoreExternalSnapshot;
import io.elanus.wire.service.DdlRequest.RestoreSnapshot;
import io.elanus.wire.service.DdlRequest.TransferReplica;
import io.elanus.wire.service.DdlRequest.TruncateCollection;
import io.elanus.wire.service.DdlRequest.UndropCollection;
import io.elanus.wire.service.DdlRequest.UnpinSnapshotData;

/// What a DDL operation locks, and how its retries are recognized.
///
/// Immutable.
record DdlScope(DdlLocks locks, DdlIdempotency idempotency) {
  /// Returns the scope of `request`.
  ///
  /// @throws IllegalArgumentException if only its handler knows which collection it changes
  static DdlScope of(DdlRequest request) {
    return switch (request) {
      case FlushAll _ -> inCluster(FLUSH_ALL, DdlLocks.CLUSTER);
      case Access _ -> inCluster(ALTER_ACCESS, DdlLocks.RBAC);
      case DropResourceGroup _ -> inCluster(DROP_RESOURCE_GROUP, DdlLocks.CLUSTER);
      case ResourceGroups _ -> inCluster(ALTER_RESOURCE_GROUPS, DdlLocks.CLUSTER);
      case AddFileResource _ -> inCluster(ADD_FILE_RESOURCE, DdlLocks.CLUSTER);
      case RemoveFileResource _ -> inCluster(REMOVE_FILE_RESOURCE, DdlLocks.CLUSTER);
      case AlterReplication _ -> inCluster(ALTER_REPLICATE_CONFIG, DdlLocks.CLUSTER);
      case CreateDatabase r -> inCluster(CREATE_DATABASE, DdlLocks.database(r.name()));
      case AlterDatabase r -> inCluster(ALTER_DATABASE, DdlLocks.database(r.name()));
      case DropDatabase r -> inCluster(DROP_DATABASE, DdlLocks.database(r.name()));
      case UndropCollection r ->
          inCluster(UNDROP_COLLECTION, DdlLocks.retained(r.id(), r.database(), r.name()));
      case PurgeCollection r -> inCluster(DROP_COLLECTION, DdlLocks.retained(r.id(), "", ""));

      case CreateAlias r -> onDatabase(ALTER_ALIAS, r.database());
      case AlterAlias r -> onDatabase(ALTER_ALIAS, r.database());
      case DropAlias r -> onDatabase(DROP_ALIAS, r.database());
      case RenameCollection r ->
          inDatabase(
              ALTER_COLLECTION, r.database(), DdlLocks.rename(r.database(), r.newDatabase()));
      case ReplaceCollection r ->
          inDatabase(
              DROP_COLLECTION, r.database(), DdlLocks.rename(r.database(), /* target= */ ""));
      case CreateCollection r -> onName(CREATE_COLLECTION, r.database(), r.schema().name());
      case DropCollection r -> onName(DROP_COLLECTION, r.database(), r.name());
      case RestoreExternalSnapshot r -> onName(CREATE_COLLECTION, r.targetDatabase(), r.target());
      case RestoreSnapshot r -> ofRestore(r);
      case TruncateCollection r -> onCollection(TRUNCATE_COLLECTION, r.database(), r.name());
      case AlterCollection r -> onCollection(ALTER_COLLECTION, r.database(), r.name());
      case AlterField r -> onCollection(ALTER_COLLECTION, r.database(), r.collection());
      case FieldChanges r -> onCollection(ALTER_COLLECTION, r.database(), r.collection());
      case Functions r -> onCollection(ALTER_COLLECTION, r.database(), r.collection());
      case FenceWrites r -> onCollection(ALTER_COLLECTION, r.database(), r.collection());
      case CreatePartition r -> onCollection(CREATE_PARTITION, r.database(), r.collection());
      case DropPartition r -> onCollection(DROP_PARTITION, r.database(), r.collection());
      case Load r -> onCollection(ALTER_LOAD_CONFIG, r.database(), r.collection());
      case TransferReplica r -> onCollection(ALTER_LOAD_CONFIG, r.database(), r.collection());
      case Release r -> ofRelease(r);

      case DdlRequest.PutRowPolicy r ->
          inCollection(ALTER_COLLECTION, r.database(), r.collection());
      case DdlRequest.DropRowPolicy r ->
          inCollection(ALTER_COLLECTION, r.database(), r.collection());
      case DdlRequest.RowPolicies r ->
          inCollection(MessageType.ALTER_PRINCIPAL_TAGS, r.database(), r.collection());
      case CreateIndex r -> inCollection(CREATE_INDEX, r.database(), r.collection());
      case AlterIndex r -> inCollection(ALTER_INDEX, r.database(), r.collection());
      case DropIndex r -> inCollection(DROP_INDEX, r.database(), r.collection());
      case Import r -> inCollection(IMPORT, r.database(), r.collection());
      case CreateSnapshot r -> inCollection(CREATE_SNAPSHOT, r.database(), r.collection());
      case DropSnapshot r -> inCollection(DROP_SNAPSHOT, r.database(), r.collection());
      case PinSnapshotData r -> inCollection(PIN_SNAPSHOT, r.database(), r.collection());

      case EndImport _, UnpinSnapshotData _ ->
          throw new IllegalArgumentException(request + " does not name its collection");
    };
  }

  /// Scopes idempotency keys to the cluster.
  static DdlScope inCluster(MessageType type, DdlLocks locks) {
    return new DdlScope(locks, DdlIdempotency.inCluster(type));
  }

  /// Scopes idempotency keys to the database, as do the methods that start with `on`.
  private static DdlScope inDatabase(MessageType type, String database, DdlLocks locks) {
    return new DdlScope(locks, DdlIdempotency.inDatabase(type, database));
  }

  /// Locks a collection and scopes idempotency keys to it.
  private static DdlScope inCollection(MessageType type, String database, String nameOrAlias) {
    return new DdlScope(
        DdlLocks.collection(database, nameOrAlias),
        DdlIdempotency.inCollection(type, database, nameOrAlias));
  }

  private static DdlScope onDatabase(MessageType type, String database) {
    return inDatabase(type, database, DdlLocks.database(database));
  }

  private static DdlScope onName(MessageType type, String database, String name) {
    return inDatabase(type, database, DdlLocks.collectionName(database, name));
  }

  private static DdlScope onCollection(MessageType type, String database, String nameOrAlias) {
    return inDatabase(type, database, DdlLocks.collection(database, nameOrAlias));
  }

  /// Locks the source as well as the target, so the snapshot cannot be dropped before the job is
  /// registered.
  private static DdlScope ofRestore(RestoreSnapshot request) {
    DdlLocks source = DdlLocks.collection(request.database(), request.collection());
    DdlLocks target = DdlLocks.collectionName(request.targetDatabase(), request.target());
    return inDatabase(CREATE_COLLECTION, request.targetDatabase(), source.and(target));
  }

  /// A release of partitions alters the load instead of dropping it if other partitions stay
  /// loaded.
  private static DdlScope ofRelease(Release request) {
    DdlScope whole = onCollection(DROP_LOAD_CONFIG, request.database(), request.collection());
    return request.partitions().isEmpty()
        ? whole
        : new DdlScope(whole.locks, whole.idempotency.withAlternativeType(ALTER_LOAD_CONFIG));
  }
}
