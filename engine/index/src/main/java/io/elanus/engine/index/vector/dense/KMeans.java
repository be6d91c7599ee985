package io.elanus.engine.index.vector.dense;

import io.elanus.base.memory.IntArray;
import io.elanus.base.memory.MemoryUse;
import io.elanus.base.memory.Workspace;
import io.elanus.engine.index.vector.BuildContext;
import io.elanus.engine.index.vector.kernel.ArrayKernels;
import io.elanus.engine.index.vector.kernel.VectorKernels;
import io.elanus.engine.index.vector.util.ParallelRows;
import java.util.SplittableRandom;
import java.util.function.IntUnaryOperator;
import java.util.function.Supplier;

/// Runs Lloyd's k-means on the *points* of a sample of rows, and assigns rows to the nearest
/// centroid with matrix products. Rows are read in place and in ascending order, so the memory
/// depends only on the number of centroids.
///
/// Not thread-safe. Assignments run on the threads of the build context.
public final class KMeans {
  private static final ArrayKernels KERNELS = ArrayKernels.BEST;

  /// A trainer takes at most this fraction of the heap of all background tasks.
  private static final int HEAP_SHARE = 4;

  /// The number of values in the batch of rows that one product assigns.
  private static final int BATCH_VALUES = 1 << 15;

  private final VectorRows rows;
  private final Supplier<PointReader> readers;
  private final BuildContext context;
  private final Workspace workspace;
  private final int dim;
  private final float[][] centroids;

  /// The centroids in the layout of [ArrayKernels.Product#right].
  private final float[] panels;

  private final float[] squaredNorms;

  /// Reads the points of rows for one thread.
  public interface PointReader {
    /// Stores the point of `row` in `point`. Values that it never writes are 0.
    void read(int row, float[] point);
  }

  /// The effort and the variant of a training.
  ///
  /// @param isSpherical whether centroids are normalized
  /// @param splitsLargest whether a centroid without rows moves to the largest cluster instead of
  ///   staying where it is
  public record Options(
      int iterations, int sampleRowsPerList, boolean isSpherical, boolean splitsLargest) {}

  /// Creates a trainer for points of `dim` values, a multiple of 32, and reserves its heap in
  /// `workspace`.
  ///
  /// @param wantedLists the number of centroids, which is reduced if they would not fit in the heap
  public KMeans(
      VectorRows rows,
      Supplier<PointReader> readers,
      int dim,
      int wantedLists,
      BuildContext context,
      Workspace workspace) {
    long limit = workspace.budget().pool(MemoryUse.TASKS).limitBytes() / HEAP_SHARE;
    int lists = wantedLists;
    while (lists > 1 && heapBytes(lists, dim, context.parallelism()) > limit) {
      lists /= 2;
    }
    workspace.reserveHeap(heapBytes(lists, dim, context.parallelism()));
    this.rows = rows;
    this.readers = readers;
    this.workspace = workspace;
    this.context = context;
    this.dim = dim;
    centroids = new float[lists][dim];
    squaredNorms = new float[padded(lists)];
    panels = new float[padded(lists) * dim];
  }

  private static long heapBytes(int lists, int dim, int threads) {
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
  public float[][] train(Options options) {
    IntArray sample = drawSample(options.sampleRowsPerList);
    if (sample.length() == 0) {
      return centroids;
    }
    IntArray nearest = IntArray.allocate(workspace, sample.length());
    PointReader reader = readers.get();
    for (int list = 0; list < centroids.length; list++) {
      int index = (int) ((long) list * sample.length() / centroids.length);
      reader.read(sample.get(index), centroids[list]);
    }
    for (int i = 0; i < options.iterations; i++) {
      assign(sample::get, nearest);
      int[] counts = moveToMeans(reader, sample, nearest);
      if (options.splitsLargest) {
        splitLargest(counts);
      }
      if (options.isSpherical) {
        normalize();
      }
    }
    return centroids;
  }

  /// Draws one ordinary row from each of equally long ranges.
  private IntArray drawSample(int rowsPerList) {
    long ordinary = (long) rows.count() - rows.outliers().count();
    int size = (int) Math.min(ordinary, (long) rowsPerList * centroids.length);
    IntArray sample = IntArray.allocate(workspace, size);
    SplittableRandom random = new SplittableRandom(context.seed());
    for (int i = 0; i < size; i++) {
      int index = (int) random.nextLong(ordinary * i / size, ordinary * (i + 1) / size);
      sample.set(i, rows.outliers().ordinaryRowAt(index));
    }
    return sample;
  }

  /// Moves each centroid to the mean of its rows, if any, and returns their numbers.
  private int[] moveToMeans(PointReader reader, IntArray sample, IntArray nearest) {
    int[] counts = new int[centroids.length];
    float[] point = new float[dim];
    for (int i = 0; i < sample.length(); i++) {
      context.checkCancelled();
      reader.read(sample.get(i), point);
      float[] mean = centroids[nearest.get(i)];
      float weight = 1f / ++counts[nearest.get(i)];
      for (int k = 0; k < dim; k++) {
        mean[k] += (point[k] - mean[k]) * weight;
      }
    }
    return counts;
  }

  /// Replaces each centroid without rows with a perturbed copy of that of the largest cluster.
  private void splitLargest(int[] counts) {
    int[] weights = counts.clone();
    for (int list = 0; list < counts.length; list++) {
      context.checkCancelled();
      if (counts[list] == 0) {
        int largest = 0;
        for (int i = 1; i < weights.length; i++) {
          largest = weights[i] > weights[largest] ? i : largest;
        }
        weights[largest] /= 2; // The next one may split another cluster.
        for (int k = 0; k < dim; k++) {
          centroids[list][k] = centroids[largest][k] * (k % 2 == 0 ? 1.001f : 0.999f);
        }
      }
    }
  }

  private void normalize() {
    for (float[] centroid : centroids) {
      float inverse = VectorKernels.inverseNorm(KERNELS.dot(centroid, centroid, dim));
      for (int k = 0; k < dim; k++) {
        centroid[k] *= inverse;
      }
    }
  }

  /// Returns the list of each row, in the memory of the trainer's workspace.
  public IntArray assign() {
    IntArray lists = IntArray.allocate(workspace, rows.count());
    assign(row -> row, lists);
    return lists;
  }

  /// Stores the list of row `rowAt(i)` at each index `i` of `nearest`.
  private void assign(IntUnaryOperator rowAt, IntArray nearest) {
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
    private final PointReader reader = readers.get();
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
        reader.read(rowAt.applyAsInt(first + i), point);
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
