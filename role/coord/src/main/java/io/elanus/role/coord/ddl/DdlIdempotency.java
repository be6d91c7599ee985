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
import io.elanus.wire.service.DdlRequest.AlterIndex;
import io.elanus.wire.service.DdlRequest.CreateCredential;
import io.elanus.wire.service.DdlRequest.CreateIndex;
import io.elanus.wire.service.DdlRequest.CreateSnapshot;
import io.elanus.wire.service.DdlRequest.DropIndex;
import io.elanus.wire.service.DdlRequest.DropSnapshot;
import io.elanus.wire.service.DdlRequest.Import;
import io.elanus.wire.service.DdlRequest.PinSnapshotData;
import io.elanus.wire.service.DdlRequest.UpdateCredential;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.BiFunction;
import java.util.stream.Stream;

/// Declares how retries of a DDL operation are recognized (rule B-41). A client's idempotency key
/// is scoped to the message type, the user and one object, as [DdlScope] lists.
///
/// Keys and digests are stored in tombstones, so changing the declaration of an existing operation
/// breaks retries across an upgrade.
///
/// @param types the message types that the operation may broadcast; a retry is looked up under each
/// @param scope maps the catalog and the client's key to the scoped key
record DdlIdempotency(List<MessageType> types, BiFunction<Catalog, String, IdempotencyKey> scope) {
  static DdlIdempotency inCluster(MessageType type) {
    return new DdlIdempotency(List.of(type), (_, key) -> IdempotencyKey.inCluster(key));
  }

  static DdlIdempotency inDatabase(MessageType type, String database) {
    return new DdlIdempotency(
        List.of(type),
        (catalog, key) -> {
          DatabaseMeta meta = catalog.database(database);
          return meta == null ? IdempotencyKey.NONE : IdempotencyKey.inDatabase(meta.id(), key);
        });
  }

  /// Scopes keys to the collection's id, so that a retry after a rename still matches (rule B-23).
  static DdlIdempotency inCollection(MessageType type, String database, String collection) {
    return new DdlIdempotency(
        List.of(type),
        (catalog, key) -> {
          DatabaseMeta owner = catalog.database(database);
          CollectionMeta meta = owner == null ? null : catalog.resolve(owner, collection);
          return meta == null ? IdempotencyKey.NONE : IdempotencyKey.inCollection(meta.id(), key);
        });
  }

  /// Returns a copy for an operation that may broadcast `type` instead, depending on the catalog.
  DdlIdempotency withAlternativeType(MessageType type) {
    return new DdlIdempotency(Stream.concat(types.stream(), Stream.of(type)).toList(), scope);
  }

  /// Returns the message properties that identify `request`. They are empty if the client sent no
  /// key, or if the scope's object does not exist, in which case the request fails or is a no-op.
  Map<String, String> properties(Catalog catalog, CallContext context, DdlRequest request) {
    IdempotencyKey key = scope.apply(catalog, context.idempotencyKey());
    if (key.isNone()) {
      return Map.of();
    }
    byte[] json = WireJson.write(canonical(request));
    Map<String, String> properties = new TreeMap<>();
    properties.put(MessageHeader.IDEMPOTENCY_KEY, key.encoded());
    properties.put(MessageHeader.REQUEST_DIGEST, Sha256.hex(json));
    String user = context.caller().user();
    if (!user.isEmpty()) {
      properties.put(MessageHeader.IDEMPOTENCY_USER, user);
    }
    return properties;
  }

  /// Returns `request` without the values that may differ between retries: the names of a
  /// collection that scopes its keys, and a password hash, which has a new salt each time; the
  /// proxy compares the passwords instead.
  private static DdlRequest canonical(DdlRequest request) {
    return switch (request) {
      case CreateIndex r ->
          new CreateIndex("", "", r.field(), r.indexName(), r.userParams(), r.buildParams());
      case AlterIndex r -> new AlterIndex("", "", r.indexName(), r.set(), r.deleteKeys());
      case DropIndex r -> new DropIndex("", "", r.indexName());
      case Import r -> new Import("", "", r.partition(), r.files(), r.options());
      case CreateSnapshot r ->
          new CreateSnapshot("", "", r.name(), r.description(), r.asOf(), /* isTimeOfDay= */ false);
      case DropSnapshot r -> new DropSnapshot("", "", r.name());
      case PinSnapshotData r -> new PinSnapshotData("", "", r.name(), r.ttlSeconds());
      case CreateCredential r ->
          new CreateCredential(r.username(), /* passwordHash= */ "", r.description());
      case UpdateCredential r when r.passwordHash() != null ->
          UpdateCredential.replayOnly(r.username(), r.description());
      default -> request;
    };
  }
}
