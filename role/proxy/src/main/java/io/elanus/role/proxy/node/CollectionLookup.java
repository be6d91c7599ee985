package io.elanus.role.proxy.node;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.PartitionId;
import io.elanus.base.loop.Futures;
import io.elanus.role.proxy.api.CollectionTarget;
import io.elanus.role.proxy.cache.CachedCollection;
import io.elanus.role.proxy.context.ProxyDeps;
import io.elanus.role.proxy.validation.NameValidator;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.service.DataCoordService;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;
import java.util.function.Function;

/// Serves the metadata requests that have to resolve collection and partition names to ids first.
record CollectionLookup(ProxyDeps deps) {
  /// Classifies a not-found error for a name as the client's fault instead of the server's.
  <T> CompletableFuture<T> markUnknownNamesAsInput(CompletableFuture<T> response) {
    return response.exceptionally(failure -> {
      throw ProxyDeps.markUnknownNameAsInput(failure);
    });
  }

  CompletableFuture<CatalogService.CollectionView> collection(
      CallContext context, CatalogService.FindCollection request) {
    var id = request.id();
    if (id != null) {
      return markUnknownNamesAsInput(deps.caches().collections().byId(context, id))
          .thenApply(CachedCollection::view);
    }
    String name = request.name() == null ? "" : request.name();
    NameValidator.checkCollection(name);
    return deps.resolveCollection(context, request.database(), name)
        .thenApply(CachedCollection::view);
  }

  <T> CompletableFuture<T> withCollection(
      CallContext context,
      String database,
      String collection,
      Function<CachedCollection, CompletableFuture<T>> work) {
    NameValidator.checkCollection(collection);
    return deps.resolveCollection(context, database, collection).thenCompose(work);
  }

  <T> CompletableFuture<T> withPartitions(
      CallContext context,
      CollectionTarget target,
      BiFunction<CachedCollection, List<PartitionId>, CompletableFuture<T>> work) {
    return withCollection(
        context,
        target.database(),
        target.collection(),
        cached -> {
          List<PartitionId> partitions = new ArrayList<>();
          for (String name : target.partitions()) {
            NameValidator.checkPartition(name, /* strict= */ false);
            partitions.add(cached.partitionId(name));
          }
          return work.apply(cached, partitions);
        });
  }

  CompletableFuture<DataCoordService.RowCount> countRows(
      CallContext context, CollectionTarget target) {
    return withPartitions(
        context,
        target,
        (cached, partitions) -> {
          if (partitions.isEmpty()) {
            return deps.countRows(context, cached.id(), /* partition= */ null);
          }
          return Futures.allAsList(
                  partitions.stream().map(id -> deps.countRows(context, cached.id(), id)).toList())
              .thenApply(counts ->
                  new DataCoordService.RowCount(
                      counts.stream().mapToLong(count -> count.rows()).sum()));
        });
  }

  CompletableFuture<DataCoordService.IndexList> indexes(
      CallContext context, String database, String collection, String indexName) {
    return withCollection(
        context,
        database,
        collection,
        cached ->
            deps.services()
                .data()
                .indexes(context, new DataCoordService.ListIndexes(cached.id()))
                .thenApply(list -> filterByName(list, collection, indexName)));
  }

  /// Keeps the index `indexName`, or all if it is empty. Throws INDEX_NOT_FOUND if none remains.
  private static DataCoordService.IndexList filterByName(
      DataCoordService.IndexList list, String collection, String indexName) {
    if (indexName.isEmpty()) {
      if (list.indexes().isEmpty()) {
        throw DbException.withFields(ErrorCode.INDEX_NOT_FOUND, "collection", collection);
      }
      return list;
    }
    List<DataCoordService.IndexStatus> matching =
        list.indexes().stream().filter(status -> status.index().name().equals(indexName)).toList();
    if (matching.isEmpty()) {
      throw DbException.withFields(ErrorCode.INDEX_NOT_FOUND, "indexName", indexName);
    }
    return new DataCoordService.IndexList(matching);
  }
}
