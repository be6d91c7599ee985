package io.elanus.bench.streaming;

import io.elanus.base.config.Settings;
import io.elanus.base.schema.ConsistencyLevel;
import java.util.Arrays;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.DoubleStream;

/// Measures in-process top-10 HNSW searches through the proxy: heap allocation per search, and the
/// tail latency of two threads while a writer inserts 500 rows per second.
///
/// Each search alternates with a control task, a pure computation of similar duration on a
/// two-thread pool. The control's tail latency shows how much jitter the machine itself causes.
///
/// Usage: `SearchBench [rows] [searches]`; the defaults are 50,000 and 20,000.
public final class SearchBench {
  private static final int DIM = 100;
  private static final int BATCH = 1000;
  private static final int ROWS_PER_WRITE = 10;
  private static final long WRITE_INTERVAL_NANOS = 20_000_000;
  private static final Map<String, String> INDEX =
      Map.of("index_type", "HNSW", "metric_type", "L2", "M", "16", "efConstruction", "100");
  private static final Map<String, String> PARAMS =
      Map.of(
          "anns_field", "v", "topk", "10", "params", "{\"ef\": 64, \"elanus.search.recall\": 0}");

  private static final ExecutorService CONTROL_POOL = Executors.newFixedThreadPool(2);

  private static volatile long sink;

  private SearchBench() {}

  public static void main(String[] args) throws Exception {
    int rows = args.length > 0 ? Integer.parseInt(args[0]) : 50_000;
    int searches = args.length > 1 ? Integer.parseInt(args[1]) : 20_000;
    try (BenchCluster cluster = BenchCluster.start(BenchStorage.Kind.EMBEDDED, Settings.EMPTY)) {
      BenchCollection collection = BenchCollection.createAndLoad(cluster, "vectors", DIM, INDEX);
      for (int first = 0; first < rows; first += BATCH) {
        collection.insert(first, BATCH).join();
      }
      collection.flush();
      timeSearches(collection, searches, 0);
      ResourceUsage before = ResourceUsage.now();
      timeSearches(collection, searches, 0);
      double allocated = before.allocatedBytesSince() / 1024.0 / searches;
      BenchReport.printAtMost("one search: allocated", allocated, "KB", 64);
      measureWithWriter(collection, rows, searches);
    } finally {
      CONTROL_POOL.shutdown();
    }
  }

  /// Returns the latency of each search in milliseconds.
  private static double[] timeSearches(BenchCollection collection, int searches, long firstKey) {
    double[] ms = new double[searches];
    for (int i = 0; i < searches; i++) {
      long start = System.nanoTime();
      collection.search(firstKey + i, ConsistencyLevel.BOUNDED, PARAMS);
      ms[i] = (System.nanoTime() - start) / 1e6;
    }
    return ms;
  }

  /// The latencies of alternating searches and control tasks, in milliseconds.
  private record Latencies(double[] searches, double[] computations) {
    static Latencies measure(BenchCollection collection, int count, long firstKey, int steps) {
      Latencies latencies = new Latencies(new double[count], new double[count]);
      for (int i = 0; i < count; i++) {
        latencies.searches[i] = timeSearches(collection, 1, firstKey + i)[0];
        long start = System.nanoTime();
        CompletableFuture.runAsync(() -> compute(steps), CONTROL_POOL).join();
        latencies.computations[i] = (System.nanoTime() - start) / 1e6;
      }
      return latencies;
    }

    Latencies concat(Latencies other) {
      return new Latencies(
          DoubleStream.concat(Arrays.stream(searches), Arrays.stream(other.searches)).toArray(),
          DoubleStream.concat(Arrays.stream(computations), Arrays.stream(other.computations))
              .toArray());
    }
  }

  private static void compute(int steps) {
    long value = sink | 1; // The volatile field keeps the JIT from removing the loop.
    for (int i = 0; i < steps; i++) {
      value = (value ^ i) * 1_000_003;
    }
    sink = value;
  }

  /// Returns the number of [#compute] steps that take `ms` milliseconds.
  private static int calibrateSteps(double ms) {
    int steps = 10_000_000;
    compute(steps);
    long start = System.nanoTime();
    compute(steps);
    return (int) (steps * ms * 1e6 / (System.nanoTime() - start));
  }

  private static void measureWithWriter(BenchCollection collection, int rows, int searches)
      throws InterruptedException {
    int steps =
        calibrateSteps(BenchReport.quantile(timeSearches(collection, searches / 10, 0), 0.5));
    AtomicBoolean stopped = new AtomicBoolean();
    Thread writer =
        Thread.ofPlatform().daemon().start(() -> writeUntilStopped(collection, rows, stopped));
    measureOnTwoThreads(collection, searches, steps); // Warms up the growing segment search path.
    Latencies latencies = measureOnTwoThreads(collection, searches, steps);
    stopped.set(true);
    writer.join();
    double median = BenchReport.quantile(latencies.searches, 0.5);
    BenchReport.print("2 threads with a concurrent writer, p50", median, "ms");
    double p99 = BenchReport.quantile(latencies.searches, 0.99);
    BenchReport.printAtMost("2 threads with a concurrent writer, p99", p99, "ms", 4 * median);
    BenchReport.print("control task, p50", BenchReport.quantile(latencies.computations, 0.5), "ms");
    BenchReport.print(
        "control task, p99", BenchReport.quantile(latencies.computations, 0.99), "ms");
  }

  private static Latencies measureOnTwoThreads(
      BenchCollection collection, int searches, int steps) {
    CompletableFuture<Latencies> other =
        CompletableFuture.supplyAsync(
            () -> Latencies.measure(collection, searches, searches, steps));
    return Latencies.measure(collection, searches, 0, steps).concat(other.join());
  }

  private static void writeUntilStopped(
      BenchCollection collection, long first, AtomicBoolean stopped) {
    long due = System.nanoTime();
    for (long next = first; !stopped.get(); next += ROWS_PER_WRITE) {
      collection.insert(next, ROWS_PER_WRITE).join();
      due += WRITE_INTERVAL_NANOS;
      LockSupport.parkNanos(due - System.nanoTime());
    }
  }
}
