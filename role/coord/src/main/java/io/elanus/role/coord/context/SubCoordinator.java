package io.elanus.role.coord.context;

import java.util.concurrent.CompletableFuture;

/// A part of the coordinator that follows the catalog: segments and indexes, loads. Constructed
/// with a [CoordinatorContext]; started when TSO, catalog, channels and broadcaster serve.
///
/// Thread-safe.
public interface SubCoordinator extends CatalogListener, AutoCloseable {
  /// Reads the part's own state from the store and reconciles it with the catalog. Catalog events
  /// may arrive from before the call on.
  CompletableFuture<Void> start();

  /// Stops all work; idempotent.
  @Override
  void close();
}
