package io.elanus.role.coord.imports;

import io.elanus.base.id.CollectionId;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.PChannel;
import io.elanus.role.coord.broadcast.AckedBroadcast;
import io.elanus.role.coord.broadcast.BroadcastRouter;
import io.elanus.role.coord.broadcast.Broadcaster;
import io.elanus.role.coord.context.CatalogView;
import io.elanus.wire.message.LockPattern;
import io.elanus.wire.message.Message;
import io.elanus.wire.message.ResourceKey;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.service.CallContext;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.function.Function;

/// Writes the outcome of jobs to the WAL. Primary and secondaries then end a job in the ack
/// callback, so they agree on whether and when its rows appear. The sequencer also learns of the
/// commit, and rejects the writes whose keys were checked before it.
///
/// Thread-safe.
public final class ImportLog {
  private final Broadcaster broadcaster;
  private final BroadcastRouter router;
  private final CatalogView catalog;
  private final Function<PChannel, MessageId> retainedFrom;

  /// Creates the log.
  ///
  /// @param retainedFrom returns the first position of a PChannel that a secondary may still need;
  ///   must be thread-safe
  public ImportLog(
      Broadcaster broadcaster,
      BroadcastRouter router,
      CatalogView catalog,
      Function<PChannel, MessageId> retainedFrom) {
    this.broadcaster = broadcaster;
    this.router = router;
    this.catalog = catalog;
    this.retainedFrom = retainedFrom;
  }

  /// Broadcasts the `outcome` of a job, unless `isDecided` holds once the collection is locked or
  /// the collection has been renamed or removed.
  CompletableFuture<?> publish(
      CallContext context,
      CollectionMeta collection,
      Message.Broadcast outcome,
      BooleanSupplier isDecided) {
    List<ResourceKey> keys = keysOf(collection);
    return broadcaster
        .withResourceKeys(context, keys)
        .thenCompose(handle -> {
          CollectionMeta current = catalog.storedCollection(collection.id());
          if (isDecided.getAsBoolean() || current == null || !keysOf(current).equals(keys)) {
            handle.close();
            return CompletableFuture.completedFuture(null);
          }
          return handle.broadcast(router.route(outcome, collection.vchannels()));
        });
  }

  private static List<ResourceKey> keysOf(CollectionMeta collection) {
    return LockPattern.COLLECTION.of(collection.owner().databaseName(), collection.name());
  }

  /// Returns whether the WAL may have a commit into `collection` of which its job has yet to learn.
  boolean mayHaveCommit(CollectionId collection) {
    return broadcaster.isChanging(collection);
  }

  /// Returns whether a secondary may have yet to receive one of the `copies` of a commit.
  boolean isUnsent(List<AckedBroadcast.Copy> copies) {
    return copies.stream()
        .anyMatch(copy -> !retainedFrom.apply(copy.vchannel().pchannel()).isAfter(copy.position()));
  }
}
