package io.elanus.role.coord.catalog;

import io.elanus.base.id.CollectionId;
import io.elanus.role.coord.context.CatalogListener;
import io.elanus.wire.meta.CollectionMeta;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/// Announces catalog changes to the sub-coordinators and the proxies.
///
/// Thread-safe, but listeners must be notified on the broadcaster's event loop.
final class CatalogNotifier {
  /// The placeholder id in the invalidation of a whole database.
  private static final CollectionId NO_COLLECTION = new CollectionId(0);

  private final Catalog catalog;
  private final ProxyInvalidator proxies;
  private final List<CatalogListener> listeners;

  CatalogNotifier(Catalog catalog, ProxyInvalidator proxies, List<CatalogListener> listeners) {
    this.catalog = catalog;
    this.proxies = proxies;
    this.listeners = listeners;
  }

  void notifyListeners(Consumer<CatalogListener> event) {
    listeners.forEach(event);
  }

  /// Invalidates a collection under its name and all its aliases.
  CompletableFuture<Void> invalidate(CollectionMeta meta) {
    List<String> names = new ArrayList<>(catalog.aliasesOf(meta.id()));
    names.add(meta.name());
    return invalidate(meta.owner().databaseName(), names, meta.id());
  }

  /// Invalidates a collection if it still exists.
  CompletableFuture<Void> invalidate(CollectionId id) {
    CollectionMeta meta = catalog.collection(id);
    return meta == null ? CompletableFuture.completedFuture(null) : invalidate(meta);
  }

  /// Invalidates explicit names, such as those that no longer resolve to the collection.
  CompletableFuture<Void> invalidate(String database, List<String> names, CollectionId id) {
    return proxies.invalidate(database, names, id);
  }

  CompletableFuture<Void> invalidateDatabase(String database) {
    return invalidate(database, List.of(), NO_COLLECTION);
  }

  CompletableFuture<Void> invalidateRbac() {
    return proxies.invalidateRbac();
  }
}
