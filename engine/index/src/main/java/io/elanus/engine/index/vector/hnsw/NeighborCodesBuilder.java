package io.elanus.engine.index.vector.hnsw;

import io.elanus.base.memory.Workspace;
import io.elanus.engine.index.vector.BuildContext;
import io.elanus.engine.index.vector.dense.TrainingSample;
import io.elanus.engine.index.vector.dense.VectorRows;
import io.elanus.engine.index.vector.kernel.FastScanKernels;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import io.elanus.engine.index.vector.util.ParallelRows;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.lang.ref.Reference;
import java.util.SplittableRandom;

/// Trains the codebooks of [NeighborCodes] on a sample and writes the blocks for a finished graph.
/// For a given seed and graph, the result does not depend on the parallelism.
///
/// Thread-safe: workers write disjoint ranges.
final class NeighborCodesBuilder {
  private static final int SAMPLE_ROWS = 8192;
  private static final int ITERATIONS = 12;

  private final VectorRows rows;
  private final HnswGraph graph;
  private final BuildContext context;
  private final int subDim;
  private final int subspaces;

  /// The codebooks, with 16 centroids per subspace for 4-bit codes. Dimension `x` of centroid `k`
  /// is at `16x + k`.
  private final float[] centroids;

  private NeighborCodesBuilder(VectorRows rows, HnswGraph graph, BuildContext context) {
    this.rows = rows;
    this.graph = graph;
    this.context = context;
    subDim = NeighborCodes.subDimOf(rows.dim());
    subspaces = NeighborCodes.subspaces(rows.dim(), subDim);
    centroids = new float[16 * subspaces * subDim];
  }

  static NeighborCodes build(VectorRows rows, HnswGraph graph, BuildContext context) {
    NeighborCodesBuilder builder = new NeighborCodesBuilder(rows, graph, context);
    builder.train();
    MemorySegment codes = context.allocate((long) rows.count() * builder.subspaces);
    builder.encode(codes);
    return builder.write(codes);
  }

  private void train() {
    try (Workspace training = context.workspace().phase()) {
      TrainingSample sample = TrainingSample.draw(rows, SAMPLE_ROWS, context.seed(), training);
      ParallelRows.run(
          0,
          subspaces,
          context,
          () ->
              s -> {
                trainSubspace(sample, s);
              });
    }
  }

  private void trainSubspace(TrainingSample sample, int s) {
    int n = sample.matrix().rows();
    float[] points = new float[n * subDim];
    for (int i = 0; i < n; i++) {
      for (int j = 0; j < subDim; j++) {
        int x = s * subDim + j;
        points[i * subDim + j] =
            x < rows.dim() ? NativeMemory.floatAt(sample.matrix().addressOf(i) + 4L * x) : 0;
      }
    }
    SplittableRandom random = new SplittableRandom(context.seed() + s);
    float[] means = new float[16 * subDim];
    for (int k = 0; k < 16; k++) {
      int from = random.nextInt(n);
      for (int j = 0; j < subDim; j++) {
        means[16 * j + k] = points[from * subDim + j];
      }
    }
    for (int i = 0; i < ITERATIONS; i++) {
      iterate(points, means, random);
    }
    System.arraycopy(means, 0, centroids, 16 * s * subDim, 16 * subDim);
  }

  /// Runs one k-means iteration on the 16 centroids of a subspace. An empty cluster restarts at a
  /// random point.
  private void iterate(float[] points, float[] means, SplittableRandom random) {
    int n = points.length / subDim;
    double[] sums = new double[16 * subDim];
    int[] counts = new int[16];
    float[] point = new float[subDim];
    for (int i = 0; i < n; i++) {
      System.arraycopy(points, i * subDim, point, 0, subDim);
      int k = NeighborCodes.nearest(means, point, 0, subDim);
      counts[k]++;
      for (int j = 0; j < subDim; j++) {
        sums[16 * j + k] += point[j];
      }
    }
    for (int k = 0; k < 16; k++) {
      int redrawn = counts[k] == 0 ? random.nextInt(n) : 0;
      for (int j = 0; j < subDim; j++) {
        means[16 * j + k] =
            counts[k] == 0 ? points[redrawn * subDim + j] : (float) (sums[16 * j + k] / counts[k]);
      }
    }
  }

  /// Stores the code of every row and subspace in `codes`, one byte each, in row order.
  private void encode(MemorySegment codes) {
    ParallelRows.run(
        0,
        rows.count(),
        context,
        () -> {
          float[] vector = new float[subspaces * subDim];
          MemorySegment buffer = context.allocate(rows.queryBytes());
          return row -> {
            read(row, buffer, vector);
            for (int s = 0; s < subspaces; s++) {
              int code = NeighborCodes.nearest(centroids, vector, s, subDim);
              codes.set(ValueLayout.JAVA_BYTE, (long) row * subspaces + s, (byte) code);
            }
          };
        });
  }

  private void read(int row, MemorySegment buffer, float[] vector) {
    float factor = rows.rowFactor(row);
    try {
      long address = rows.asQuery(row, buffer.address());
      for (int i = 0; i < rows.dim(); i++) {
        vector[i] = factor * NativeMemory.floatAt(address + 4L * i);
      }
    } finally {
      Reference.reachabilityFence(buffer);
    }
  }

  private NeighborCodes write(MemorySegment codes) {
    int dim = rows.dim();
    MemorySegment codebooks = context.allocate(NeighborCodes.codebookBytes(dim, subDim));
    NativeMemory.copy(centroids, 0, codebooks.address(), centroids.length);
    int blockBytes = NeighborCodes.blockBytes(dim, subDim, graph.m);
    MemorySegment blocks = context.allocate((long) blockBytes * rows.count());
    NeighborCodes built = new NeighborCodes(dim, subDim, graph.m, blocks, codebooks);
    ParallelRows.run(
        0,
        rows.count(),
        context,
        () ->
            row -> {
              writeBlock(built, row, codes);
            });
    return built;
  }

  /// Writes a row's links, padded with -1, and its neighbors' codes. Neighbor `i` is vector `i %
  /// 16` of group `i / 16`; each pair of subspaces shares a 16-byte row of the group.
  private void writeBlock(NeighborCodes built, int row, MemorySegment codes) {
    long list = graph.list0(row);
    long block = built.block(row);
    boolean isPastEnd = false;
    for (int i = 0; i < built.width(); i++) {
      int link = i < graph.maxDegree0 && !isPastEnd ? NativeMemory.intAt(list + 4L * i) : -1;
      isPastEnd |= link < 0;
      NativeMemory.putInt(block + 4L * i, link);
      if (link >= 0) {
        long lane = built.codes(block, i >> 4) + FastScanKernels.laneOf(i & 15);
        long code = (long) link * subspaces;
        for (int s = 0; s < subspaces; s += 2) {
          int low = codes.get(ValueLayout.JAVA_BYTE, code + s);
          int high = codes.get(ValueLayout.JAVA_BYTE, code + s + 1);
          NativeMemory.ALL.set(ValueLayout.JAVA_BYTE, lane + 8L * s, (byte) (low | high << 4));
        }
      }
    }
  }
}
