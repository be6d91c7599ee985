package io.elanus.bench.streaming;

import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.config.ConfigBinder;
import io.elanus.base.fs.LocalDirectory;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.PChannel;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.VChannel;
import io.elanus.base.loop.SystemThreads;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.random.Rng;
import io.elanus.base.schema.DataType;
import io.elanus.engine.segment.growing.GrowingRowStore;
import io.elanus.role.streaming.StreamingConfig;
import io.elanus.role.streaming.StreamingDeps;
import io.elanus.role.streaming.StreamingNode;
import io.elanus.wire.message.Message;
import io.elanus.wire.message.WalMessage;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.service.CatalogService.FindCollection;
import io.elanus.wire.service.StreamingService.AppendRequest;
import io.elanus.wire.service.StreamingService.OpenChannel;
import io.elanus.wire.service.WalRetention;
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
  private record ArrivalRecorder(LinkedBlockingQueue<Long> times) implements WalTail.Listener {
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
    try (BenchCluster cluster = BenchCluster.start();
        SystemThreads threads = new SystemThreads("tail", BenchCluster::logError);
        BenchStorage stores = BenchStorage.open(BenchStorage.Kind.EMBEDDED, directory, threads);
        StreamingNode node = newNode(cluster, stores, threads)) {
      node.open(cluster.context(), new OpenChannel(CHANNEL, /* term= */ 1)).join();
      CollectionMeta collection = createCollection(cluster);
      VChannel vchannel = VChannel.of(CHANNEL, collection.id(), 0);
      append(cluster, node, vchannel, new Message.CreateCollection(collection));
      ArrivalRecorder arrivals = new ArrivalRecorder(new LinkedBlockingQueue<>());
      node.subscribe(vchannel, MessageId.NONE, threads.loop("reader", 1 << 16), arrivals);
      double[] ms = new double[appends];
      // Iterations with a negative index are warm-up.
      for (int i = -appends; i < appends; i++) {
        append(cluster, node, vchannel, insertMessage(collection, i));
        long appendedAt = System.nanoTime();
        long deliveredAt = arrivals.times().take();
        if (i >= 0) {
          ms[i] = Math.max(0, (deliveredAt - appendedAt) / 1e6);
        }
      }
      BenchReport.printAtMost("append to delivery, p50", BenchReport.quantile(ms, 0.5), "ms", 0.5);
      BenchReport.print("append to delivery, p99", BenchReport.quantile(ms, 0.99), "ms");
    } finally {
      LocalDirectory.deleteTree(directory);
    }
  }

  private static StreamingNode newNode(
      BenchCluster cluster, BenchStorage stores, SystemThreads threads) {
    return new StreamingNode(
        new StreamingDeps(
            new StreamingDeps.Storage(
                stores.backends().wal(), stores.backends().meta(), stores.backends().objects()),
            new StreamingDeps.Coordinator(
                cluster.coordinator().tso(),
                cluster.coordinator().dataCoord(),
                cluster.coordinator().acks(),
                WalRetention.NONE),
            new StreamingDeps.Process(
                threads,
                new Rng(1),
                BenchCluster::logError,
                new SimpleMeterRegistry(),
                new GrowingRowStore(MemoryBudget.unlimited())),
            ConfigBinder.defaults(StreamingConfig.class)));
  }

  private static CollectionMeta createCollection(BenchCluster cluster) {
    cluster
        .coordinator()
        .catalog()
        .ddl(cluster.context(), BenchCollection.createRequest("tail"))
        .join();
    return cluster
        .coordinator()
        .catalog()
        .collection(cluster.context(), FindCollection.byName(BenchCollection.DB, "tail"))
        .join()
        .meta();
  }

  private static void append(
      BenchCluster cluster, StreamingNode node, VChannel vchannel, Message body) {
    AppendRequest request =
        new AppendRequest(vchannel, List.of(WalMessage.of(vchannel, body)), /* atomic= */ false);
    node.append(cluster.context(), request).join();
  }

  private static Message insertMessage(CollectionMeta collection, long key) {
    ColumnBuilder keys = new ColumnBuilder(DataType.INT64, 0, 1);
    keys.addInteger(key);
    ColumnBuilder vectors = new ColumnBuilder(DataType.FLOAT_VECTOR, BenchCollection.DIM, 1);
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
