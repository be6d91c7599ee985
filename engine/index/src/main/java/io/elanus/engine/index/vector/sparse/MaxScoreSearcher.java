package io.elanus.engine.index.vector.sparse;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.schema.MetricType;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.index.vector.RowSet;
import io.elanus.engine.index.vector.SearchParams;
import io.elanus.engine.index.vector.TopK;
import org.jspecify.annotations.Nullable;

/// Finds the best rows for a sparse query without looking at most of them (Turtle and Flood's
/// MaxScore, 1995, a window of rows at a time).
///
/// In each window the terms are ordered by what their postings there can add at most. As long as
/// the smallest of them together can't lift a row into the result, a row that has only those is no
/// hit; so only the other terms' postings are added up, and the small ones are looked up for the
/// few rows that are still in question. Scores are exact, and equal to those of a scan to the last
/// bit.
///
/// Confined to the caller: made for one search.
final class MaxScoreSearcher {
  private static final int WINDOW = SparseScratch.WINDOW;

  /// Rows that are scored for each hit that is wanted, before the search begins.
  private static final int SAMPLES_PER_HIT = 2;

  /// What two float64 sums of the same numbers above 0 differ by at most, relative to them, as long
  /// as there are fewer than 2^20 of them.
  private static final double SUM_ERROR = 0x1p-32;

  /// What a sum in another order than that of a row's score, rounded to float32, may lack.
  private static final double ROUNDING_SLACK = 1 + 1e-6;

  private final SparseRows rows;
  private final SearchParams params;
  private final SparseQuery query;
  private final Cancellation cancellation = WorkScope.cancellation();
  private final double[] sums;
  private final int[] candidates;
  private final double[] candidateSums;
  private int candidateCount;

  /// Those of the query that rows have, by rising bounds in the window.
  private final PostingsCursor[] terms;

  private int termCount;

  /// What the worst hit scores at least.
  private double initialThreshold;

  /// For the query of the scratch.
  MaxScoreSearcher(
      SparsePostings postings, SparseRows rows, SearchParams params, SparseScratch scratch) {
    this.rows = rows;
    this.params = params;
    query = scratch.query;
    sums = scratch.sums;
    candidates = scratch.candidates;
    candidateSums = scratch.candidateSums;
    terms = new PostingsCursor[query.count];
    for (int i = 0; i < query.count; i++) {
      int ordinal = postings.ordinalOf(query.terms[i]);
      if (ordinal >= 0) {
        terms[termCount++] =
            new PostingsCursor(postings, ordinal, rows.count(), query.weights[i], params.sparse());
      }
    }
  }

  /// Offers the rows of `filter` (null: every row) that may be among the best.
  void search(@Nullable RowSet filter, TopK out) {
    initialThreshold = estimateThreshold(filter, out);
    for (int base = 0; base < rows.count(); base += WINDOW) {
      double threshold = threshold(out) / ROUNDING_SLACK;
      int essential = partitionTerms(base, threshold);
      if (essential < termCount) {
        addEssential(essential, base);
        collect(base, filter, threshold - boundOf(essential));
        for (int i = essential - 1; i >= 0; i--) {
          cancellation.check();
          addToCandidates(terms[i], threshold - boundOf(i));
        }
        for (int i = 0; i < candidateCount; i++) {
          if (candidateSums[i] * ROUNDING_SLACK >= threshold(out)) {
            float score = scoreOf(candidates[i], candidateSums[i]);
            SparseRows.offer(candidates[i], score, params, out);
          }
        }
      }
    }
  }

  /// The score of a row whose shares add up to `sum`, though not by rising index. Both orders give
  /// the same float32 unless the sum is close to the border of two.
  private float scoreOf(int row, double sum) {
    float score = (float) (sum * (1 - SUM_ERROR));
    return score == (float) (sum * (1 + SUM_ERROR))
        ? score
        : rows.score(row, query, params.sparse());
  }

