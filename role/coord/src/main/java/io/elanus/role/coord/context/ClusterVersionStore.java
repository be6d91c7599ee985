package io.elanus.role.coord.context;

import io.elanus.wire.meta.ClusterVersion;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/// Holds the [ClusterVersion] of a deployment.
///
/// Thread-safe. No method blocks.
public interface ClusterVersionStore {
  /// Always has the latest version.
  ClusterVersionStore LATEST = new ClusterVersionStore() {};

  /// Returns the stored version, or the minimum before [MetadataGuard#start] has completed.
  default int current() {
    return ClusterVersion.LATEST;
  }

  /// Returns the highest version that the coordinator supports.
  default int latest() {
    return ClusterVersion.LATEST;
  }

  /// Describes the live processes that do not support [#latest].
  default CompletableFuture<List<String>> outdatedProcesses() {
    return CompletableFuture.completedFuture(List.of());
  }

  /// Stores [#latest], after which older builds refuse the stores. Idempotent.
  default CompletableFuture<Void> raise() {
    return CompletableFuture.completedFuture(null);
  }
}
