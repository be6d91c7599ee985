package io.elanus.role.coord.segment;

import io.elanus.base.id.CollectionId;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/// Makes a loaded collection forget what it has read from files or from the WAL.
///
/// Called on the coordinator's data loop.
@FunctionalInterface
public interface Reloader {
  /// Takes the collection off all nodes, runs `change` on the loop, and loads it again, also if
  /// that fails. Clients see it as loading meanwhile.
  ///
  /// @return the result of `change`, without waiting for the load
  CompletableFuture<?> reload(CollectionId id, Supplier<CompletableFuture<?>> change);
}
