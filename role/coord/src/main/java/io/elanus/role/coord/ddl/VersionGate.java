package io.elanus.role.coord.ddl;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.schema.PropertyKeys;
import io.elanus.role.coord.context.MetadataGuard;
import io.elanus.role.coord.replication.TopologyChecks;
import io.elanus.wire.meta.ClusterVersion;
import io.elanus.wire.meta.IndexMeta;
import io.elanus.wire.meta.WritePolicy;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.service.ServiceRegistry;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;

/// Raises the [ClusterVersion] once all processes and secondaries support it (rule S-08). The
/// version is local to a cluster, so it is not broadcast.
///
/// Thread-safe.
record VersionGate(MetadataGuard guard, TopologyChecks topology, ServiceRegistry<?> members) {
  CompletableFuture<CatalogService.VersionStatus> serve(boolean raise) {
    if (guard.version() == ClusterVersion.LATEST) {
      return CompletableFuture.completedFuture(status(List.of()));
    }
    return topology
        .outdatedSecondaries()
        .thenCompose(secondaries ->
            guard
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
    return guard
        .raiseVersion()
        .thenCompose(_ -> members.refresh())
        .thenApply(_ -> status(obstacles));
  }

  private CatalogService.VersionStatus status(List<String> obstacles) {
    return new CatalogService.VersionStatus(guard.version(), ClusterVersion.LATEST, obstacles);
  }

  /// Throws OPERATION_UNSUPPORTED if a request sets a property that some process might ignore.
  void checkFeaturesOf(DdlRequest request) {
    if (request instanceof DdlRequest.CreateIndex create
        && create.userParams().containsKey(IndexMeta.REPLACE)) {
      ClusterVersion.require(ClusterVersion.WRITE_SEMANTICS, guard.version(), IndexMeta.REPLACE);
    }
    checkProperties(
        switch (request) {
          case DdlRequest.CreateDatabase create -> create.properties();
          case DdlRequest.AlterDatabase alter -> alter.set();
          case DdlRequest.AlterCollection alter -> alter.set();
          default -> Map.of();
        });
  }

  /// Like [#checkFeaturesOf], for the properties of a new collection.
  void checkProperties(Map<String, String> properties) {
    for (String key : properties.keySet()) {
      if (WritePolicy.KEYS.contains(key) || key.equals(PropertyKeys.HISTORY_SECONDS)) {
        ClusterVersion.require(ClusterVersion.WRITE_SEMANTICS, guard.version(), key);
      }
    }
  }
}
