package io.elanus.role.coord.ddl;

import io.elanus.base.bytes.Sha256;
import io.elanus.role.coord.broadcast.IdempotencyKey;
import io.elanus.role.coord.catalog.Catalog;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.message.MessageHeader;
import io.elanus.wire.message.MessageType;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.DatabaseMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DdlRequest;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// What makes a DDL run once under its client's idempotency key (rule B-41): the message type that
/// it is broadcast as, and the key, scoped to the object that it is about, with a digest of the
/// request.
///
/// | request | scope |
/// | --- | --- |
/// | databases, users, roles, resource groups, file resources, flush of everything, ends of imports and pins | cluster |
/// | collections, aliases, partitions, loads | database |
/// | indexes, imports, snapshots | collection |
///
/// Immutable.
record DdlIdempotency(MessageType type, Map<String, String> properties) {

  /// Without properties when the client gave no key, or the scope's object doesn't exist: then the
  /// check fails or changes nothing.
  static DdlIdempotency of(Catalog catalog, CallContext context, DdlRequest request) {
    DdlIdempotency once = scoped(catalog, context.idempotencyKey(), request);
    String user = context.caller().user();
    if (!once.isKeyed() || user.isEmpty()) {
      return once;
    }
    Map<String, String> properties = new TreeMap<>(once.properties());
    properties.put(MessageHeader.IDEMPOTENCY_USER, user);
    return new DdlIdempotency(once.type(), properties);
  }

  private static DdlIdempotency scoped(Catalog catalog, String key, DdlRequest request) {
    return switch (request) {
      case DdlRequest.CreateDatabase _ -> inCluster(MessageType.CREATE_DATABASE, key, request);
      case DdlRequest.AlterDatabase _ -> inCluster(MessageType.ALTER_DATABASE, key, request);
      case DdlRequest.DropDatabase _ -> inCluster(MessageType.DROP_DATABASE, key, request);
      case DdlRequest.Access r -> inCluster(MessageType.ALTER_ACCESS, key, withoutHash(r));
      case DdlRequest.DropResourceGroup _ ->
          inCluster(MessageType.DROP_RESOURCE_GROUP, key, request);
      case DdlRequest.ResourceGroups _ ->
          inCluster(MessageType.ALTER_RESOURCE_GROUPS, key, request);
      case DdlRequest.AlterReplication _ ->
          inCluster(MessageType.ALTER_REPLICATE_CONFIG, key, request);
      case DdlRequest.FlushAll _ -> inCluster(MessageType.FLUSH_ALL, key, request);
      case DdlRequest.AddFileResource _ -> inCluster(MessageType.ADD_FILE_RESOURCE, key, request);
      case DdlRequest.RemoveFileResource _ ->
          inCluster(MessageType.REMOVE_FILE_RESOURCE, key, request);
      case DdlRequest.CreateCollection r ->
          inDatabase(MessageType.CREATE_COLLECTION, catalog, r.database(), key, request);
      case DdlRequest.DropCollection r ->
          inDatabase(MessageType.DROP_COLLECTION, catalog, r.database(), key, request);
      case DdlRequest.TruncateCollection r ->
          inDatabase(MessageType.TRUNCATE_COLLECTION, catalog, r.database(), key, request);
      case DdlRequest.RenameCollection r ->
          inDatabase(MessageType.ALTER_COLLECTION, catalog, r.database(), key, request);
      case DdlRequest.AlterCollection r ->
          inDatabase(MessageType.ALTER_COLLECTION, catalog, r.database(), key, request);
      case DdlRequest.AlterField r ->
          inDatabase(MessageType.ALTER_COLLECTION, catalog, r.database(), key, request);
      case DdlRequest.FieldChanges r ->
          inDatabase(MessageType.ALTER_COLLECTION, catalog, r.database(), key, request);
      case DdlRequest.Functions r ->
          inDatabase(MessageType.ALTER_COLLECTION, catalog, r.database(), key, request);
      case DdlRequest.CreatePartition r ->
          inDatabase(MessageType.CREATE_PARTITION, catalog, r.database(), key, request);
      case DdlRequest.DropPartition r ->
          inDatabase(MessageType.DROP_PARTITION, catalog, r.database(), key, request);
      case DdlRequest.CreateAlias r ->
          inDatabase(MessageType.ALTER_ALIAS, catalog, r.database(), key, request);
      case DdlRequest.AlterAlias r ->
          inDatabase(MessageType.ALTER_ALIAS, catalog, r.database(), key, request);
      case DdlRequest.DropAlias r ->
          inDatabase(MessageType.DROP_ALIAS, catalog, r.database(), key, request);
      case DdlRequest.Load r ->
          inDatabase(MessageType.ALTER_LOAD_CONFIG, catalog, r.database(), key, request);
      case DdlRequest.TransferReplica r ->
          inDatabase(MessageType.ALTER_LOAD_CONFIG, catalog, r.database(), key, request);
      case DdlRequest.Release r ->
          inDatabase(MessageType.DROP_LOAD_CONFIG, catalog, r.database(), key, request);
      case DdlRequest.CreateIndex r -> createIndex(catalog, key, r);
      case DdlRequest.AlterIndex r ->
          inCollection(
              MessageType.ALTER_INDEX,
              collection(catalog, r.database(), r.collection()),
              key,
              new DdlRequest.AlterIndex("", "", r.indexName(), r.set(), r.deleteKeys()));
      case DdlRequest.DropIndex r ->
          inCollection(
              MessageType.DROP_INDEX,
              collection(catalog, r.database(), r.collection()),
              key,
              new DdlRequest.DropIndex("", "", r.indexName()));
      case DdlRequest.Snapshots r -> ofSnapshot(catalog, key, r);
      case DdlRequest.EndImport _ -> inCluster(MessageType.END_IMPORT, key, request);
      case DdlRequest.Import r -> startImport(catalog, key, r);
    };
  }

