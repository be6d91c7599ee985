package io.elanus.bench.streaming;

import io.elanus.wire.service.TsoService;
import io.elanus.wire.service.TsoService.AllocTimestamp;
import java.util.ArrayList;
import java.util.List;

/// Measures the in-process throughput of the timestamp oracle for single and batched allocations.
///
/// Usage: `TsoBench [threads] [seconds]`; the defaults are 2 and 3.
public final class TsoBench {
  private static final int BATCH_SIZE = 10_000;

  private TsoBench() {}

  public static void main(String[] args) throws Exception {
    int threads = args.length > 0 ? Integer.parseInt(args[0]) : 2;
    int seconds = args.length > 1 ? Integer.parseInt(args[1]) : 3;
    try (BenchCluster cluster = BenchCluster.start()) {
      TsoService tso = cluster.coordinator().tso();
      measureCallRate(cluster, tso, threads, 1, seconds); // Warm-up.
      double calls = measureCallRate(cluster, tso, threads, 1, seconds);
      double timestamps = measureCallRate(cluster, tso, threads, BATCH_SIZE, seconds) * BATCH_SIZE;
      BenchReport.printAtLeast(
          "TSO, calls of 1 timestamp, " + threads + " threads", calls, "/s", 200_000);
      BenchReport.printAtLeast(
          "TSO, timestamps in batches of " + BATCH_SIZE, timestamps, "/s", 20_000_000);
    }
  }

  /// Returns calls per second, each allocating `count` timestamps.
  private static double measureCallRate(
      BenchCluster cluster, TsoService tso, int threads, int count, int seconds)
      throws InterruptedException {
    long deadline = System.nanoTime() + seconds * 1_000_000_000L;
    long[] calls = new long[threads];
    List<Thread> callers = new ArrayList<>();
    for (int t = 0; t < threads; t++) {
      int caller = t;
      callers.add(
          Thread.ofPlatform()
              .start(() -> {
                AllocTimestamp request = new AllocTimestamp(count, null);
                while (System.nanoTime() < deadline) {
                  for (int i = 0; i < 100; i++) {
                    tso.allocTimestamp(cluster.context(), request).join();
                  }
                  calls[caller] += 100;
                }
              }));
    }
    long sum = 0;
    for (int t = 0; t < threads; t++) {
      callers.get(t).join();
      sum += calls[t];
    }
    return (double) sum / seconds;
  }
}
