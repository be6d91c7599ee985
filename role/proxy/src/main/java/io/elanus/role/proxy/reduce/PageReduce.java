package io.elanus.role.proxy.reduce;

import io.elanus.base.column.Column;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.expr.eval.GroupKey;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.IntFunction;
import java.util.function.IntPredicate;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/// Cuts a page from approximate searches, so that it repeats no hit of the pages before it.
///
/// A deeper search finds rows that a shallower one has missed, and these would push the last hits
/// of a page into the next one. All pages are therefore slices of one ranking, which is built in
/// *tiers*. The first tier is the search of the first page, which has no offset to reveal that
/// others follow. Each further tier is a deeper search that extends the ranking with the hits that
/// it lacks. A page repeats all tiers up to its own.
public final class PageReduce {
  /// From this many hits on, a tier only doubles the ranking, to bound the surplus of its search.
  private static final int LARGE_TIER = 1024;

  /// Estimated heap for the boxed identity of a hit and its entry in a set.
  private static final long HIT_BYTES = 120;

  private PageReduce() {}

  /// A search for `depth` hits, which extends the ranking to a length of `end`.
  public record Tier(int end, int depth) {}

  /// Returns the tiers for a page. Those of an earlier page with the same `limit` are a prefix.
  public static List<Tier> tiers(int offset, int limit) {
    List<Tier> tiers = new ArrayList<>(List.of(new Tier(limit, limit)));
    for (int end = limit; end < offset + limit; ) {
      end *= end < LARGE_TIER ? 4 : 2;
      // The spare hits make up for those that the earlier tiers have missed.
      tiers.add(new Tier(end, end + end / 4));
    }
    return tiers;
  }

  /// Returns up to `limit` hits per query after skipping `offset`.
  ///
  /// @param results the merged hits of each of the [#tiers], or the best hit of each group
  /// @param key identifies the groups, or null if the search has none
  /// @param isBoosted whether the hits that an earlier tier has missed come first. Boosts apply
  ///   only to the hits that a search has found, so the missed ones are those that they favor most.
  public static RankedRows cut(
      List<RankedRows> results, @Nullable GroupKey key, int offset, int limit, boolean isBoosted) {
    List<Tier> tiers = tiers(offset, limit);
    List<IntFunction<Object>> identities =
        results.stream().map(hits -> identities(hits, key)).toList();
    int[] counts = new int[results.getFirst().counts().length];
    int[] starts = new int[results.size()];
    RowReferences page = new RowReferences(counts.length);
    for (int query = 0; query < counts.length; query++) {
      WorkScope.checkCancelled();
      long bytes = HIT_BYTES * results.getLast().counts()[query];
      WorkScope.reserve(bytes);
      Set<Object> ranked = new HashSet<>();
      for (int tier = 0; tier < results.size(); tier++) {
        RankedRows hits = results.get(tier);
        IntFunction<Object> identity = identities.get(tier);
        int from = starts[tier];
        starts[tier] += hits.counts()[query];
        IntPredicate isRanked = row -> ranked.contains(identity.apply(row));
        int[] rows =
            isBoosted
                ? IntStream.range(from, starts[tier]).filter(isRanked.negate()).toArray()
                : extension(hits.scores(), from, starts[tier], isRanked);
        int count =
            Math.min(rows.length, Math.min(tiers.get(tier).end, offset + limit) - ranked.size());
        int skipped = Math.clamp(offset - ranked.size(), 0, count);
        Arrays.sort(rows, skipped, count); // Missed hits take their place within the page.
        for (int i = 0; i < count; i++) {
          if (ranked.add(identity.apply(rows[i])) && i >= skipped) {
            page.add(tier, rows[i]);
            counts[query]++;
          }
        }
      }
      WorkScope.release(bytes);
    }
    float[] scores = page.scores(results.stream().map(RankedRows::scores).toList());
    return RankedRows.gather(results, page, counts, scores);
  }

  /// Returns the rows in `[from, to)` that can continue the ranking, in that order. Those that an
  /// earlier tier has missed would put the pages out of order, so they only fill up at the end.
  private static int[] extension(float[] scores, int from, int to, IntPredicate isRanked) {
    int last = IntStream.range(from, to).filter(isRanked).max().orElse(from);
    // Only scores of one search are compared, because another one may round them differently.
    int boundary = last;
    while (boundary > from && scores[boundary - 1] == scores[last]) {
      boundary--;
    }
    return IntStream.concat(IntStream.range(boundary, to), IntStream.range(from, boundary))
        .filter(isRanked.negate())
        .toArray();
  }

  private static IntFunction<Object> identities(RankedRows hits, @Nullable GroupKey key) {
    if (key != null && hits.scores().length > 0) {
      Column groups = key.valuesOf(hits::column);
      return row -> GroupKey.valueAt(groups, row);
    }
    boolean areElements =
        hits.source().fields().stream()
            .anyMatch(batch -> batch.column(CollectionSchema.ELEMENT.id()) != null);
    Column elements = areElements ? hits.column(CollectionSchema.ELEMENT) : null;
    return row -> hits.identityAt(row, elements);
  }
}
