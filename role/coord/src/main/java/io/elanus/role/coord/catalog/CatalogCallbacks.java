package io.elanus.role.coord.catalog;

import io.elanus.base.id.CollectionId;
import io.elanus.base.id.IndexId;
import io.elanus.base.id.PartitionId;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.storage.meta.Txn;
import io.elanus.role.coord.broadcast.AckCallback.Effect;
import io.elanus.role.coord.broadcast.AckCallbacks;
import io.elanus.role.coord.broadcast.AckedBroadcast;
import io.elanus.role.coord.context.CatalogListener;
import io.elanus.role.coord.context.RestoreJobs;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.message.Message;
import io.elanus.wire.message.Message.CreateCollection.Restore;
import io.elanus.wire.meta.AliasMeta;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.DatabaseMeta;
import io.elanus.wire.meta.FileResourceMeta;
import io.elanus.wire.meta.IndexMeta;
import io.elanus.wire.meta.LoadMeta;
import io.elanus.wire.meta.PartitionMeta;
import io.elanus.wire.meta.ReplicateConfig;
import io.elanus.wire.meta.ResourceGroupMeta;
import io.elanus.wire.meta.SnapshotMeta;
import io.elanus.wire.service.DataCoordService.ChannelCheckpoint;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// The ack callbacks of the catalog: its only writers. Each computes the new values from the
/// message and the catalog as it is, so running one again gives the same.
///
/// Owned by: the broadcaster's loop.
public final class CatalogCallbacks {
  private static final CollectionId NO_COLLECTION = new CollectionId(0);

  private final Catalog catalog;
  private final ChannelPlacer placer;
  private final ProxyInvalidator proxies;
  private final List<CatalogListener> listeners;
  private final RestoreJobs restores;

  /// `listeners` may be added to until the first broadcast.
  public CatalogCallbacks(
      Catalog catalog,
      ChannelPlacer placer,
      ProxyInvalidator proxies,
      List<CatalogListener> listeners,
      RestoreJobs restores) {
    this.catalog = catalog;
    this.placer = placer;
    this.proxies = proxies;
    this.listeners = listeners;
    this.restores = restores;
  }

  public void register(AckCallbacks registry) {
    registry
        .on(Message.CreateCollection.class, this::createCollection)
        .on(Message.DropCollection.class, (m, _) -> dropCollection(m.collectionId()))
        .on(Message.AlterCollection.class, this::alterCollection)
        .on(Message.TruncateCollection.class, this::truncateCollection)
        .on(Message.CreatePartition.class, this::createPartition)
        .on(Message.DropPartition.class, (m, _) -> dropPartition(m.collectionId(), m.partitionId()))
        .on(Message.CreateIndex.class, (m, acked) -> createIndex(m.index(), acked))
        .on(Message.AlterIndex.class, (m, _) -> alterIndex(m.after()))
        .on(Message.DropIndex.class, (m, _) -> dropIndexes(m.collectionId(), m.indexIds()))
        .on(Message.CreateSnapshot.class, (m, _) -> createSnapshot(m.snapshot()))
        .on(Message.DropSnapshot.class, (m, _) -> dropSnapshot(m.collectionId(), m.snapshotId()))
        .on(Message.PinSnapshot.class, (m, _) -> pinSnapshot(m))
        .on(Message.AlterLoadConfig.class, (m, acked) -> alterLoad(m.load(), acked))
        .on(Message.DropLoadConfig.class, (m, _) -> dropLoad(m.collectionId()))
        .on(Message.CreateDatabase.class, (m, acked) -> putDatabase(m.database(), acked))
        .on(Message.AlterDatabase.class, (m, acked) -> putDatabase(m.after(), acked))
        .on(Message.DropDatabase.class, (m, _) -> dropDatabase(m))
        .on(Message.AlterAlias.class, (m, acked) -> putAlias(m.alias(), acked))
        .on(Message.DropAlias.class, (m, _) -> dropAlias(m))
        .on(Message.AlterReplicateConfig.class, (m, _) -> alterReplication(m.after()))
        .on(Message.AlterAccess.class, (m, _) -> alterAccess(m))
        .on(Message.AlterResourceGroups.class, this::alterResourceGroups)
        .on(Message.DropResourceGroup.class, (m, _) -> dropResourceGroup(m.name()))
        .on(Message.AddFileResource.class, (m, _) -> addFileResource(m.resource()))
        .on(Message.RemoveFileResource.class, (m, _) -> removeFileResource(m.name()))
        .on(Message.FlushAll.class, (_, _) -> Effect.none());
  }

