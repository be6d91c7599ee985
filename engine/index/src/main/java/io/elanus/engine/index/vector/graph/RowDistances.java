package io.elanus.engine.index.vector.graph;

import io.elanus.base.memory.Workspace;
import io.elanus.base.schema.MetricType;
import io.elanus.engine.index.vector.dense.VectorRows;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import io.elanus.engine.index.vector.kernel.RowMatrix;
import java.lang.foreign.MemorySegment;
import java.lang.ref.Reference;

/// Distances between rows that satisfy the triangle inequality: Euclidean for numeric rows, which
/// are normalized for COSINE, and the square root of the metric for binary rows.
///
/// Not thread-safe.
final class RowDistances {
  private final VectorRows rows;
  private final MemorySegment buffer;
  private float[] out = new float[0];

  RowDistances(VectorRows indexed, Workspace workspace) {
    rows = indexed.asMetricSpace();
    buffer = workspace.allocate(rows.queryBytes());
  }

  /// Returns the squared distances from `row` to the first `count` rows in `others`, in a buffer
  /// that is valid until the next call.
  float[] squared(int row, int[] others, int count) {
    if (out.length < count + 4) {
      out = new float[2 * count + 4];
    }
    float factor = rows.rowFactor(row);
    try {
      rows.scoreRows(rows.asQuery(row, NativeMemory.addressOf(buffer)), factor, others, count, out);
    } finally {
      Reference.reachabilityFence(buffer);
    }
    boolean isCosine = rows.metric() == MetricType.COSINE;
    for (int i = 0; i < count; i++) {
      // A zero vector has the cosine 0 with every row, like a point at the origin.
      out[i] =
          isCosine
              ? Math.max(
                  0, Math.signum(factor) + Math.signum(rows.rowFactor(others[i])) - 2 * out[i])
              : -out[i];
    }
    return out;
  }

  /// Returns the distance that rounding errors can give to two equal rows.
  float resolution() {
    return rows.metric() == MetricType.COSINE ? 1.5e-3f : 0;
  }

  /// Returns whether two rows have the same bytes.
  boolean areEqual(int a, int b) {
    RowMatrix matrix = rows.matrix();
    return NativeMemory.areEqual(matrix.addressOf(a), matrix.addressOf(b), matrix.strideBytes());
  }
}
