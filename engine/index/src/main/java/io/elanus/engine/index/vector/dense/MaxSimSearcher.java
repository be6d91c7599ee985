package io.elanus.engine.index.vector.dense;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.column.Column;
import io.elanus.base.error.Invariant;
import io.elanus.base.schema.MetricType;
import io.elanus.base.schema.Scores;
import io.elanus.base.work.WorkCounts;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.index.vector.IndexType;
import io.elanus.engine.index.vector.RowSet;
import io.elanus.engine.index.vector.SearchParams;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.index.vector.VectorIndex;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import io.elanus.engine.index.vector.kernel.VectorKernels;
import java.util.Arrays;
import java.util.BitSet;
import java.util.function.IntPredicate;
import java.util.function.IntUnaryOperator;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/// Searches embedding lists (ARRAY_OF_VECTOR) with the MAX_SIM metrics. A row's score is the sum,
/// over the query's vectors, of the best score with any of the row's vectors. Null and empty lists
/// never match. See Khattab and Zaharia, "ColBERT: Efficient and Effective Passage Search via
/// Contextualized Late Interaction over BERT" (2020).
///
/// If the index has [CodeBounds], the searcher sums them to a bound for each row, and scores only
/// the rows whose bound reaches the worst hit.
///
/// With another approximate index, it retrieves the nearest neighbors of each query vector and
/// scores only the rows that contain them. It retrieves more neighbors in each round until one of
/// these conditions holds:
///
/// - The worst hit reaches the sum of the last neighbors' scores, which bounds every unseen row.
/// - The estimated probability of missing a row as good as the hits is small.
/// - The index would use up its share of the cost of a scan. The remaining rows are then scanned.
///
/// Immutable. The column's memory must stay open until the last search has returned.
public final class MaxSimSearcher {
  /// The minimum number of neighbors per query vector in the first round.
  private static final int MIN_NEAREST = 30;

  private static final int NEAREST_PER_HIT = 3;
  private static final int GROWTH_FACTOR = 4;

  /// The accepted probability of missing a row that is as good as the hits.
  private static final double MAX_MISS_PROBABILITY = 0.02;

  /// The expected cost of retrieving one neighbor from an index, measured in vectors scanned.
  private static final int INDEX_HIT_COST = 300;

  /// The cost of a vector that a graph search visits, and of one in an inverted list.
  private static final int GRAPH_VISIT_COST = 12;

  private static final int LIST_VISIT_COST = 3;

  /// The share of the cost of a scan that may be spent on the index, and is lost at worst.
  private static final double MAX_INDEX_SHARE = 0.38;

  /// Costs in dimensions scored. Scoring a vector costs its dimension plus `SCORE_COST`, and
  /// bounding it a fifth of its dimension plus `BOUND_COST`. Preparing a query vector costs as much
  /// as bounding `SETUP_VECTORS`, and ranking a row costs `ROW_COST` per query.
  private static final int SCORE_COST = 64;

  private static final int BOUND_COST = 32;
  private static final int SETUP_VECTORS = 8192;
  private static final int ROW_COST = 256;

  /// A filter that accepts fewer than one in this many rows is not worth translating to vectors.
  private static final int SELECTIVE_RATIO = 64;

  /// The distance between the estimate of a row's score and its bound at the default effort, in
  /// standard deviations.
  private static final float MARGIN = 2.5f;

  /// The errors of the query's vectors are never assumed to cancel to less than this share.
  private static final double MIN_AGREEMENT = 0.4;

  /// Only this share of the bounds of a query vector is traced to rows. The others are replaced by
  /// the lowest of them, which most rows exceed anyway.
  private static final float TRACKED_SHARE = 0.1f;

  /// The limits of a *tile*, the rows that are scored together. Its values fit in the L1 cache.
  private static final int TILE_ROWS = 64;

  private static final int TILE_VALUES = 4096;

  private final ListOffsets offsets;
  private final DenseIndex index;
  private final VectorRows vectors;

  private MaxSimSearcher(ListOffsets offsets, DenseIndex index, VectorRows vectors) {
    this.offsets = offsets;
    this.index = index;
    this.vectors = vectors;
  }

