package io.elanus.engine.index.vector.sparse;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.schema.MetricType;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.index.vector.RowSet;
import io.elanus.engine.index.vector.SearchParams;
import io.elanus.engine.index.vector.TopK;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Finds the top rows for a sparse query with block-max MaxScore, one window of rows at a time. See
/// Turtle and Flood, "Query Evaluation: Strategies and Optimizations" (1995).
///
/// In each window, the terms are sorted by their maximum score. The longest prefix whose maxima sum
/// to less than the threshold is *non-essential*: a row with only those terms cannot be a hit. The
/// postings of the essential terms are accumulated, and the non-essential terms are looked up for
/// the remaining candidates only. Scores are bit-identical to those of a scan. A group of
/// [alternatives][SparseQueryBuilder] counts as one term.
///
/// Not thread-safe: each search uses its own instance.
final class MaxScoreSearcher {
  private static final int WINDOW = SparseScratch.WINDOW;

  /// The number of rows sampled per requested hit to estimate the initial threshold.
  private static final int SAMPLES_PER_HIT = 2;

  /// The maximum relative difference between two float64 sums of the same positive values, for
  /// fewer than 2^20 values.
  private static final double SUM_ERROR = 0x1p-32;

  /// A safety factor for thresholds that covers summation order and rounding to float32.
  private static final double ROUNDING_SLACK = 1 + 1e-6;

  /// The heap size of a [PostingsCursor] and its slots in the arrays of terms.
  private static final int CURSOR_BYTES = 96;

  private final SparseRows rows;
  private final SearchParams params;
  private final SparseQuery query;
  private final Cancellation cancellation = WorkScope.cancellation();

  /// The score accumulators, indexed by row offset within the window.
  private final double[] sums;

  /// Window offsets until [#collect] converts them to rows, whose partial scores are in
  /// `candidateSums`.
  private final int[] candidates;

  private final double[] candidateSums;
  private int candidateCount;

  /// The query terms that occur in the segment, by ascending maximum score in the current window.
  private final ScoreCursor[] terms;

  private int termCount;

  /// The cursors of single terms, including those within groups.
  private final List<PostingsCursor> cursors = new ArrayList<>();

  private final long reservedBytes;

  /// A lower bound on the score of the k-th hit.
  private double initialThreshold;

  /// Creates a searcher for the query that is loaded in `scratch`.
  MaxScoreSearcher(
      SparsePostings postings, SparseRows rows, SearchParams params, SparseScratch scratch) {
    this.rows = rows;
    this.params = params;
    query = scratch.query;
    sums = scratch.sums;
    candidates = scratch.candidates;
    candidateSums = scratch.candidateSums;
    long reservedBefore = WorkScope.reservedBytes();
    WorkScope.reserve((long) CURSOR_BYTES * query.count);
    terms = new ScoreCursor[query.count];
    int[] ordinals = new int[query.count];
    int[] positions = new int[query.count];
    int found = 0;
    for (int i = 0; i < query.count; i++) {
      ordinals[found] = postings.ordinalOf(query.terms[i]);
      positions[found] = i;
      found += ordinals[found] >= 0 ? 1 : 0;
    }
    postings.load(ordinals, found);
    for (int from = 0, to = 1; from < found; from = to++) {
      int group = query.groups[positions[from]];
      while (group != 0 && to < found && query.groups[positions[to]] == group) {
        to++;
      }
      int firstCursor = cursors.size();
      List<AlternativesCursor.Term> rare = new ArrayList<>();
      for (int t = from; t < to; t++) {
        float weight = query.weights[positions[t]];
        if (to - from > 1
            && AlternativesCursor.isRare(postings.countOf(ordinals[t]), rows.count())) {
          rare.add(new AlternativesCursor.Term(ordinals[t], weight));
        } else {
          cursors.add(
              new PostingsCursor(postings, ordinals[t], rows.count(), weight, params.sparse()));
        }
      }
      List<PostingsCursor> frequent = cursors.subList(firstCursor, cursors.size());
      terms[termCount++] =
          to - from == 1
              ? cursors.getLast()
              : new AlternativesCursor(
                  frequent, rare, postings, rows.count(), params.sparse(), scratch);
    }
    reservedBytes = WorkScope.reservedBytes() - reservedBefore;
  }

