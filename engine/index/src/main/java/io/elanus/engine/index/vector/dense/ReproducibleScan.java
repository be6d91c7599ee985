package io.elanus.engine.index.vector.dense;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.schema.MetricType;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.index.vector.RowSet;
import io.elanus.engine.index.vector.SearchParams;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import io.elanus.engine.index.vector.kernel.VectorKernels;
import java.lang.foreign.Arena;
import org.jspecify.annotations.Nullable;

/// An exact scan whose scores depend only on the two vectors.
///
/// The SIMD kernels add their lanes in an order that depends on the processor and on JIT
/// compilation, so the last bits of a score vary. An iterator that resumes after a score would then
/// skip or repeat rows. This scan uses the kernels only to rule out rows, with a margin for their
/// rounding error, and scores the remaining rows sequentially in float64.
///
/// Not thread-safe.
final class ReproducibleScan {
  private static final VectorKernels KERNELS = VectorKernels.BEST;

  /// Below this, float32 products underflow and the relative error bound does not hold.
  private static final double TINY = 1e-30;

  private final VectorRows rows;
  private final SearchParams params;
  private final MetricType metric;
  private final long query;
  private final int dim;
  private final double queryNorm;

  /// Four times the worst relative error of a float32 sum of `dim` products in any order.
  private final double error;

  /// Creates a scan for the float32 vector at address `query`.
  ReproducibleScan(VectorRows rows, SearchParams params, long query) {
    this.rows = rows;
    this.params = params;
    this.metric = rows.metric();
    this.query = query;
    this.dim = rows.dim();
    this.queryNorm = Math.sqrt(dot(query, query));
    this.error = (dim + 4) * 0x1p-22;
  }

  /// Offers the rows of `filter`, or all if it is null, numbered from `firstRow`.
  void scan(int firstRow, @Nullable RowSet filter, TopK out) {
    Cancellation cancellation = WorkScope.cancellation();
    WorkScope.countRescored(filter == null ? rows.count() : filter.count(firstRow, rows.count()));
    try (Arena arena = Arena.ofConfined()) {
      long widened = NativeMemory.addressOf(arena.allocate(4L * dim, 64));
      for (int row = 0; row < rows.count(); row++) {
        if (filter != null && !filter.contains(firstRow + row)) {
          continue;
        }
        cancellation.check();
        long vector = rows.asQuery(row, widened);
        if (!isRuledOut(vector, out)) {
          float score = rows.toScore(rows.preciseSimilarity(query, row));
          if (params.inRange(score, metric)) {
            out.offer(firstRow + row, score);
          }
        }
      }
    }
  }

  /// Returns whether the SIMD estimate proves that the row is out of range or worse than all
  /// collected hits. Comparisons with NaN, from an absent bound or an overflow, rule nothing out.
  private boolean isRuledOut(long vector, TopK out) {
    float worst = out.isFull() ? out.worstScore() : params.radius();
    float best = params.isRange() ? params.rangeFilter() : Float.NaN;
    if (metric == MetricType.L2) {
      double estimate = KERNELS.squaredL2(query, vector, dim);
      double margin = error * estimate + TINY;
      return estimate - margin > worst || estimate + margin < best;
    }
    double squared = KERNELS.dot(vector, vector, dim);
    double estimate = KERNELS.dot(query, vector, dim);
    if (squared < TINY || !Double.isFinite(squared + estimate)) {
      return false;
    }
    double norms = queryNorm * Math.sqrt(squared);
    double margin = error * norms + TINY;
    double scale = metric == MetricType.COSINE ? norms : 1;
    return estimate + margin < worst * scale || estimate - margin > best * scale;
  }

  private double dot(long a, long b) {
    double sum = 0;
    for (long pos = 0; pos < 4L * dim; pos += 4) {
      sum += (double) NativeMemory.floatAt(a + pos) * NativeMemory.floatAt(b + pos);
    }
    return sum;
  }
}
