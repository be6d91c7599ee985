package io.elanus.role.proxy.search;

import io.elanus.base.work.WorkScope;
import io.elanus.engine.text.terms.TermQuery;
import io.elanus.role.proxy.read.ReducedHits;
import io.elanus.role.proxy.reduce.RankedRows;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/// Compares the hits of a search with those of exact searches over disjoint sets of rows.
///
/// The recall of a query is the fraction of the true `k` best rows that the search found. A hit
/// that ties with the last of them counts as one of them.
///
/// Not thread-safe.
final class RecallCheck {
  /// Scores that differ by this fraction or less are ties, because the two searches round
  /// differently.
  private static final float TIE_TOLERANCE = 2e-6f;

  private final int k;
  private final int[] counts;

  /// The keys of the hits, with hashes in place of strings, which can be long.
  private final long[] keys;

  private final float[] scores;

  /// Turns a score into a *distance*, for which smaller is better.
  private final float sign;

  /// By query, the distances of up to `k` best rows that the search missed, in ascending order.
  private final float[][] missed;

  /// Starts a check of `found`, which has up to `k` hits per query in the order of their scores.
  RecallCheck(ReducedHits found, int k) {
    this.k = k;
    this.counts = found.hits().counts();
    this.keys = new long[found.hits().keys().size()];
    Arrays.setAll(keys, hit -> keyOf(found.hits(), hit));
    this.scores = found.hits().scores();
    this.sign = found.metric().isLargerBetter() ? -1 : 1;
    this.missed = new float[counts.length][0];
  }

  private static long keyOf(RankedRows hits, int hit) {
    Object key = hits.keys().keyAt(hit);
    return key instanceof String text ? TermQuery.hash(text) : (Long) key;
  }

  /// Adds the exact `k` best hits among further rows, and returns this check.
  RecallCheck add(RankedRows exact) {
    return add(exact, /* firstQuery= */ 0);
  }

  /// Like [#add(RankedRows)] for the hits of consecutive queries.
  RecallCheck add(RankedRows exact, int firstQuery) {
    int foundStart = Arrays.stream(counts, 0, firstQuery).sum();
    int exactStart = 0;
    for (int q = firstQuery; q < firstQuery + exact.counts().length; q++) {
      int exactCount = exact.counts()[q - firstQuery];
      WorkScope.checkCancelled();
      Set<Long> found = new HashSet<>();
      for (int i = 0; i < counts[q]; i++) {
        found.add(keys[foundStart + i]);
      }
      int n = missed[q].length;
      float[] distances = Arrays.copyOf(missed[q], n + exactCount);
      for (int i = exactStart; i < exactStart + exactCount; i++) {
        if (!found.contains(keyOf(exact, i))) {
          distances[n++] = sign * exact.scores()[i];
        }
      }
      Arrays.sort(distances, 0, n);
      missed[q] = Arrays.copyOf(distances, Math.min(n, k));
      foundStart += counts[q];
      exactStart += exactCount;
    }
    return this;
  }

  /// The result of one query.
  ///
  /// @param recall from 0 to 1; 1 if there is nothing to find
  /// @param missesBest whether a missed row is better than the first hit
  record Outcome(float recall, boolean missesBest) {}

  /// Returns the outcome of each query.
  List<Outcome> outcomes() {
    List<Outcome> outcomes = new ArrayList<>(counts.length);
    int start = 0;
    for (int q = 0; q < counts.length; q++) {
      int expected = Math.min(k, counts[q] + missed[q].length);
      float recall = expected == 0 ? 1 : (float) trueHits(q, start, k) / expected;
      boolean missesBest = expected > 0 && trueHits(q, start, /* depth= */ 1) == 0;
      outcomes.add(new Outcome(recall, missesBest));
      start += counts[q];
    }
    return outcomes;
  }

  List<Float> recalls() {
    return outcomes().stream().map(Outcome::recall).toList();
  }

  /// Returns the number of a query's hits that fewer than `depth` rows precede.
  private int trueHits(int q, int start, int depth) {
    int betterMissed = 0;
    for (int rank = 0; rank < counts[q]; rank++) {
      float distance = sign * scores[start + rank];
      float bound = distance - TIE_TOLERANCE * Math.abs(distance);
      while (betterMissed < missed[q].length && missed[q][betterMissed] < bound) {
        betterMissed++;
      }
      if (rank + betterMissed >= depth) {
        return rank;
      }
    }
    return counts[q];
  }
}
