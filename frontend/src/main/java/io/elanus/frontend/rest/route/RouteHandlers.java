package io.elanus.frontend.rest.route;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.loop.Futures;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.time.Clock;
import io.elanus.frontend.rest.convert.RestCall;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.service.CatalogService;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;

/// Building blocks that the route classes share.
///
/// Thread-safe.
final class RouteHandlers {
  private RouteHandlers() {}

  /// Wraps `handler` so that COLLECTION_NOT_FOUND has the message that Milvus uses on routes that
  /// look up the schema. Clients match on it.
  static RouteHandler withCollectionNotFoundMessage(RouteHandler handler) {
    return call -> {
      String database = call.database(); // Avoids retaining the parsed rows.
      String collection = call.getString("collectionName", "");
      return handler
          .handle(call)
          .exceptionally(failure -> {
            if (Futures.unwrap(failure) instanceof DbException error
                && error.code() == ErrorCode.COLLECTION_NOT_FOUND) {
              throw DbException.withExactMessage(
                      ErrorCode.COLLECTION_NOT_FOUND,
                      "can't find collection[database=%s][collection=%s]"
                          .formatted(database, collection))
                  .causedBy(failure);
            }
            throw failure instanceof CompletionException wrapped
                ? wrapped
                : new CompletionException(failure);
          });
    };
  }

  /// Looks up the collection that the request names.
  static CompletableFuture<CollectionMeta> findCollection(ProxyApi proxy, RestCall call) {
    return proxy
        .describeCollection(
            call.context(),
            CatalogService.FindCollection.byName(call.database(), call.collectionName()))
        .thenApply(view -> view.meta());
  }

  /// Looks up the schema of the collection that the request names.
  static CompletableFuture<CollectionSchema> findSchema(ProxyApi proxy, RestCall call) {
    return findCollection(proxy, call).thenApply(CollectionMeta::schema);
  }

  /// Wraps the handler of a search or query with [ExplainHandler] and
  /// [#withCollectionNotFoundMessage].
  static RouteHandler explainableRead(Clock clock, RouteHandler read) {
    return withCollectionNotFoundMessage(new ExplainHandler(clock, read));
  }
}