  private static HybridTs orElse(HybridTs ts, HybridTs tick) {
    return ts.equals(HybridTs.ZERO) ? tick : ts;
  }

  private void notifyListeners(Consumer<CatalogListener> event) {
    listeners.forEach(event);
  }

  private static CompletableFuture<Void> done() {
    return CompletableFuture.completedFuture(null);
  }

  private CompletableFuture<Void> invalidate(CollectionMeta meta) {
    List<String> names = new ArrayList<>(catalog.aliasesOf(meta.id()));
    names.add(meta.name());
    return proxies.invalidate(meta.owner().databaseName(), names, meta.id());
  }

  private CompletableFuture<Void> invalidate(CollectionId id) {
    CollectionMeta meta = catalog.collection(id);
    return meta == null ? done() : invalidate(meta);
  }

  private Effect createCollection(Message.CreateCollection message, AckedBroadcast acked) {
    CollectionMeta draft = message.collection();
    List<PartitionMeta> partitions = new ArrayList<>(draft.partitions().size());
    for (PartitionMeta partition : draft.partitions()) {
      partitions.add(withCreatedTs(partition, acked.controlTick()));
    }
    CollectionMeta meta =
        draft.withPartitions(partitions).withTimes(acked.controlTick(), acked.largestTick());
    List<ChannelCheckpoint> channels = new ArrayList<>(meta.shards());
    for (AckedBroadcast.Copy copy : acked.copies()) {
      if (!copy.vchannel().isControlChannel()) {
        channels.add(new ChannelCheckpoint(copy.vchannel(), copy.position(), copy.tick()));
      }
    }
    Catalog.StartPositions starts = new Catalog.StartPositions(meta.id(), channels);
    Txn.Builder txn =
        Txn.builder()
            .put(CatalogKeys.collection(meta.id()), WireJson.write(meta))
            .put(CatalogKeys.startPositions(meta.id()), WireJson.write(starts));
    Restore restore = message.restore();
    List<IndexMeta> indexes =
        restore == null
            ? List.of()
            : restore.indexes().stream().map(index -> withCreatedTs(index, acked)).toList();
    indexes.forEach(
        index -> txn.put(CatalogKeys.index(meta.id(), index.id()), WireJson.write(index)));
    Supplier<CompletableFuture<Void>> startRestore =
        restore == null ? CatalogCallbacks::done : restores.begin(meta, restore, txn);
    return new Effect(
        txn,
        () -> {
          if (catalog.collection(meta.id()) == null) {
            placer.add(meta);
          }
          catalog.putStartPositions(starts);
          catalog.putCollection(meta);
          indexes.forEach(catalog::putIndex);
          notifyListeners(listener -> listener.collectionCreated(meta));
          return invalidate(meta).thenCompose(_ -> startRestore.get());
        });
  }

  private static PartitionMeta withCreatedTs(PartitionMeta partition, HybridTs tick) {
    return new PartitionMeta(partition.id(), partition.name(), orElse(partition.createdTs(), tick));
  }

  private Effect dropCollection(CollectionId id) {
    CollectionMeta meta = catalog.collection(id);
    if (meta == null) {
      return Effect.none();
    }
    Txn.Builder txn =
        Txn.builder()
            .delete(CatalogKeys.collection(id))
            .delete(CatalogKeys.startPositions(id))
            .delete(CatalogKeys.load(id))
            .deletePrefix(CatalogKeys.indexes(id))
            .deletePrefix(CatalogKeys.snapshots(id));
    Message.AlterAccess grants = catalog.rbac().revokeGrants(meta);
    return new Effect(
        rbacWrites(grants),
        txn,
        () -> {
          if (catalog.collection(id) != null) {
            placer.remove(meta);
            catalog.removeCollection(id);
          }
          notifyListeners(listener -> listener.collectionDropped(meta));
          CompletableFuture<Void> rbacApplied = applyRbac(grants);
          return invalidate(meta).thenCompose(_ -> rbacApplied);
        });
  }