  /// Creates a searcher from a column of lists and a dense index over their concatenated vectors.
  public static MaxSimSearcher of(Column lists, VectorIndex index) {
    if (!(index instanceof DenseIndex dense)) {
      throw new IllegalStateException(index.type() + " cannot index embedding lists");
    }
    VectorRows vectors = dense.vectorRows();
    ListOffsets offsets = ListOffsets.of(lists, vectors.column().type());
    Invariant.check(
        offsets.count() == vectors.count(),
        "index has %d vectors, but the lists have %d",
        vectors.count(),
        offsets.count());
    return new MaxSimSearcher(offsets, dense, vectors);
  }

  /// Offers the best rows for each embedding list `q` in `[from, to)` of `queries` to `outs[q]`.
  ///
  /// @param firstRow the segment row number of the column's first row
  /// @param filter the accepted rows of the segment, or null for all
  /// @param outs collectors that the caller resets and finishes; they must be empty unless the
  ///   index is FLAT
  public void search(
      Column queries,
      int from,
      int to,
      SearchParams params,
      int firstRow,
      @Nullable RowSet filter,
      TopK[] outs) {
    boolean isExact =
        index.type() == IndexType.FLAT
            || (filter != null && filter.cardinality() < filter.rows() / SELECTIVE_RATIO);
    RowSet accepted = isExact || filter == null ? null : offsets.vectorsOf(filter, firstRow);
    long matching = accepted == null ? vectors.count() : accepted.cardinality();
    CodeBounds codes = isExact || hasFixedRatio(params) ? null : index.openCodeBounds();
    QueryBatch batch = new QueryBatch();
    for (int q = from; q < to; q++) {
      Column queryVectors = queries.elements(vectors.column().type(), q, q + 1);
      if (queryVectors.rows() == 0) {
        continue;
      }
      Query query = new Query(queryVectors, batch, firstRow, outs[q]);
      try {
        if (codes != null) {
          query.searchBounded(codes, params, filter, matching);
        } else if (isExact || !query.searchNearest(params, accepted, matching)) {
          query.scan(filter, _ -> true);
        }
        batch.clear();
      } finally {
        vectors.keepAlive();
      }
    }
  }

  /// Returns whether `retrieval_ann_ratio` is taken literally instead of as a lower bound. For
  /// MAX_SIM, `refineK` holds it, or 0 if the client did not set it.
  private static boolean hasFixedRatio(SearchParams params) {
    return params.refineK() > 0 && !params.hasTarget();
  }

  /// The search for one embedding list.
  ///
  /// Not thread-safe.
  private final class Query {
    private final Column queryVectors;
    private final int firstRow;
    private final TopK out;
    private final QueryBatch batch;
    private final Cancellation cancellation = WorkScope.cancellation();
    private float[] scores = new float[16];

    /// By row of a tile, the index of its first score; and its score so far.
    private final int[] bounds = new int[TILE_ROWS + 1];

    private final double[] sums = new double[TILE_ROWS];

    /// The rows that were offered ahead of a scan.
    private final BitSet offered = new BitSet();

    Query(Column queryVectors, QueryBatch batch, int firstRow, TopK out) {
      this.batch = batch;
      this.queryVectors = queryVectors;
      this.firstRow = firstRow;
      this.out = out;
      TopK[] none = new TopK[queryVectors.rows()];
      Arrays.fill(none, TopK.NONE);
      batch.set(vectors, queryVectors, 0, queryVectors.rows(), none);
    }

    /// Scores runs of consecutive accepted rows together, which spares short lists most calls.
    void scan(@Nullable RowSet filter, IntPredicate isCompetitive) {
      int rows = offsets.lists().rows();
      int maxVectors = TILE_VALUES / vectors.dim();
      int from = 0;
      while (from < rows) {
        int to = from;
        while (to < rows
            && to - from < TILE_ROWS
            && (filter == null || filter.contains(firstRow + to))
            && isCompetitive.test(to)
            && !offered.get(to)
            && offsets.start(to) - offsets.start(from) <= maxVectors) {
          to++;
        }
        if (to > from) {
          offer(from, to);
        }
        from = Math.max(to, from + 1);
      }
    }

