package io.elanus.role.coord.catalog;

import io.elanus.base.id.CollectionId;
import io.elanus.base.id.IndexId;
import io.elanus.engine.storage.meta.Txn;
import io.elanus.role.coord.broadcast.AckCallback.Effect;
import io.elanus.role.coord.broadcast.AckCallbacks;
import io.elanus.role.coord.broadcast.AckedBroadcast;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.message.Message;
import io.elanus.wire.meta.IndexMeta;
import java.util.List;
import java.util.function.Predicate;
import java.util.stream.Stream;

/// Applies changes of index definitions to the catalog.
///
/// Each callback returns an [Effect]: the writes to the metadata store, and the action to run once
/// they are durable.
///
/// Confined to the broadcaster's event loop.
final class IndexCallbacks {
  private final Catalog catalog;
  private final CatalogNotifier notifier;

  IndexCallbacks(Catalog catalog, CatalogNotifier notifier) {
    this.catalog = catalog;
    this.notifier = notifier;
  }

  void register(AckCallbacks registry) {
    registry
        .on(Message.CreateIndex.class, (m, acked) -> createIndex(m.index(), acked))
        .on(Message.AlterIndex.class, (m, acked) -> alterIndex(withCreatedTs(m.after(), acked)))
        .on(Message.DropIndex.class, (m, _) -> dropIndexes(m.collectionId(), m.indexIds()));
  }

  private Effect createIndex(IndexMeta draft, AckedBroadcast acked) {
    if (catalog.collection(draft.collectionId()) == null) {
      return Effect.none();
    }
    IndexMeta index = withCreatedTs(draft, acked);
    return putIndex(
        index,
        Txn.builder(),
        () -> notifier.notifyListeners(listener -> listener.indexCreated(index)));
  }

  /// Dates a new index with its broadcast's time tick, which was unknown when the message was
  /// built.
  static IndexMeta withCreatedTs(IndexMeta draft, AckedBroadcast acked) {
    IndexMeta.Replacement next = draft.replacement();
    return new IndexMeta(
        draft.id(),
        draft.collectionId(),
        draft.fieldId(),
        draft.name(),
        draft.userParams(),
        draft.buildParams(),
        acked.orControlTick(draft.createdTs()),
        next == null
            ? null
            : new IndexMeta.Replacement(
                next.id(),
                next.userParams(),
                next.buildParams(),
                acked.orControlTick(next.createdTs())));
  }

  private Effect alterIndex(IndexMeta after) {
    if (catalog.collection(after.collectionId()) == null) {
      return Effect.none();
    }
    // Completing a replacement drops the previous definition, and changing one drops the previous
    // replacement.
    List<IndexMeta> dropped =
        catalog.indexes(after.collectionId()).stream()
            .filter(before -> before.name().equals(after.name()))
            .flatMap(before ->
                before.id().equals(after.id()) ? before.successor().stream() : Stream.of(before))
            .toList();
    Txn.Builder txn = Txn.builder();
    dropped.forEach(index -> txn.delete(CatalogKeys.index(index.collectionId(), index.id())));
    return putIndex(
        after,
        txn,
        () ->
            notifier.notifyListeners(listener -> {
              listener.indexAltered(after);
              dropped.forEach(listener::indexDropped);
            }));
  }

  private Effect putIndex(IndexMeta index, Txn.Builder txn, Runnable notification) {
    return new Effect(
        txn.put(CatalogKeys.index(index.collectionId(), index.id()), WireJson.write(index)),
        () -> {
          catalog.putIndex(index);
          notification.run();
          return notifier.invalidate(index.collectionId());
        });
  }

  private Effect dropIndexes(CollectionId id, List<IndexId> indexIds) {
    Txn.Builder txn = Txn.builder();
    Runnable removeIndexes = stageIndexRemoval(index -> indexIds.contains(index.id()), id, txn);
    return new Effect(
        txn,
        () -> {
          removeIndexes.run();
          return notifier.invalidate(id);
        });
  }

  /// Adds the deletion of the matching indexes to `txn`.
  ///
  /// @return the in-memory update, to be run after the commit
  Runnable stageIndexRemoval(Predicate<IndexMeta> filter, CollectionId id, Txn.Builder txn) {
    List<IndexMeta> dropped = catalog.indexes(id).stream().filter(filter).toList();
    dropped.forEach(index -> txn.delete(CatalogKeys.index(id, index.id())));
    return () -> {
      for (IndexMeta index : dropped) {
        catalog.removeIndex(id, index.id());
        notifier.notifyListeners(listener -> listener.indexDropped(index));
      }
    };
  }
}
