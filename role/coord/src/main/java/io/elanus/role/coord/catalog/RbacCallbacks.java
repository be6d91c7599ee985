package io.elanus.role.coord.catalog;

import io.elanus.engine.storage.meta.Txn;
import io.elanus.role.coord.broadcast.AckCallback.Effect;
import io.elanus.role.coord.broadcast.AckCallbacks;
import io.elanus.wire.message.Message;
import java.util.concurrent.CompletableFuture;

/// Applies changes of users, roles, grants and privilege groups to the catalog.
///
/// Each callback returns an [Effect]: the writes to the metadata store, and the action to run once
/// they are durable.
///
/// Confined to the broadcaster's event loop.
final class RbacCallbacks {
  private final Catalog catalog;
  private final CatalogNotifier notifier;

  RbacCallbacks(Catalog catalog, CatalogNotifier notifier) {
    this.catalog = catalog;
    this.notifier = notifier;
  }

  void register(AckCallbacks registry) {
    registry.on(Message.AlterAccess.class, (m, _) -> alterAccess(m));
  }

  /// Passes all writes as a bulk change, because they may not fit in one transaction.
  private Effect alterAccess(Message.AlterAccess message) {
    return new Effect(writesOf(message), Txn.builder(), () -> apply(message));
  }

  Txn.Builder writesOf(Message.AlterAccess change) {
    Txn.Builder txn = Txn.builder();
    catalog.rbac().write(change, txn);
    return txn;
  }

  /// Applies a persisted change in memory. The future completes when the proxies have invalidated
  /// their caches.
  CompletableFuture<Void> apply(Message.AlterAccess change) {
    if (change.equals(Message.AlterAccess.NONE)) {
      return CompletableFuture.completedFuture(null);
    }
    catalog.rbac().apply(change);
    return notifier.invalidateRbac();
  }
}
