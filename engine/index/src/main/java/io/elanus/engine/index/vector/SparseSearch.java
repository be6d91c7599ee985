package io.elanus.engine.index.vector;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.schema.MetricType;
import io.elanus.base.work.WorkScope;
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
final class SparseSearch {
  private static final int WINDOW = SparseScratch.WINDOW;

  /// Rows that are scored for each hit that is wanted, before the search begins.
  private static final int SAMPLED = 2;

  /// What two float64 sums of the same numbers above 0 differ by at most, relative to them, as long
  /// as there are fewer than 2^20 of them.
  private static final double SUM_ERROR = 0x1p-32;

  /// What a sum in another order than that of a row's score, rounded to float32, may lack.
  private static final double ROUNDING = 1 + 1e-6;

  private final SparseRows rows;
  private final SearchParams params;
  private final SparseQuery query;
  private final Cancellation cancellation = WorkScope.cancellation();
  private final double[] sums;
  private final int[] candidates;
  private final double[] candidateSums;
  private int candidateCount;

  /// Those of the query that rows have, by rising bounds in the window.
  private final SparseTerm[] terms;

  private int termCount;

  /// What the worst hit scores at least.
  private double least;

  /// For the query of the scratch.
  SparseSearch(
      SparsePostings postings, SparseRows rows, SearchParams params, SparseScratch scratch) {
    this.rows = rows;
    this.params = params;
    query = scratch.query;
    sums = scratch.sums;
    candidates = scratch.candidates;
    candidateSums = scratch.candidateSums;
    terms = new SparseTerm[query.count];
    for (int i = 0; i < query.count; i++) {
      int number = postings.find(query.terms[i]);
      if (number >= 0) {
        terms[termCount++] =
            new SparseTerm(postings, number, rows.count(), query.weights[i], params.sparse());
      }
    }
  }

  /// Offers the rows of `filter` (null: every row) that may be among the best.
  void search(@Nullable RowSet filter, TopK out) {
    least = sample(filter, out);
    for (int base = 0; base < rows.count(); base += WINDOW) {
      double floor = floor(out) / ROUNDING;
      int essential = orderTerms(base, floor);
      if (essential < termCount) {
        addEssential(essential, base);
        collect(base, filter, floor - boundOf(essential));
        for (int i = essential - 1; i >= 0; i--) {
          cancellation.check();
          addToCandidates(terms[i], floor - boundOf(i));
        }
        for (int i = 0; i < candidateCount; i++) {
          if (candidateSums[i] * ROUNDING >= floor(out)) {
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
  private double sample(@Nullable RowSet filter, TopK out) {
    int wanted = SAMPLED * out.k();
    SparseTerm best = null;
    for (int t = 0; t < termCount; t++) {
      boolean isBetter = best == null || terms[t].highest > best.highest;
      best = terms[t].count >= wanted && isBetter ? terms[t] : best;
    }
    if (best == null) {
      return 0;
    }
    for (int i = 0; i < wanted; i++) {
      cancellation.check();
      int row = best.sampledRow(i, wanted);
      if (filter == null || filter.contains(row)) {
        double sum = 0;
        for (int t = 0; t < termCount; t++) {
          sum += terms[t].shareOf(row);
        }
        SparseRows.offer(row, (float) sum, params, out);
      }
    }
    double worst = out.isFull() ? out.worstScore() / ROUNDING : 0;
    out.reset(out.k(), MetricType.IP);
    return worst;
  }

  /// The score below which nothing enters.
  private double floor(TopK out) {
    double floor = params.isRange() ? Math.max(least, params.radius()) : least;
    return out.isFull() ? Math.max(floor, out.worstScore()) : floor;
  }

  /// Orders the terms by their bounds in the window, smallest first, and answers how many of them
  /// together stay below `floor`.
  private int orderTerms(int base, double floor) {
    for (int t = 0; t < termCount; t++) {
      SparseTerm term = terms[t];
      cancellation.check();
      term.enter(base, WINDOW);
      int place = t;
      while (place > 0 && terms[place - 1].bound > term.bound) {
        terms[place] = terms[place - 1];
        place--;
      }
      terms[place] = term;
    }
    double sum = 0;
    for (int i = 0; i < termCount; i++) {
      sum += terms[i].bound;
      if (sum >= floor) {
        return i;
      }
    }
    return termCount;
  }

  /// The most that the first `count` terms add.
  private double boundOf(int count) {
    double sum = 0;
    for (int i = 0; i < count; i++) {
      sum += terms[i].bound;
    }
    return sum;
  }

  private void addEssential(int first, int base) {
    candidateCount = 0;
    for (int i = first; i < termCount; i++) {
      candidateCount = terms[i].addTo(sums, candidates, candidateCount, base);
    }
  }

  /// Moves the sums of the window's rows to the candidates, but for those below `least` and those
  /// that don't pass the filter.
  private void collect(int base, @Nullable RowSet filter, double least) {
    int kept = 0;
    for (int i = 0; i < candidateCount; i++) {
      int row = candidates[i];
      double sum = sums[row];
      sums[row] = 0;
      candidates[kept] = base + row;
      candidateSums[kept] = sum;
      kept += sum >= least && (filter == null || filter.contains(base + row)) ? 1 : 0;
    }
    candidateCount = kept;
  }

  /// Adds a term's share to the candidates, and drops those that stay below `least`.
  private void addToCandidates(SparseTerm term, double least) {
    if (term.isDense()) {
      dropHopeless(term, least);
    }
    int kept = 0;
    for (int i = 0; i < candidateCount; i++) {
      int row = candidates[i];
      double sum = candidateSums[i] + term.shareOf(row);
      candidates[kept] = row;
      candidateSums[kept] = sum;
      kept += sum >= least ? 1 : 0;
    }
    candidateCount = kept;
  }

  /// Drops the candidates that stay below `least` whatever the term adds.
  private void dropHopeless(SparseTerm term, double least) {
    double bound = term.bound;
    int kept = 0;
    for (int i = 0; i < candidateCount; i++) {
      int row = candidates[i];
      double sum = candidateSums[i];
      candidates[kept] = row;
      candidateSums[kept] = sum;
      kept += sum + bound * term.has(row) >= least ? 1 : 0;
    }
    candidateCount = kept;
  }
}
