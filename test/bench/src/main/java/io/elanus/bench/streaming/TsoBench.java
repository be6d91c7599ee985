package io.elanus.bench.streaming;

import io.elanus.wire.service.TsoService;
import io.elanus.wire.service.TsoService.AllocTimestamp;
import java.util.ArrayList;
import java.util.List;

/// Measures the in-process throughput of the timestamp oracle for single and batched allocations.
///
/// Usage: `TsoBench [threads] [seconds]`; the defaults are 2 and 3.
public final class TsoBench {
  private static final int LARGE = 10_000;

  private TsoBench() {}

  public static void main(String[] args) throws Exception {
    int threads = args.length > 0 ? Integer.parseInt(args[0]) : 2;
    int seconds = args.length > 1 ? Integer.parseInt(args[1]) : 3;
    try (OneProcess one = OneProcess.start()) {
      TsoService tso = one.coordinator().tso();
      rate(one, tso, threads, 1, seconds);
      double calls = rate(one, tso, threads, 1, seconds);
      double large = rate(one, tso, threads, LARGE, seconds) * LARGE;
      Report.printAtLeast(
          "TSO, calls of 1 timestamp, " + threads + " threads", calls, "/s", 200_000);
      Report.printAtLeast("TSO, timestamps in batches of " + LARGE, large, "/s", 20_000_000);
    }
  }

  /// Returns calls per second, each allocating `count` timestamps.
  private static double rate(OneProcess one, TsoService tso, int threads, int count, int seconds)
      throws InterruptedException {
    long until = System.nanoTime() + seconds * 1_000_000_000L;
    long[] calls = new long[threads];
    List<Thread> callers = new ArrayList<>();
    for (int t = 0; t < threads; t++) {
      int number = t;
      callers.add(
          Thread.ofPlatform()
              .start(() -> {
                AllocTimestamp request = new AllocTimestamp(count, null);
                while (System.nanoTime() < until) {
                  for (int i = 0; i < 100; i++) {
                    tso.allocTimestamp(one.context(), request).join();
                  }
                  calls[number] += 100;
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
