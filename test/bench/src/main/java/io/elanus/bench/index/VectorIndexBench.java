package io.elanus.bench.index;

import com.sun.management.OperatingSystemMXBean;
import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.MetricType;
import io.elanus.engine.index.IndexParams;
import io.elanus.engine.index.VectorIndexBuilder;
import io.elanus.engine.index.VectorIndexFormat;
import io.elanus.engine.index.vector.BuildContext;
import io.elanus.engine.index.vector.BuildParams;
import io.elanus.engine.index.vector.IndexType;
import io.elanus.engine.index.vector.RowSet;
import io.elanus.engine.index.vector.SearchParams;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.index.vector.VectorIndex;
import io.elanus.engine.index.vector.flat.FlatIndex;
import java.io.IOException;
import java.io.OutputStream;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.management.ManagementFactory;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Locale;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.jspecify.annotations.Nullable;

/// Measures the recall and throughput of a vector index, alone or alternating with a peer library.
/// QPS is queries per CPU second of the searching thread, which is less sensitive to other load
/// than elapsed time.
///
/// Usage: `VectorIndexBench DATA key=value...`, where `DATA` contains `base.npy` and `queries.npy`.
///
/// | Key | Default | Meaning |
/// | --- | --- | --- |
/// | `rows`, `queries`, `k` | 100000, 1000, 10 | Workload size |
/// | `type` | FLOAT_VECTOR | Or FLOAT16_VECTOR, BFLOAT16_VECTOR |
/// | `metric` | COSINE | Metric type |
/// | `index` | HNSW | Comma-separated index types |
/// | `m`, `efc`, `nlist` | 16, 200, 512 | `M`, `efConstruction`, `nlist` |
/// | `sq` | SQ8 | Scalar quantizer type |
/// | `parts`, `bits` | 25, 8 | Product quantizer `m` and `nbits` |
/// | `refine` | 3 | Candidates to rescore, as a multiple of `k` |
/// | `threads` | 1 | Build threads |
/// | `params` | 16 to 640 | Comma-separated `ef` or `nprobe` values |
/// | `filters` | | Selectivities: `0.3` is random, `0.3near` is clustered |
/// | `rounds` | 3 | Repetitions of each measurement |
/// | `saved` | | Index file; written if it does not exist |
/// | `peer` | | Command line of a [PeerProcess] |
/// | `cold` | false | Evict files before each query and count reads; needs `saved` |
public final class VectorIndexBench {
  private final Map<String, String> args;
  private final MetricType metric;
  private final int k;
  private final int queryCount;
  private final int dim;
  private final Column queries;
  private final Column base;
  private final @Nullable PageCacheEvictor evictor;

  private VectorIndexBench(Path directory, Map<String, String> args) throws IOException {
    this.args = args;
    metric = MetricType.ofName(option("metric", "COSINE"));
    k = intOption("k", 10);
    NpyFile baseFile = NpyFile.read(directory.resolve("base.npy"));
    NpyFile queryFile = NpyFile.read(directory.resolve("queries.npy"));
    dim = baseFile.dim();
    queryCount = Math.min(intOption("queries", 1000), queryFile.rows());
    DataType type = DataType.valueOf(option("type", "FLOAT_VECTOR"));
    queries = convert(queryFile.copyColumn(queryCount), type);
    int rows = Math.min(intOption("rows", 100_000), baseFile.rows());
    evictor = Boolean.parseBoolean(option("cold", "")) ? new PageCacheEvictor() : null;
    if (evictor != null) {
      evictor.add(directory.resolve("base.npy"), baseFile.file());
    }
    base = evictor == null ? convert(baseFile.copyColumn(rows), type) : baseFile.mappedColumn(rows);
  }

  private static Column convert(Column floats, DataType type) {
    if (type == DataType.FLOAT_VECTOR) {
      return floats;
    }
    ColumnBuilder out = new ColumnBuilder(type, floats.dim(), floats.rows());
    for (int row = 0; row < floats.rows(); row++) {
      out.addFloatVector(floats.floatVectorAt(row), 0);
    }
    return out.build();
  }

  private String option(String key, String defaultValue) {
    return args.getOrDefault(key, defaultValue);
  }

