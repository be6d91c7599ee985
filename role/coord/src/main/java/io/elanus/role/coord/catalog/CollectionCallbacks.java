package io.elanus.role.coord.catalog;

import io.elanus.base.id.CollectionId;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.storage.meta.Txn;
import io.elanus.role.coord.broadcast.AckCallback.Effect;
import io.elanus.role.coord.broadcast.AckCallbacks;
import io.elanus.role.coord.broadcast.AckedBroadcast;
import io.elanus.role.coord.context.RestoreJobs;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.message.Message;
import io.elanus.wire.message.Message.CreateCollection.Restore;
import io.elanus.wire.meta.AliasMeta;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.DatabaseMeta;
import io.elanus.wire.meta.IndexMeta;
import io.elanus.wire.meta.PartitionMeta;
import io.elanus.wire.meta.RowSecurity;
import io.elanus.wire.service.DataCoordService.ChannelCheckpoint;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/// Applies collection broadcasts to the catalog, including their effects on indexes and grants.
///
/// Each callback returns an [Effect]: the writes to the metadata store, and the action to run once
/// they are durable.
///
/// Confined to the broadcaster's event loop.
final class CollectionCallbacks {
  private final Catalog catalog;
  private final CatalogNotifier notifier;
  private final ChannelPlacer placer;
  private final RestoreJobs restores;
  private final RbacCallbacks rbac;
  private final LoadCallbacks loads;
  private final IndexCallbacks indexCallbacks;
  private final PrincipalCallbacks principals;

  CollectionCallbacks(
      Catalog catalog,
      CatalogNotifier notifier,
      ChannelPlacer placer,
      RestoreJobs restores,
      RbacCallbacks rbac,
      IndexCallbacks indexCallbacks,
      LoadCallbacks loads) {
    this.catalog = catalog;
    this.notifier = notifier;
    this.placer = placer;
    this.restores = restores;
    this.rbac = rbac;
    this.loads = loads;
    this.indexCallbacks = indexCallbacks;
    this.principals = new PrincipalCallbacks(catalog, notifier);
  }

  void register(AckCallbacks registry) {
    registry
        .on(Message.CreateCollection.class, this::createCollection)
        .on(Message.DropCollection.class, (m, _) -> dropCollection(m))
        .on(Message.UndropCollection.class, (m, _) -> undropCollection(m))
        .on(Message.AlterCollection.class, this::alterCollection)
        .on(Message.TruncateCollection.class, this::truncateCollection);
  }

