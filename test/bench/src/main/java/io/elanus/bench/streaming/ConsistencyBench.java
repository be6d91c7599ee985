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
  private static final int ROWS = 10;
  private static final long PAUSE_NANOS = 20_000_000;
  private static final int WARM_UP = 1000;
  private static final double[] BOUNDS_MS = {1, 2, 5, 10, 20, 50, 100, 150, 250};

  private ConsistencyBench() {}

  public static void main(String[] args) throws Exception {
    Stores.Kind kind = Stores.Kind.valueOf(args[0].toUpperCase(Locale.ROOT));
    int reads = args.length > 1 ? Integer.parseInt(args[1]) : 3000;
    AtomicBoolean ended = new AtomicBoolean();
    try (OneProcess one = OneProcess.start(kind, Settings.EMPTY)) {
      SmallCollection rows = SmallCollection.load(one, "rows");
      rows.insert(0, 1).join();
      Thread writer = Thread.ofPlatform().daemon().start(() -> write(rows, ended));
      double[][] ms = new double[2][reads];
      for (int i = -WARM_UP; i < reads; i++) {
        double strong = read(rows, ConsistencyLevel.STRONG);
        double eventually = read(rows, ConsistencyLevel.EVENTUALLY);
        if (i >= 0) {
          ms[0][i] = strong;
          ms[1][i] = eventually;
        }
      }
      ended.set(true);
      writer.join();
      report(kind, ms[0], ms[1], appends(rows));
    }
  }

  private static double read(SmallCollection rows, ConsistencyLevel level) {
    long start = System.nanoTime();
    rows.holds(0, level);
    return (System.nanoTime() - start) / 1e6;
  }

  private static void write(SmallCollection rows, AtomicBoolean ended) {
    long due = System.nanoTime();
    for (long first = 1; !ended.get(); first += ROWS) {
      rows.insert(first, ROWS).join();
      due += PAUSE_NANOS;
      LockSupport.parkNanos(due - System.nanoTime());
    }
  }

  /// Returns the latencies of uncontended single-row inserts, in milliseconds.
  private static double[] appends(SmallCollection rows) {
    double[] ms = new double[200];
    for (int i = 0; i < ms.length; i++) {
      long start = System.nanoTime();
      rows.insert(-1L - i, 1).join();
      ms[i] = (System.nanoTime() - start) / 1e6;
    }
    return ms;
  }

  private static void report(
      Stores.Kind kind, double[] strong, double[] eventually, double[] append) {
    double oneAppend = Report.quantile(append, 0.5);
    double limit = 2 + (kind == Stores.Kind.KAFKA ? oneAppend : 0);
    double difference = Report.quantile(strong, 0.5) - Report.quantile(eventually, 0.5);
    Report.line("Strong, p50", Report.quantile(strong, 0.5), "ms");
    Report.line("Strong, p99", Report.quantile(strong, 0.99), "ms");
    Report.line("Eventually, p50", Report.quantile(eventually, 0.5), "ms");
    Report.line("Eventually, p99", Report.quantile(eventually, 0.99), "ms");
    Report.line("one append, p50", oneAppend, "ms");
    Report.printAtMost("Strong - Eventually, medians", difference, "ms", limit);
    distribution("Strong", strong);
    distribution("Eventually", eventually);
  }

  /// Prints a latency histogram with non-cumulative buckets.
  private static void distribution(String what, double[] ms) {
    StringBuilder line = new StringBuilder(what).append(", latency histogram (ms):");
    double from = 0;
    for (double to : BOUNDS_MS) {
      double low = from;
      long count = Arrays.stream(ms).filter(each -> each >= low && each < to).count();
      line.append(String.format(Locale.ROOT, "  <%.0f: %d", to, count));
      from = to;
    }
    double last = from;
    line.append("  more: ").append(Arrays.stream(ms).filter(each -> each >= last).count());
    System.out.println(line);
  }
}
