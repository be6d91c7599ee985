package io.elanus.bench.streaming;

import io.elanus.base.config.Settings;
import io.elanus.base.schema.ConsistencyLevel;
import java.util.Arrays;
import java.util.Locale;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;

/// Measures the extra latency of Strong reads (rule P-03). Primary key queries alternate between
/// Strong and Eventually while a writer inserts 500 rows per second. A histogram shows whether any
/// read took as long as the 200 ms time tick interval.
///
/// Usage: `ConsistencyBench embedded|kafka [reads]`; the default is 3,000 reads.
public final class ConsistencyBench {
  private static final int ROWS_PER_WRITE = 10;
  private static final long WRITE_INTERVAL_NANOS = 20_000_000;
  private static final int WARM_UP_READS = 1000;
  private static final double[] BOUNDS_MS = {1, 2, 5, 10, 20, 50, 100, 150, 250};

  private ConsistencyBench() {}

  public static void main(String[] args) throws Exception {
    BenchStorage.Kind kind = BenchStorage.Kind.valueOf(args[0].toUpperCase(Locale.ROOT));
    int reads = args.length > 1 ? Integer.parseInt(args[1]) : 3000;
    AtomicBoolean stopped = new AtomicBoolean();
    try (BenchCluster cluster = BenchCluster.start(kind, Settings.EMPTY)) {
      BenchCollection collection = BenchCollection.createAndLoad(cluster, "rows");
      collection.insert(0, 1).join();
      Thread writer =
          Thread.ofPlatform().daemon().start(() -> writeUntilStopped(collection, stopped));
      // Row 0 is Strong and row 1 is Eventually. Iterations with a negative index are warm-up.
      double[][] ms = new double[2][reads];
      for (int i = -WARM_UP_READS; i < reads; i++) {
        double strong = timeRead(collection, ConsistencyLevel.STRONG);
        double eventually = timeRead(collection, ConsistencyLevel.EVENTUALLY);
        if (i >= 0) {
          ms[0][i] = strong;
          ms[1][i] = eventually;
        }
      }
      stopped.set(true);
      writer.join();
      report(kind, ms[0], ms[1], timeAppends(collection));
    }
  }

  private static double timeRead(BenchCollection collection, ConsistencyLevel level) {
    long start = System.nanoTime();
    collection.contains(0, level);
    return (System.nanoTime() - start) / 1e6;
  }

  private static void writeUntilStopped(BenchCollection collection, AtomicBoolean stopped) {
    long due = System.nanoTime();
    for (long first = 1; !stopped.get(); first += ROWS_PER_WRITE) {
      collection.insert(first, ROWS_PER_WRITE).join();
      due += WRITE_INTERVAL_NANOS;
      LockSupport.parkNanos(due - System.nanoTime());
    }
  }

  /// Returns the latencies of uncontended single-row inserts, in milliseconds.
  private static double[] timeAppends(BenchCollection collection) {
    double[] ms = new double[200];
    for (int i = 0; i < ms.length; i++) {
      long start = System.nanoTime();
      collection.insert(-1L - i, 1).join();
      ms[i] = (System.nanoTime() - start) / 1e6;
    }
    return ms;
  }

  /// Prints the results. The target for Strong's extra latency is 2 ms, plus one append on Kafka.
  private static void report(
      BenchStorage.Kind kind, double[] strong, double[] eventually, double[] append) {
    double medianAppend = BenchReport.quantile(append, 0.5);
    double limit = 2 + (kind == BenchStorage.Kind.KAFKA ? medianAppend : 0);
    double difference = BenchReport.quantile(strong, 0.5) - BenchReport.quantile(eventually, 0.5);
    BenchReport.print("Strong, p50", BenchReport.quantile(strong, 0.5), "ms");
    BenchReport.print("Strong, p99", BenchReport.quantile(strong, 0.99), "ms");
    BenchReport.print("Eventually, p50", BenchReport.quantile(eventually, 0.5), "ms");
    BenchReport.print("Eventually, p99", BenchReport.quantile(eventually, 0.99), "ms");
    BenchReport.print("one append, p50", medianAppend, "ms");
    BenchReport.printAtMost("Strong - Eventually, medians", difference, "ms", limit);
    printHistogram("Strong", strong);
    printHistogram("Eventually", eventually);
  }

  /// Prints a latency histogram with non-cumulative buckets.
  private static void printHistogram(String label, double[] ms) {
    StringBuilder line = new StringBuilder(label).append(", latency histogram (ms):");
    double from = 0;
    for (double to : BOUNDS_MS) {
      double low = from;
      long count = Arrays.stream(ms).filter(latency -> latency >= low && latency < to).count();
      line.append(String.format(Locale.ROOT, "  <%.0f: %d", to, count));
      from = to;
    }
    double last = from;
    line.append("  more: ").append(Arrays.stream(ms).filter(latency -> latency >= last).count());
    System.out.println(line);
  }
}
