package io.elanus.engine.index.vector.dense;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.column.Column;
import io.elanus.base.error.Invariant;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.index.vector.IndexType;
import io.elanus.engine.index.vector.RowSet;
import io.elanus.engine.index.vector.SearchParams;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.index.vector.VectorIndex;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/// The rows of an ARRAY_OF_VECTOR column, searched by lists of vectors. A row's score is the sum,
/// over the vectors of the query, of the best score that one of the row's vectors has with it (the
/// MAX_SIM metrics). One with an empty list, or none, is no hit.
///
/// With an index over the vectors, only rows are scored that have one of the nearest to a vector of
/// the query. More of these are taken until the hits are good enough, or until scoring every row is
/// cheaper. They are when no other row can be better: none beats the sum of the scores at which the
/// nearest ones end. Or when hardly another one is: a row was found by each vector of the query
/// with some chance, which the hits tell, and missed if by none.
///
/// The column's memory must stay open until the last search has returned.
///
/// Immutable.
public final class MaxSimSearcher {
  /// How many vectors are taken first, and how many times more in each further round.
  private static final int MIN_NEAREST = 30;

  private static final int NEAREST_PER_HIT = 3;
  private static final int GROWTH_FACTOR = 4;

  /// The chance at which a row as good as the hits may be missed.
  private static final double MAX_MISS_PROBABILITY = 0.02;

  /// Vectors that a scan scores in the time in which an index finds one of the nearest.
  private static final int INDEX_HIT_COST = 300;

  private final ListOffsets offsets;
  private final VectorIndex index;
  private final VectorRows vectors;

  private MaxSimSearcher(ListOffsets offsets, VectorIndex index, VectorRows vectors) {
    this.offsets = offsets;
    this.index = index;
    this.vectors = vectors;
  }

  /// Lists whose vectors, those of all rows one after another, `index` is about.
  public static MaxSimSearcher of(Column lists, VectorIndex index) {
    if (!(index instanceof DenseIndex dense)) {
      throw new IllegalStateException(index.type() + " cannot index embedding lists");
    }
    VectorRows vectors = dense.vectorRows();
    ListOffsets offsets = ListOffsets.of(lists, vectors.column().type());
    Invariant.check(
        offsets.count() == vectors.count(),
        "an index of %d vectors for lists of %d",
        vectors.count(),
        offsets.count());
    return new MaxSimSearcher(offsets, index, vectors);
  }

  /// Offers the best rows of `filter` (null: every row) for each list `from .. to` of `queries`.
  /// `firstRow` is the number of the column's first row, which `filter` and the hits count from.
  /// With an index that isn't FLAT, `outs` must have no hits yet.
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
    for (int q = from; q < to; q++) {
      Column queryVectors = queries.elements(vectors.column().type(), q, q + 1);
      if (queryVectors.rows() == 0) {
        continue;
      }
      Query query = new Query(queryVectors, firstRow, outs[q]);
      try {
        if (isExact || !query.searchNearest(params, accepted)) {
          query.scan(filter);
        }
        query.batch.clear();
      } finally {
        vectors.keepAlive();
      }
    }
  }

  /// One list that is searched for.
  ///
  /// Confined to the caller.
  private final class Query {
    private final Column queryVectors;
    private final int firstRow;
    private final TopK out;
    private final QueryBatch batch = new QueryBatch();
    private final Cancellation cancellation = WorkScope.cancellation();
    private float[] scores = new float[16];

    Query(Column queryVectors, int firstRow, TopK out) {
      this.queryVectors = queryVectors;
      this.firstRow = firstRow;
      this.out = out;
      TopK[] none = new TopK[queryVectors.rows()];
      Arrays.fill(none, TopK.NONE);
      batch.set(vectors, queryVectors, 0, queryVectors.rows(), none);
    }

    void scan(@Nullable RowSet filter) {
      for (int row = 0; row < offsets.lists().rows(); row++) {
        if (filter == null || filter.contains(firstRow + row)) {
          offer(row);
        }
      }
    }

    private void offer(int row) {
      int start = offsets.start(row);
      int count = offsets.start(row + 1) - start;
      if (count == 0) {
        return;
      }
      if (scores.length < count + 3) {
        scores = new float[2 * count + 4];
      }
      double sum = 0;
      for (int i = 0; i < batch.count(); i++) {
        cancellation.check();
        vectors.scoreRange(batch.address(i), batch.factor(i), start, count, scores);
        float best = scores[0];
        for (int j = 1; j < count; j++) {
          best = Math.max(best, scores[j]);
        }
        sum += vectors.toScore(best);
      }
      out.offer(firstRow + row, (float) sum);
    }

    /// Whether the rows of the nearest vectors were enough; if not, nothing is found.
    boolean searchNearest(SearchParams params, @Nullable RowSet accepted) {
      long matching = accepted == null ? vectors.count() : accepted.cardinality();
      int k = out.k();
      boolean hasExplicitRatio = params.refineK() > 0;
      long nearest =
          hasExplicitRatio
              ? (long) Math.max(1, params.refineK() * k)
              : Math.max(MIN_NEAREST, (long) NEAREST_PER_HIT * k);
      try (var _ = WorkScope.temporary()) {
        WorkScope.reserve(queryVectors.rows() * TopK.sizeBytes(MIN_NEAREST));
        TopK[] found = new TopK[queryVectors.rows()];
        Arrays.setAll(found, i -> new TopK());
        while (nearest * INDEX_HIT_COST * vectors.count() < matching * matching) {
          SearchParams inner = params.withRefineK(1).withEf(Math.max(params.ef(), (int) nearest));
          index.searchAll(queryVectors, 0, found.length, (int) nearest, inner, accepted, found);
          int[][] rows = new int[found.length][];
          Arrays.setAll(rows, i -> rowsOf(found[i]));
          for (int row : distinct(rows)) {
            offer(row);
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

    /// Whether no row without a vector in `found` can be better than the worst hit.
    private boolean exceedsUpperBound(TopK[] found) {
      double best = 0;
      for (TopK hits : found) {
        best += hits.scoreAt(hits.size() - 1);
      }
      float worst = out.worstScore();
      return vectors.metric().isLargerBetter() ? worst >= best : worst <= best;
    }

    /// The chance that none of the vectors finds a row which is like the hits.
    private double missProbability(int[][] rows) {
      int retrievals = 0;
      for (int i = 0; i < out.size(); i++) {
        for (int[] hits : rows) {
          retrievals += Arrays.binarySearch(hits, out.rowAt(i) - firstRow) >= 0 ? 1 : 0;
        }
      }
      return Math.pow(1 - (double) retrievals / out.size() / rows.length, rows.length);
    }

    /// The rows of vectors, each once, ascending.
    private int[] rowsOf(TopK found) {
      int[] rows = new int[found.size()];
      for (int i = 0; i < rows.length; i++) {
        rows[i] = offsets.rowOf(found.rowAt(i));
      }
      return distinct(rows);
    }
  }

  /// Each number once, ascending.
  private static int[] distinct(int[]... arrays) {
    return Arrays.stream(arrays).flatMapToInt(Arrays::stream).sorted().distinct().toArray();
  }
}