  private int intOption(String key, int defaultValue) {
    return Integer.parseInt(option(key, Integer.toString(defaultValue)));
  }

  private int[] intListOption(String key, String defaultValue) {
    return Arrays.stream(option(key, defaultValue).split(",", -1))
        .mapToInt(Integer::parseInt)
        .toArray();
  }

  /// Prints one line per measurement.
  public static void main(String[] argv) throws Exception {
    Map<String, String> args = new TreeMap<>();
    for (int i = 1; i < argv.length; i++) {
      int separator = argv[i].indexOf('=');
      args.put(argv[i].substring(0, separator), argv[i].substring(separator + 1));
    }
    new VectorIndexBench(Path.of(argv[0]), args).run();
  }

  private void run() throws Exception {
    for (String name : option("index", "HNSW").split(",", -1)) {
      args.put("index", name);
      System.out.println(name);
      runIndex();
    }
  }

  private void runIndex() throws Exception {
    VectorIndex index = openOrBuild();
    long[][] truth = groundTruth(null);
    int[] params = intListOption("params", "16,24,32,48,64,96,128,192,256,384,512,640");
    if (evictor != null) {
      for (int param : params) {
        measureCold(evictor, index, param, truth);
      }
      return;
    }
    for (int warm = 0; warm < 3; warm++) {
      measure(index, params[params.length / 2], null, truth);
    }
    String peer = option("peer", "");
    if (peer.isEmpty()) {
      for (int param : params) {
        print(param, "all", measureBest(index, param, null, truth));
      }
    } else {
      compareWithPeer(index, params, truth, peer);
    }
    for (String selectivity : option("filters", "").split(",", -1)) {
      if (!selectivity.isEmpty()) {
        measureFiltered(index, params, selectivity);
      }
    }
  }

  /// Measures filtered search, with an exact scan of the matching rows as the baseline.
  private void measureFiltered(VectorIndex index, int[] params, String spec) {
    double selectivity = Double.parseDouble(spec.replace("near", ""));
    RowSet filter =
        spec.endsWith("near")
            ? clusteredFilter(selectivity)
            : randomFilter(base.rows(), selectivity);
    long[][] truth = groundTruth(filter);
    print(0, "scan of filter " + spec, measureBest(FlatIndex.of(base, metric), 1, filter, truth));
    measure(index, params[0], filter, truth);
    for (int param : params) {
      print(param, "filter " + spec, measureBest(index, param, filter, truth));
    }
  }

  private static RowSet randomFilter(int rows, double selectivity) {
    SplittableRandom random = new SplittableRandom(3);
    long[] words = new long[(rows + 63) / 64];
    for (int row = 0; row < rows; row++) {
      if (random.nextDouble() < selectivity) {
        words[row >> 6] |= 1L << row;
      }
    }
    return RowSet.of(words, rows);
  }

  /// Returns the rows nearest to one row, which models a filter correlated with the vectors.
  private RowSet clusteredFilter(double selectivity) {
    int count = (int) (base.rows() * selectivity);
    TopK near = new TopK();
    FlatIndex.of(base, metric)
        .search(base, base.rows() / 2, count, SearchParams.DEFAULT, null, near);
    long[] words = new long[(base.rows() + 63) / 64];
    for (int i = 0; i < near.size(); i++) {
      words[near.rowAt(i) >> 6] |= 1L << near.rowAt(i);
    }
    return RowSet.of(words, base.rows());
  }

  /// Builds the index in memory or, with the `saved` option, maps that file, writing it first if it
  /// does not exist.
  private VectorIndex openOrBuild() throws IOException {
    String saved = option("saved", "");
    Path file = Path.of(saved);
    if (saved.isEmpty()) {
      return build();
    }
    if (!Files.exists(file)) {
      VectorIndex built = build();
      try (OutputStream out = Files.newOutputStream(file)) {
        VectorIndexFormat.write(built, /* isEmbeddingList= */ false, Channels.newChannel(out));
      }
    }
    try (FileChannel channel = FileChannel.open(file)) {
      long start = System.nanoTime();
      MemorySegment bytes =
          channel.map(FileChannel.MapMode.READ_ONLY, 0, channel.size(), Arena.global());
      if (evictor != null) {
        evictor.add(file, bytes);
      }
      VectorIndex opened = VectorIndexFormat.open("bench", bytes, base);
      System.out.printf(
          Locale.ROOT,
          "opened %s of %.1f MB in %.1f ms%n",
          file.getFileName(),
          bytes.byteSize() / 1e6,
          (System.nanoTime() - start) / 1e6);
      return opened;
    }
  }

