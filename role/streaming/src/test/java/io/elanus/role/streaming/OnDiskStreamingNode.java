package io.elanus.role.streaming;

import io.elanus.base.config.ConfigBinder;
import io.elanus.base.config.Settings;
import io.elanus.base.id.PChannel;
import io.elanus.base.loop.SystemThreads;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.random.Rng;
import io.elanus.engine.log.embedded.EmbeddedWal;
import io.elanus.engine.log.embedded.EmbeddedWalOptions;
import io.elanus.engine.segment.growing.GrowingRowStore;
import io.elanus.engine.storage.meta.embedded.RocksMetaStore;
import io.elanus.engine.storage.object.LocalObjectStore;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.wire.message.WalMessage;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.StreamingService.AppendRequest;
import io.elanus.wire.service.StreamingService.AppendResponse;
import io.elanus.wire.service.StreamingService.ChannelOpened;
import io.elanus.wire.service.StreamingService.OpenChannel;
import io.elanus.wire.service.WalRetention;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;

/// Runs a [StreamingNode] on real threads, over embedded stores in a directory.
final class OnDiskStreamingNode implements AutoCloseable {
  static final CallContext CONTEXT = CallContext.background("test");

  final ConcurrentLinkedQueue<Throwable> faults = new ConcurrentLinkedQueue<>();
  final SystemThreads threads = new SystemThreads("node", (_, fault) -> faults.add(fault));
  final FakeDataCoord coord = new FakeDataCoord();
  final ControllableTso tso = new ControllableTso(threads.clock());
  final ObjectStore objects;
  final StreamingNode node;
  private final RocksMetaStore meta;
  private final EmbeddedWal wal;

  OnDiskStreamingNode(Path directory, Map<String, String> settings) {
    // The oracle is not persistent, so ids follow the clock to stay unique across restarts.
    tso.idsFrom(threads.clock().wallMs() * 1000);
    meta = RocksMetaStore.open(directory.resolve("meta"), threads);
    wal =
        new EmbeddedWal(
            directory.resolve("wal"),
            threads,
            EmbeddedWalOptions.DEFAULT.withSegmentBytes(1 << 20));
    objects = new LocalObjectStore(directory.resolve("objects"));
    node =
        new StreamingNode(
            new StreamingDeps(
                new StreamingDeps.Storage(wal, meta, objects),
                new StreamingDeps.Coordinator(tso, coord, coord, WalRetention.NONE),
                new StreamingDeps.Process(
                    threads,
                    new Rng(1),
                    (_, fault) -> faults.add(fault),
                    new SimpleMeterRegistry(),
                    new GrowingRowStore(MemoryBudget.unlimited())),
                ConfigBinder.bind(StreamingConfig.class, Settings.of(settings))));
  }

  CompletableFuture<ChannelOpened> open(PChannel pchannel, long term) {
    return node.open(CONTEXT, new OpenChannel(pchannel, term));
  }

  CompletableFuture<AppendResponse> append(boolean atomic, WalMessage... messages) {
    return node.append(
        CONTEXT, new AppendRequest(messages[0].vchannel(), List.of(messages), atomic));
  }

  @Override
  public void close() {
    node.close();
    wal.close();
    meta.close();
    objects.close();
    threads.close();
    if (!faults.isEmpty()) {
      throw new AssertionError("faults were reported", faults.peek());
    }
  }
}
