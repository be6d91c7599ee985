package io.elanus.engine.index.vector.dense;

import io.elanus.base.column.Column;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.MetricType;
import io.elanus.engine.index.vector.BuildContext;
import io.elanus.engine.index.vector.BuildParams;
import io.elanus.engine.index.vector.VectorIndex;
import io.elanus.engine.index.vector.quantize.Quantization;
import io.elanus.engine.index.vector.quantize.Quantizer;
import io.elanus.engine.index.vector.spi.IndexFamily;
import java.util.function.Function;

/// The base class of families that build a [DenseIndex]. It computes the norms and the [Outliers],
/// and reserves the heap for the build.
public abstract class DenseIndexFamily implements IndexFamily {
  private static final long HEAP_BYTES_PER_THREAD = 192 << 10;

  /// The number of concurrent searches whose lookup tables must fit in the heap.
  private static final int CONCURRENT_SEARCHES = 3;

  private final Function<VectorRows, DenseIndex> bruteForce;

  /// Creates a family that falls back to the exact index `bruteForce` if most rows are outliers.
  protected DenseIndexFamily(Function<VectorRows, DenseIndex> bruteForce) {
    this.bruteForce = bruteForce;
  }

  /// Returns whether `dataType` is a vector of float32, float16 or bfloat16 values.
  protected static boolean isFloatVector(DataType dataType) {
    return dataType == DataType.FLOAT_VECTOR
        || dataType == DataType.FLOAT16_VECTOR
        || dataType == DataType.BFLOAT16_VECTOR;
  }

  @Override
  public BuildParams resolve(BuildParams params, int dim) {
    Quantization quantization = params.quantization();
    return quantization == null
        ? params
        : params.withQuantization(
            params.type(), QuantizationParams.resolve(params.type(), quantization, dim));
  }

  @Override
  public final VectorIndex build(
      BuildParams params, MetricType metric, Column vectors, BuildContext context) {
    VectorRows rows = VectorRows.forBuild(vectors, metric, context.workspace());
    BuildParams resolved = resolve(params, rows.dim());
    long heapBytes = estimateHeapBytes(rows, resolved, context.parallelism());
    context.workspace().reserveHeap(heapBytes);
    try {
      Outliers outliers = isBruteForce() ? Outliers.NONE : Outliers.find(rows, context.workspace());
      // Every search scores the outliers, so an index of the other rows would save little.
      return outliers.count() > rows.count() / 2
          ? bruteForce.apply(rows)
          : buildIndex(rows.withOutliers(outliers), resolved, context);
    } finally {
      context.workspace().releaseHeap(heapBytes);
    }
  }

  /// Builds the index from parameters that are already resolved for the dimension.
  protected abstract DenseIndex buildIndex(
      VectorRows rows, BuildParams params, BuildContext context);

  /// Estimates the build's working memory on the heap. The index itself is off-heap.
  private static long estimateHeapBytes(VectorRows rows, BuildParams params, int threads) {
    long candidates = Math.min(rows.count(), params.efConstruction());
    // Rough allowances for vector buffers (per dimension), the visited set (a bit per row), the
    // candidate arrays (per candidate), and the scoring and pruning arrays (per neighbor).
    long perThread =
        HEAP_BYTES_PER_THREAD
            + 32L * rows.dim()
            + rows.count() / 8
            + 32 * candidates
            + 160L * params.m();
    // Per IVF list: four shared 4-byte counters or norms, and a float score for each thread.
    long lists = (16L + 4L * threads) * Math.min(params.nlist(), rows.count());
    Quantization quantization = params.quantization();
    // An index whose lookup tables do not fit would build, and then exhaust the heap in searches.
    long tables =
        quantization == null
            ? 0
            : CONCURRENT_SEARCHES * Quantizer.queryTableBytes(quantization, rows.dim());
    return threads * perThread + lists + tables;
  }
}
