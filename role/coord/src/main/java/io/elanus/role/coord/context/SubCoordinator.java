package io.elanus.role.coord.context;

import java.util.concurrent.CompletableFuture;

/// A coordinator component that keeps its own state and follows the catalog: DataCoord, QueryCoord
/// or ImportCoord. It is constructed from a [CoordinatorContext] and started after the TSO and the
/// catalog.
///
/// Thread-safe.
public interface SubCoordinator extends CatalogListener, AutoCloseable {
  /// Loads the component's state and reconciles it with the catalog. Catalog events may arrive
  /// before or during this call.
  CompletableFuture<Void> start();

  /// Stops all work. Idempotent.
  @Override
  void close();
}
