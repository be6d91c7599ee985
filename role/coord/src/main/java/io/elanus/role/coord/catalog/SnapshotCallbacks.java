package io.elanus.role.coord.catalog;

import io.elanus.base.id.CollectionId;
import io.elanus.engine.storage.meta.Txn;
import io.elanus.role.coord.broadcast.AckCallback.Effect;
import io.elanus.role.coord.broadcast.AckCallbacks;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.message.Message;
import io.elanus.wire.meta.SnapshotMeta;
import java.util.concurrent.CompletableFuture;

/// Applies snapshot broadcasts to the catalog. Proxies do not cache snapshots.
///
/// Each callback returns an [Effect]: the writes to the metadata store, and the action to run once
/// they are durable.
///
/// Confined to the broadcaster's event loop.
final class SnapshotCallbacks {
  private final Catalog catalog;
  private final CatalogNotifier notifier;

  SnapshotCallbacks(Catalog catalog, CatalogNotifier notifier) {
    this.catalog = catalog;
    this.notifier = notifier;
  }

  void register(AckCallbacks registry) {
    registry
        .on(Message.CreateSnapshot.class, (m, _) -> createSnapshot(m.snapshot()))
        .on(Message.DropSnapshot.class, (m, _) -> dropSnapshot(m.collectionId(), m.snapshotId()))
        .on(Message.PinSnapshot.class, (m, _) -> pinSnapshot(m));
  }

  private Effect createSnapshot(SnapshotMeta snapshot) {
    return catalog.collection(snapshot.collection().id()) == null
        ? Effect.none()
        : putSnapshot(snapshot);
  }

  private Effect pinSnapshot(Message.PinSnapshot pinned) {
    for (SnapshotMeta snapshot : catalog.snapshots(pinned.collectionId())) {
      if (snapshot.id() == pinned.snapshotId()) {
        return putSnapshot(snapshot.withPins(pinned.pins()));
      }
    }
    return Effect.none();
  }

  private Effect putSnapshot(SnapshotMeta snapshot) {
    CollectionId id = snapshot.collection().id();
    return Effect.of(
        Txn.builder().put(CatalogKeys.snapshot(id, snapshot.id()), WireJson.write(snapshot)),
        () -> catalog.putSnapshot(snapshot));
  }

  private Effect dropSnapshot(CollectionId collection, long id) {
    return new Effect(
        Txn.builder().delete(CatalogKeys.snapshot(collection, id)),
        () -> {
          catalog.removeSnapshot(collection, id);
          notifier.notifyListeners(listener -> listener.snapshotDropped(collection));
          return CompletableFuture.completedFuture(null);
        });
  }
}
