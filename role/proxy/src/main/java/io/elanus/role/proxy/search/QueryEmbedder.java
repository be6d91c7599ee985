package io.elanus.role.proxy.search;

import io.elanus.base.loop.Futures;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.FunctionSchema;
import io.elanus.base.schema.FunctionType;
import io.elanus.common.inference.TextEmbeddings;
import io.elanus.role.proxy.api.SearchRequest;
import io.elanus.role.proxy.cache.CachedCollection;
import io.elanus.role.proxy.context.ProxyDeps;
import io.elanus.wire.service.CallContext;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/// Embeds the query strings of a search on the output field of a TextEmbedding function. Other
/// searches are returned unchanged.
final class QueryEmbedder {
  /// The header of an array and the references to it.
  private static final int ARRAY_BYTES = 32;

  private QueryEmbedder() {}

  static CompletableFuture<SearchRequest> embed(
      ProxyDeps deps, CachedCollection collection, SearchRequest request, CallContext context) {
    SearchRequest.Queries queries = request.queries();
    if (queries.type() != DataType.VARCHAR) {
      return CompletableFuture.completedFuture(request);
    }
    FieldSchema field = SearchPlanner.annsField(collection, request.params());
    FunctionSchema function = TextEmbeddings.functionOf(collection.schema(), field);
    if (function == null) {
      return CompletableFuture.completedFuture(request);
    }
    deps.modelPins().adopt(collection.meta());
    List<String> texts = QueryVectors.decodeStrings(queries, FunctionType.TEXT_EMBEDDING);
    // Each vector exists as floats and as bytes.
    long vectorBytes = 2 * (Float.BYTES * (long) field.dim() + ARRAY_BYTES);
    CompletableFuture<List<byte[]>> embedded =
        deps.withMemory(
            context,
            collection,
            texts.size() * vectorBytes,
            () ->
                deps.models()
                    .embeddings()
                    .embed(function, field, texts, /* areQueries= */ true, context));
    return context
        .span()
        .child("Proxy-EmbedQuery")
        .with("field", field.name())
        .endAfter(embedded)
        .thenApply(vectors ->
            request.withQueries(
                new SearchRequest.Queries(field.type(), vectors, queries.declaredCount())));
  }

  /// Embeds the sub-searches of a hybrid search concurrently.
  static CompletableFuture<List<SearchRequest>> embed(
      ProxyDeps deps,
      CachedCollection collection,
      List<SearchRequest> requests,
      CallContext context) {
    return Futures.allAsList(
        requests.stream().map(request -> embed(deps, collection, request, context)).toList());
  }
}
