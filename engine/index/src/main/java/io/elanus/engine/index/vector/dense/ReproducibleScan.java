package io.elanus.engine.index.vector.dense;

import io.elanus.base.column.Column;
import io.elanus.base.schema.MetricType;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.index.vector.RowSet;
import io.elanus.engine.index.vector.SearchParams;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.index.vector.VectorIndex;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import io.elanus.engine.index.vector.kernel.VectorKernels;
import java.lang.foreign.Arena;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/// An exact scan whose scores depend only on the two vectors.
///
/// The order in which the kernels add their terms depends on the processor, so the last bits of a
/// score vary between nodes. An iterator that resumes after a score would then skip or repeat rows.
/// This scan uses the kernels only to rule out rows, with a margin for their rounding error, and
/// scores the remaining rows sequentially in float64.
///
/// Not thread-safe.
public final class ReproducibleScan {
  /// Below this, float32 products underflow and the relative error bound does not hold.
  private static final double TINY = 1e-30;

  /// The size of the rows that are read from the disk together.
  private static final int BATCH_BYTES = 1 << 20;

  private static final int MAX_BATCH_ROWS = 1024;

  /// Codes are used if a search accepts at least one in this many rows. The first floor comes from
  /// that share of the codes, and the accepted rows must outnumber its seeds by as much.
  private static final int MIN_SAVING = 16;

  private static final int SEEDS_PER_HIT = 3;

  /// The share of the rows that may survive for a first page, and for a later one. A caller that
  /// has come back is likely to use the many more hits of a full scan.
  private static final double MAX_FIRST_SHARE = 0.7;

  private static final double MAX_LATER_SHARE = 0.08;

  private final VectorRows rows;
  private final SearchParams params;
  private final MetricType metric;
  private final long query;
  private final float factor;
  private final TopK out;
  private final int[] ids;
  private final float[] estimates;

  /// For IP, the negated squared norms of the rows in `ids`.
  private final float[] squares;

  /// Four times the worst relative error of a float32 sum of `dim` products in any order.
  private final double error;

  private final double queryNorm;

  /// Creates a scan for query `q` of a batch of numeric vectors.
  ReproducibleScan(VectorRows rows, SearchParams params, QueryBatch queries, int q) {
    this.rows = rows;
    this.params = params;
    this.metric = rows.metric();
    this.query = queries.address(q);
    this.factor = queries.factor(q);
    this.out = queries.out(q);
    this.ids = new int[Math.clamp(BATCH_BYTES / rows.strideBytes(), 1, MAX_BATCH_ROWS)];
    this.estimates = new float[ids.length + 3];
    this.squares = new float[estimates.length];
    this.error = (rows.dim() + 4) * 0x1p-22;
    this.queryNorm = Math.sqrt(VectorKernels.BEST.dot(query, query, rows.dim()) + TINY);
  }

  /// Like [VectorIndex#search] for the first query, but reads only the rows that the codes of the
  /// index cannot rule out by the [strict margin][CodeBounds#STRICT_MARGIN].
  ///
  /// @return false, leaving `out` undefined, if the index has no codes or they save too little
  public static boolean searchPruned(
      VectorIndex index,
      Column queries,
      int k,
      SearchParams params,
      @Nullable RowSet filter,
      TopK out) {
    int accepted = filter == null ? index.rows() : filter.cardinality();
    if (!(index instanceof DenseIndex dense)
        || accepted / MIN_SAVING < (long) SEEDS_PER_HIT * k
        || accepted < index.rows() / MIN_SAVING) {
      return false;
    }
    VectorRows rows = dense.vectorRows();
    rows.checkFilter(filter);
    out.reset(k, rows.metric());
    try (var _ = WorkScope.temporary()) {
      CodeBounds codes = dense.openCodeBounds();
      QueryBatch batch = new QueryBatch();
      batch.set(rows, queries, /* query= */ 0, out);
      boolean isDone =
          codes != null
              && codes.prepare(batch, 0)
              && new ReproducibleScan(rows, params, batch, 0).scanSurvivors(codes, filter);
      batch.clear();
      out.finish();
      return isDone;
    } finally {
      rows.keepAlive();
    }
  }

