package io.elanus.role.coord.catalog;

import io.elanus.base.id.CollectionId;
import io.elanus.engine.storage.meta.Txn;
import io.elanus.role.coord.broadcast.AckCallback.Effect;
import io.elanus.role.coord.broadcast.AckCallbacks;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.message.Message;
import io.elanus.wire.meta.PrincipalTags;
import java.util.Collection;
import java.util.List;

/// Applies changes to the tags of principals. Proxies cache them with their collection.
///
/// Confined to the broadcaster's event loop.
record PrincipalCallbacks(Catalog catalog, CatalogNotifier notifier) {
  void register(AckCallbacks registry) {
    registry.on(Message.AlterPrincipalTags.class, (message, _) -> alter(message));
  }

  private Effect alter(Message.AlterPrincipalTags message) {
    if (catalog.storedCollection(message.collectionId()) == null) {
      return Effect.none();
    }
    Txn.Builder writes = Txn.builder();
    Runnable apply = stage(message.principals(), message.collectionId(), writes);
    return new Effect(
        writes,
        Txn.builder(),
        () -> {
          apply.run();
          return notifier.invalidate(message.collectionId());
        });
  }

  /// Adds the writes that give `principals` to the collection `id`, and returns the matching update
  /// of the catalog.
  Runnable stage(Collection<PrincipalTags> principals, CollectionId id, Txn.Builder writes) {
    List<PrincipalTags> changed = principals.stream().map(each -> each.withCollection(id)).toList();
    for (PrincipalTags each : changed) {
      if (each.tags().isEmpty()) {
        writes.delete(CatalogKeys.principal(each));
      } else {
        writes.put(CatalogKeys.principal(each), WireJson.write(each));
      }
    }
    return () -> changed.forEach(catalog::putPrincipal);
  }
}