  /// Stores the collection and the WAL position at which each shard starts. A snapshot restore also
  /// stores its indexes and its job, and the tags of its source unless the snapshot is exported.
  private Effect createCollection(Message.CreateCollection message, AckedBroadcast acked) {
    CollectionMeta draft = message.collection();
    List<PartitionMeta> partitions = new ArrayList<>(draft.partitions().size());
    for (PartitionMeta partition : draft.partitions()) {
      partitions.add(PartitionCallbacks.withCreatedTs(partition, acked));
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
            : restore.indexes().stream()
                .map(index -> IndexCallbacks.withCreatedTs(index, acked))
                .toList();
    indexes.forEach(
        index -> txn.put(CatalogKeys.index(meta.id(), index.id()), WireJson.write(index)));
    Supplier<CompletableFuture<Void>> startRestore =
        restore == null
            ? () -> CompletableFuture.completedFuture(null)
            : restores.begin(meta, restore, txn);
    Txn.Builder tags = Txn.builder();
    Runnable copyTags =
        principals.stage(
            restore == null || restore.exported() != null
                ? List.of()
                : catalog.principals(restore.source()),
            meta.id(),
            tags);
    return new Effect(
        tags,
        txn,
        () -> {
          // This step may be repeated; count the channels only once.
          if (catalog.collection(meta.id()) == null) {
            placer.add(meta);
          }
          if (restore != null) {
            restores.announce(meta.id(), restore.jobId());
          }
          copyTags.run();
          catalog.putStartPositions(starts);
          catalog.putCollection(meta);
          indexes.forEach(catalog::putIndex);
          notifier.notifyListeners(listener -> listener.collectionCreated(meta));
          return notifier.invalidate(meta).thenCompose(_ -> startRestore.get());
        });
  }

  private static Txn.Builder removalOf(CollectionId id) {
    return Txn.builder()
        .delete(CatalogKeys.collection(id))
        .delete(CatalogKeys.retained(id))
        .delete(CatalogKeys.startPositions(id))
        .delete(CatalogKeys.partitionDrop(id))
        .delete(CatalogKeys.load(id))
        .deletePrefix(CatalogKeys.indexes(id))
        .deletePrefix(CatalogKeys.principals(id))
        .deletePrefix(CatalogKeys.snapshots(id));
  }

  private Effect dropCollection(Message.DropCollection message) {
    CollectionId id = message.collectionId();
    CollectionMeta meta = catalog.collection(id);
    if (meta == null) {
      return message.retains() || catalog.retainedCollection(id) == null
          ? Effect.none()
          : purgeCollection(id);
    }
    Catalog.Retention retention = new Catalog.Retention(id, message.retainedSinceMs());
    Txn.Builder txn =
        message.retains()
            ? Txn.builder()
                .put(CatalogKeys.retained(id), WireJson.write(retention))
                .delete(CatalogKeys.load(id))
            : removalOf(id);
    Runnable drop =
        () -> {
          if (catalog.collection(id) != null) {
            placer.remove(meta);
          }
          if (message.retains()) {
            catalog.retain(retention);
          } else {
            catalog.removeCollection(id);
          }
          notifier.notifyListeners(listener -> listener.collectionDropped(meta));
        };
    CollectionMeta successor =
        message.successor() == null ? null : catalog.collection(message.successor());
    if (successor != null) {
      return replaceCollection(meta, successor, txn, drop);
    }
    Message.AlterAccess grants = catalog.rbac().revokeGrants(meta);
    return new Effect(
        rbac.writesOf(grants),
        txn,
        () -> {
          drop.run();
          CompletableFuture<Void> rbacApplied = rbac.apply(grants);
          return notifier.invalidate(meta).thenCompose(_ -> rbacApplied);
        });
  }

  /// Extends the `drop` of `old` and its `txn`. The grants of `old` are stored by name, so they
  /// apply to the successor once that is renamed. It also takes over the row policies that limit
  /// them.
  private Effect replaceCollection(
      CollectionMeta old, CollectionMeta successor, Txn.Builder txn, Runnable drop) {
    CollectionMeta renamed =
        RowSecurity.inherit(old, successor.withSchema(successor.schema().withName(old.name())));
    txn.put(CatalogKeys.collection(renamed.id()), WireJson.write(renamed));
    DatabaseMeta database = catalog.requireDatabase(old.owner().databaseName());
    List<AliasMeta> aliases =
        catalog.aliases(database).stream()
            .filter(each -> each.collectionId().equals(old.id()))
            .map(each ->
                new AliasMeta(each.databaseId(), each.alias(), renamed.id(), each.createdTs()))
            .toList();
    // Its own grants would open the rows that the users of `old` write from now on.
    Message.AlterAccess grants = catalog.rbac().revokeGrants(successor);
    // One transaction may be too small for all aliases.
    Txn.Builder earlierWrites = rbac.writesOf(grants);
    Runnable copyTags =
        principals.stage(
            RowSecurity.of(old).isEnabled() ? catalog.principals(old.id()) : List.of(),
            renamed.id(),
            earlierWrites);
    aliases.forEach(alias ->
        earlierWrites.put(
            CatalogKeys.alias(alias.databaseId(), alias.alias()), WireJson.write(alias)));
    return new Effect(
        earlierWrites,
        txn,
        () -> {
          copyTags.run();
          // In this order, a concurrent lookup always finds one of the two collections.
          catalog.putCollection(renamed);
          aliases.forEach(catalog::putAlias);
          drop.run();
          notifier.notifyListeners(listener -> listener.collectionAltered(renamed));
          CompletableFuture<Void> rbacApplied = rbac.apply(grants);
          return CompletableFuture.allOf(
              notifier.invalidate(old),
              notifier.invalidate(renamed),
              notifier.invalidate(database.name(), List.of(successor.name()), renamed.id()),
              rbacApplied);
        });
  }

  /// Leaves the grants and the proxies alone, because the name may belong to another collection by
  /// now.
  private Effect purgeCollection(CollectionId id) {
    return Effect.of(
        removalOf(id),
        () -> {
          catalog.removeCollection(id);
          notifier.notifyListeners(listener -> listener.collectionPurged(id));
        });
  }

  private Effect undropCollection(Message.UndropCollection message) {
    CollectionId id = message.owner().collectionId();
    CollectionMeta before = catalog.retainedCollection(id);
    if (before == null) {
      return Effect.none();
    }
    CollectionMeta after =
        before.withOwner(message.owner()).withSchema(before.schema().withName(message.name()));
    return new Effect(
        Txn.builder()
            .put(CatalogKeys.collection(id), WireJson.write(after))
            .delete(CatalogKeys.retained(id)),
        () -> {
          if (catalog.retainedCollection(id) != null) {
            placer.add(after);
            catalog.undrop(after);
          }
          notifier.notifyListeners(listener -> listener.collectionUndropped(id));
          return notifier.invalidate(after);
        });
  }

  private Effect alterCollection(Message.AlterCollection message, AckedBroadcast acked) {
    CollectionMeta before = catalog.collection(message.after().id());
    if (before == null) {
      return Effect.none();
    }
    // updateTs is a lower bound for later reads, so that they observe the new schema.
    HybridTs updateTs = message.schemaChanged() ? acked.largestTick() : before.updateTs();
    CollectionMeta after = message.after().withTimes(before.createdTs(), updateTs);
    boolean isRenamed =
        !after.name().equals(message.nameBefore()) || !after.owner().equals(before.owner());
    Txn.Builder txn = Txn.builder().put(CatalogKeys.collection(after.id()), WireJson.write(after));
    IndexMeta added =
        message.index() == null ? null : IndexCallbacks.withCreatedTs(message.index(), acked);
    if (added != null) {
      txn.put(CatalogKeys.index(after.id(), added.id()), WireJson.write(added));
    }
    Runnable removeIndexes =
        indexCallbacks.stageIndexRemoval(
            index -> after.schema().field(index.fieldId()) == null, after.id(), txn);
    Runnable changeLoad = loads.stageReplicaChanges(ReplicaProperties.changes(catalog, after), txn);
    Message.AlterAccess grants = catalog.rbac().moveGrants(before, after);
    return new Effect(
        rbac.writesOf(grants),
        txn,
        () -> {
          catalog.putCollection(after);
          removeIndexes.run();
          notifier.notifyListeners(listener -> listener.collectionAltered(after));
          changeLoad.run();
          if (added != null) {
            catalog.putIndex(added);
            notifier.notifyListeners(listener -> listener.indexCreated(added));
          }
          CompletableFuture<Void> rbacApplied = rbac.apply(grants);
          CompletableFuture<Void> invalidated = notifier.invalidate(after);
          return !isRenamed
              ? invalidated
              : invalidated
                  .thenCompose(_ ->
                      notifier.invalidate(
                          before.owner().databaseName(), List.of(message.nameBefore()), after.id()))
                  .thenCompose(_ -> rbacApplied);
        });
  }

  /// The WAL consumers have already dropped the rows. Advancing `updateTs` makes later reads
  /// observe the truncation at every consistency level (rule C-04).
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
          return notifier.invalidate(after);
        });
  }
}
