package io.elanus.role.proxy.cache;

import io.elanus.wire.meta.ClusterVersion;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;

/// The highest [ClusterVersion] that the coordinator has reported. It never falls, so the
/// coordinator is asked only for a request that needs a higher one.
///
/// Thread-safe.
public final class ClusterVersionCache {
  private final CatalogService catalog;
  private final AtomicInteger known = new AtomicInteger(ClusterVersion.MINIMUM);

  public ClusterVersionCache(CatalogService catalog) {
    this.catalog = catalog;
  }

  /// Fails with OPERATION_UNSUPPORTED while the cluster may have nodes that do not know `feature`.
  /// They would ignore the new members of an internal call, and so return a wrong result.
  public CompletableFuture<Void> require(CallContext context, int needed, String feature) {
    return find(context, needed)
        .thenAccept(current -> ClusterVersion.require(needed, current, feature));
  }

  /// Returns whether the cluster has at least the version `needed`.
  public CompletableFuture<Boolean> allows(CallContext context, int needed) {
    return find(context, needed).thenApply(current -> current >= needed);
  }

  private CompletableFuture<Integer> find(CallContext context, int needed) {
    if (known.get() >= needed) {
      return CompletableFuture.completedFuture(known.get());
    }
    return catalog
        .version(context, new CatalogService.FindVersion(/* raise= */ false))
        .thenApply(status -> known.accumulateAndGet(status.version(), Math::max));
  }
}
