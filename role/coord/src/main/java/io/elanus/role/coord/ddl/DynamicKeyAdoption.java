package io.elanus.role.coord.ddl;

import io.elanus.base.loop.Futures;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.role.coord.catalog.Catalog;
import io.elanus.role.coord.context.ClusterVersionStore;
import io.elanus.role.coord.datacoord.DataCoord;
import io.elanus.wire.meta.ClusterVersion;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DdlRequest;
import java.util.concurrent.CompletableFuture;

/// Keeps a new field from hiding the dynamic key with its name. A scalar field adopts the key's
/// values. A field that cannot, such as a vector or a function's output, is added only if no row
/// has the key. A default value takes precedence, as in Milvus.
///
/// The nodes of cluster version 7 can neither check nor adopt values.
///
/// Thread-safe.
record DynamicKeyAdoption(Catalog catalog, DataCoord dataCoord, ClusterVersionStore version) {
  /// Returns `field` as it is to be stored in `collection`.
  FieldSchema apply(FieldSchema field, CollectionMeta collection) {
    return applies(field, collection) && !field.type().isVector() && !field.flags().functionOutput()
        ? field.adoptingDynamicKey(collection.zone())
        : field;
  }

  private boolean applies(FieldSchema field, CollectionMeta collection) {
    return collection.schema().dynamicField() != null
        && field.defaultValue() == null
        && version.current() >= ClusterVersion.ADOPTED_KEYS;
  }

  /// Checks the rows against the field that `request` adds, if any. This reads them all, so it
  /// precedes the locks.
  CompletableFuture<Void> check(CallContext context, DdlRequest request) {
    return switch (request) {
      case DdlRequest.AddField add -> {
        CollectionMeta collection = catalog.requireCollection(add.database(), add.collection());
        yield check(context, collection, apply(add.field(), collection));
      }
      case DdlRequest.AddFunctionField add ->
          check(context, catalog.requireCollection(add.database(), add.collection()), add.field());
      case DdlRequest.AddStruct add ->
          check(
              context,
              catalog.requireCollection(add.database(), add.collection()),
              FieldSchema.of(/* id= */ 0, add.struct().name(), DataType.JSON));
      default -> Futures.done();
    };
  }

  private CompletableFuture<Void> check(
      CallContext context, CollectionMeta collection, FieldSchema field) {
    // Under the locks, a name that is taken is rejected or found to be a retry.
    return applies(field, collection)
            && !collection.schema().hasFieldOrStruct(field.name())
            && catalog.replicationState().isPrimary()
        ? dataCoord.checkDynamicKey(context, collection, field)
        : Futures.done();
  }
}
