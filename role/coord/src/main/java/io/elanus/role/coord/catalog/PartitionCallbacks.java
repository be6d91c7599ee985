package io.elanus.role.coord.catalog;

import io.elanus.base.id.CollectionId;
import io.elanus.base.id.PartitionId;
import io.elanus.engine.storage.meta.Txn;
import io.elanus.role.coord.broadcast.AckCallback.Effect;
import io.elanus.role.coord.broadcast.AckCallbacks;
import io.elanus.role.coord.broadcast.AckedBroadcast;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.message.Message;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.LoadMeta;
import io.elanus.wire.meta.PartitionMeta;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Applies partition broadcasts to the catalog.
///
/// Each callback returns an [Effect]: the writes to the metadata store, and the action to run once
/// they are durable.
///
/// Confined to the broadcaster's event loop.
final class PartitionCallbacks {
  private final Catalog catalog;
  private final CatalogNotifier notifier;

  PartitionCallbacks(Catalog catalog, CatalogNotifier notifier) {
    this.catalog = catalog;
    this.notifier = notifier;
  }

  void register(AckCallbacks registry) {
    registry
        .on(Message.CreatePartition.class, this::createPartition)
        .on(
            Message.DropPartition.class,
            (m, acked) -> dropPartition(m.collectionId(), m.partitionId(), acked));
  }

  private Effect createPartition(Message.CreatePartition message, AckedBroadcast acked) {
    CollectionMeta before = catalog.collection(message.collectionId());
    if (before == null) {
      return Effect.none();
    }
    PartitionMeta partition = withCreatedTs(message.partition(), acked);
    List<PartitionMeta> partitions = new ArrayList<>(before.partitions());
    partitions.removeIf(other -> other.id().equals(partition.id()));
    partitions.add(partition);
    CollectionMeta after = before.withPartitions(partitions);
    LoadMeta load = addToLoad(catalog.load(after.id()), partition.id());
    Txn.Builder txn = Txn.builder().put(CatalogKeys.collection(after.id()), WireJson.write(after));
    if (load != null) {
      txn.put(CatalogKeys.load(after.id()), WireJson.write(load));
    }
    return new Effect(
        txn,
        () -> {
          catalog.putCollection(after);
          if (load != null) {
            catalog.putLoad(load);
            notifier.notifyListeners(listener -> listener.loadChanged(load));
          }
          return notifier.invalidate(after);
        });
  }

  /// Dates a new partition with its broadcast's time tick, which was unknown when the message was
  /// built.
  static PartitionMeta withCreatedTs(PartitionMeta partition, AckedBroadcast acked) {
    return new PartitionMeta(
        partition.id(), partition.name(), acked.orControlTick(partition.createdTs()));
  }

  /// Returns `load` with the new partition, or null if the load does not change. As in Milvus, the
  /// partition is loaded even if others are not; otherwise reads would silently skip its rows.
  private static @Nullable LoadMeta addToLoad(@Nullable LoadMeta load, PartitionId added) {
    if (load == null || load.partitions().contains(added)) {
      return null;
    }
    List<PartitionId> partitions = new ArrayList<>(load.partitions());
    partitions.add(added);
    return load.withPartitions(load.wholeCollection(), partitions);
  }

  private Effect dropPartition(CollectionId id, PartitionId partitionId, AckedBroadcast acked) {
    CollectionMeta before = catalog.collection(id);
    PartitionMeta partition = before == null ? null : before.partition(partitionId);
    if (before == null || partition == null) {
      return Effect.none();
    }
    List<PartitionMeta> partitions = new ArrayList<>(before.partitions());
    partitions.remove(partition);
    CollectionMeta after = before.withPartitions(partitions);
    Catalog.PartitionDrop drop = new Catalog.PartitionDrop(id, acked.controlTick());
    return new Effect(
        Txn.builder()
            .put(CatalogKeys.collection(id), WireJson.write(after))
            .put(CatalogKeys.partitionDrop(id), WireJson.write(drop)),
        () -> {
          catalog.putPartitionDrop(drop);
          catalog.putCollection(after);
          notifier.notifyListeners(listener -> listener.partitionDropped(after, partition));
          return notifier.invalidate(after);
        });
  }
}
