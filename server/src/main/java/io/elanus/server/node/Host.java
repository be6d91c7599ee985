package io.elanus.server.node;

import io.elanus.base.error.FaultHandler;
import io.elanus.base.loop.Threads;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.random.Rng;
import io.elanus.base.trace.Tracer;
import io.elanus.base.work.FairPool;
import io.elanus.common.inference.Embedder;
import io.elanus.common.inference.InferenceRuntime;
import io.elanus.common.inference.SharedModels;
import io.elanus.engine.segment.format.ChecksumVerifier;
import io.elanus.engine.segment.growing.GrowingRowStore;
import io.elanus.engine.storage.cache.BlockCache;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.role.coord.context.CoordinatorDeps;
import io.elanus.role.data.DataNode;
import io.elanus.role.proxy.usage.UsageLedger;
import io.elanus.role.streaming.StreamingDeps;
import io.elanus.role.streaming.StreamingNode;
import io.elanus.server.config.NodeSettings;
import io.elanus.server.identity.StoreGuard;
import io.elanus.server.storage.StorageBackends;
import io.elanus.wire.service.ReplicationConnector;
import io.micrometer.core.instrument.MeterRegistry;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/// The process-wide services that are injected into the roles. Also creates the parts that
/// [StandaloneRoles] and [ClusterProcess] wire in the same way.
public record Host(
    Threads threads,
    Rng rng,
    FaultHandler faults,
    MeterRegistry metrics,
    Tracer tracer,
    MemoryBudget memory,
    ReplicationConnector peers,
    UnaryOperator<Embedder> embedders,
    UsageLedger usage) {
  private static final int SEARCH_QUEUE_CAPACITY = 16_384;

  /// Creates the services of a process that cannot reach other clusters.
  public Host(
      Threads threads,
      Rng rng,
      FaultHandler faults,
      MeterRegistry metrics,
      Tracer tracer,
      MemoryBudget memory) {
    this(
        threads,
        rng,
        faults,
        metrics,
        tracer,
        memory,
        ReplicationConnector.NONE,
        UnaryOperator.identity(),
        new UsageLedger(threads.clock()));
  }

  /// Creates such a host without tracing or a memory limit.
  public Host(Threads threads, Rng rng, FaultHandler faults, MeterRegistry metrics) {
    this(threads, rng, faults, metrics, Tracer.NONE, MemoryBudget.unlimited());
  }

  /// Returns the stores of a coordinator, with the guard that checks that they belong together.
  CoordinatorDeps.Stores guardedStores(
      StorageBackends storage, NodeSettings settings, boolean standalone) {
    StoreGuard.Stores stores =
        new StoreGuard.Stores(
            storage.meta(), storage.wal(), storage.objects(), standalone, storage.versionMarker());
    StoreGuard guard = new StoreGuard(stores, settings, threads, rng, faults);
    return new CoordinatorDeps.Stores(
        storage.meta(),
        storage.objects(),
        guard,
        guard.version(),
        new ChecksumVerifier(storage.objects()));
  }

  StreamingNode newStreamingNode(
      StorageBackends storage,
      StreamingDeps.Coordinator coordinator,
      GrowingRowStore growingRows,
      NodeSettings settings) {
    return new StreamingNode(
        new StreamingDeps(
            new StreamingDeps.Storage(storage.wal(), storage.meta(), storage.objects()),
            coordinator,
            new StreamingDeps.Process(threads, rng, faults, metrics, growingRows),
            settings.streamingNode()));
  }

  /// Creates the pool that the QueryNodes and the delegators share.
  ///
  /// @param remoteSegments whether searches may have to wait for the object store
  FairPool newSearchPool(boolean remoteSegments) {
    int maxWaiting = remoteSegments ? BlockCache.MAX_WAITING_THREADS : 0;
    return new FairPool(
            threads,
            "query/search",
            threads.cores(),
            SEARCH_QUEUE_CAPACITY,
            maxWaiting,
            FairPool.SPARES_PER_TENANT)
        .metered(usage::recordTask);
  }

  InferenceRuntime newModels(NodeSettings settings, @Nullable SharedModels shared) {
    return InferenceRuntime.create(settings.proxy().models(), shared, memory, threads, embedders);
  }

  /// Creates a DataNode that uses `models` to compute the embeddings of imported rows.
  DataNode newDataNode(ObjectStore objects, NodeSettings settings, InferenceRuntime models) {
    return new DataNode(
        threads,
        objects,
        settings.dataNode(),
        models.embeddings()::completeImported,
        memory,
        metrics);
  }
}