  private static DdlIdempotency createIndex(Catalog catalog, String key, DdlRequest.CreateIndex r) {
    return inCollection(
        MessageType.CREATE_INDEX,
        collection(catalog, r.database(), r.collection()),
        key,
        new DdlRequest.CreateIndex(
            "", "", r.field(), r.indexName(), r.userParams(), r.buildParams()));
  }

  private static DdlIdempotency ofSnapshot(
      Catalog catalog, String key, DdlRequest.Snapshots request) {
    return switch (request) {
      case DdlRequest.CreateSnapshot r ->
          inCollection(
              MessageType.CREATE_SNAPSHOT,
              collection(catalog, r.database(), r.collection()),
              key,
              new DdlRequest.CreateSnapshot("", "", r.name(), r.description()));
      case DdlRequest.DropSnapshot r ->
          inCollection(
              MessageType.DROP_SNAPSHOT,
              collection(catalog, r.database(), r.collection()),
              key,
              new DdlRequest.DropSnapshot("", "", r.name()));
      case DdlRequest.PinSnapshotData r ->
          inCollection(
              MessageType.PIN_SNAPSHOT,
              collection(catalog, r.database(), r.collection()),
              key,
              new DdlRequest.PinSnapshotData("", "", r.name(), r.ttlSeconds()));
      case DdlRequest.UnpinSnapshotData _ -> inCluster(MessageType.PIN_SNAPSHOT, key, request);
      case DdlRequest.RestoreSnapshot r ->
          inDatabase(MessageType.CREATE_COLLECTION, catalog, r.targetDatabase(), key, request);
      case DdlRequest.RestoreExternalSnapshot r ->
          inDatabase(MessageType.CREATE_COLLECTION, catalog, r.targetDatabase(), key, request);
    };
  }

  private static DdlIdempotency startImport(Catalog catalog, String key, DdlRequest.Import r) {
    return inCollection(
        MessageType.IMPORT,
        collection(catalog, r.database(), r.collection()),
        key,
        new DdlRequest.Import("", "", r.partition(), r.files(), r.options()));
  }

  /// Each attempt has a new salt, so the proxy compares passwords itself.
  private static DdlRequest withoutHash(DdlRequest.Access request) {
    return switch (request) {
      case DdlRequest.CreateCredential r ->
          new DdlRequest.CreateCredential(r.username(), "", r.description());
      case DdlRequest.UpdateCredential r ->
          r.passwordHash() == null
              ? r
              : DdlRequest.UpdateCredential.replayOnly(r.username(), r.description());
      case DdlRequest.DeleteCredential _,
          DdlRequest.OperateUserRole _,
          DdlRequest.CreateRole _,
          DdlRequest.AlterRole _,
          DdlRequest.DropRole _,
          DdlRequest.OperatePrivilege _,
          DdlRequest.CreatePrivilegeGroup _,
          DdlRequest.DropPrivilegeGroup _,
          DdlRequest.OperatePrivilegeGroup _,
          DdlRequest.RestoreRBAC _ ->
          request;
    };
  }

  boolean isKeyed() {
    return !properties.isEmpty();
  }

  private static DdlIdempotency inCluster(MessageType type, String key, DdlRequest request) {
    return under(type, IdempotencyKey.inCluster(key), request);
  }

  private static DdlIdempotency inDatabase(
      MessageType type, Catalog catalog, String database, String key, DdlRequest request) {
    DatabaseMeta meta = catalog.database(database);
    return under(
        type,
        meta == null ? IdempotencyKey.NONE : IdempotencyKey.inDatabase(meta.id(), key),
        request);
  }

  private static @Nullable CollectionMeta collection(
      Catalog catalog, String database, String name) {
    DatabaseMeta owner = catalog.database(database);
    return owner == null ? null : catalog.resolve(owner, name);
  }

  /// `nameless` is the request without its collection's name: that may change between retries,
  /// while the collection is in the key (rule B-23).
  private static DdlIdempotency inCollection(
      MessageType type, @Nullable CollectionMeta meta, String key, DdlRequest nameless) {
    return under(
        type,
        meta == null ? IdempotencyKey.NONE : IdempotencyKey.inCollection(meta.id(), key),
        nameless);
  }

  private static DdlIdempotency under(MessageType type, IdempotencyKey key, DdlRequest request) {
    return new DdlIdempotency(
        type,
        key.isNone()
            ? Map.of()
            : Map.of(
                MessageHeader.IDEMPOTENCY_KEY,
                key.encoded(),
                MessageHeader.REQUEST_DIGEST,
                Sha256.hex(WireJson.write(request))));
  }
}
