package io.elanus.role.streaming.pchannel;

import io.elanus.base.error.FaultHandler;
import io.elanus.base.loop.Threads;
import io.elanus.engine.log.WalLog;
import io.elanus.role.streaming.recovery.IdempotencyWindow;
import io.elanus.role.streaming.recovery.ReplayHorizon;
import io.elanus.role.streaming.shard.ChannelState;
import io.elanus.role.streaming.shard.GrowingBudget;
import io.elanus.role.streaming.shard.SegmentAssigner;
import io.elanus.role.streaming.tail.ChannelTail;
import io.elanus.wire.service.TsoService;

/// The dependencies of a [PChannelSequencer].
public record SequencerDeps(Channel channel, Services services, SequencerConfig config) {
  /// The components of the sequencer's own PChannel. The sequencer takes ownership of `recovered`.
  public record Channel(
      WalLog log,
      ChannelState recovered,
      ChannelTail tail,
      IdempotencyWindow window,
      ReplayHorizon horizon) {}

  /// The services shared by all sequencers of a node.
  public record Services(
      Threads threads,
      TsoService tso,
      Sealing sealing,
      FaultHandler faults,
      SequencerMetrics metrics) {}

  /// The policies for segment assignment and sealing.
  public record Sealing(SegmentAssigner assigner, GrowingBudget growing) {}
}
