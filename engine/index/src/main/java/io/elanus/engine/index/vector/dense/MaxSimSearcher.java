package io.elanus.engine.index.vector.dense;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.column.Column;
import io.elanus.base.error.Invariant;
import io.elanus.base.schema.Scores;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.index.vector.IndexType;
import io.elanus.engine.index.vector.RowSet;
import io.elanus.engine.index.vector.SearchParams;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.index.vector.VectorIndex;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/// Searches embedding lists (ARRAY_OF_VECTOR) with the MAX_SIM metrics. A row's score is the sum,
/// over the query's vectors, of the best score with any of the row's vectors. Null and empty lists
/// never match. See Khattab and Zaharia, "ColBERT: Efficient and Effective Passage Search via
/// Contextualized Late Interaction over BERT" (2020).
///
/// With an approximate index, the searcher retrieves the nearest neighbors of each query vector and
/// scores only the rows that contain them. It retrieves more neighbors in each round until one of
/// these conditions holds:
///
/// - The worst hit reaches the sum of the last neighbors' scores, which bounds every unseen row.
/// - The estimated probability of missing a row as good as the hits is small.
/// - Scoring every row is cheaper, in which case it does that.
///
/// Immutable. The column's memory must stay open until the last search has returned.
public final class MaxSimSearcher {
  /// The minimum number of neighbors per query vector in the first round.
  private static final int MIN_NEAREST = 30;

  private static final int NEAREST_PER_HIT = 3;
  private static final int GROWTH_FACTOR = 4;

  /// The accepted probability of missing a row that is as good as the hits.
  private static final double MAX_MISS_PROBABILITY = 0.02;

  /// The cost of retrieving one neighbor from an index, measured in vectors scanned.
  private static final int INDEX_HIT_COST = 300;

  /// The limits of a *tile*, the rows that are scored together. Its values fit in the L1 cache.
  private static final int TILE_ROWS = 64;

  private static final int TILE_VALUES = 4096;

  private final ListOffsets offsets;
  private final VectorIndex index;
  private final VectorRows vectors;

  private MaxSimSearcher(ListOffsets offsets, VectorIndex index, VectorRows vectors) {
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
    return new MaxSimSearcher(offsets, index, vectors);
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
    boolean isExact = index.type() == IndexType.FLAT;
    RowSet accepted = isExact || filter == null ? null : offsets.vectorsOf(filter, firstRow);
    QueryBatch batch = new QueryBatch();
    for (int q = from; q < to; q++) {
      Column queryVectors = queries.elements(vectors.column().type(), q, q + 1);
      if (queryVectors.rows() == 0) {
        continue;
      }
      Query query = new Query(queryVectors, batch, firstRow, outs[q]);
      try {
        if (isExact || !query.searchNearest(params, accepted)) {
          query.scan(filter);
        }
        batch.clear();
      } finally {
        vectors.keepAlive();
      }
    }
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
    void scan(@Nullable RowSet filter) {
      int rows = offsets.lists().rows();
      int maxVectors = TILE_VALUES / vectors.dim();
      int from = 0;
      while (from < rows) {
        int to = from;
        while (to < rows
            && to - from < TILE_ROWS
            && (filter == null || filter.contains(firstRow + to))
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

    /// Searches through the index. Returns false, leaving the collector empty, if a scan is
    /// cheaper.
    boolean searchNearest(SearchParams params, @Nullable RowSet accepted) {
      long matching = accepted == null ? vectors.count() : accepted.cardinality();
      int k = out.k();
      // For MAX_SIM, refineK holds retrieval_ann_ratio, or 0 if the client did not set it.
      boolean hasExplicitRatio = params.refineK() > 0;
      long nearest =
          hasExplicitRatio
              ? (long) Math.max(1, params.refineK() * k)
              : Math.max(MIN_NEAREST, (long) NEAREST_PER_HIT * k);
      try (var _ = WorkScope.temporary()) {
        WorkScope.reserve(queryVectors.rows() * TopK.sizeBytes(MIN_NEAREST));
        TopK[] found = new TopK[queryVectors.rows()];
        Arrays.setAll(found, i -> new TopK());
        // Index cost divided by selectivity (matching / count), against a scan of `matching`.
        while (nearest * INDEX_HIT_COST * vectors.count() < matching * matching) {
          // The index reads refineK as refine_k, so the retrieval ratio must not reach it.
          SearchParams inner = params.withRefineK(1);
          index.searchAll(queryVectors, 0, found.length, (int) nearest, inner, accepted, found);
          // The rows of each query vector, and the two buffers that sort their union.
          WorkScope.reserve(3L * Integer.BYTES * found.length * nearest);
          int[][] rows = new int[found.length][];
          Arrays.setAll(rows, i -> rowsOf(found[i]));
          for (int row : distinct(rows)) {
            offer(row, row + 1);
          }
          if (out.isFull()
              && (hasExplicitRatio
                  || missProbability(rows) < MAX_MISS_PROBABILITY
                  || exceedsUpperBound(found))) {
            return true;
          }
          out.reset(k, vectors.metric());
          nearest *= GROWTH_FACTOR;
        }
        return false;
      }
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
      int[] rows = new int[found.size()];
      for (int i = 0; i < rows.length; i++) {
        rows[i] = offsets.rowOf(found.rowAt(i));
      }
      return distinct(rows);
    }
  }

  /// Returns the sorted union of the arrays.
  private static int[] distinct(int[]... arrays) {
    return Arrays.stream(arrays).flatMapToInt(Arrays::stream).sorted().distinct().toArray();
  }
}
