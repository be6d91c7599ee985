package io.elanus.role.coord.schema;

import io.elanus.base.id.CollectionId;
import io.elanus.base.id.IndexId;
import io.elanus.base.id.PartitionId;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.storage.meta.Txn;
import io.elanus.role.coord.broadcast.AckCallback.Effect;
import io.elanus.role.coord.broadcast.AckCallbacks;
import io.elanus.role.coord.broadcast.Acked;
import io.elanus.role.coord.context.CatalogListener;
import io.elanus.role.coord.context.Restores;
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
final class CatalogCallbacks {
  private static final CollectionId NO_COLLECTION = new CollectionId(0);

  private final Catalog catalog;
  private final ChannelPlacer placer;
  private final ProxyInvalidator proxies;
  private final List<CatalogListener> listeners;
  private final Restores restores;

  /// `listeners` may be added to until the first broadcast.
  CatalogCallbacks(
      Catalog catalog,
      ChannelPlacer placer,
      ProxyInvalidator proxies,
      List<CatalogListener> listeners,
      Restores restores) {
    this.catalog = catalog;
    this.placer = placer;
    this.proxies = proxies;
    this.listeners = listeners;
    this.restores = restores;
  }

  void register(AckCallbacks registry) {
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

  private static HybridTs orElse(HybridTs given, HybridTs tick) {
    return given.equals(HybridTs.ZERO) ? tick : given;
  }

  private void tell(Consumer<CatalogListener> event) {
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

  private Effect createCollection(Message.CreateCollection message, Acked acked) {
    CollectionMeta drafted = message.collection();
    List<PartitionMeta> partitions = new ArrayList<>(drafted.partitions().size());
    for (PartitionMeta partition : drafted.partitions()) {
      partitions.add(timed(partition, acked.controlTick()));
    }
    CollectionMeta meta =
        drafted.withPartitions(partitions).withTimes(acked.controlTick(), acked.largestTick());
    List<ChannelCheckpoint> channels = new ArrayList<>(meta.shards());
    for (Acked.Copy copy : acked.copies()) {
      if (!copy.vchannel().isControlChannel()) {
        channels.add(new ChannelCheckpoint(copy.vchannel(), copy.position(), copy.tick()));
      }
    }
    Catalog.Starts starts = new Catalog.Starts(meta.id(), channels);
    Txn.Builder txn =
        Txn.builder()
            .put(CatalogKeys.collection(meta.id()), WireJson.write(meta))
            .put(CatalogKeys.starts(meta.id()), WireJson.write(starts));
    Restore restore = message.restore();
    List<IndexMeta> indexes =
        restore == null
            ? List.of()
            : restore.indexes().stream().map(index -> timed(index, acked)).toList();
    indexes.forEach(
        index -> txn.put(CatalogKeys.index(meta.id(), index.id()), WireJson.write(index)));
    Supplier<CompletableFuture<Void>> rows =
        restore == null ? CatalogCallbacks::done : restores.begin(meta, restore, txn);
    return new Effect(
        txn,
        () -> {
          if (catalog.collection(meta.id()) == null) {
            placer.add(meta);
          }
          catalog.putStarts(starts);
          catalog.putCollection(meta);
          indexes.forEach(catalog::putIndex);
          tell(listener -> listener.collectionCreated(meta));
          return invalidate(meta).thenCompose(_ -> rows.get());
        });
  }

  private static PartitionMeta timed(PartitionMeta partition, HybridTs tick) {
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
            .delete(CatalogKeys.starts(id))
            .delete(CatalogKeys.load(id))
            .deletePrefix(CatalogKeys.indexes(id))
            .deletePrefix(CatalogKeys.snapshots(id));
    Message.AlterAccess grants = catalog.access().dropped(meta);
    return new Effect(
        written(grants),
        txn,
        () -> {
          if (catalog.collection(id) != null) {
            placer.remove(meta);
            catalog.removeCollection(id);
          }
          tell(listener -> listener.collectionDropped(meta));
          CompletableFuture<Void> access = applied(grants);
          return invalidate(meta).thenCompose(_ -> access);
        });
  }

  private Effect alterCollection(Message.AlterCollection message, Acked acked) {
    CollectionMeta before = catalog.collection(message.after().id());
    if (before == null) {
      return Effect.none();
    }
    HybridTs updateTs = message.schemaChanged() ? acked.largestTick() : before.updateTs();
    CollectionMeta after = message.after().withTimes(before.createdTs(), updateTs);
    boolean isRenamed =
        !after.name().equals(message.nameBefore()) || !after.owner().equals(before.owner());
    Txn.Builder txn = Txn.builder().put(CatalogKeys.collection(after.id()), WireJson.write(after));
    IndexMeta added = message.index() == null ? null : timed(message.index(), acked);
    if (added != null) {
      txn.put(CatalogKeys.index(after.id(), added.id()), WireJson.write(added));
    }
    Runnable indexesGone =
        removal(index -> after.schema().field(index.fieldId()) == null, after.id(), txn);
    Message.AlterAccess grants = catalog.access().renamed(before, after);
    return new Effect(
        written(grants),
        txn,
        () -> {
          catalog.putCollection(after);
          indexesGone.run();
          tell(listener -> listener.collectionAltered(after));
          if (added != null) {
            catalog.putIndex(added);
            tell(listener -> listener.indexCreated(added));
          }
          CompletableFuture<Void> access = applied(grants);
          CompletableFuture<Void> now = invalidate(after);
          return !isRenamed
              ? now
              : now.thenCompose(_ ->
                      proxies.invalidate(
                          before.owner().databaseName(), List.of(message.nameBefore()), after.id()))
                  .thenCompose(_ -> access);
        });
  }

  /// The consumers of the channels have dropped the rows. Reads that begin after the answer must
  /// have seen the truncation, whatever their level: that is what `updateTs` is for.
  private Effect truncateCollection(Message.TruncateCollection message, Acked acked) {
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

  private Effect createPartition(Message.CreatePartition message, Acked acked) {
    CollectionMeta before = catalog.collection(message.collectionId());
    if (before == null) {
      return Effect.none();
    }
    PartitionMeta partition = timed(message.partition(), acked.controlTick());
    List<PartitionMeta> partitions = new ArrayList<>(before.partitions());
    partitions.removeIf(other -> other.id().equals(partition.id()));
    partitions.add(partition);
    CollectionMeta after = before.withPartitions(partitions);
    LoadMeta load = extended(catalog.load(after.id()), partition.id());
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
            tell(listener -> listener.loadChanged(load));
          }
          return invalidate(after);
        });
  }