  private VectorIndex build() {
    IndexType type = IndexType.valueOf(option("index", "HNSW"));
    BuildParams params = buildParams(type);
    int threads = intOption("threads", 1);
    long wall = System.nanoTime();
    long cpu = processCpuNs();
    VectorIndex index;
    try (ExecutorService pool = Executors.newFixedThreadPool(Math.max(1, threads - 1))) {
      index = VectorIndexBuilder.build(params, metric, base, new BuildContext(7, pool, threads));
    }
    System.out.printf(
        Locale.ROOT,
        "build %s %s %d x %d threads %d: cpu %.1f s (with JIT and GC), wall %.1f s, %.1f MB%n",
        type,
        metric,
        base.rows(),
        dim,
        threads,
        (processCpuNs() - cpu) / 1e9,
        (System.nanoTime() - wall) / 1e9,
        index.sizeBytes() / 1e6);
    return index;
  }

  private BuildParams buildParams(IndexType type) {
    if (IndexParams.parseBuild(type, Map.of()).quantization() == null) {
      return new BuildParams(
          type, intOption("m", 16), intOption("efc", 200), intOption("nlist", 512));
    }
    Map<String, String> params = new TreeMap<>();
    params.put("M", option("m", "16"));
    params.put("efConstruction", option("efc", "200"));
    params.put("nlist", option("nlist", "512"));
    params.put("sq_type", option("sq", "SQ8"));
    params.put("m", option("parts", "25"));
    params.put("nbits", option("bits", "8"));
    params.put("refine", "true");
    return IndexParams.parseBuild(type, params);
  }

  private static long processCpuNs() {
    return ((OperatingSystemMXBean) ManagementFactory.getOperatingSystemMXBean())
        .getProcessCpuTime();
  }

  /// Returns, for each query, the rows of its exact top `k`, sorted by row for binary search.
  private long[][] groundTruth(@Nullable RowSet filter) {
    FlatIndex exact = FlatIndex.of(base, metric);
    TopK[] results = new TopK[queryCount];
    Arrays.setAll(results, i -> new TopK());
    exact.searchAll(queries, 0, queryCount, k, SearchParams.DEFAULT, filter, results);
    long[][] truth = new long[queryCount][];
    for (int q = 0; q < queryCount; q++) {
      truth[q] = new long[results[q].size()];
      for (int i = 0; i < truth[q].length; i++) {
        truth[q][i] = results[q].rowAt(i);
      }
      Arrays.sort(truth[q]);
    }
    return truth;
  }

  private void measureCold(PageCacheEvictor evictor, VectorIndex index, int param, long[][] truth)
      throws IOException {
    SearchParams params = new SearchParams(param, param, Float.NaN, Float.NaN);
    TopK out = new TopK();
    long hits = 0;
    long faults = 0;
    long bytes = 0;
    for (int q = 0; q < queryCount; q++) {
      evictor.evict();
      long faultsBefore = PageCacheEvictor.majorFaults();
      long bytesBefore = PageCacheEvictor.bytesRead();
      index.search(queries, q, k, params, null, out);
      bytes += PageCacheEvictor.bytesRead() - bytesBefore;
      faults += PageCacheEvictor.majorFaults() - faultsBefore;
      hits += countTrueHits(out, truth[q]);
    }
    System.out.printf(
        Locale.ROOT,
        "cold, param %d: recall %.4f, %.0f major faults and %.0f KB read per query%n",
        param,
        (double) hits / (k * queryCount),
        (double) faults / queryCount,
        bytes / 1024.0 / queryCount);
  }

