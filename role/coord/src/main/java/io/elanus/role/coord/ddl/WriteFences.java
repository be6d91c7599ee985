package io.elanus.role.coord.ddl;

import io.elanus.base.id.CollectionId;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.role.coord.catalog.Catalog;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService.DdlResponse;
import io.elanus.wire.service.DdlRequest;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/// Pauses the inserts of a collection; see [DdlRequest.FenceWrites].
///
/// A fence increments the schema version, so that the shards reject the rows of earlier versions,
/// and delays the lookups with which proxies would learn the new one. It is not persisted, so
/// neither a crashed proxy nor a crashed coordinator leaves a collection blocked.
///
/// Thread-safe.
final class WriteFences {
  private record Key(String requestId, String database, String collection) {}

  private record Fence(CollectionId collection, CompletableFuture<Void> lifted) {}

  private final Catalog catalog;
  private final DdlRunner runner;
  private final Map<Key, Fence> fences = new ConcurrentHashMap<>();

  WriteFences(Catalog catalog, DdlRunner runner) {
    this.catalog = catalog;
    this.runner = runner;
  }

  CompletableFuture<DdlResponse> alter(CallContext context, DdlRequest.FenceWrites request) {
    Key key = new Key(context.requestId(), request.database(), request.collection());
    if (request.lift()) {
      lift(fences.remove(key));
      return runner.noOpResponse(context);
    }
    return runner.run(context, request, _ -> raise(context, key));
  }

  private DdlPlan raise(CallContext context, Key key) {
    CollectionMeta meta = catalog.requireCollection(key.database(), key.collection());
    Fence fence =
        new Fence(meta.id(), runner.withDeadline(context.deadline(), new CompletableFuture<>()));
    lift(fences.put(key, fence));
    var _ = fence.lifted().whenComplete((_, _) -> fences.remove(key, fence));
    CollectionSchema schema = meta.schema();
    return DdlPlan.alterSchema(
        meta, schema.nextVersion(schema.fields(), schema.structs(), schema.functions()));
  }

  private static void lift(@Nullable Fence fence) {
    if (fence != null) {
      fence.lifted().complete(null);
    }
  }

  /// Returns a future that completes when a fence of the collection is lifted or expires, or null
  /// if it has none.
  @Nullable CompletableFuture<Void> pending(CollectionId collection) {
    for (Fence fence : fences.values()) {
      if (fence.collection().equals(collection) && !fence.lifted().isDone()) {
        return fence.lifted().exceptionally(_ -> null);
      }
    }
    return null;
  }
}