  private Effect alterCollection(Message.AlterCollection message, AckedBroadcast acked) {
    CollectionMeta before = catalog.collection(message.after().id());
    if (before == null) {
      return Effect.none();
    }
    HybridTs updateTs = message.schemaChanged() ? acked.largestTick() : before.updateTs();
    CollectionMeta after = message.after().withTimes(before.createdTs(), updateTs);
    boolean isRenamed =
        !after.name().equals(message.nameBefore()) || !after.owner().equals(before.owner());
    Txn.Builder txn = Txn.builder().put(CatalogKeys.collection(after.id()), WireJson.write(after));
    IndexMeta added = message.index() == null ? null : withCreatedTs(message.index(), acked);
    if (added != null) {
      txn.put(CatalogKeys.index(after.id(), added.id()), WireJson.write(added));
    }
    Runnable removeIndexes =
        stageIndexRemoval(index -> after.schema().field(index.fieldId()) == null, after.id(), txn);
    Message.AlterAccess grants = catalog.rbac().moveGrants(before, after);
    return new Effect(
        rbacWrites(grants),
        txn,
        () -> {
          catalog.putCollection(after);
          removeIndexes.run();
          notifyListeners(listener -> listener.collectionAltered(after));
          if (added != null) {
            catalog.putIndex(added);
            notifyListeners(listener -> listener.indexCreated(added));
          }
          CompletableFuture<Void> rbacApplied = applyRbac(grants);
          CompletableFuture<Void> invalidated = invalidate(after);
          return !isRenamed
              ? invalidated
              : invalidated
                  .thenCompose(_ ->
                      proxies.invalidate(
                          before.owner().databaseName(), List.of(message.nameBefore()), after.id()))
                  .thenCompose(_ -> rbacApplied);
        });
  }

  /// The consumers of the channels have dropped the rows. Reads that begin after the answer must
  /// have seen the truncation, whatever their level: that is what `updateTs` is for.
  private Effect truncateCollection(Message.TruncateCollection message, AckedBroadcast acked) {
    CollectionMeta before = catalog.collection(message.collectionId());
    if (before == null) {
      return Effect.none();
    }
    CollectionMeta after = before.withTimes(before.createdTs(), acked.largestTick());
    return new Effect(
        Txn.builder().put(CatalogKeys.collection(after.id()), WireJson.write(after)),
        () -> {
          catalog.putCollection(after);
          return invalidate(after);
        });
  }