  private boolean scanSurvivors(CodeBounds codes, @Nullable RowSet filter) {
    long[] words = new long[Math.ceilDiv(rows.count(), Long.SIZE)];
    WorkScope.reserve(2L * Long.BYTES * words.length);
    TopK seeds = findSeeds(codes, filter);
    for (int i = 0; i < seeds.size(); i++) {
      words[seeds.rowAt(i) >> 6] |= 1L << seeds.rowAt(i);
    }
    long[] scored = words.clone();
    scan(/* firstRow= */ 0, RowSet.of(scored, rows.count()));
    // A row that ties with the worst hit must survive.
    float floor = Math.nextDown(ExactScan.minCompetitiveSimilarity(rows, params, out));
    double maxShare = Float.isNaN(params.rangeFilter()) ? MAX_FIRST_SHARE : MAX_LATER_SHARE;
    if (codes.quantile(CodeBounds.STRICT_MARGIN, maxShare) > floor) {
      return false;
    }
    codes.scan(CodeBounds.STRICT_MARGIN, floor, (row, _) -> words[row >> 6] |= 1L << row);
    Arrays.setAll(words, w -> words[w] & ~scored[w] & (filter == null ? -1 : filter.words()[w]));
    scan(/* firstRow= */ 0, RowSet.of(words, rows.count()));
    return true;
  }

  /// Returns the *seeds*: promising rows, which raise the floor almost to its final value.
  private TopK findSeeds(CodeBounds codes, @Nullable RowSet filter) {
    TopK seeds = new TopK();
    seeds.reset(SEEDS_PER_HIT * out.k(), MetricType.IP);
    float ceiling = metric.isLargerBetter() ? params.rangeFilter() : -params.rangeFilter();
    codes.scanNearest(
        1f / MIN_SAVING,
        (row, estimate) -> {
          if (!(estimate > ceiling) && (filter == null || filter.contains(row))) {
            seeds.offer(row, estimate);
          }
        });
    return seeds;
  }

  /// Offers the rows of `filter`, or all if it is null, numbered from `firstRow`.
  void scan(int firstRow, @Nullable RowSet filter) {
    int count = 0;
    for (int from = 0; from < rows.count(); from += Long.SIZE) {
      long bits = filter == null ? -1 : filter.words()[(firstRow + from) >> 6];
      bits &= -1L >>> Math.max(0, from + Long.SIZE - rows.count());
      for (; bits != 0; bits &= bits - 1) {
        ids[count++] = from + Long.numberOfTrailingZeros(bits);
        if (count == ids.length) {
          offer(firstRow, count);
          count = 0;
        }
      }
    }
    offer(firstRow, count);
  }

  /// Offers the first `count` rows in `ids`.
  private void offer(int firstRow, int count) {
    WorkScope.checkCancelled();
    if (count > 0 && ids[count - 1] - ids[0] < count) {
      rows.scoreRange(query, factor, ids[0], count, estimates); // Reads ahead.
    } else {
      rows.scoreRows(query, factor, ids, count, estimates);
    }
    if (metric == MetricType.IP) {
      try (Arena arena = Arena.ofConfined()) {
        long zero = NativeMemory.addressOf(arena.allocate(rows.queryBytes(), 64));
        rows.asMetricSpace().scoreRows(zero, /* factor= */ 1, ids, count, squares);
        WorkScope.countRescored(-count); // Each row counts once.
      }
    }
    for (int i = 0; i < count; i++) {
      if (!isRuledOut(i)) {
        float score = rows.toScore(rows.preciseSimilarity(query, ids[i]));
        if (params.inRange(score, metric)) {
          out.offer(firstRow + ids[i], score);
        }
      }
    }
  }

  /// Returns whether the SIMD estimate proves that row `ids[i]` is out of range or worse than all
  /// collected hits. Comparisons with NaN, from an absent bound or an overflow, rule nothing out.
  private boolean isRuledOut(int i) {
    float worst = out.isFull() ? out.worstScore() : params.radius();
    float best = params.isRange() ? params.rangeFilter() : Float.NaN;
    double estimate = estimates[i];
    if (metric == MetricType.L2) {
      double margin = error * -estimate + TINY;
      return -estimate - margin > worst || -estimate + margin < best;
    }
    double norm = squares[i] == -Float.MAX_VALUE ? Double.NaN : Math.sqrt(TINY - squares[i]);
    double margin = metric == MetricType.COSINE ? error : error * queryNorm * norm + TINY;
    return estimate + margin < worst || estimate - margin > best;
  }
}
