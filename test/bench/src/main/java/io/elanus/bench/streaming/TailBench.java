package io.elanus.bench.streaming;

import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.config.Settings;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.PChannel;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.VChannel;
import io.elanus.base.loop.SystemThreads;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.random.Rng;
import io.elanus.base.schema.DataType;
import io.elanus.role.streaming.StreamingConfig;
import io.elanus.role.streaming.StreamingDeps;
import io.elanus.role.streaming.StreamingNode;
import io.elanus.wire.message.Message;
import io.elanus.wire.message.WalMessage;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.service.CatalogService.FindCollection;
import io.elanus.wire.service.StreamingService.AppendRequest;
import io.elanus.wire.service.StreamingService.OpenChannel;
import io.elanus.wire.service.WalTail;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.LinkedBlockingQueue;

/// Measures the delay between the completion of a single-row append and its delivery to a tailing
/// WAL subscriber, such as a shard delegator. The delay counts as zero if delivery comes first.
///
/// Usage: `TailBench [appends]`; the default is 5,000.
public final class TailBench {
  private static final PChannel CHANNEL = new PChannel("bench_0");

  private TailBench() {}

  /// Records the arrival time of each insert message.
  private record Seen(LinkedBlockingQueue<Long> times) implements WalTail.Listener {
    @Override
    public void onBatch(WalTail.TailBatch batch) {
      long now = System.nanoTime();
      batch.messages().stream()
          .filter(message -> message.body() instanceof Message.Insert)
          .forEach(_ -> times.add(now));
    }

    @Override
    public void onClosed(Throwable reason) {}
  }

  public static void main(String[] args) throws Exception {
    int appends = args.length > 0 ? Integer.parseInt(args[0]) : 5000;
    Path directory = Files.createTempDirectory(Path.of("."), "bench-");
    try (OneProcess one = OneProcess.start();
        SystemThreads threads = new SystemThreads("tail", OneProcess::report);
        Stores stores = Stores.open(Stores.Kind.EMBEDDED, directory, threads);
        StreamingNode node = node(one, stores, threads)) {
      node.open(one.context(), new OpenChannel(CHANNEL, 1)).join();
      CollectionMeta collection = collection(one);
      VChannel vchannel = VChannel.of(CHANNEL, collection.id(), 0);
      append(one, node, vchannel, new Message.CreateCollection(collection));
      Seen seen = new Seen(new LinkedBlockingQueue<>());
      node.subscribe(vchannel, MessageId.NONE, threads.loop("reader", 1 << 16), seen);
      double[] ms = new double[appends];
      for (int i = -appends; i < appends; i++) {
        append(one, node, vchannel, insert(collection, i));
        long returned = System.nanoTime();
        long had = seen.times().take();
        if (i >= 0) {
          ms[i] = Math.max(0, (had - returned) / 1e6);
        }
      }
      Report.printAtMost("append to delivery, p50", Report.quantile(ms, 0.5), "ms", 0.5);
      Report.line("append to delivery, p99", Report.quantile(ms, 0.99), "ms");
    } finally {
      OneProcess.delete(directory);
    }
  }

  private static StreamingNode node(OneProcess one, Stores stores, SystemThreads threads) {
    return new StreamingNode(
        new StreamingDeps(
            new StreamingDeps.Engines(
                stores.engines().wal(), stores.engines().meta(), stores.engines().objects()),
            new StreamingDeps.Coordinator(
                one.coordinator().tso(), one.coordinator().dataCoord(), one.coordinator().acks()),
            new StreamingDeps.Process(
                threads,
                new Rng(1),
                OneProcess::report,
                new SimpleMeterRegistry(),
                MemoryBudget.unlimited()),
            StreamingConfig.bind(Settings.EMPTY)));
  }

  private static CollectionMeta collection(OneProcess one) {
    one.coordinator().catalog().ddl(one.context(), SmallCollection.create("tail")).join();
    return one.coordinator()
        .catalog()
        .collection(one.context(), FindCollection.byName(SmallCollection.DB, "tail"))
        .join()
        .meta();
  }

  private static void append(OneProcess one, StreamingNode node, VChannel to, Message body) {
    AppendRequest request = new AppendRequest(to, List.of(WalMessage.of(to, body)), false);
    node.append(one.context(), request).join();
  }

  private static Message insert(CollectionMeta collection, long key) {
    ColumnBuilder keys = new ColumnBuilder(DataType.INT64, 0, 1);
    keys.addInteger(key);
    ColumnBuilder vectors = new ColumnBuilder(DataType.FLOAT_VECTOR, SmallCollection.DIM, 1);
    vectors.addFloatVector(new float[] {key, 1, 2, 3}, 0);
    CollectionId id = collection.id();
    PartitionId partition = collection.partitions().getFirst().id();
    ColumnBatch rows =
        new ColumnBatch(
            1,
            Map.of(
                collection.schema().fields().get(0).id(),
                keys.build(),
                collection.schema().fields().get(1).id(),
                vectors.build()));
    return new Message.Insert(
        id, partition, Message.Insert.UNASSIGNED, collection.schema().version(), rows);
  }
}
