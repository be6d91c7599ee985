package io.elanus.role.coord.context;

import io.elanus.base.loop.Threads;
import io.elanus.base.random.Rng;
import io.elanus.base.time.Clock;
import io.elanus.base.trace.Tracer;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.engine.storage.object.ObjectVerifier;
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
  /// Injected threads, time, randomness and telemetry.
  public record Environment(
      Threads threads, Clock clock, Rng rng, MeterRegistry metrics, Tracer tracer) {}

  /// The metadata store and the object store. The coordinator starts and closes `guard`.
  public record Stores(
      MetaStore meta,
      ObjectStore objects,
      MetadataGuard guard,
      ClusterVersionStore version,
      ObjectVerifier verifier) {}

  /// Clients for the nodes of the other roles.
  public record Nodes(
      ServiceRegistry<StreamingService> streaming,
      ServiceRegistry<DelegatorService> delegators,
      ServiceRegistry<QueryNodeService> queryNodes,
      ServiceRegistry<DataNodeService> dataNodes,
      ServiceRegistry<ProxyCacheService> proxies) {}
}
