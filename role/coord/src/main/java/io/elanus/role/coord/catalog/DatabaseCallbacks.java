package io.elanus.role.coord.catalog;

import io.elanus.engine.storage.meta.Txn;
import io.elanus.role.coord.broadcast.AckCallback.Effect;
import io.elanus.role.coord.broadcast.AckCallbacks;
import io.elanus.role.coord.broadcast.AckedBroadcast;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.message.Message;
import io.elanus.wire.meta.AliasMeta;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.DatabaseMeta;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/// Applies database and alias broadcasts to the catalog.
///
/// Each callback returns an [Effect]: the writes to the metadata store, and the action to run once
/// they are durable.
///
/// Confined to the broadcaster's event loop.
final class DatabaseCallbacks {
  private final Catalog catalog;
  private final CatalogNotifier notifier;
  private final RbacCallbacks rbac;
  private final LoadCallbacks loads;

  DatabaseCallbacks(
      Catalog catalog, CatalogNotifier notifier, RbacCallbacks rbac, LoadCallbacks loads) {
    this.catalog = catalog;
    this.notifier = notifier;
    this.rbac = rbac;
    this.loads = loads;
  }

  void register(AckCallbacks registry) {
    registry
        .on(Message.CreateDatabase.class, (m, acked) -> putDatabase(m.database(), acked))
        .on(Message.AlterDatabase.class, (m, acked) -> putDatabase(m.after(), acked))
        .on(Message.DropDatabase.class, (m, _) -> dropDatabase(m))
        .on(Message.AlterAlias.class, (m, acked) -> putAlias(m.alias(), acked))
        .on(Message.DropAlias.class, (m, _) -> dropAlias(m));
  }

  private Effect putDatabase(DatabaseMeta draft, AckedBroadcast acked) {
    DatabaseMeta meta =
        new DatabaseMeta(
            draft.id(), draft.name(), draft.properties(), acked.orControlTick(draft.createdTs()));
    Txn.Builder loadWrites = Txn.builder();
    Runnable changeLoads =
        loads.stageReplicaChanges(ReplicaProperties.changes(catalog, meta), loadWrites);
    return new Effect(
        loadWrites,
        Txn.builder().put(CatalogKeys.database(meta.id()), WireJson.write(meta)),
        () -> {
          catalog.putDatabase(meta);
          changeLoads.run();
          notifier.notifyListeners(listener -> listener.databaseAltered(meta));
          return notifier.invalidateDatabase(meta.name());
        });
  }

  private Effect dropDatabase(Message.DropDatabase message) {
    Txn.Builder txn =
        Txn.builder()
            .delete(CatalogKeys.database(message.databaseId()))
            .deletePrefix(CatalogKeys.aliases(message.databaseId()));
    Message.AlterAccess grants = catalog.rbac().revokeGrants(message.name());
    return new Effect(
        rbac.writesOf(grants),
        txn,
        () -> {
          catalog.removeDatabase(message.name());
          CompletableFuture<Void> rbacApplied = rbac.apply(grants);
          return notifier.invalidateDatabase(message.name()).thenCompose(_ -> rbacApplied);
        });
  }

  private Effect putAlias(AliasMeta draft, AckedBroadcast acked) {
    AliasMeta alias =
        new AliasMeta(
            draft.databaseId(),
            draft.alias(),
            draft.collectionId(),
            acked.orControlTick(draft.createdTs()));
    return new Effect(
        Txn.builder()
            .put(CatalogKeys.alias(alias.databaseId(), alias.alias()), WireJson.write(alias)),
        () -> {
          AliasMeta before = catalog.putAlias(alias);
          CompletableFuture<Void> invalidated = notifier.invalidate(alias.collectionId());
          return before == null || before.collectionId().equals(alias.collectionId())
              ? invalidated
              : invalidated.thenCompose(_ -> notifier.invalidate(before.collectionId()));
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
              ? CompletableFuture.completedFuture(null)
              : notifier.invalidate(
                  target.owner().databaseName(),
                  List.of(message.alias(), target.name()),
                  target.id());
        });
  }
}
