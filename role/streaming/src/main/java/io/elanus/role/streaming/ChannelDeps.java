package io.elanus.role.streaming;

import io.elanus.base.loop.Threads;
import io.elanus.role.streaming.flush.FlushMetrics;
import io.elanus.role.streaming.flush.FlusherDeps;
import io.elanus.role.streaming.memory.WalMemory;
import io.elanus.role.streaming.pchannel.SequencerDeps;
import io.elanus.role.streaming.pchannel.SequencerMetrics;
import io.elanus.role.streaming.shard.GrowingBudget;
import io.elanus.role.streaming.shard.SegmentAssigner;
import io.elanus.role.streaming.tail.TailMetrics;

/// The node-wide dependencies that all [OwnedChannel]s share.
record ChannelDeps(
    StreamingDeps deps,
    SequencerDeps.Services sequencerServices,
    FlusherDeps.Services flushServices,
    TailMetrics tailMetrics) {

  static ChannelDeps of(StreamingDeps deps) {
    StreamingDeps.Process process = deps.process();
    WalMemory memory = new WalMemory(process.rows());
    return new ChannelDeps(
        deps,
        new SequencerDeps.Services(
            process.threads(),
            deps.coordinator().tso(),
            new SequencerDeps.Sealing(
                new SegmentAssigner(deps.config().seal(), memory),
                new GrowingBudget(memory.maxGrowingBytes())),
            process.faults(),
            new SequencerMetrics(process.metrics())),
        new FlusherDeps.Services(
            process.threads(),
            // A fixed pool, because sorting and text analysis are CPU-bound.
            process
                .threads()
                .pool("streaming/flush", WalMemory.MAX_CONCURRENT_IO, WalMemory.MAX_CONCURRENT_IO),
            process.rng().split("streaming/flush"),
            deps.storage().objects().forFlushes(),
            new FlusherDeps.Coordinator(
                deps.coordinator().dataCoord(),
                deps.coordinator().tso(),
                deps.coordinator().broadcasts()),
            process.faults(),
            new FlusherDeps.Memory(memory, new FlushMetrics(process.metrics(), memory))),
        new TailMetrics(process.metrics()));
  }

  Threads threads() {
    return deps.process().threads();
  }

  StreamingDeps.Storage storage() {
    return deps.storage();
  }

  StreamingConfig config() {
    return deps.config();
  }

  WalMemory memory() {
    return flushServices.memory().wal();
  }
}