  private Effect createPartition(Message.CreatePartition message, AckedBroadcast acked) {
    CollectionMeta before = catalog.collection(message.collectionId());
    if (before == null) {
      return Effect.none();
    }
    PartitionMeta partition = withCreatedTs(message.partition(), acked.controlTick());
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
            notifyListeners(listener -> listener.loadChanged(load));
          }
          return invalidate(after);
        });
  }

  /// Partitions made later belong to the load of a whole collection.
  private static @Nullable LoadMeta addToLoad(@Nullable LoadMeta load, PartitionId added) {
    if (load == null || !load.wholeCollection() || load.partitions().contains(added)) {
      return null;
    }
    List<PartitionId> partitions = new ArrayList<>(load.partitions());
    partitions.add(added);
    return load.withPartitions(true, partitions);
  }

  private Effect dropPartition(CollectionId id, PartitionId partitionId) {
    CollectionMeta before = catalog.collection(id);
    PartitionMeta partition = before == null ? null : before.partition(partitionId);
    if (before == null || partition == null) {
      return Effect.none();
    }
    List<PartitionMeta> partitions = new ArrayList<>(before.partitions());
    partitions.remove(partition);
    CollectionMeta after = before.withPartitions(partitions);
    return new Effect(
        Txn.builder().put(CatalogKeys.collection(id), WireJson.write(after)),
        () -> {
          catalog.putCollection(after);
          notifyListeners(listener -> listener.partitionDropped(after, partition));
          return invalidate(after);
        });
  }

  private Effect createIndex(IndexMeta draft, AckedBroadcast acked) {
    if (catalog.collection(draft.collectionId()) == null) {
      return Effect.none();
    }
    IndexMeta index = withCreatedTs(draft, acked);
    return putIndex(index, () -> notifyListeners(listener -> listener.indexCreated(index)));
  }

  private static IndexMeta withCreatedTs(IndexMeta draft, AckedBroadcast acked) {
    return new IndexMeta(
        draft.id(),
        draft.collectionId(),
        draft.fieldId(),
        draft.name(),
        draft.userParams(),
        draft.buildParams(),
        orElse(draft.createdTs(), acked.controlTick()));
  }

  private Effect alterIndex(IndexMeta after) {
    if (catalog.collection(after.collectionId()) == null) {
      return Effect.none();
    }
    return putIndex(after, () -> notifyListeners(listener -> listener.indexAltered(after)));
  }

  private Effect putIndex(IndexMeta index, Runnable notification) {
    return new Effect(
        Txn.builder()
            .put(CatalogKeys.index(index.collectionId(), index.id()), WireJson.write(index)),
        () -> {
          catalog.putIndex(index);
          notification.run();
          return invalidate(index.collectionId());
        });
  }

  private Effect dropIndexes(CollectionId id, List<IndexId> indexIds) {
    Txn.Builder txn = Txn.builder();
    Runnable removeIndexes = stageIndexRemoval(index -> indexIds.contains(index.id()), id, txn);
    return new Effect(
        txn,
        () -> {
          removeIndexes.run();
          return invalidate(id);
        });
  }

  /// Deletes indexes of a collection in `txn`; what is answered is to run after it.
  private Runnable stageIndexRemoval(
      Predicate<IndexMeta> filter, CollectionId id, Txn.Builder txn) {
    List<IndexMeta> dropped = catalog.indexes(id).stream().filter(filter).toList();
    dropped.forEach(index -> txn.delete(CatalogKeys.index(id, index.id())));
    return () -> {
      for (IndexMeta index : dropped) {
        catalog.removeIndex(id, index.id());
        notifyListeners(listener -> listener.indexDropped(index));
      }
    };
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
    return new Effect(
        Txn.builder().put(CatalogKeys.snapshot(id, snapshot.id()), WireJson.write(snapshot)),
        () -> {
          catalog.putSnapshot(snapshot);
          return done();
        });
  }

  private Effect dropSnapshot(CollectionId collection, long id) {
    return new Effect(
        Txn.builder().delete(CatalogKeys.snapshot(collection, id)),
        () -> {
          catalog.removeSnapshot(collection, id);
          notifyListeners(listener -> listener.snapshotDropped(collection));
          return done();
        });
  }

  private Effect addFileResource(FileResourceMeta resource) {
    return new Effect(
        Txn.builder().put(CatalogKeys.fileResource(resource.name()), WireJson.write(resource)),
        () -> {
          catalog.putFileResource(resource);
          return done();
        });
  }

  /// The collector of garbage removes its copy.
  private Effect removeFileResource(String name) {
    return new Effect(
        Txn.builder().delete(CatalogKeys.fileResource(name)),
        () -> {
          catalog.removeFileResource(name);
          return done();
        });
  }

  private Effect alterLoad(LoadMeta draft, AckedBroadcast acked) {
    if (catalog.collection(draft.collectionId()) == null) {
      return Effect.none();
    }
    LoadMeta load = draft.withCreatedTs(orElse(draft.createdTs(), acked.controlTick()));
    return new Effect(
        Txn.builder().put(CatalogKeys.load(load.collectionId()), WireJson.write(load)),
        () -> {
          catalog.putLoad(load);
          notifyListeners(listener -> listener.loadChanged(load));
          return invalidate(load.collectionId());
        });
  }

  private Effect dropLoad(CollectionId id) {
    return new Effect(
        Txn.builder().delete(CatalogKeys.load(id)),
        () -> {
          catalog.removeLoad(id);
          notifyListeners(listener -> listener.loadDropped(id));
          return invalidate(id);
        });
  }

  private Effect putDatabase(DatabaseMeta draft, AckedBroadcast acked) {
    DatabaseMeta meta =
        new DatabaseMeta(
            draft.id(),
            draft.name(),
            draft.properties(),
            orElse(draft.createdTs(), acked.controlTick()));
    return new Effect(
        Txn.builder().put(CatalogKeys.database(meta.id()), WireJson.write(meta)),
        () -> {
          catalog.putDatabase(meta);
          return proxies.invalidate(meta.name(), List.of(), NO_COLLECTION);
        });
  }

  private Effect dropDatabase(Message.DropDatabase message) {
    Txn.Builder txn =
        Txn.builder()
            .delete(CatalogKeys.database(message.databaseId()))
            .deletePrefix(CatalogKeys.aliases(message.databaseId()));
    Message.AlterAccess grants = catalog.rbac().revokeGrants(message.name());
    return new Effect(
        rbacWrites(grants),
        txn,
        () -> {
          catalog.removeDatabase(message.name());
          CompletableFuture<Void> rbacApplied = applyRbac(grants);
          return proxies
              .invalidate(message.name(), List.of(), NO_COLLECTION)
              .thenCompose(_ -> rbacApplied);
        });
  }

  private Effect putAlias(AliasMeta draft, AckedBroadcast acked) {
    AliasMeta alias =
        new AliasMeta(
            draft.databaseId(),
            draft.alias(),
            draft.collectionId(),
            orElse(draft.createdTs(), acked.controlTick()));
    return new Effect(
        Txn.builder()
            .put(CatalogKeys.alias(alias.databaseId(), alias.alias()), WireJson.write(alias)),
        () -> {
          AliasMeta before = catalog.putAlias(alias);
          CompletableFuture<Void> invalidated = invalidate(alias.collectionId());
          return before == null || before.collectionId().equals(alias.collectionId())
              ? invalidated
              : invalidated.thenCompose(_ -> invalidate(before.collectionId()));
        });
  }

  private Effect dropAlias(Message.DropAlias message) {
    AliasMeta alias = catalog.aliasOf(message.databaseId(), message.alias());
    if (alias == null) {
      return Effect.none();
    }
    return new Effect(
        Txn.builder().delete(CatalogKeys.alias(message.databaseId(), message.alias())),
        () -> {
          catalog.removeAlias(message.databaseId(), message.alias());
          CollectionMeta target = catalog.collection(alias.collectionId());
          return target == null
              ? done()
              : proxies.invalidate(
                  target.owner().databaseName(),
                  List.of(message.alias(), target.name()),
                  target.id());
        });
  }

  private Effect alterAccess(Message.AlterAccess message) {
    return new Effect(rbacWrites(message), Txn.builder(), () -> applyRbac(message));
  }

  private Txn.Builder rbacWrites(Message.AlterAccess change) {
    Txn.Builder txn = Txn.builder();
    catalog.rbac().write(change, txn);
    return txn;
  }

  /// Changes the catalog at once, on the loop; done when the proxies know.
  private CompletableFuture<Void> applyRbac(Message.AlterAccess change) {
    if (change.equals(Message.AlterAccess.NONE)) {
      return done();
    }
    catalog.rbac().apply(change);
    return proxies.invalidateRbac();
  }

  private Effect alterResourceGroups(Message.AlterResourceGroups message, AckedBroadcast acked) {
    List<ResourceGroupMeta> groups = new ArrayList<>(message.groups().size());
    Txn.Builder txn = Txn.builder();
    for (ResourceGroupMeta draft : message.groups()) {
      ResourceGroupMeta group =
          draft.isDefault()
              ? draft
              : draft.withCreatedTs(orElse(draft.createdTs(), acked.controlTick()));
      groups.add(group);
      txn.put(CatalogKeys.resourceGroup(group.name()), WireJson.write(group));
    }
    return new Effect(
        txn,
        Txn.builder(),
        () -> {
          catalog.putResourceGroups(groups);
          return done();
        });
  }

  private Effect dropResourceGroup(String name) {
    return new Effect(
        Txn.builder().delete(CatalogKeys.resourceGroup(name)),
        () -> {
          catalog.removeResourceGroup(name);
          return done();
        });
  }

  private Effect alterReplication(ReplicateConfig after) {
    return new Effect(
        Txn.builder().put(CatalogKeys.REPLICATION, WireJson.write(after)),
        () -> {
          catalog.putReplication(after);
          return done();
        });
  }
}
