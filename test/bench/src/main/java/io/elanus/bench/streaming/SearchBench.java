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
  private static final int ROWS_A_WRITE = 10;
  private static final long PAUSE_NANOS = 20_000_000;
  private static final Map<String, String> INDEX =
      Map.of("index_type", "HNSW", "metric_type", "L2", "M", "16", "efConstruction", "100");
  private static final Map<String, String> PARAMS =
      Map.of("anns_field", "v", "topk", "10", "params", "{\"ef\": 64}");

  private static final ExecutorService COMPUTING = Executors.newFixedThreadPool(2);

  private static volatile long computed;

  private SearchBench() {}

  public static void main(String[] args) throws Exception {
    int rows = args.length > 0 ? Integer.parseInt(args[0]) : 50_000;
    int searches = args.length > 1 ? Integer.parseInt(args[1]) : 20_000;
    try (OneProcess one = OneProcess.start(Stores.Kind.EMBEDDED, Settings.EMPTY)) {
      SmallCollection vectors = SmallCollection.load(one, "vectors", DIM, INDEX);
      for (int first = 0; first < rows; first += BATCH) {
        vectors.insert(first, BATCH).join();
      }
      vectors.flush();
      search(vectors, searches, 0);
      Cost before = Cost.now();
      search(vectors, searches, 0);
      double allocated = before.bytesSince() / 1024.0 / searches;
      Report.printAtMost("one search: allocated", allocated, "KB", 64);
      besideWriter(vectors, rows, searches);
    } finally {
      COMPUTING.shutdown();
    }
  }

  /// Returns the latency of each search in milliseconds.
  private static double[] search(SmallCollection vectors, int searches, long firstKey) {
    double[] ms = new double[searches];
    for (int i = 0; i < searches; i++) {
      long start = System.nanoTime();
      vectors.search(firstKey + i, ConsistencyLevel.BOUNDED, PARAMS);
      ms[i] = (System.nanoTime() - start) / 1e6;
    }
    return ms;
  }

  /// The latencies of alternating searches and control tasks, in milliseconds.
  private record Turns(double[] searches, double[] computations) {
    static Turns take(SmallCollection vectors, int count, long firstKey, int steps) {
      Turns turns = new Turns(new double[count], new double[count]);
      for (int i = 0; i < count; i++) {
        turns.searches[i] = search(vectors, 1, firstKey + i)[0];
        long start = System.nanoTime();
        CompletableFuture.runAsync(() -> compute(steps), COMPUTING).join();
        turns.computations[i] = (System.nanoTime() - start) / 1e6;
      }
      return turns;
    }

    Turns with(Turns other) {
      return new Turns(
          DoubleStream.concat(Arrays.stream(searches), Arrays.stream(other.searches)).toArray(),
          DoubleStream.concat(Arrays.stream(computations), Arrays.stream(other.computations))
              .toArray());
    }
  }

  private static void compute(int steps) {
    long hash = computed | 1; // The volatile field keeps the JIT from removing the loop.
    for (int i = 0; i < steps; i++) {
      hash = (hash ^ i) * 1_000_003;
    }
    computed = hash;
  }

  /// Returns the number of [#compute] steps that take `ms` milliseconds.
  private static int stepsIn(double ms) {
    int steps = 10_000_000;
    compute(steps);
    long start = System.nanoTime();
    compute(steps);
    return (int) (steps * ms * 1e6 / (System.nanoTime() - start));
  }

  private static void besideWriter(SmallCollection vectors, int rows, int searches)
      throws InterruptedException {
    int steps = stepsIn(Report.quantile(search(vectors, searches / 10, 0), 0.5));
    AtomicBoolean ended = new AtomicBoolean();
    Thread writer = Thread.ofPlatform().daemon().start(() -> write(vectors, rows, ended));
    inTurns(vectors, searches, steps); // Warms up the growing segment search path.
    Turns turns = inTurns(vectors, searches, steps);
    ended.set(true);
    writer.join();
    double median = Report.quantile(turns.searches, 0.5);
    Report.line("2 threads with a concurrent writer, p50", median, "ms");
    double late = Report.quantile(turns.searches, 0.99);
    Report.printAtMost("2 threads with a concurrent writer, p99", late, "ms", 4 * median);
    Report.line("control task, p50", Report.quantile(turns.computations, 0.5), "ms");
    Report.line("control task, p99", Report.quantile(turns.computations, 0.99), "ms");
  }

  private static Turns inTurns(SmallCollection vectors, int searches, int steps) {
    CompletableFuture<Turns> other =
        CompletableFuture.supplyAsync(() -> Turns.take(vectors, searches, searches, steps));
    return Turns.take(vectors, searches, 0, steps).with(other.join());
  }

  private static void write(SmallCollection vectors, long first, AtomicBoolean ended) {
    long due = System.nanoTime();
    for (long next = first; !ended.get(); next += ROWS_A_WRITE) {
      vectors.insert(next, ROWS_A_WRITE).join();
      due += PAUSE_NANOS;
      LockSupport.parkNanos(due - System.nanoTime());
    }
  }
}
