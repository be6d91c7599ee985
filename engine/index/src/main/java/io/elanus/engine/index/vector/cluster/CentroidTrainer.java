package io.elanus.engine.index.vector.cluster;

import io.elanus.base.memory.IntArray;
import io.elanus.base.memory.Workspace;
import io.elanus.engine.index.vector.BuildContext;
import io.elanus.engine.index.vector.dense.VectorRows;
import io.elanus.engine.index.vector.kernel.ArrayKernels;
import io.elanus.engine.index.vector.rabitq.RaBitQEncoder;
import io.elanus.engine.index.vector.rabitq.RaBitQSpace;
import io.elanus.engine.index.vector.util.ParallelRows;
import java.util.SplittableRandom;
import java.util.function.IntUnaryOperator;

/// Runs Lloyd's k-means on the points of a sample (see [RaBitQEncoder]), and assigns rows to the
/// nearest centroid with matrix products. Rows are read in place and in ascending order, so the
/// memory depends only on the number of centroids.
///
/// Not thread-safe. Assignments run on the threads of the build context.
final class CentroidTrainer {
  private static final ArrayKernels KERNELS = ArrayKernels.BEST;
  private static final int ITERATIONS = 6;
  private static final int SAMPLE_ROWS_PER_LIST = 64;

  /// The number of values in the batch of rows that one product assigns.
  private static final int BATCH_VALUES = 1 << 15;

  private final RaBitQSpace space;
  private final VectorRows rows;
  private final BuildContext context;
  private final int dim;
  private final float[][] centroids;

  /// The centroids in the layout of [ArrayKernels.Product#right].
  private final float[] panels;

  private final float[] squaredNorms;

  CentroidTrainer(RaBitQSpace space, VectorRows rows, int lists, BuildContext context) {
    this.space = space;
    this.rows = rows;
    this.context = context;
    dim = space.dim();
    centroids = new float[lists][dim];
    squaredNorms = new float[padded(lists)];
    panels = new float[padded(lists) * dim];
  }

  /// Returns the heap that a trainer needs.
  static long heapBytes(int lists, int dim, int threads) {
    long perThread = (long) batchRows(dim) * (dim + padded(lists));
    return Float.BYTES * ((long) dim * (lists + padded(lists)) + threads * perThread);
  }

  private static int padded(int lists) {
    return Math.ceilDiv(lists, ArrayKernels.PANEL) * ArrayKernels.PANEL;
  }

  private static int batchRows(int dim) {
    return Math.clamp(BATCH_VALUES / dim & -4, 4, 64);
  }

  /// Trains and returns the centroids. The caller may modify them.
  float[][] train(Workspace workspace) {
    IntArray sample = drawSample(workspace);
    IntArray nearest = IntArray.allocate(workspace, sample.length());
    RaBitQEncoder encoder = new RaBitQEncoder(space, rows);
    for (int list = 0; list < centroids.length; list++) {
      int index = (int) ((long) list * sample.length() / centroids.length);
      encoder.readPoint(sample.get(index), centroids[list]);
    }
    for (int i = 0; i < ITERATIONS; i++) {
      assign(sample::get, nearest);
      moveToMeans(encoder, sample, nearest);
    }
    return centroids;
  }

  /// Draws one ordinary row from each of equally long ranges.
  private IntArray drawSample(Workspace workspace) {
    long ordinary = (long) rows.count() - rows.outliers().count();
    int size = (int) Math.min(ordinary, (long) SAMPLE_ROWS_PER_LIST * centroids.length);
    IntArray sample = IntArray.allocate(workspace, size);
    SplittableRandom random = new SplittableRandom(context.seed());
    for (int i = 0; i < size; i++) {
      int index = (int) random.nextLong(ordinary * i / size, ordinary * (i + 1) / size);
      sample.set(i, rows.outliers().ordinaryRowAt(index));
    }
    return sample;
  }

  /// Moves each centroid to the mean of its rows. A centroid without rows stays where it is.
  private void moveToMeans(RaBitQEncoder encoder, IntArray sample, IntArray nearest) {
    int[] counts = new int[centroids.length];
    float[] point = new float[dim];
    for (int i = 0; i < sample.length(); i++) {
      context.checkCancelled();
      encoder.readPoint(sample.get(i), point);
      float[] mean = centroids[nearest.get(i)];
      float weight = 1f / ++counts[nearest.get(i)];
      for (int k = 0; k < dim; k++) {
        mean[k] += (point[k] - mean[k]) * weight;
      }
    }
  }

  /// Stores the list of row `rowAt(i)` at each index `i` of `nearest`.
  void assign(IntUnaryOperator rowAt, IntArray nearest) {
    for (int list = 0; list < centroids.length; list++) {
      squaredNorms[list] = KERNELS.dot(centroids[list], centroids[list], dim);
      int from = (list & -ArrayKernels.PANEL) * dim + list % ArrayKernels.PANEL;
      for (int k = 0; k < dim; k++) {
        panels[from + k * ArrayKernels.PANEL] = centroids[list][k];
      }
    }
    int batches = Math.ceilDiv(nearest.length(), batchRows(dim));
    ParallelRows.run(0, batches, context, () -> new Assigner(rowAt, nearest));
  }

  /// Assigns one batch of rows at a time.
  private final class Assigner implements ParallelRows.Worker {
    private final IntUnaryOperator rowAt;
    private final IntArray nearest;
    private final RaBitQEncoder encoder = new RaBitQEncoder(space, rows);
    private final float[] point = new float[dim];
    private final float[] norms = new float[batchRows(dim)];
    private final int stride = squaredNorms.length;
    private final ArrayKernels.Product product =
        new ArrayKernels.Product(
            new float[norms.length * dim], panels, dim, new float[norms.length * stride], stride);

    Assigner(IntUnaryOperator rowAt, IntArray nearest) {
      this.rowAt = rowAt;
      this.nearest = nearest;
    }

    @Override
    public void work(int batch) {
      int first = batch * norms.length;
      int count = Math.min(norms.length, nearest.length() - first);
      for (int i = 0; i < count; i++) {
        encoder.readPoint(rowAt.applyAsInt(first + i), point);
        norms[i] = KERNELS.dot(point, point, dim);
        System.arraycopy(point, 0, product.left(), i * dim, dim);
      }
      for (int panel = 0; panel < stride / ArrayKernels.PANEL; panel++) {
        KERNELS.multiply(product, count, panel);
      }
      for (int i = 0; i < count; i++) {
        KERNELS.productsToDistances(product.out(), i * stride, norms[i], squaredNorms, stride);
        // The distances of an outlier may all overflow.
        nearest.set(
            first + i,
            Math.max(0, KERNELS.indexOfMin(product.out(), i * stride, centroids.length)));
      }
    }
  }
}
