package io.elanus.role.coord.context;

import io.elanus.base.loop.Duty;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/// Keeps a coordinator from acting on metadata that does not describe the WAL and the object store,
/// because it is missing, foreign or an older copy.
///
/// Thread-safe. No method but [#close] blocks.
public interface MetadataGuard extends AutoCloseable {
  /// Trusts any metadata.
  MetadataGuard NONE = new MetadataGuard() {};

  /// Checks the stores before the coordinator's first write. Fails with DATA_INTEGRITY if they do
  /// not belong together.
  default CompletableFuture<Void> start() {
    return CompletableFuture.completedFuture(null);
  }

  /// Notes that earlier copies of the metadata have become outdated.
  default void onCatalogChanged() {}

  /// Returns a future that completes when the changes that have been committed so far would survive
  /// the loss of the metadata store (rule S-09). It waits while the object store is down.
  default CompletableFuture<Void> checkpoint() {
    return CompletableFuture.completedFuture(null);
  }

  /// Has the checkpoint read soon, and replaced if it is damaged.
  default void verifyCheckpoint() {}

  /// Returns a future that completes when the objects and WAL records that the metadata no longer
  /// needs may be deleted. After a failure, call it again.
  default CompletableFuture<Void> beforeDelete() {
    return CompletableFuture.completedFuture(null);
  }

  /// Returns whether objects that the metadata does not know may be data that it has lost.
  default boolean keepsOrphans() {
    return false;
  }

  /// Returns the recurring work of this guard.
  default List<Duty> duties() {
    return List.of();
  }

  @Override
  default void close() {}
}
