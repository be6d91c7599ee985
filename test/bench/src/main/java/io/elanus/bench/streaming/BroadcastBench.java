package io.elanus.bench.streaming;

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
  private static final int SINGLE = 500;

  /// Unmeasured passes that let JIT compilation finish.
  private static final int WARM_UP = 3;

  private BroadcastBench() {}

  public static void main(String[] args) throws Exception {
    int collections = args.length > 0 ? Integer.parseInt(args[0]) : 512;
    int broadcasts = args.length > 1 ? Integer.parseInt(args[1]) : 40_000;
    try (OneProcess one = OneProcess.start()) {
      List<CompletableFuture<?>> created = new ArrayList<>();
      for (int i = 0; i < collections; i++) {
        created.add(
            one.coordinator().catalog().ddl(one.context(), SmallCollection.create("c" + i)));
      }
      CompletableFuture.allOf(created.toArray(CompletableFuture[]::new)).join();
      for (int round = 0; round < WARM_UP; round++) {
        many(one, collections, broadcasts);
      }
      Cost before = Cost.now();
      double rate = many(one, collections, broadcasts);
      before.report("per broadcast", broadcasts);
      double[] ms = new double[SINGLE];
      double[] bare = new double[SINGLE];
      Path file = Files.createTempFile(Path.of("."), "bench-", ".sync");
      try (FileChannel out = FileChannel.open(file, StandardOpenOption.WRITE)) {
        for (int round = 0; round < 2; round++) {
          for (int i = 0; i < SINGLE; i++) {
            int value = i;
            ms[i] =
                timed(() ->
                    one.coordinator().catalog().ddl(one.context(), alter("c0", value)).join());
            bare[i] =
                timed(() -> {
                  out.write(ByteBuffer.allocate(1024));
                  out.force(false);
                });
          }
        }
      } finally {
        Files.delete(file);
      }
      Report.printAtLeast("broadcasts, " + collections + " in flight", rate, "/s", 5000);
      Report.line("sequential broadcast, p50", Report.quantile(ms, 0.5), "ms");
      Report.printAtMost("sequential broadcast, p99", Report.quantile(ms, 0.99), "ms", 10);
      Report.line("raw write and fsync, p99", Report.quantile(bare, 0.99), "ms");
    }
  }

  private interface Step {
    void run() throws IOException;
  }

  private static double timed(Step step) throws IOException {
    long start = System.nanoTime();
    step.run();
    return (System.nanoTime() - start) / 1e6;
  }

  /// Returns broadcasts per second, with one broadcast in flight per collection.
  private static double many(OneProcess one, int collections, int broadcasts) {
    AtomicInteger left = new AtomicInteger(broadcasts);
    List<CompletableFuture<Void>> chains = new ArrayList<>();
    long start = System.nanoTime();
    for (int i = 0; i < collections; i++) {
      CompletableFuture<Void> chain = new CompletableFuture<>();
      chains.add(chain);
      next(one, "c" + i, left, chain);
    }
    CompletableFuture.allOf(chains.toArray(CompletableFuture[]::new)).join();
    return broadcasts / ((System.nanoTime() - start) / 1e9);
  }

  private static void next(
      OneProcess one, String name, AtomicInteger left, CompletableFuture<Void> chain) {
    int number = left.getAndDecrement();
    if (number <= 0) {
      chain.complete(null);
      return;
    }
    one.coordinator()
        .catalog()
        .ddl(one.context(), alter(name, number))
        .whenComplete((_, failure) -> {
          if (failure != null) {
            chain.completeExceptionally(failure);
          } else {
            next(one, name, left, chain);
          }
        });
  }

  private static DdlRequest alter(String name, int value) {
    return new DdlRequest.AlterCollection(
        SmallCollection.DB, name, Map.of("bench", Integer.toString(value)), List.of());
  }
}