  /// Partitions made later belong to the load of a whole collection.
  private static @Nullable LoadMeta extended(@Nullable LoadMeta load, PartitionId added) {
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
          tell(listener -> listener.partitionDropped(after, partition));
          return invalidate(after);
        });
  }

  private Effect createIndex(IndexMeta drafted, Acked acked) {
    if (catalog.collection(drafted.collectionId()) == null) {
      return Effect.none();
    }
    IndexMeta index = timed(drafted, acked);
    return putIndex(index, () -> tell(listener -> listener.indexCreated(index)));
  }

  private static IndexMeta timed(IndexMeta drafted, Acked acked) {
    return new IndexMeta(
        drafted.id(),
        drafted.collectionId(),
        drafted.fieldId(),
        drafted.name(),
        drafted.userParams(),
        drafted.buildParams(),
        orElse(drafted.createdTs(), acked.controlTick()));
  }

  private Effect alterIndex(IndexMeta after) {
    if (catalog.collection(after.collectionId()) == null) {
      return Effect.none();
    }
    return putIndex(after, () -> tell(listener -> listener.indexAltered(after)));
  }

  private Effect putIndex(IndexMeta index, Runnable told) {
    return new Effect(
        Txn.builder()
            .put(CatalogKeys.index(index.collectionId(), index.id()), WireJson.write(index)),
        () -> {
          catalog.putIndex(index);
          told.run();
          return invalidate(index.collectionId());
        });
  }

  private Effect dropIndexes(CollectionId id, List<IndexId> indexIds) {
    Txn.Builder txn = Txn.builder();
    Runnable gone = removal(index -> indexIds.contains(index.id()), id, txn);
    return new Effect(
        txn,
        () -> {
          gone.run();
          return invalidate(id);
        });
  }

  /// Deletes indexes of a collection in `txn`; what is answered is to run after it.
  private Runnable removal(Predicate<IndexMeta> which, CollectionId id, Txn.Builder txn) {
    List<IndexMeta> dropped = catalog.indexes(id).stream().filter(which).toList();
    dropped.forEach(index -> txn.delete(CatalogKeys.index(id, index.id())));
    return () -> {
      for (IndexMeta index : dropped) {
        catalog.removeIndex(id, index.id());
        tell(listener -> listener.indexDropped(index));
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
          tell(listener -> listener.snapshotDropped(collection));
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

  private Effect alterLoad(LoadMeta drafted, Acked acked) {
    if (catalog.collection(drafted.collectionId()) == null) {
      return Effect.none();
    }
    LoadMeta load = drafted.withCreatedTs(orElse(drafted.createdTs(), acked.controlTick()));
    return new Effect(
        Txn.builder().put(CatalogKeys.load(load.collectionId()), WireJson.write(load)),
        () -> {
          catalog.putLoad(load);
          tell(listener -> listener.loadChanged(load));
          return invalidate(load.collectionId());
        });
  }

  private Effect dropLoad(CollectionId id) {
    return new Effect(
        Txn.builder().delete(CatalogKeys.load(id)),
        () -> {
          catalog.removeLoad(id);
          tell(listener -> listener.loadDropped(id));
          return invalidate(id);
        });
  }

  private Effect putDatabase(DatabaseMeta drafted, Acked acked) {
    DatabaseMeta meta =
        new DatabaseMeta(
            drafted.id(),
            drafted.name(),
            drafted.properties(),
            orElse(drafted.createdTs(), acked.controlTick()));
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
    Message.AlterAccess grants = catalog.access().dropped(message.name());
    return new Effect(
        written(grants),
        txn,
        () -> {
          catalog.removeDatabase(message.name());
          CompletableFuture<Void> access = applied(grants);
          return proxies
              .invalidate(message.name(), List.of(), NO_COLLECTION)
              .thenCompose(_ -> access);
        });
  }

  private Effect putAlias(AliasMeta drafted, Acked acked) {
    AliasMeta alias =
        new AliasMeta(
            drafted.databaseId(),
            drafted.alias(),
            drafted.collectionId(),
            orElse(drafted.createdTs(), acked.controlTick()));
    return new Effect(
        Txn.builder()
            .put(CatalogKeys.alias(alias.databaseId(), alias.alias()), WireJson.write(alias)),
        () -> {
          AliasMeta before = catalog.putAlias(alias);
          CompletableFuture<Void> now = invalidate(alias.collectionId());
          return before == null || before.collectionId().equals(alias.collectionId())
              ? now
              : now.thenCompose(_ -> invalidate(before.collectionId()));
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
    return new Effect(written(message), Txn.builder(), () -> applied(message));
  }

  private Txn.Builder written(Message.AlterAccess change) {
    Txn.Builder txn = Txn.builder();
    catalog.access().write(change, txn);
    return txn;
  }

  /// Changes the catalog at once, on the loop; done when the proxies know.
  private CompletableFuture<Void> applied(Message.AlterAccess change) {
    if (change.equals(Message.AlterAccess.NONE)) {
      return done();
    }
    catalog.access().apply(change);
    return proxies.invalidateAccess();
  }

  private Effect alterResourceGroups(Message.AlterResourceGroups message, Acked acked) {
    List<ResourceGroupMeta> groups = new ArrayList<>(message.groups().size());
    Txn.Builder txn = Txn.builder();
    for (ResourceGroupMeta drafted : message.groups()) {
      ResourceGroupMeta group =
          drafted.isDefault()
              ? drafted
              : drafted.withCreatedTs(orElse(drafted.createdTs(), acked.controlTick()));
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
