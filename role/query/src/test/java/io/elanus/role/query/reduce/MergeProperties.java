package io.elanus.role.query.reduce;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.merge.HitSource;
import io.elanus.base.merge.RowPartitions;
import io.elanus.base.random.Rng;
import io.elanus.testkit.Seeds;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

/// Checks the k-way merges against a full sort on random inputs.
class MergeProperties {
  private record Hit(long key, float score, long ts) {}

  /// A source with fixed, sorted hits per query.
  private record Hits(List<List<Hit>> queries, boolean stringKeys) implements HitSource {
    @Override
    public int count(int query) {
      return queries.get(query).size();
    }

    @Override
    public float scoreAt(int query, int rank) {
      return queries.get(query).get(rank).score;
    }

    @Override
    public PrimaryKeys keysOf(int query) {
      return keys(queries.get(query).stream().map(Hit::key).toList(), stringKeys);
    }

    @Override
    public Object[] groupsOf(int query) {
      return queries.get(query).stream().map(hit -> (Object) groupOf(hit.key)).toArray();
    }

    @Override
    public long rowTsAt(int query, int rank) {
      return queries.get(query).get(rank).ts;
    }

    @Override
    public int rowAt(int query, int rank) {
      // Encodes the query and rank, so that a merged hit can be traced to its input.
      return 1000 * query + rank;
    }
  }

  private static PrimaryKeys keys(List<Long> keys, boolean stringKeys) {
    return stringKeys
        ? PrimaryKeys.of(keys.stream().map(MergeProperties::stringKey).toArray(String[]::new))
        : PrimaryKeys.of(keys.stream().mapToLong(Long::longValue).toArray());
  }

  /// Assigns keys to groups of very different sizes: half of them to group 0, a quarter to group 1,
  /// and so on.
  private static long groupOf(long key) {
    return Long.numberOfTrailingZeros(key + 1);
  }

  /// Returns a string key that sorts like the number.
  private static String stringKey(long key) {
    return String.format(Locale.ROOT, "%05d", key);
  }

  @Test
  void ordersHitsByScoreThenKeyWithoutDuplicates() {
    Seeds.forEach("hit-merge", 300, MergeProperties::mergeHits);
  }

  private static void mergeHits(Rng rng) {
    boolean stringKeys = rng.nextInt(2) == 0;
    boolean largerIsBetter = rng.nextInt(2) == 0;
    int nq = 1 + rng.nextInt(4);
    int k = 1 + rng.nextInt(rng.nextInt(3) == 0 ? 200 : 10);
    int scores = 1 + rng.nextInt(1000);
    Comparator<Hit> byScore =
        largerIsBetter
            ? Comparator.comparing(Hit::score, Comparator.reverseOrder())
            : Comparator.comparingDouble(Hit::score);
    List<Hits> sources = new ArrayList<>();
    int count = rng.nextInt(5);
    for (int s = 0; s < count; s++) {
      List<List<Hit>> queries = new ArrayList<>();
      for (int q = 0; q < nq; q++) {
        // Keys are distinct within a source, as in a segment's top-k result.
        Set<Long> used = new HashSet<>();
        List<Hit> hits = new ArrayList<>();
        int n = rng.nextInt(k + 1);
        for (int i = 0; i < n; i++) {
          long key = rng.nextInt(400);
          if (used.add(key)) {
            hits.add(new Hit(key, rng.nextInt(scores), rng.nextInt(1000)));
          }
        }
        hits.sort(byScore.thenComparingLong(Hit::key));
        queries.add(hits);
      }
      sources.add(new Hits(queries, stringKeys));
    }

    MergedHits merged =
        MergedHits.merge(
            sources, RowPartitions.NONE, nq, k, /* groupSize= */ 0, largerIsBetter, stringKeys);

    int offset = 0;
    for (int q = 0; q < nq; q++) {
      Map<Long, Hit> best = new LinkedHashMap<>();
      List<Hit> all = new ArrayList<>();
      for (Hits source : sources) {
        all.addAll(source.queries.get(q));
      }
      all.sort(byScore);
      all.forEach(hit -> best.putIfAbsent(hit.key, hit));
      List<Hit> expected = new ArrayList<>(best.values());
      expected.sort(byScore.thenComparingLong(Hit::key));
      int expectedCount = Math.min(k, expected.size());
      assertThat(merged.counts()[q]).isEqualTo(expectedCount);
      for (int i = 0; i < expectedCount; i++, offset++) {
        assertThat(merged.scores()[offset]).isEqualTo(expected.get(i).score);
        Object key = merged.keys().keyAt(offset);
        Hit found =
            sources
                .get(merged.sources()[offset])
                .queries
                .get(q)
                .get(merged.rows()[offset] - 1000 * q);
        assertThat(key).isEqualTo(stringKeys ? stringKey(found.key) : (Object) found.key);
        assertThat(merged.rowTs()[offset]).isEqualTo(found.ts);
        assertThat(found.key).isEqualTo(expected.get(i).key);
      }
    }
    assertThat(merged.size()).isEqualTo(offset);
  }