  /// The worst score of as many rows as are wanted, taken from all over the postings of the term
  /// that adds most: without it, everything would be added up until there are hits. 0 when that
  /// term has too few rows.
  private double estimateThreshold(@Nullable RowSet filter, TopK out) {
    int sampleCount = SAMPLES_PER_HIT * out.k();
    PostingsCursor best = null;
    for (int t = 0; t < termCount; t++) {
      boolean isBetter = best == null || terms[t].maxScore > best.maxScore;
      best = terms[t].count >= sampleCount && isBetter ? terms[t] : best;
    }
    if (best == null) {
      return 0;
    }
    for (int i = 0; i < sampleCount; i++) {
      cancellation.check();
      int row = best.sampledRow(i, sampleCount);
      if (filter == null || filter.contains(row)) {
        double sum = 0;
        for (int t = 0; t < termCount; t++) {
          sum += terms[t].score(row);
        }
        SparseRows.offer(row, (float) sum, params, out);
      }
    }
    double worst = out.isFull() ? out.worstScore() / ROUNDING_SLACK : 0;
    out.reset(out.k(), MetricType.IP);
    return worst;
  }

  /// The score below which nothing enters.
  private double threshold(TopK out) {
    double threshold =
        params.isRange() ? Math.max(initialThreshold, params.radius()) : initialThreshold;
    return out.isFull() ? Math.max(threshold, out.worstScore()) : threshold;
  }

  /// Orders the terms by their bounds in the window, smallest first, and answers how many of them
  /// together stay below `threshold`.
  private int partitionTerms(int base, double threshold) {
    for (int t = 0; t < termCount; t++) {
      PostingsCursor term = terms[t];
      cancellation.check();
      term.advanceToWindow(base, WINDOW);
      int position = t;
      while (position > 0 && terms[position - 1].windowMaxScore > term.windowMaxScore) {
        terms[position] = terms[position - 1];
        position--;
      }
      terms[position] = term;
    }
    double sum = 0;
    for (int i = 0; i < termCount; i++) {
      sum += terms[i].windowMaxScore;
      if (sum >= threshold) {
        return i;
      }
    }
    return termCount;
  }

  /// The most that the first `count` terms add.
  private double boundOf(int count) {
    double sum = 0;
    for (int i = 0; i < count; i++) {
      sum += terms[i].windowMaxScore;
    }
    return sum;
  }

  private void addEssential(int first, int base) {
    candidateCount = 0;
    for (int i = first; i < termCount; i++) {
      candidateCount = terms[i].addTo(sums, candidates, candidateCount, base);
    }
  }

  /// Moves the sums of the window's rows to the candidates, but for those below `minSum` and those
  /// that don't pass the filter.
  private void collect(int base, @Nullable RowSet filter, double minSum) {
    int kept = 0;
    for (int i = 0; i < candidateCount; i++) {
      int row = candidates[i];
      double sum = sums[row];
      sums[row] = 0;
      candidates[kept] = base + row;
      candidateSums[kept] = sum;
      kept += sum >= minSum && (filter == null || filter.contains(base + row)) ? 1 : 0;
    }
    candidateCount = kept;
  }

  /// Adds a term's share to the candidates, and drops those that stay below `minSum`.
  private void addToCandidates(PostingsCursor term, double minSum) {
    if (term.hasBitmap()) {
      pruneCandidates(term, minSum);
    }
    int kept = 0;
    for (int i = 0; i < candidateCount; i++) {
      int row = candidates[i];
      double sum = candidateSums[i] + term.score(row);
      candidates[kept] = row;
      candidateSums[kept] = sum;
      kept += sum >= minSum ? 1 : 0;
    }
    candidateCount = kept;
  }

  /// Drops the candidates that stay below `minSum` whatever the term adds.
  private void pruneCandidates(PostingsCursor term, double minSum) {
    double bound = term.windowMaxScore;
    int kept = 0;
    for (int i = 0; i < candidateCount; i++) {
      int row = candidates[i];
      double sum = candidateSums[i];
      candidates[kept] = row;
      candidateSums[kept] = sum;
      kept += sum + bound * term.bitAt(row) >= minSum ? 1 : 0;
    }
    candidateCount = kept;
  }
}
