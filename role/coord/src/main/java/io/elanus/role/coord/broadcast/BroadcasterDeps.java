package io.elanus.role.coord.broadcast;

import io.elanus.base.loop.Threads;
import io.elanus.base.random.Rng;
import io.elanus.base.trace.Tracer;
import io.elanus.role.coord.context.FencedStore;
import io.elanus.wire.service.StreamingService;
import io.elanus.wire.service.TsoService;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/// The dependencies of the [Broadcaster].
///
/// @param rng source of retry jitter
/// @param role supplies the cluster's current replication role
public record BroadcasterDeps(
    Threads threads,
    Rng rng,
    FencedStore store,
    Services services,
    Supplier<ClusterRole> role,
    Telemetry telemetry) {

  /// The cluster services that a broadcast uses.
  ///
  /// @param ready supplies a future that completes when DDL may run: all PChannels are open and the
  ///   proxies have dropped what they cached under the previous coordinator
  public record Services(
      StreamingService wal, TsoService tso, Supplier<CompletableFuture<Void>> ready) {}

  /// Tracing and metrics.
  public record Telemetry(Tracer tracer, BroadcasterMetrics metrics) {}

  /// The cluster's replication role. A cluster without replication is primary.
  public enum ClusterRole {
    PRIMARY,
    SECONDARY
  }
}
