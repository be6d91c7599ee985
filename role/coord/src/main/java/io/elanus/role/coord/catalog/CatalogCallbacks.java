package io.elanus.role.coord.catalog;

import io.elanus.role.coord.broadcast.AckCallbacks;
import io.elanus.role.coord.context.CatalogListener;
import io.elanus.role.coord.context.RestoreJobs;
import java.util.List;

/// Registers the ack callbacks that write the [Catalog], one class per kind of entity. Each
/// callback derives its change from the message and the current catalog, so it is idempotent.
public final class CatalogCallbacks {
  private CatalogCallbacks() {}

  /// Adds a callback for every broadcast type except those of imports.
  ///
  /// @param listeners retained, not copied; the caller may add listeners until the first broadcast
  public static void register(
      AckCallbacks registry,
      Catalog catalog,
      ChannelPlacer placer,
      ProxyInvalidator proxies,
      List<CatalogListener> listeners,
      RestoreJobs restores,
      String clusterId) {
    CatalogNotifier notifier = new CatalogNotifier(catalog, proxies, listeners);
    RbacCallbacks rbac = new RbacCallbacks(catalog, notifier);
    IndexCallbacks indexes = new IndexCallbacks(catalog, notifier);
    LoadCallbacks loads = new LoadCallbacks(catalog, notifier);
    rbac.register(registry);
    indexes.register(registry);
    new DatabaseCallbacks(catalog, notifier, rbac, loads).register(registry);
    new CollectionCallbacks(catalog, notifier, placer, restores, rbac, indexes, loads)
        .register(registry);
    new PartitionCallbacks(catalog, notifier).register(registry);
    new PrincipalCallbacks(catalog, notifier).register(registry);
    loads.register(registry);
    new SnapshotCallbacks(catalog, notifier).register(registry);
    new ClusterCallbacks(catalog, notifier, clusterId).register(registry);
  }
}
