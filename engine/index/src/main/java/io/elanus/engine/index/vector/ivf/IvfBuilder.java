package io.elanus.engine.index.vector.ivf;

import io.elanus.base.memory.IntArray;
import io.elanus.base.memory.PagedMemory;
import io.elanus.base.memory.Workspace;
import io.elanus.base.schema.MetricType;
import io.elanus.engine.index.vector.BuildContext;
import io.elanus.engine.index.vector.BuildParams;
import io.elanus.engine.index.vector.dense.KMeans;
import io.elanus.engine.index.vector.dense.VectorRows;
import io.elanus.engine.index.vector.kernel.ArrayKernels;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import java.lang.foreign.MemorySegment;
import java.lang.ref.Reference;

/// Trains centroids on a sample and assigns every row to the nearest one. The result does not
/// depend on the parallelism, unless [KMeans] has to reduce the number of lists.
final class IvfBuilder {
  private static final int ITERATIONS = 10;
  private static final int SAMPLE_ROWS_PER_LIST = 128;

  private IvfBuilder() {}

  /// Builds the lists. They hold copies of the vectors unless `params` specifies a quantization.
  static IvfLists build(VectorRows rows, BuildParams params, BuildContext context) {
    int nlist = IvfIndex.effectiveNlist(params.nlist(), rows.count());
    if (rows.isBinary()) {
      BinaryKMeans means = new BinaryKMeans(rows.matrix(), nlist, context);
      try (Workspace training = context.workspace().phase()) {
        MemorySegment centroids =
            means.train(Math.max(1, rows.count() / (nlist * SAMPLE_ROWS_PER_LIST)));
        return group(
            rows, nlist, centroids, means.assign(1, training), /* withVectors= */ true, context);
      } finally {
        rows.keepAlive();
      }
    }
    boolean isSpherical = rows.metric() == MetricType.COSINE;
    try (Workspace training = context.workspace().phase()) {
      int paddedDim = Math.ceilDiv(rows.dim(), ArrayKernels.PANEL) * ArrayKernels.PANEL;
      KMeans means = new KMeans(rows, () -> readerOf(rows), paddedDim, nlist, context, training);
      float[][] points =
          means.train(
              new KMeans.Options(
                  ITERATIONS, SAMPLE_ROWS_PER_LIST, isSpherical, /* splitsLargest= */ true));
      long stride = rows.queryBytes();
      MemorySegment centroids = context.allocate(stride * points.length);
      for (int list = 0; list < points.length; list++) {
        NativeMemory.copy(
            points[list], 0, NativeMemory.addressOf(centroids) + stride * list, rows.dim());
      }
      return group(
          rows, points.length, centroids, means.assign(), params.quantization() == null, context);
    } finally {
      rows.keepAlive();
    }
  }

  private static KMeans.PointReader readerOf(VectorRows rows) {
    MemorySegment buffer = NativeMemory.allocate(rows.queryBytes());
    return (row, point) -> {
      try {
        rows.copyRow(row, NativeMemory.addressOf(buffer), point);
      } finally {
        Reference.reachabilityFence(buffer);
      }
    };
  }

  /// Groups the rows by list with a counting sort.
  ///
  /// @param lists the list of each row
  /// @param withVectors whether to copy the vectors in list order
  private static IvfLists group(
      VectorRows rows,
      int nlist,
      MemorySegment centroids,
      IntArray lists,
      boolean withVectors,
      BuildContext context) {
    // The outliers follow the last list.
    for (int i = 0; i < rows.outliers().count(); i++) {
      lists.set(rows.outliers().rowAt(i), nlist);
    }
    int[] next = new int[nlist + 2];
    for (int row = 0; row < lists.length(); row++) {
      next[lists.get(row) + 1]++;
    }
    IntArray starts = IntArray.allocate(context.workspace(), nlist + 1);
    for (int i = 0; i < nlist; i++) {
      next[i + 1] += next[i];
      starts.set(i + 1, next[i + 1]);
    }
    IntArray ids = IntArray.allocate(context.workspace(), lists.length());
    long stride = rows.strideBytes();
    MemorySegment vectors = context.allocate(withVectors ? stride * lists.length() : 0);
    KMeans.PointReader reader = readerOf(rows);
    float[] point = new float[rows.dim()];
    for (int row = 0; row < lists.length(); row++) {
      context.checkCancelled();
      int position = next[lists.get(row)]++;
      ids.set(position, row);
      if (!withVectors) {
        continue;
      }
      if (rows.isFloat32()) {
        reader.read(row, point);
        NativeMemory.copy(
            point, 0, NativeMemory.addressOf(vectors) + stride * position, point.length);
      } else {
        NativeMemory.copyOut(rows.matrix().addressOf(row), vectors, stride * position, stride);
      }
    }
    MemorySegment[] sections = {centroids, starts.memory(), ids.memory()};
    return new IvfLists(rows, nlist, sections, PagedMemory.of(vectors));
  }
}
