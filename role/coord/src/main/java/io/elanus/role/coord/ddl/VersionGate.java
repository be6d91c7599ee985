package io.elanus.role.coord.ddl;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.role.coord.context.ClusterVersionStore;
import io.elanus.role.coord.replication.TopologyChecks;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.service.ServiceRegistry;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;

/// Raises the [io.elanus.wire.meta.ClusterVersion] once all processes and secondaries support it
/// (rule S-08). The version is local to a cluster, so it is not broadcast.
///
/// Thread-safe.
///
/// @param onRaised starts the work that the previous version did not allow
record VersionGate(
    ClusterVersionStore stored,
    TopologyChecks topology,
    ServiceRegistry<?> members,
    Runnable onRaised) {
  CompletableFuture<CatalogService.VersionStatus> serve(boolean raise) {
    if (stored.current() == stored.latest()) {
      return CompletableFuture.completedFuture(status(List.of()));
    }
    return topology
        .outdatedSecondaries(stored.latest())
        .thenCompose(secondaries ->
            stored
                .outdatedProcesses()
                .thenApply(
                    processes -> Stream.concat(processes.stream(), secondaries.stream()).toList()))
        .thenCompose(obstacles ->
            raise ? raise(obstacles) : CompletableFuture.completedFuture(status(obstacles)));
  }

  private CompletableFuture<CatalogService.VersionStatus> raise(List<String> obstacles) {
    if (!obstacles.isEmpty()) {
      throw DbException.withExactMessage(
          ErrorCode.PARAMETER_INVALID,
          "cannot raise the cluster version: " + String.join("; ", obstacles));
    }
    // The refresh takes the work from an outdated process that has joined since the check.
    return stored
        .raise()
        .thenRun(onRaised)
        .thenCompose(_ -> members.refresh())
        .thenApply(_ -> status(obstacles));
  }

  private CatalogService.VersionStatus status(List<String> obstacles) {
    return new CatalogService.VersionStatus(stored.current(), stored.latest(), obstacles);
  }
}
