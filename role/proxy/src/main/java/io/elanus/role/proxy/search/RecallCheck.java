package io.elanus.role.proxy.search;

import io.elanus.base.column.Column;
import io.elanus.base.schema.CollectionSchema;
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
/// that ties with the last of them counts as one of them. For a grouping search, it is the fraction
/// of the exact hits that the search found or tied with. A single exact search must supply these.
///
/// Not thread-safe.
final class RecallCheck {
  /// Scores that differ by this fraction or less are ties, because the two searches round
  /// differently.
  private static final float TIE_TOLERANCE = 2e-6f;

  /// The maximum number of hits per query.
  private final int k;

  private final boolean isGrouped;
  private final boolean areElements;
  private final int[] counts;

  /// The keys of the hits, with hashes in place of strings, which can be long.
  private final long[] keys;

  /// The distances of the hits of each query, in ascending order.
  private final float[] distances;

  /// Turns a score into a *distance*, for which smaller is better.
  private final float sign;

  /// By query, the distances of up to `k` best rows that the search missed, in ascending order.
  private final float[][] missed;

  /// Starts a check of `found`, the hits of `plan` including those that its offset skips.
  RecallCheck(ReducedHits found, SearchPlan plan) {
    this.k = Math.clamp(plan.maxHitsPerQuery(), 1, Integer.MAX_VALUE);
    this.isGrouped = plan.grouping() != null;
    this.areElements = plan.isElementLevel();
    this.counts = found.hits().counts();
    this.keys = keysOf(found.hits());
    this.sign = found.metric().isLargerBetter() ? -1 : 1;
    this.missed = new float[counts.length][0];
    this.distances = new float[keys.length];
    for (int hit = 0; hit < keys.length; hit++) {
      distances[hit] = sign * found.hits().scores()[hit];
    }
    for (int q = 0, start = 0; q < counts.length; start += counts[q++]) {
      Arrays.sort(distances, start, start + counts[q]);
    }
  }

  private long[] keysOf(RankedRows hits) {
    long[] all = new long[hits.keys().size()];
    Column elements = areElements ? hits.column(CollectionSchema.ELEMENT) : null;
    for (int hit = 0; hit < all.length; hit++) {
      Object key = hits.keys().keyAt(hit);
      all[hit] = key instanceof String text ? TermQuery.hash(text) : (Long) key;
      // An odd multiplier of this size spreads the elements of neighboring keys apart.
      all[hit] += elements == null ? 0 : 0x9E3779B97F4A7C15L * elements.integerAt(hit);
    }
    return all;
  }

  /// Adds the exact `k` best hits among further rows, and returns this check.
  RecallCheck add(RankedRows exact) {
    return add(exact, /* firstQuery= */ 0);
  }

  /// Like [#add(RankedRows)] for the hits of consecutive queries.
  RecallCheck add(RankedRows exact, int firstQuery) {
    int foundStart = Arrays.stream(counts, 0, firstQuery).sum();
    long[] exactKeys = keysOf(exact);
    int exactStart = 0;
    for (int q = firstQuery; q < firstQuery + exact.counts().length; q++) {
      int exactCount = exact.counts()[q - firstQuery];
      WorkScope.checkCancelled();
      Set<Long> found = new HashSet<>();
      for (int i = 0; i < counts[q]; i++) {
        found.add(keys[foundStart + i]);
      }
      int n = missed[q].length;
      float[] absent = Arrays.copyOf(missed[q], n + exactCount);
      for (int i = exactStart; i < exactStart + exactCount; i++) {
        if (!found.contains(exactKeys[i])) {
          absent[n++] = sign * exact.scores()[i];
        }
      }
      Arrays.sort(absent, 0, n);
      missed[q] = Arrays.copyOf(absent, Math.min(n, k));
      foundStart += counts[q];
      exactStart += exactCount;
    }
    return this;
  }

  /// The result of one query.
  ///
  /// @param recall from 0 to 1
  /// @param missesBest whether a missed row is better than the first hit
  record Outcome(float recall, boolean missesBest) {}

  /// Returns the outcomes of the queries that have something to find. The others, such as most
  /// searches for duplicates within a radius, would hide their misses.
  List<Outcome> outcomes() {
    List<Outcome> outcomes = new ArrayList<>(counts.length);
    for (int q = 0, start = 0; q < counts.length; start += counts[q++]) {
      if (counts[q] + missed[q].length > 0) {
        outcomes.add(new Outcome(recall(q, start), trueHits(q, start, /* depth= */ 1) == 0));
      }
    }
    return outcomes;
  }

  /// Returns the recall of each query, which is 1 if there is nothing to find.
  List<Float> recalls() {
    List<Float> recalls = new ArrayList<>(counts.length);
    for (int q = 0, start = 0; q < counts.length; start += counts[q++]) {
      recalls.add(counts[q] + missed[q].length == 0 ? 1 : recall(q, start));
    }
    return recalls;
  }

  private float recall(int q, int start) {
    if (!isGrouped) {
      return (float) trueHits(q, start, k) / Math.min(k, counts[q] + missed[q].length);
    }
    // The hits of groups are not the nearest rows, so a better hit does not replace a missed one.
    int lost = 0;
    int end = start + counts[q];
    int next = start;
    for (float distance : missed[q]) {
      float tolerance = TIE_TOLERANCE * Math.abs(distance);
      while (next < end && distances[next] < distance - tolerance) {
        next++;
      }
      lost += next < end && distances[next] <= distance + tolerance ? 0 : 1;
    }
    return 1 - (float) lost / Math.max(counts[q], missed[q].length);
  }

  /// Returns the number of a query's hits that fewer than `depth` rows precede.
  private int trueHits(int q, int start, int depth) {
    int betterMissed = 0;
    for (int rank = 0; rank < counts[q]; rank++) {
      float distance = distances[start + rank];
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
