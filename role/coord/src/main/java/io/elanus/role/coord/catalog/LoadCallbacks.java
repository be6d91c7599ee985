package io.elanus.role.coord.catalog;

import io.elanus.base.id.CollectionId;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.storage.meta.Txn;
import io.elanus.role.coord.broadcast.AckCallback.Effect;
import io.elanus.role.coord.broadcast.AckCallbacks;
import io.elanus.role.coord.broadcast.AckedBroadcast;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.message.Message;
import io.elanus.wire.meta.LoadMeta;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Applies changes of load configurations to the catalog.
///
/// Each callback returns an [Effect]: the writes to the metadata store, and the action to run once
/// they are durable.
///
/// Confined to the broadcaster's event loop.
final class LoadCallbacks {
  private final Catalog catalog;
  private final CatalogNotifier notifier;

  LoadCallbacks(Catalog catalog, CatalogNotifier notifier) {
    this.catalog = catalog;
    this.notifier = notifier;
  }

  void register(AckCallbacks registry) {
    registry
        .on(Message.AlterLoadConfig.class, (m, acked) -> alterLoad(m.load(), acked))
        .on(Message.DropLoadConfig.class, (m, _) -> dropLoad(m.collectionId()));
  }

  private Effect alterLoad(LoadMeta draft, AckedBroadcast acked) {
    if (catalog.collection(draft.collectionId()) == null) {
      return Effect.none();
    }
    LoadMeta load =
        draft
            .withCreatedTs(acked.orControlTick(draft.createdTs()))
            .withReleasedTs(releasedTs(draft, acked));
    return new Effect(
        Txn.builder().put(CatalogKeys.load(load.collectionId()), WireJson.write(load)),
        () -> {
          catalog.putLoad(load);
          notifier.notifyListeners(listener -> listener.loadChanged(load));
          return notifier.invalidate(load.collectionId());
        });
  }

  private @Nullable HybridTs releasedTs(LoadMeta draft, AckedBroadcast acked) {
    LoadMeta previous = catalog.load(draft.collectionId());
    if (previous == null) {
      // An iterator may have started during an earlier load.
      return catalog.lastPartitionDrop(draft.collectionId());
    }
    return Set.copyOf(draft.partitions()).containsAll(previous.partitions())
        ? previous.releasedTs()
        : acked.controlTick();
  }

  /// Adds the loads that altered replica properties request to `txn`. Returns the action to run
  /// once it is durable; the caller then invalidates the proxies.
  Runnable stageReplicaChanges(List<ReplicaProperties.Change> changes, Txn.Builder txn) {
    List<LoadMeta> loads = ReplicaProperties.apply(catalog, changes);
    loads.forEach(load -> txn.put(CatalogKeys.load(load.collectionId()), WireJson.write(load)));
    return () -> {
      for (LoadMeta load : loads) {
        catalog.putLoad(load);
        notifier.notifyListeners(listener -> listener.loadChanged(load));
      }
    };
  }

  private Effect dropLoad(CollectionId id) {
    return new Effect(
        Txn.builder().delete(CatalogKeys.load(id)),
        () -> {
          catalog.removeLoad(id);
          notifier.notifyListeners(listener -> listener.loadDropped(id));
          return notifier.invalidate(id);
        });
  }
}
