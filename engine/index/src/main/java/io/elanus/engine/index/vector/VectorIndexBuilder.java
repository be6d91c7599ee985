package io.elanus.engine.index.vector;

import io.elanus.base.column.Column;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.MetricType;
import io.elanus.engine.index.vector.quantize.Quantization;
import io.elanus.engine.index.vector.quantize.Quantizer;

/// Builds an index over a vector column without nulls.
///
/// A native or mapped column is read in place, by the build and by the index; a column on the heap
/// is copied to native memory.
///
/// Thread-safe: stateless.
public final class VectorIndexBuilder {
  /// Searches that try codes out, their width and hits, and the least share that must be found.
  private static final int TRIALS = 100;

  private static final int TRIAL_EF = 64;
  private static final int TRIAL_K = 10;
  private static final double MIN_FOUND = 0.85;

  /// Fixed heap per build thread.
  private static final long THREAD_BYTES = 192 << 10;

  /// Concurrent searches whose lookup tables must fit for a quantized index to be built.
  private static final int SEARCHES = 3;

  private VectorIndexBuilder() {}

  /// Blocks until the index is there; work is spread as `context` says.
  public static VectorIndex build(
      BuildParams params, MetricType metric, Column vectors, BuildContext context) {
    if (vectors.type() == DataType.SPARSE_FLOAT_VECTOR) {
      SparseRows rows = SparseRows.of(vectors);
      return new SparseIndex(
          rows, metric, SparsePostingsBuilder.build(rows, metric, context.workspace()));
    }
    if (metric == MetricType.MHJACCARD) {
      return MinHashIndex.build(vectors, params.minHashParams(), context.workspace());
    }
    VectorRows rows = VectorRows.forBuild(vectors, metric, context.workspace());
    long heapBytes = heapBytes(rows, params, context.parallelism());
    context.workspace().reserveHeap(heapBytes);
    try {
      return dense(rows, params, context);
    } finally {
      context.workspace().releaseHeap(heapBytes);
    }
  }

  /// Estimates the heap that a dense build needs. Everything else is off the heap.
  private static long heapBytes(VectorRows rows, BuildParams params, int threads) {
    long candidates = Math.min(rows.count(), params.efConstruction());
    long perThread =
        THREAD_BYTES + 32L * rows.dim() + rows.count() / 8 + 32 * candidates + 160L * params.m();
    long lists = (16L + 4L * threads) * Math.min(params.nlist(), rows.count());
    Quantization quantization = params.quantization();
    // An index whose lookup tables do not fit would build, and then exhaust the heap in searches.
    long tables =
        quantization == null
            ? 0
            : SEARCHES
                * Quantizer.queryTableBytes(
                    QuantizationParams.fitted(params.type(), quantization, rows.dim()), rows.dim());
    return threads * perThread + lists + tables;
  }

  private static VectorIndex dense(VectorRows rows, BuildParams params, BuildContext context) {
    return switch (params.type()) {
      case FLAT -> new FlatIndex(rows);
      case HNSW -> new HnswIndex(rows, graph(rows, params, context));
      case IVF_FLAT -> new IvfIndex(rows, IvfBuilder.build(rows, params, context), null);
      case IVF_SQ8, IVF_PQ, IVF_RABITQ, SCANN -> {
        IvfLists lists = IvfBuilder.build(rows, params, context);
        yield new IvfIndex(
            rows, lists, QuantizedVectorsBuilder.build(rows, params, lists, context));
      }
      case HNSW_SQ, HNSW_PQ, HNSW_PRQ -> {
        HnswGraph graph = graph(rows, params, context);
        yield new HnswIndex(
            rows, graph, QuantizedVectorsBuilder.build(rows, params, null, context));
      }
      case DISKANN -> {
        HnswGraph graph = graph(rows, params, context);
        QuantizedVectors codes = QuantizedVectorsBuilder.build(rows, params, null, context);
        yield new HnswIndex(
            rows, graph, codes, DiskNodeBlocks.write(rows, graph, context.workspace()));
      }
      case AUTOINDEX -> auto(rows, params, context);
      case BIN_FLAT, BIN_IVF_FLAT, SPARSE_INVERTED_INDEX, SPARSE_WAND, MINHASH_LSH ->
          throw new IllegalStateException(params.type() + " over " + rows.column().type());
    };
  }

  /// An index that scores every row, for a column that has none yet; for COSINE this computes the
  /// norms once.
  public static VectorIndex exact(Column vectors, MetricType metric) {
    if (metric == MetricType.MHJACCARD) {
      return new MinHashIndex(vectors, MinHashParams.DEFAULT, null);
    }
    return vectors.type() == DataType.SPARSE_FLOAT_VECTOR
        ? new SparseIndex(SparseRows.of(vectors), metric, null)
        : FlatIndex.of(vectors, metric);
  }

  private static HnswGraph graph(VectorRows rows, BuildParams params, BuildContext context) {
    return HnswBuilder.build(rows, params.m(), params.efConstruction(), context);
  }

  private static VectorIndex auto(VectorRows rows, BuildParams params, BuildContext context) {
    boolean hasDistance =
        rows.metric() != MetricType.SUBSTRUCTURE && rows.metric() != MetricType.SUPERSTRUCTURE;
    if (!hasDistance) {
      return new FlatIndex(rows);
    }
    HnswGraph graph = graph(rows, params, context);
    HnswIndex plain = new HnswIndex(rows, graph);
    if (rows.isBinary() || !NeighbourCodes.supportsDim(rows.dim())) {
      return plain;
    }
    NeighbourCodes codes = NeighbourCodesBuilder.build(rows, graph, context);
    HnswIndex quantized =
        new HnswIndex(rows, graph.withLinks(codes.blocks, codes.blockBytes), codes);
    return isAsGood(quantized, plain) ? quantized : plain;
  }

  /// Whether codes tell the rows apart: searches for some of them must find nearly what a walk by
  /// the vectors finds.
  private static boolean isAsGood(HnswIndex quantized, HnswIndex plain) {
    Column column = plain.vectors();
    SearchParams params = SearchParams.ofEf(TRIAL_EF);
    TopK want = new TopK();
    TopK actual = new TopK();
    int expected = 0;
    int found = 0;
    for (int i = 0; i < TRIALS && column.rows() > 0; i++) {
      int query = (int) ((long) column.rows() * i / TRIALS);
      plain.search(column, query, TRIAL_K, params, null, want);
      quantized.search(column, query, TRIAL_K, params, null, actual);
      float worst = want.scoreAt(want.size() - 1);
      expected += want.size();
      for (int hit = 0; hit < actual.size(); hit++) {
        float score = actual.scoreAt(hit);
        found += (plain.metric().isLargerBetter() ? score >= worst : score <= worst) ? 1 : 0;
      }
    }
    return found >= MIN_FOUND * expected;
  }
}
