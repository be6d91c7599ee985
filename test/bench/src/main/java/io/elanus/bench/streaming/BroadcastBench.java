package io.elanus.bench.streaming;

import io.elanus.base.loop.Futures;
import io.elanus.wire.service.DdlRequest;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;

/// Measures the throughput of non-conflicting broadcasts and the latency of sequential ones (rule
/// B-40).
///
/// Each broadcast alters a collection's properties, which takes two WAL appends (the shard and the
/// control channel) and the ack callback's metadata transaction. Sequential broadcasts alternate
/// with a raw write and fsync. A broadcast needs three consecutive fsyncs, so three times the raw
/// latency is its lower bound.
///
/// Usage: `BroadcastBench [collections] [broadcasts]`; the defaults are 512 and 40,000.
public final class BroadcastBench {
  private static final int SEQUENTIAL_BROADCASTS = 500;

  /// Unmeasured passes that let JIT compilation finish.
  private static final int WARM_UP_PASSES = 3;

  private BroadcastBench() {}

  public static void main(String[] args) throws Exception {
    int collections = args.length > 0 ? Integer.parseInt(args[0]) : 512;
    int broadcasts = args.length > 1 ? Integer.parseInt(args[1]) : 40_000;
    try (BenchCluster cluster = BenchCluster.start()) {
      List<CompletableFuture<?>> created = new ArrayList<>();
      for (int i = 0; i < collections; i++) {
        created.add(
            cluster
                .coordinator()
                .catalog()
                .ddl(cluster.context(), BenchCollection.createRequest("c" + i)));
      }
      CompletableFuture.allOf(created.toArray(CompletableFuture[]::new)).join();
      for (int round = 0; round < WARM_UP_PASSES; round++) {
        measureThroughput(cluster, collections, broadcasts);
      }
      ResourceUsage before = ResourceUsage.now();
      double rate = measureThroughput(cluster, collections, broadcasts);
      before.printPerOperation("per broadcast", broadcasts);
      double[] broadcastMs = new double[SEQUENTIAL_BROADCASTS];
      double[] fsyncMs = new double[SEQUENTIAL_BROADCASTS];
      Path file = Files.createTempFile(Path.of("."), "bench-", ".sync");
      try (FileChannel out = FileChannel.open(file, StandardOpenOption.WRITE)) {
        for (int round = 0; round < 2; round++) {
          for (int i = 0; i < SEQUENTIAL_BROADCASTS; i++) {
            int value = i;
            broadcastMs[i] =
                timeMillis(() ->
                    cluster
                        .coordinator()
                        .catalog()
                        .ddl(cluster.context(), alterRequest("c0", value))
                        .join());
            fsyncMs[i] =
                timeMillis(() -> {
                  out.write(ByteBuffer.allocate(1024));
                  out.force(false);
                });
          }
        }
      } finally {
        Files.delete(file);
      }
      BenchReport.printAtLeast("broadcasts, " + collections + " in flight", rate, "/s", 5000);
      BenchReport.print("sequential broadcast, p50", BenchReport.quantile(broadcastMs, 0.5), "ms");
      BenchReport.printAtMost(
          "sequential broadcast, p99", BenchReport.quantile(broadcastMs, 0.99), "ms", 10);
      BenchReport.print("raw write and fsync, p99", BenchReport.quantile(fsyncMs, 0.99), "ms");
    }
  }

  private interface Step {
    void run() throws IOException;
  }

  private static double timeMillis(Step step) throws IOException {
    long start = System.nanoTime();
    step.run();
    return (System.nanoTime() - start) / 1e6;
  }

  /// Returns broadcasts per second, with one broadcast in flight per collection.
  private static double measureThroughput(BenchCluster cluster, int collections, int broadcasts) {
    AtomicInteger remaining = new AtomicInteger(broadcasts);
    List<CompletableFuture<Void>> chains = new ArrayList<>();
    long start = System.nanoTime();
    for (int i = 0; i < collections; i++) {
      CompletableFuture<Void> chain = new CompletableFuture<>();
      chains.add(chain);
      broadcastNext(cluster, "c" + i, remaining, chain);
    }
    CompletableFuture.allOf(chains.toArray(CompletableFuture[]::new)).join();
    return broadcasts / ((System.nanoTime() - start) / 1e9);
  }

  private static void broadcastNext(
      BenchCluster cluster, String name, AtomicInteger remaining, CompletableFuture<Void> chain) {
    int number = remaining.getAndDecrement();
    if (number <= 0) {
      chain.complete(null);
      return;
    }
    Futures.onComplete(
        cluster.coordinator().catalog().ddl(cluster.context(), alterRequest(name, number)),
        (_, failure) -> {
          if (failure != null) {
            chain.completeExceptionally(failure);
          } else {
            broadcastNext(cluster, name, remaining, chain);
          }
        });
  }

  private static DdlRequest alterRequest(String name, int value) {
    return new DdlRequest.AlterCollection(
        BenchCollection.DB, name, Map.of("bench", Integer.toString(value)), List.of());
  }
}
