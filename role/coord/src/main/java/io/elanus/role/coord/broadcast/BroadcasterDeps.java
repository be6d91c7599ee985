package io.elanus.role.coord.broadcast;

import io.elanus.base.loop.Threads;
import io.elanus.base.random.Rng;
import io.elanus.base.trace.Tracer;
import io.elanus.role.coord.context.FencedStore;
import io.elanus.wire.service.StreamingService;
import io.elanus.wire.service.TsoService;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/// What the [Broadcaster] works with. `ready` is the front door: its future completes once every
/// PChannel is assigned and open, and no proxy knows what an earlier coordinator changed. `role`
/// answers the cluster's replication role now.
///
/// Immutable.
public record BroadcasterDeps(
    Threads threads,
    Rng rng,
    FencedStore store,
    Services services,
    Supplier<ClusterRole> role,
    Telemetry telemetry) {

  /// The rest of the cluster.
  public record Services(
      StreamingService wal, TsoService tso, Supplier<CompletableFuture<Void>> ready) {}

  /// What makes it visible: traces that a message's trace context goes on with, and meters.
  public record Telemetry(Tracer tracer, BroadcasterMetrics metrics) {}

  /// Which side of a replication the cluster is on; one without replication is primary.
  public enum ClusterRole {
    PRIMARY,
    SECONDARY
  }
}
