package io.elanus.role.streaming;

import io.elanus.base.error.FaultHandler;
import io.elanus.base.loop.Threads;
import io.elanus.base.random.Rng;
import io.elanus.engine.log.WalBackend;
import io.elanus.engine.segment.growing.GrowingRowStore;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.wire.service.BroadcastService;
import io.elanus.wire.service.DataCoordService;
import io.elanus.wire.service.TsoService;
import io.elanus.wire.service.WalRetention;
import io.micrometer.core.instrument.MeterRegistry;

/// The dependencies of a [StreamingNode]. The node does not close them.
public record StreamingDeps(
    Storage storage, Coordinator coordinator, Process process, StreamingConfig config) {
  /// The storage backends.
  public record Storage(WalBackend wal, MetaStore meta, ObjectStore objects) {}

  /// The coordinator services that the node calls.
  public record Coordinator(
      TsoService tso,
      DataCoordService dataCoord,
      BroadcastService broadcasts,
      WalRetention retention) {}

  /// The runtime facilities of the hosting process. The node shares `rows` with the delegators, and
  /// reserves all its memory from that store's budget.
  @SuppressWarnings("AvoidCommonTypeNames") // Always qualified with the outer class name.
  public record Process(
      Threads threads, Rng rng, FaultHandler faults, MeterRegistry metrics, GrowingRowStore rows) {}
}
