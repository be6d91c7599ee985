package io.elanus.role.coord.context;

import io.elanus.base.loop.Threads;
import io.elanus.base.random.Rng;
import io.elanus.base.time.Clock;
import io.elanus.base.trace.Tracer;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.wire.service.DataNodeService;
import io.elanus.wire.service.DelegatorService;
import io.elanus.wire.service.ProxyCacheService;
import io.elanus.wire.service.QueryNodeService;
import io.elanus.wire.service.ReplicationConnector;
import io.elanus.wire.service.ServiceRegistry;
import io.elanus.wire.service.StreamingService;
import io.micrometer.core.instrument.MeterRegistry;

/// The dependencies that the host process supplies to the coordinator.
///
/// @param wal routes each append to the owner of its PChannel
/// @param peers connects to the secondary clusters
public record CoordinatorDeps(
    Environment runtime,
    Stores stores,
    Nodes nodes,
    StreamingService wal,
    Leadership leadership,
    CoordConfig config,
    ReplicationConnector peers) {
  /// Creates the dependencies of a coordinator without standbys and without a network.
  public CoordinatorDeps(
      Environment runtime, Stores stores, Nodes nodes, StreamingService wal, CoordConfig config) {
    this(runtime, stores, nodes, wal, Leadership.SOLE, config, ReplicationConnector.NONE);
  }

  /// Injected threads, time, randomness and telemetry.
  public record Environment(
      Threads threads, Clock clock, Rng rng, MeterRegistry metrics, Tracer tracer) {
    /// Creates an environment without tracing.
    public Environment(Threads threads, Clock clock, Rng rng, MeterRegistry metrics) {
      this(threads, clock, rng, metrics, Tracer.NONE);
    }
  }

  /// The metadata store and the object store. The coordinator starts and closes `guard`.
  public record Stores(MetaStore meta, ObjectStore objects, MetadataGuard guard) {
    /// Creates stores whose metadata is trusted.
    public Stores(MetaStore meta, ObjectStore objects) {
      this(meta, objects, MetadataGuard.NONE);
    }
  }

  /// Clients for the nodes of the other roles.
  public record Nodes(
      ServiceRegistry<StreamingService> streaming,
      ServiceRegistry<DelegatorService> delegators,
      ServiceRegistry<QueryNodeService> queryNodes,
      ServiceRegistry<DataNodeService> dataNodes,
      ServiceRegistry<ProxyCacheService> proxies) {}
}
