package io.elanus.engine.index.vector.ivf;

import io.elanus.base.memory.IntArray;
import io.elanus.base.memory.Workspace;
import io.elanus.engine.index.vector.BuildContext;
import io.elanus.engine.index.vector.dense.VectorRows;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import io.elanus.engine.index.vector.kernel.RowMatrix;
import io.elanus.engine.index.vector.kernel.VectorKernels;
import io.elanus.engine.index.vector.util.ParallelRows;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.lang.ref.Reference;

/// Clusters a sample with Lloyd's algorithm ("Least Squares Quantization in PCM", 1982).
///
/// The nearest centroid maximizes `x·c - |c|²/2`, which takes one dot product per pair. Spherical
/// k-means normalizes the centroids, so the nearest one has the largest cosine.
///
/// Not thread-safe. The assignment step runs on the threads of the build context.
final class KMeans {
  private static final int ITERATIONS = 10;
  private static final VectorKernels KERNELS = VectorKernels.BEST;

  private final RowMatrix sample;
  private final int k;
  private final boolean spherical;
  private final BuildContext context;
  private final MemorySegment memory;
  private final RowMatrix centroids;

  /// The term `|c|²/2` of each centroid; 0 for spherical k-means.
  private final float[] halfNorms;

  KMeans(RowMatrix sample, int k, boolean spherical, BuildContext context) {
    this.sample = sample;
    this.k = k;
    this.spherical = spherical;
    this.context = context;
    int dim = sample.dim();
    memory = context.allocate(4L * dim * k);
    centroids = new RowMatrix(NativeMemory.addressOf(memory), 4L * dim, dim, k);
    halfNorms = new float[k];
  }

  /// Trains and returns the centroids as `k × dim` float32 values.
  MemorySegment train(Workspace training) {
    for (int c = 0; c < k; c++) {
      // The sample is uniform, so evenly spaced rows are an unbiased initialization.
      int row = (int) ((long) c * sample.rows() / k);
      NativeMemory.copyOut(
          sample.addressOf(row), memory, c * sample.strideBytes(), sample.strideBytes());
    }
    finishCentroids();
    IntArray nearest = IntArray.allocate(training, sample.rows());
    MemorySegment sums = training.allocate(8L * k * sample.dim());
    for (int i = 0; i < ITERATIONS; i++) {
      // The sample is already float32, so it needs no conversion buffer.
      update(assign(nearest, 0, (row, _) -> sample.addressOf(row)), sums);
    }
    return memory;
  }

  /// Moves each centroid to the mean of its rows. `sums` is scratch space for `k × dim` doubles.
  private void update(IntArray nearest, MemorySegment sums) {
    int dim = sample.dim();
    sums.fill((byte) 0);
    int[] counts = new int[k];
    for (int row = 0; row < nearest.length(); row++) {
      context.checkCancelled();
      int c = nearest.get(row);
      counts[c]++;
      long address = sample.addressOf(row);
      for (int i = 0; i < dim; i++) {
        long s = (long) c * dim + i;
        sums.setAtIndex(
            ValueLayout.JAVA_DOUBLE,
            s,
            sums.getAtIndex(ValueLayout.JAVA_DOUBLE, s) + NativeMemory.floatAt(address + 4L * i));
      }
    }
    int[] weights = counts.clone();
    for (int c = 0; c < k; c++) {
      context.checkCancelled();
      int from = counts[c] > 0 ? c : halveLargest(weights);
      // An empty cluster splits the largest one by taking a perturbed copy of its centroid.
      float shift = from == c ? 0 : 1e-3f;
      for (int i = 0; i < dim; i++) {
        float mean =
            (float)
                (sums.getAtIndex(ValueLayout.JAVA_DOUBLE, (long) from * dim + i) / counts[from]);
        float sign = (i & 1) == 0 ? 1 : -1;
        NativeMemory.putFloat(centroids.addressOf(c) + 4L * i, mean * (1 + sign * shift));
      }
    }
    finishCentroids();
  }

  /// Returns the largest cluster and halves its weight, so that the next empty cluster may split
  /// another one.
  private static int halveLargest(int[] weights) {
    int best = 0;
    for (int i = 1; i < weights.length; i++) {
      if (weights[i] > weights[best]) {
        best = i;
      }
    }
    weights[best] /= 2;
    return best;
  }

  private void finishCentroids() {
    for (int c = 0; c < k; c++) {
      long address = centroids.addressOf(c);
      float squared = KERNELS.dot(address, address, centroids.dim());
      if (spherical) {
        float inverse = VectorKernels.inverseNorm(squared);
        for (int i = 0; i < centroids.dim(); i++) {
          NativeMemory.putFloat(address + 4L * i, inverse * NativeMemory.floatAt(address + 4L * i));
        }
        halfNorms[c] = 0;
      } else {
        halfNorms[c] = squared / 2;
      }
    }
  }

  /// Returns the nearest centroid of each row.
  IntArray assign(VectorRows rows, Workspace workspace) {
    return assign(IntArray.allocate(workspace, rows.count()), rows.queryBytes(), rows::asQuery);
  }

  /// Supplies the address of a row as float32 values, converted into `buffer` if necessary.
  private interface Float32Rows {
    long addressOf(int row, long buffer);
  }

  private IntArray assign(IntArray nearest, int bufferBytes, Float32Rows rows) {
    ParallelRows.run(
        0,
        nearest.length(),
        context,
        () -> {
          float[] dots = new float[k];
          MemorySegment buffer = context.allocate(bufferBytes);
          return row -> {
            try {
              nearest.set(row, nearest(rows.addressOf(row, NativeMemory.addressOf(buffer)), dots));
            } finally {
              Reference.reachabilityFence(buffer);
            }
          };
        });
    return nearest;
  }

  private int nearest(long row, float[] dots) {
    KERNELS.dotBlock(row, centroids, 0, k, dots);
    int best = 0;
    float max = Float.NEGATIVE_INFINITY;
    for (int c = 0; c < k; c++) {
      float value = dots[c] - halfNorms[c];
      if (value > max) {
        max = value;
        best = c;
      }
    }
    return best;
  }
}