  /// Offers every competitive row that `filter` accepts. A null filter accepts all. Called once.
  void search(@Nullable RowSet filter, TopK out) {
    initialThreshold = estimateThreshold(filter, out);
    for (int base = 0; base < rows.count(); base += WINDOW) {
      double threshold = threshold(out) / ROUNDING_SLACK;
      int essential = partitionTerms(base, threshold);
      if (essential < termCount) {
        double excess = boundOf(termCount) - threshold;
        addEssential(essential, base, excess);
        WorkScope.countScanned(candidateCount);
        collect(base, filter, threshold - boundOf(essential));
        for (int i = essential - 1; i >= 0 && candidateCount > 0; i--) {
          cancellation.check();
          double minScore = terms[i].windowMaxScore - excess;
          candidateCount =
              terms[i].addToCandidates(
                  candidates, candidateSums, candidateCount, threshold - boundOf(i), minScore);
        }
        WorkScope.countRescored(candidateCount); // Their sums now include every term.
        for (int i = 0; i < candidateCount; i++) {
          if (candidateSums[i] * ROUNDING_SLACK >= threshold(out)) {
            float score = scoreOf(candidates[i], candidateSums[i]);
            SparseRows.offer(candidates[i], score, params, out);
          }
        }
      }
    }
    WorkScope.release(reservedBytes);
  }

  /// Returns the score that a scan would compute, given a sum that was accumulated in another
  /// order. The row is rescored only if the sum is close to a float32 rounding boundary.
  private float scoreOf(int row, double sum) {
    float score = SparseRows.toScore(sum * (1 - SUM_ERROR));
    return score == SparseRows.toScore(sum * (1 + SUM_ERROR))
        ? score
        : rows.score(row, query, params.sparse());
  }

  /// Samples the postings of the highest-scoring term that has enough of them, and returns the k-th
  /// best score, or 0 if there are too few. Without this estimate, nothing could be pruned until
  /// `k` hits were collected.
  private double estimateThreshold(@Nullable RowSet filter, TopK out) {
    int sampleCount = SAMPLES_PER_HIT * out.k();
    PostingsCursor best = null;
    for (PostingsCursor term : cursors) {
      boolean isBetter = best == null || term.maxScore > best.maxScore;
      best = term.count >= sampleCount && isBetter ? term : best;
    }
    if (best == null) {
      return 0;
    }
    for (int i = 0; i < sampleCount; i++) {
      cancellation.check();
      int row = best.sampledRow(i, sampleCount);
      if (filter == null || filter.contains(row)) {
        SparseRows.offer(row, sampleScore(row), params, out);
      }
    }
    double worst = out.isFull() ? out.worstScore() / ROUNDING_SLACK : 0;
    // Discards the samples, which the search finds again. BM25 orders hits like IP.
    out.reset(out.k(), MetricType.IP);
    return worst;
  }

  private float sampleScore(int row) {
    if (query.hasGroups()) {
      return rows.score(row, query, params.sparse());
    }
    double sum = 0;
    for (PostingsCursor term : cursors) {
      sum += term.score(row);
    }
    return SparseRows.toScore(sum);
  }

  /// Returns the minimum competitive score.
  private double threshold(TopK out) {
    double threshold =
        params.isRange() ? Math.max(initialThreshold, params.radius()) : initialThreshold;
    threshold = out.isFull() ? Math.max(threshold, out.worstScore()) : threshold;
    // The rounding of a subnormal score exceeds the slack.
    return threshold < Float.MIN_NORMAL ? 0 : threshold;
  }

  /// Advances the terms to the window at `base`, sorts them by maximum score, and returns the
  /// number of non-essential terms.
  private int partitionTerms(int base, double threshold) {
    for (int t = 0; t < termCount; t++) {
      ScoreCursor term = terms[t];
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

  /// Returns the sum of the window maxima of the first `count` terms.
  private double boundOf(int count) {
    double sum = 0;
    for (int i = 0; i < count; i++) {
      sum += terms[i].windowMaxScore;
    }
    return sum;
  }

  /// `excess` is how far a row may fall short of the window's maxima and remain competitive.
  private void addEssential(int first, int base, double excess) {
    candidateCount = 0;
    for (int i = first; i < termCount; i++) {
      double minScore = terms[i].windowMaxScore - excess;
      candidateCount = terms[i].addTo(sums, candidates, candidateCount, base, minScore);
    }
  }

  /// Turns the window's accumulators into candidates and clears them. Drops rows that are below
  /// `minSum` or rejected by the filter.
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
}
