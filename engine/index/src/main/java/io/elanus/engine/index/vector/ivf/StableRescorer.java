package io.elanus.engine.index.vector.ivf;

import io.elanus.base.work.WorkScope;
import io.elanus.engine.index.vector.SearchParams;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.index.vector.dense.QueryBatch;
import io.elanus.engine.index.vector.dense.SearchScratch;
import io.elanus.engine.index.vector.dense.VectorRows;
import io.elanus.engine.index.vector.util.LongHeap;
import io.elanus.engine.index.vector.util.ScoredId;

/// Turns candidates that are ranked by their codes into hits that are ranked by exact scores, such
/// that the best `k` hits are a prefix of any longer result. Pages that are cut from different
/// results by `offset` then neither repeat nor lose rows.
///
/// The hit at each rank is the best remaining one of the first [#candidateCount] candidates, which
/// depends on that rank but not on `k`. A later candidate that is better than an earlier hit is
/// dropped, because a shorter result would not have had it.
///
/// @param candidatesPerHit the number of further candidates for each rank
/// @param minCandidates the number of candidates that the client asked for, or 0
record StableRescorer(double candidatesPerHit, int minCandidates) {
  /// With fewer, the dropped candidates of coarse codes would leave none for the later ranks.
  private static final int MIN_CANDIDATES_PER_HIT = 3;

  /// Gives the first ranks, which matter most, as many candidates as this many hits would add.
  private static final int LOOKAHEAD_HITS = 32;

  /// Applies `refine_k` and SCANN's `reorder_k` if the index was built for refinement.
  static StableRescorer of(boolean isRefined, SearchParams params) {
    return isRefined
        ? new StableRescorer(Math.max(MIN_CANDIDATES_PER_HIT, params.refineK()), params.ef())
        : new StableRescorer(MIN_CANDIDATES_PER_HIT, /* minCandidates= */ 0);
  }

  /// Returns the number of candidates that the first `hits` hits are chosen from.
  int candidateCount(int hits) {
    return (int) Math.max(minCandidates, candidatesPerHit * ((long) LOOKAHEAD_HITS + hits));
  }

  /// Rescores the candidates in `scratch.reservoir`, and offers the hits to the empty collector of
  /// the first query in `scratch`.
  ///
  /// @return false if the candidates end within a run of tied hits, which may then be incomplete
  boolean rescore(VectorRows rows, SearchScratch scratch) {
    int count = scratch.reservoir.finish();
    long[] keys = scratch.reservoir.sortedKeys();
    QueryBatch queries = scratch.queries;
    for (int from = 0; from < count; from += IvfIndex.BATCH_SIZE) {
      WorkScope.checkCancelled();
      int n = Math.min(IvfIndex.BATCH_SIZE, count - from);
      for (int i = 0; i < n; i++) {
        scratch.ids[i] = ScoredId.id(keys[from + i]);
      }
      rows.scoreRows(queries.address(0), queries.factor(0), scratch.ids, n, scratch.similarities);
      for (int i = 0; i < n; i++) {
        keys[from + i] = ScoredId.pack(scratch.similarities[i], scratch.ids[i]);
      }
    }
    TopK out = queries.out(0);
    if (!select(rows, keys, count, scratch.candidates, out)) {
      // The search needs almost all probed rows. A complete result matters more than a stable one.
      out.reset(out.k(), rows.metric());
      for (int i = 0; i < count; i++) {
        offer(rows, keys[i], out);
      }
    }
    if (count < candidateCount(out.k())) {
      return true;
    }
    float last = ScoredId.similarity(keys[count - 1]);
    return last != ScoredId.similarity(keys[count - 2]) || rows.toScore(last) != out.worstScore();
  }

  /// Returns false if the candidates run out.
  private boolean select(VectorRows rows, long[] keys, int count, LongHeap pending, TopK out) {
    pending.clear();
    float last = Float.POSITIVE_INFINITY;
    int next = 0;
    for (int hits = 1; hits <= out.k(); hits++) {
      for (int end = Math.min(count, candidateCount(hits)); next < end; next++) {
        if (ScoredId.similarity(keys[next]) <= last) {
          pending.push(keys[next]);
        }
      }
      if (pending.isEmpty()) {
        return false;
      }
      last = ScoredId.similarity(pending.peek());
      offer(rows, pending.pop(), out);
    }
    // The caller breaks a tie at the limit by primary key.
    while (!pending.isEmpty() && ScoredId.similarity(pending.peek()) == last) {
      offer(rows, pending.pop(), out);
    }
    return true;
  }

  private static void offer(VectorRows rows, long key, TopK out) {
    out.offer(ScoredId.id(key), rows.toScore(ScoredId.similarity(key)));
  }
}
