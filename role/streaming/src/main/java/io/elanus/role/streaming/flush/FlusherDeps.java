package io.elanus.role.streaming.flush;

import io.elanus.base.error.FaultHandler;
import io.elanus.base.loop.Threads;
import io.elanus.base.random.Rng;
import io.elanus.engine.log.WalLog;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.role.streaming.memory.WalMemory;
import io.elanus.role.streaming.recovery.RecoveryStore;
import io.elanus.role.streaming.recovery.ReplayHorizon;
import io.elanus.role.streaming.tail.ChannelTail;
import io.elanus.wire.service.BroadcastService;
import io.elanus.wire.service.DataCoordService;
import io.elanus.wire.service.TsoService;
import java.util.concurrent.Executor;

/// The dependencies of a [Flusher].
public record FlusherDeps(Channel channel, Services services, FlushConfig config) {
  /// The components of the flusher's own PChannel.
  public record Channel(WalLog log, ChannelTail tail, RecoveryStore store, ReplayHorizon horizon) {}

  /// The services shared by all flushers of a node; `writers` runs the blocking file writes.
  public record Services(
      Threads threads,
      Executor writers,
      Rng rng,
      ObjectStore objects,
      Coordinator coordinator,
      FaultHandler faults,
      Memory memory) {}

  /// The coordinator services that a flusher calls.
  public record Coordinator(
      DataCoordService dataCoord, TsoService tso, BroadcastService broadcasts) {}

  /// The node's WAL memory and flush metrics.
  public record Memory(WalMemory wal, FlushMetrics metrics) {}
}
