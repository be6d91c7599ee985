package io.elanus.server.status;

import io.elanus.base.error.ErrorCode;
import io.elanus.base.loop.Futures;
import io.elanus.role.coord.Coordinator;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DataCoordService.IndexStatus;
import io.elanus.wire.service.DataCoordService.ListIndexes;
import io.elanus.wire.status.WireStatus;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/// An index of `collection` whose `status` has rows to index or a failed build.
record UnfinishedIndex(CollectionMeta collection, IndexStatus status) {
  private static final int FINISHED = 3;
  private static final int FAILED = 4;

  /// Bounds the calls in flight, so that other work on the coordinator's loop is not delayed.
  private static final int BATCH = 64;

  boolean hasFailed() {
    return status.state() == FAILED;
  }

  /// Returns the unfinished indexes of all collections.
  static CompletableFuture<List<UnfinishedIndex>> findAll(
      Coordinator coordinator, CallContext context) {
    List<CollectionMeta> all = List.copyOf(coordinator.catalogView().collections());
    List<UnfinishedIndex> found = new ArrayList<>();
    CompletableFuture<Void> done = CompletableFuture.completedFuture(null);
    for (int from = 0; from < all.size(); from += BATCH) {
      List<CollectionMeta> batch = all.subList(from, Math.min(all.size(), from + BATCH));
      done =
          done.thenCompose(_ -> {
            List<CompletableFuture<List<UnfinishedIndex>>> calls =
                batch.stream().map(each -> find(coordinator, context, each)).toList();
            return Futures.allOf(calls)
                .thenRun(() -> calls.forEach(call -> found.addAll(call.join())));
          });
    }
    return done.thenApply(_ -> found);
  }

  private static CompletableFuture<List<UnfinishedIndex>> find(
      Coordinator coordinator, CallContext context, CollectionMeta collection) {
    return coordinator
        .dataCoord()
        .indexes(context, new ListIndexes(collection.id()))
        .thenApply(list ->
            list.indexes().stream()
                .filter(status -> status.state() != FINISHED || status.pendingRows() > 0)
                .map(status -> new UnfinishedIndex(collection, status))
                .toList())
        .exceptionallyCompose(failure ->
            WireStatus.classify(failure).code() == ErrorCode.COLLECTION_NOT_FOUND
                ? CompletableFuture.completedFuture(List.of())
                : CompletableFuture.failedFuture(failure));
  }
}