    /// Offers the non-empty ones among the rows `[from, to)`, which are at most [#TILE_ROWS].
    private void offer(int from, int to) {
      int rows = to - from;
      int start = offsets.start(from);
      for (int row = 0; row < rows; row++) {
        bounds[row + 1] = offsets.start(from + row + 1) - start;
        sums[row] = 0;
      }
      int count = bounds[rows];
      if (count == 0) {
        return;
      }
      // The kernels write results in multiples of four.
      if (scores.length < count + 3) {
        scores = new float[2 * count + 4];
      }
      for (int i = 0; i < batch.count(); i++) {
        cancellation.check();
        vectors.scoreRange(batch.address(i), batch.factor(i), start, count, scores);
        for (int row = 0; row < rows; row++) {
          float best = Float.NEGATIVE_INFINITY;
          for (int j = bounds[row]; j < bounds[row + 1]; j++) {
            best = Math.max(best, scores[j]);
          }
          sums[row] += vectors.toScore(best);
        }
      }
      for (int row = 0; row < rows; row++) {
        if (bounds[row] < bounds[row + 1]) {
          out.offer(firstRow + from + row, Scores.saturate(sums[row]));
        }
      }
    }

    private void offerOnce(int row) {
      if (!offered.get(row)) {
        offered.set(row);
        offer(row, row + 1);
      }
    }

    /// Scans the rows that the codes cannot rule out, or all if the codes cost too much.
    ///
    /// @param matching the number of vectors in the accepted rows
    void searchBounded(
        CodeBounds codes, SearchParams params, @Nullable RowSet filter, long matching) {
      int rows = offsets.lists().rows();
      long seedCount = (long) NEAREST_PER_HIT * out.k();
      double boundCost =
          (vectors.dim() / 5.0 + BOUND_COST) * (vectors.count() + SETUP_VECTORS)
              + (double) ROW_COST * rows / batch.count();
      try (var _ = WorkScope.temporary()) {
        boolean pays =
            boundCost < MAX_INDEX_SHARE * (vectors.dim() + SCORE_COST) * matching
                && seedCount < MAX_INDEX_SHARE * rows;
        float[] limits = pays ? boundRows(codes, margin(params)) : null;
        if (limits == null) {
          scan(filter, _ -> true);
          return;
        }
        // The most promising rows raise the worst hit almost to its final value.
        TopK seeds = new TopK();
        seeds.reset((int) seedCount, MetricType.IP);
        for (int row = 0; row < rows; row++) {
          if (filter == null || filter.contains(firstRow + row)) {
            seeds.offer(row, limits[row]);
          }
        }
        IntStream.range(0, seeds.size()).map(seeds::rowAt).forEach(this::offerOnce);
        float sign = vectors.metric().isLargerBetter() ? 1 : -1;
        scan(filter, row -> !(out.isFull() && limits[row] < sign * out.worstScore()));
      }
    }

    /// Returns the margin per query vector. The errors of dissimilar vectors partly cancel, as the
    /// vectors do in their sum.
    private float margin(SearchParams params) {
      double[] sum = new double[vectors.dim()];
      double lengths = 0;
      for (int i = 0; i < batch.count(); i++) {
        long query = batch.address(i);
        lengths += batch.factor(i) * Math.sqrt(VectorKernels.BEST.dot(query, query, sum.length));
        for (int d = 0; d < sum.length; d++) {
          sum[d] += batch.factor(i) * NativeMemory.floatAt(query + (long) Float.BYTES * d);
        }
      }
      double ratio = Math.sqrt(Arrays.stream(sum).map(x -> x * x).sum()) / lengths;
      // Vectors that sum to zero, or whose lengths overflow, get the full margin.
      double agreement = ratio > 0 ? Math.max(MIN_AGREEMENT, ratio) : 1;
      double effort = Math.max(params.hasTarget() ? params.effort() : 1, params.ef() / 64.0);
      double margin = agreement * Math.max(1, MARGIN + Math.log(effort) / 2);
      return (float) Math.min(margin, CodeBounds.STRICT_MARGIN);
    }

    /// Returns an upper bound of each row's sum of similarities, or null if there are no estimates
    /// for a query vector.
    private float @Nullable [] boundRows(CodeBounds codes, float margin) {
      int rows = offsets.lists().rows();
      WorkScope.reserve(2L * Float.BYTES * rows + vectors.count() / 4);
      IntUnaryOperator rankOf = offsets.ranks();
      float[] totals = new float[rows];
      float[] best = new float[rows];
      for (int i = 0; i < batch.count(); i++) {
        if (!codes.prepare(batch, i)) {
          return null;
        }
        float floor = codes.quantile(margin, TRACKED_SHARE);
        Arrays.fill(best, floor);
        codes.scan(
            margin,
            floor,
            (vector, bound) -> {
              int rank = rankOf.applyAsInt(vector);
              best[rank] = Math.max(best[rank], bound);
            });
        for (int rank = 0; rank < rows; rank++) {
          totals[rank] += best[rank];
        }
      }
      for (int row = 0; row < rows; row++) {
        int start = offsets.start(row);
        boolean isEmpty = start == offsets.start(row + 1);
        best[row] = isEmpty ? Float.NEGATIVE_INFINITY : totals[rankOf.applyAsInt(start)];
      }
      return best;
    }