  @Test
  void keepsBestHitsOfTopGroups() {
    Seeds.forEach("group-merge", 300, MergeProperties::mergeGroups);
  }

  private static void mergeGroups(Rng rng) {
    int groups = 1 + rng.nextInt(8);
    int size = 1 + rng.nextInt(4);
    List<Hits> sources = new ArrayList<>();
    List<Hit> all = new ArrayList<>();
    for (int s = rng.nextInt(5); s > 0; s--) {
      List<Hit> hits = new ArrayList<>();
      for (int i = rng.nextInt(60); i > 0; i--) {
        // Scores are distinct within a source, so its order is unambiguous.
        hits.add(new Hit(all.size() + hits.size(), 1000 * rng.nextInt(1000) + hits.size(), s));
      }
      hits.sort(Comparator.comparingDouble(Hit::score));
      all.addAll(hits);
      sources.add(new Hits(List.of(hits), /* stringKeys= */ false));
    }
    all.sort(Comparator.comparingDouble(Hit::score));

    MergedHits merged =
        MergedHits.merge(
            sources,
            RowPartitions.NONE,
            /* nq= */ 1,
            groups,
            size,
            /* largerIsBetter= */ false,
            /* stringKeys= */ false);

    Map<Long, Integer> groupCounts = new LinkedHashMap<>();
    List<Float> expected = new ArrayList<>();
    for (Hit hit : all) {
      long group = groupOf(hit.key);
      int count = groupCounts.getOrDefault(group, 0);
      if (count < size && (count > 0 || groupCounts.size() < groups)) {
        groupCounts.put(group, count + 1);
        expected.add(hit.score);
      }
    }
    List<Float> scores = new ArrayList<>();
    for (float score : merged.scores()) {
      scores.add(score);
    }
    assertThat(scores).isEqualTo(expected);
  }

  @Test
  void ordersRowsByKeyAndKeepsNewest() {
    Seeds.forEach("row-merge", 300, MergeProperties::mergeRows);
  }

  private static void mergeRows(Rng rng) {
    boolean stringKeys = rng.nextInt(2) == 0;
    List<SortedRows> inputs = new ArrayList<>();
    TreeMap<Long, Long> newest = new TreeMap<>();
    int count = rng.nextInt(6);
    for (int s = 0; s < count; s++) {
      TreeMap<Long, Long> rows = new TreeMap<>();
      int n = rng.nextInt(40);
      for (int i = 0; i < n; i++) {
        rows.put((long) rng.nextInt(60), (long) rng.nextInt(1000));
      }
      rows.forEach((key, ts) -> newest.merge(key, ts, Math::max));
      int[] offsets = new int[rows.size()];
      for (int i = 0; i < offsets.length; i++) {
        // Encodes the source and index, so that a merged row can be traced to its input.
        offsets[i] = 100 * s + i;
      }
      inputs.add(
          new SortedRows(
              keys(new ArrayList<>(rows.keySet()), stringKeys),
              rows.values().stream().mapToLong(Long::longValue).toArray(),
              offsets));
    }
    long limit = rng.nextInt(3) == 0 ? -1 : rng.nextInt(70);

    MergedRows merged = MergedRows.merge(inputs, RowPartitions.NONE, limit, stringKeys);

    List<Long> expected =
        newest.keySet().stream().limit(limit < 0 ? Long.MAX_VALUE : limit).toList();
    assertThat(merged.keys()).isEqualTo(keys(expected, stringKeys));
    for (int i = 0; i < merged.size(); i++) {
      assertThat(merged.rowTs()[i]).isEqualTo(newest.get(expected.get(i)));
      SortedRows source = inputs.get(merged.sources()[i]);
      int index = merged.rows()[i] - 100 * merged.sources()[i];
      assertThat(source.keys().keyAt(index)).isEqualTo(merged.keys().keyAt(i));
      assertThat(source.rowTs()[index]).isEqualTo(merged.rowTs()[i]);
    }
  }
}
