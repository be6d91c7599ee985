package io.elanus.engine.index.vector.dense;

import io.elanus.base.memory.IntArray;
import io.elanus.base.memory.Workspace;
import io.elanus.engine.index.vector.BuildContext;
import io.elanus.engine.index.vector.BuildParams;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import io.elanus.engine.index.vector.kernel.RowMatrix;
import io.elanus.engine.index.vector.quantize.Quantization;
import io.elanus.engine.index.vector.quantize.QuantizedQuery;
import io.elanus.engine.index.vector.quantize.Quantizer;
import io.elanus.engine.index.vector.util.ParallelRows;
import java.lang.foreign.MemorySegment;
import java.lang.ref.Reference;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// Trains a quantizer on a sample and encodes all rows but the [Outliers]. The result does not
/// depend on the parallelism.
///
/// A *position* is an index into the concatenated IVF lists, or the row number without lists.
///
/// Thread-safe: workers write disjoint ranges.
public final class QuantizedVectorsBuilder {
  private static final int SAMPLE_ROWS = 8192;

  /// Caps the sample at high dimensions, but never below [#MIN_SAMPLE_ROWS] rows.
  private static final long SAMPLE_BYTES = 64 << 20;

  private static final int MIN_SAMPLE_ROWS = 2048;
  private static final int BATCH_SIZE = 256;

  private final VectorRows rows;
  private final @Nullable CoarseClustering lists;
  private final IntArray listOfPosition;

  private QuantizedVectorsBuilder(
      VectorRows rows, @Nullable CoarseClustering lists, Workspace workspace) {
    this.rows = rows;
    this.lists = lists;
    this.listOfPosition = IntArray.allocate(workspace, lists == null ? 0 : rows.count());
    for (int list = 0; lists != null && list < lists.listCount(); list++) {
      for (int position = lists.start(list); position < lists.start(list + 1); position++) {
        listOfPosition.set(position, list);
      }
    }
  }

  /// Quantizes `rows`.
  ///
  /// @param params parameters whose quantization is resolved for the dimension
  /// @param lists the clustering whose residuals are encoded in list order, or null to encode the
  ///   vectors in row order
  public static QuantizedVectors build(
      VectorRows rows, BuildParams params, @Nullable CoarseClustering lists, BuildContext context) {
    return new QuantizedVectorsBuilder(rows, lists, context.workspace()).build(params, context);
  }

  private QuantizedVectors build(BuildParams params, BuildContext context) {
    Quantization quantization = Objects.requireNonNull(params.quantization());
    Quantizer quantizer;
    try (Workspace training = context.workspace().phase()) {
      quantizer =
          Quantizer.train(quantization, sample(training), context.seed(), context.workspace());
    }
    QuantizedVectors quantized =
        QuantizedVectors.allocate(
            params.type(), quantization, quantizer, rows, lists != null, context.workspace());
    ParallelRows.run(
        0,
        ordinaryCount(),
        context,
        () -> {
          float[] vector = new float[rows.dim()];
          MemorySegment buffer = context.allocate(rows.queryBytes());
          MemorySegment code = context.allocate(quantized.codeBytes);
          return index -> {
            int position = positionOf(index);
            readResidual(position, buffer, vector);
            quantized.encode(position, vector, code);
          };
        });
    if (lists != null && rows.isL2()) {
      subtractCentroidTerms(quantized, lists, context);
    }
    return quantized;
  }

  private int ordinaryCount() {
    return rows.count() - rows.outliers().count();
  }

  /// Returns the position of the `index`-th ordinary row. Outliers follow the last list.
  private int positionOf(int index) {
    return lists == null ? rows.outliers().ordinaryRowAt(index) : index;
  }

  /// Returns the residuals at evenly spaced positions, or one zero vector if there are no rows.
  private RowMatrix sample(Workspace training) {
    long stride = 4L * rows.dim();
    int count =
        Math.clamp(
            ordinaryCount(), 1, Math.clamp(SAMPLE_BYTES / stride, MIN_SAMPLE_ROWS, SAMPLE_ROWS));
    RowMatrix sample =
        new RowMatrix(
            NativeMemory.addressOf(training.allocate(stride * count)), stride, rows.dim(), count);
    MemorySegment buffer = training.allocate(rows.queryBytes());
    float[] vector = new float[rows.dim()];
    for (int i = 0; i < count && rows.count() > 0; i++) {
      training.checkCancelled();
      readResidual(positionOf((int) ((long) ordinaryCount() * i / count)), buffer, vector);
      NativeMemory.copy(vector, 0, sample.addressOf(i), vector.length);
    }
    return sample;
  }

  /// Reads the vector at a position, normalizes it for COSINE, and subtracts its centroid, if any.
  private void readResidual(int position, MemorySegment buffer, float[] vector) {
    int row = lists == null ? position : lists.rowIdAt(position);
    float factor = rows.rowFactor(row);
    try {
      long address = rows.asQuery(row, NativeMemory.addressOf(buffer));
      long centroid = lists == null ? 0 : lists.centroidAddress(listOfPosition.get(position));
      for (int i = 0; i < rows.dim(); i++) {
        float origin = centroid == 0 ? 0 : NativeMemory.floatAt(centroid + 4L * i);
        vector[i] = factor * NativeMemory.floatAt(address + 4L * i) - origin;
      }
    } finally {
      Reference.reachabilityFence(buffer);
    }
  }

  /// Precomputes the term `2 × centroid · residual` of `|query - centroid - residual|²`, which is
  /// independent of the query.
  private void subtractCentroidTerms(
      QuantizedVectors quantized, CoarseClustering clustering, BuildContext context) {
    QuantizedQuery centroid = new QuantizedQuery();
    float[] products = new float[BATCH_SIZE];
    for (int list = 0; list < clustering.listCount(); list++) {
      if (clustering.start(list) < clustering.start(list + 1)) {
        context.checkCancelled();
        quantized.prepareQuery(clustering.centroidAddress(list), centroid);
        quantized.subtractCentroidTerm(
            centroid, clustering.start(list), clustering.start(list + 1), products);
      }
    }
  }
}
