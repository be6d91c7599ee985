package io.elanus.role.coord.ddl;

import io.elanus.base.id.CollectionId;
import io.elanus.base.loop.Futures;
import io.elanus.role.coord.catalog.Catalog;
import io.elanus.role.coord.context.CatalogListener;
import io.elanus.wire.message.Message;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.IndexMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DataCoordService;
import io.elanus.wire.service.DdlRequest;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/// Puts the replacement of an index into service once its files are built (rule C-11). The work
/// follows from the catalog, so it resumes after a restart. A secondary follows the decisions of
/// its primary.
///
/// Thread-safe.
final class IndexReplacer implements CatalogListener {
  private static final Duration CHECK_INTERVAL = Duration.ofMillis(500);
  private static final CallContext CONTEXT = CallContext.background("replace index");

  private final Catalog catalog;
  private final DdlRunner runner;
  private final DataCoordService dataCoord;

  IndexReplacer(Catalog catalog, DdlRunner runner, DataCoordService dataCoord) {
    this.catalog = catalog;
    this.runner = runner;
    this.dataCoord = dataCoord;
  }

  void start() {
    catalog.storedCollections().forEach(collection -> watch(collection.id()));
  }

  @Override
  public void indexCreated(IndexMeta index) {
    watch(index.collectionId());
  }

  @Override
  public void indexAltered(IndexMeta index) {
    watch(index.collectionId());
  }

  private void watch(CollectionId id) {
    runner.repeatWhile(
        "replacing an index of collection " + id,
        CHECK_INTERVAL,
        () -> catalog.indexes(id).stream().anyMatch(index -> index.replacement() != null),
        () -> check(id));
  }

  private CompletableFuture<Void> check(CollectionId id) {
    CollectionMeta collection = catalog.collection(id);
    if (collection == null || !catalog.replicationState().isPrimary()) {
      return CompletableFuture.completedFuture(null);
    }
    return dataCoord
        .indexes(CONTEXT, new DataCoordService.ListIndexes(id))
        .thenCompose(list ->
            Futures.allOf(
                list.indexes().stream()
                    .filter(status -> status.pendingRows() == 0)
                    .flatMap(status -> status.index().successor().stream())
                    .toList(),
                next -> complete(collection, next)));
  }

  private CompletableFuture<?> complete(CollectionMeta collection, IndexMeta next) {
    String database = collection.owner().databaseName();
    return runner.run(
        CONTEXT,
        new DdlRequest.AlterIndex(database, collection.name(), next.name(), Map.of(), List.of()),
        _ -> {
          // The collection can be renamed, or the replacement cancelled, before the lock is
          // granted.
          boolean isPending =
              catalog.indexes(catalog.requireCollection(database, collection.name()).id()).stream()
                  .anyMatch(index -> index.successor().equals(Optional.of(next)));
          return isPending ? DdlPlan.change(new Message.AlterIndex(next)) : DdlPlan.NO_OP;
        });
  }
}