    /// Searches through the index. Returns false if the rows that it has not offered need a scan.
    boolean searchNearest(SearchParams params, @Nullable RowSet accepted, long matching) {
      boolean isFixed = hasFixedRatio(params);
      long minNearest = isFixed ? 1 : Math.max(MIN_NEAREST, (long) NEAREST_PER_HIT * out.k());
      long nearest = Math.max(minNearest, (long) (params.refineK() * out.k()));
      // The index reads refineK as refine_k, so the retrieval ratio must not reach it.
      SearchParams inner = params.withRefineK(1);
      // Per query vector.
      double budget = isFixed ? matching : MAX_INDEX_SHARE * matching;
      try (var _ = WorkScope.temporary()) {
        WorkScope.reserve(batch.count() * TopK.sizeBytes(MIN_NEAREST) + offsets.lists().rows() / 4);
        TopK[] found = new TopK[batch.count()];
        Arrays.setAll(found, i -> new TopK());
        // A filter divides the speed of the index by its selectivity.
        while ((double) nearest * INDEX_HIT_COST * vectors.count() < budget * matching) {
          double spent = 0;
          for (int i = 0; i < found.length; i++) {
            spent += retrieve(i, (int) nearest, inner, accepted, found[i]);
            // Gives up as soon as the round is unlikely to be affordable.
            if (!isFixed && spent > budget * Math.min(found.length, 2 * (i + 1))) {
              return false;
            }
          }
          budget -= spent / found.length;
          // The rows of each query vector, and the two buffers that sort them.
          WorkScope.reserve(Integer.BYTES * (found.length + 2L) * nearest);
          int[][] rows = new int[found.length][];
          Arrays.setAll(rows, i -> rowsOf(found[i]));
          Arrays.stream(rows).flatMapToInt(Arrays::stream).forEach(this::offerOnce);
          if (out.isFull()
              && (isFixed
                  || missProbability(rows) < MAX_MISS_PROBABILITY
                  || exceedsUpperBound(found))) {
            return true;
          }
          nearest *= GROWTH_FACTOR;
        }
        return false;
      }
    }

    /// Retrieves the neighbors of query vector `i`, and returns the cost in vectors scanned.
    private long retrieve(
        int i, int k, SearchParams params, @Nullable RowSet accepted, TopK found) {
      WorkCounts before = WorkScope.counts();
      index.search(queryVectors, i, k, params, accepted, found);
      WorkCounts after = WorkScope.counts();
      long visited = after.scannedCandidates() - before.scannedCandidates();
      long rescored = after.rescoredRows() - before.rescoredRows();
      return Math.max(visited, rescored)
          * (index.type() == IndexType.HNSW ? GRAPH_VISIT_COST : LIST_VISIT_COST);
    }

    /// Returns whether the worst hit is at least as good as any row without a vector in `found`.
    private boolean exceedsUpperBound(TopK[] found) {
      double best = 0;
      for (TopK hits : found) {
        best += hits.scoreAt(hits.size() - 1);
      }
      float worst = out.worstScore();
      return vectors.metric().isLargerBetter() ? worst >= best : worst <= best;
    }

    /// Estimates the probability that no query vector retrieves a row as good as the hits, from how
    /// often the hits themselves were retrieved.
    private double missProbability(int[][] rows) {
      int retrievals = 0;
      for (int i = 0; i < out.size(); i++) {
        for (int[] hits : rows) {
          retrievals += Arrays.binarySearch(hits, out.rowAt(i) - firstRow) >= 0 ? 1 : 0;
        }
      }
      return Math.pow(1 - (double) retrievals / out.size() / rows.length, rows.length);
    }

    /// Returns the distinct rows of the retrieved vectors in ascending order.
    private int[] rowsOf(TopK found) {
      return IntStream.range(0, found.size())
          .map(i -> offsets.rowOf(found.rowAt(i)))
          .sorted()
          .distinct()
          .toArray();
    }
  }
}