  private static int countTrueHits(TopK out, long[] truth) {
    int hits = 0;
    for (int i = 0; i < out.size(); i++) {
      hits += Arrays.binarySearch(truth, out.rowAt(i)) >= 0 ? 1 : 0;
    }
    return hits;
  }

  /// Recall and queries per CPU second.
  record Point(double recall, double qps) {}

  /// Runs all queries once. `param` is passed as both `ef` and `nprobe`, of which the index uses
  /// one; the NaN bounds disable range search.
  private Point measure(VectorIndex index, int param, @Nullable RowSet filter, long[][] truth) {
    SearchParams params =
        new SearchParams(param, param, Float.NaN, Float.NaN).withRefineK(intOption("refine", 3));
    TopK out = new TopK();
    long hits = 0;
    long expected = 0;
    // Reading the clock is a system call, so it is not done per query. The peers do the same.
    long before = ManagementFactory.getThreadMXBean().getCurrentThreadCpuTime();
    for (int q = 0; q < queryCount; q++) {
      index.search(queries, q, k, params, filter, out);
      hits += countTrueHits(out, truth[q]);
      expected += truth[q].length;
    }
    long cpuNanos = ManagementFactory.getThreadMXBean().getCurrentThreadCpuTime() - before;
    return new Point((double) hits / Math.max(1, expected), queryCount / (cpuNanos / 1e9));
  }

  private Point measureBest(VectorIndex index, int param, @Nullable RowSet filter, long[][] truth) {
    Point best = measure(index, param, filter, truth);
    for (int round = 1; round < intOption("rounds", 3); round++) {
      Point next = measure(index, param, filter, truth);
      best = next.qps > best.qps ? next : best;
    }
    return best;
  }

  private void print(int param, String label, Point point) {
    System.out.printf(
        Locale.ROOT,
        "%s param %d: recall %.4f at %.0f QPS%n",
        label,
        param,
        point.recall,
        point.qps);
  }

  /// Prints the median ratio of this index's QPS to the peer's at three recall levels.
  private void compareWithPeer(VectorIndex index, int[] params, long[][] truth, String peer)
      throws IOException {
    double[] recalls = {0.90, 0.95, 0.99};
    int rounds = intOption("rounds", 3);
    double[][] ratios = new double[recalls.length][rounds];
    try (PeerProcess process = new PeerProcess(peer)) {
      for (int round = 0; round < rounds; round++) {
        Point[] elanusCurve = new Point[params.length];
        Point[] peerCurve = new Point[params.length];
        for (int i = 0; i < params.length; i++) {
          elanusCurve[i] = measure(index, params[i], null, truth);
          peerCurve[i] = process.measure(params[i]);
          System.out.printf(
              Locale.ROOT,
              "round %d param %d: Elanus %.4f at %.0f, peer %.4f at %.0f QPS%n",
              round,
              params[i],
              elanusCurve[i].recall,
              elanusCurve[i].qps,
              peerCurve[i].recall,
              peerCurve[i].qps);
        }
        for (int l = 0; l < recalls.length; l++) {
          ratios[l][round] = qpsAt(elanusCurve, recalls[l]) / qpsAt(peerCurve, recalls[l]);
        }
      }
    }
    for (int l = 0; l < recalls.length; l++) {
      Arrays.sort(ratios[l]);
      System.out.printf(
          Locale.ROOT,
          "recall %.2f: %.2f x peer, %s%n",
          recalls[l],
          ratios[l][rounds / 2],
          Arrays.toString(ratios[l]));
    }
  }

  /// Returns the QPS at a recall, interpolating log(QPS) over log(1 - recall), or NaN if the recall
  /// is outside the curve.
  private static double qpsAt(Point[] curve, double recall) {
    for (int i = 0; i + 1 < curve.length; i++) {
      Point a = curve[i];
      Point b = curve[i + 1];
      if (a.recall <= recall && recall <= b.recall) {
        double t =
            (Math.log(1 - recall) - Math.log(1 - a.recall))
                / (Math.log(1 - b.recall + 1e-9) - Math.log(1 - a.recall));
        return Math.exp(Math.log(a.qps) + t * (Math.log(b.qps) - Math.log(a.qps)));
      }
    }
    return Double.NaN;
  }
}
