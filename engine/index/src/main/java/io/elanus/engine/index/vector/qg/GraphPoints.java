package io.elanus.engine.index.vector.qg;

import io.elanus.base.schema.MetricType;
import io.elanus.engine.index.vector.dense.VectorRows;
import io.elanus.engine.index.vector.kernel.ArrayKernels;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import io.elanus.engine.index.vector.rabitq.RaBitQSpace;
import java.lang.foreign.MemorySegment;
import java.lang.ref.Reference;

/// Reads rows as the points whose Euclidean distances determine the links of a graph.
///
/// For COSINE, rows are normalized. For IP, a row `x` becomes `x / |x|²`, because neighbors after
/// this inversion are the links that a search by inner product needs (Zhou et al., "Möbius
/// Transformation for Fast Inner Product Search on Graph", 2019).
///
/// Points are relative to an origin among them. Otherwise, the distances within a tight cluster
/// would be lost in the rounding of the norms.
///
/// Not thread-safe.
final class GraphPoints {
  private final VectorRows rows;
  private final MemorySegment buffer;
  private final float[] origin;

  GraphPoints(VectorRows rows) {
    this.rows = rows;
    buffer = NativeMemory.allocate(rows.queryBytes());
    origin = newPoint();
  }

  /// Returns an array for one point, padded with zeros for [ArrayKernels].
  float[] newPoint() {
    return new float[RaBitQSpace.paddedDim(rows.dim())];
  }

  void setOrigin(int row) {
    readAbsolute(row, origin);
  }

  /// Reads a row into an array from [#newPoint] and returns its squared distance from the origin.
  float read(int row, float[] point) {
    readAbsolute(row, point);
    for (int k = 0; k < point.length; k++) {
      point[k] -= origin[k];
    }
    return ArrayKernels.BEST.dot(point, point, point.length);
  }

  private void readAbsolute(int row, float[] point) {
    try {
      rows.copyRow(row, NativeMemory.addressOf(buffer), point);
    } finally {
      Reference.reachabilityFence(buffer);
    }
    if (rows.metric() == MetricType.IP) {
      float squaredNorm = ArrayKernels.BEST.dot(point, point, point.length);
      float factor = squaredNorm > Float.MIN_NORMAL ? 1 / squaredNorm : 0;
      for (int k = 0; k < point.length; k++) {
        point[k] *= factor;
      }
    }
  }
}
