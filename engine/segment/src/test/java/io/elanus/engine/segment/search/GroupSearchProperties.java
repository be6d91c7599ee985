package io.elanus.engine.segment.search;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.random.Rng;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.MetricType;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.expr.eval.GroupKey;
import io.elanus.engine.index.VectorIndexBuilder;
import io.elanus.engine.index.vector.BuildContext;
import io.elanus.engine.index.vector.BuildParams;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.segment.SearchSpec;
import io.elanus.engine.segment.Segment;
import io.elanus.engine.segment.SegmentFilter;
import io.elanus.engine.segment.SegmentFixtures;
import io.elanus.engine.segment.Selection;
import io.elanus.engine.segment.format.SegmentWriter;
import io.elanus.engine.segment.growing.GrowingSegment;
import io.elanus.engine.segment.sealed.LazyIndex;
import io.elanus.engine.segment.sealed.SealedSegment;
import io.elanus.engine.storage.object.MemoryObjectStore;
import io.elanus.testkit.Seeds;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.assertj.core.data.Offset;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/// Compares grouping search with ranking and grouping every row.
class GroupSearchProperties {
  private static final CollectionSchema SCHEMA = SegmentFixtures.schema(/* stringKeys= */ false);
  private static final HybridTs TS = new HybridTs(7);

  private record Hit(int row, double distance) {}

  /// Returns rows with skewed group sizes; the largest group is centered on the origin.
  private static List<SegmentFixtures.Row> rows(Rng rng, int firstKey, int count, int groups) {
    List<SegmentFixtures.Row> rows = new ArrayList<>();
    for (int i = 0; i < count; i++) {
      SegmentFixtures.Row row = SegmentFixtures.row(rng, i);
      int group = rng.nextInt(10) == 0 ? rng.nextInt(groups) : 0;
      float[] vector = row.vector();
      for (int d = 0; d < vector.length; d++) {
        vector[d] += group;
      }
      Long number = group == 1 ? null : (Long) (long) group;
      rows.add(
          new SegmentFixtures.Row(
              firstKey + i, vector, number, "g" + group, row.real(), row.array()));
    }
    return rows;
  }

  /// The fields to group by.
  private enum GroupBy {
    NUMBER,
    TEXT,
    BOTH
  }

  /// Returns a row's group as [GroupKey] encodes it. Several fields are joined with `;`, and
  /// strings are prefixed with their length.
  private static Object groupOf(SegmentFixtures.Row row, GroupBy by) {
    return switch (by) {
      case NUMBER -> row.number() == null ? GroupKey.NONE : row.number();
      case TEXT -> row.text();
      case BOTH ->
          (row.number() == null ? "" : row.number()) + ";" + row.text().length() + ":" + row.text();
    };
  }

  /// Returns all selected rows by group, with both groups and hits ordered nearest first.
  private static Map<Object, List<Hit>> model(
      List<SegmentFixtures.Row> rows, float[] query, GroupBy by, Selection selection) {
    List<Hit> hits = new ArrayList<>();
    for (int row : selection.toRows()) {
      double sum = 0;
      for (int d = 0; d < query.length; d++) {
        double difference = (double) rows.get(row).vector()[d] - query[d];
        sum += difference * difference;
      }
      hits.add(new Hit(row, sum));
    }
    hits.sort(Comparator.comparingDouble(Hit::distance));
    Map<Object, List<Hit>> groups = new LinkedHashMap<>();
    for (Hit hit : hits) {
      groups.computeIfAbsent(groupOf(rows.get(hit.row), by), g -> new ArrayList<>()).add(hit);
    }
    return groups;
  }

  private static GroupKey key(GroupBy by) {
    FieldSchema text = Objects.requireNonNull(SCHEMA.field(SegmentFixtures.TEXT));
    FieldSchema number = Objects.requireNonNull(SCHEMA.field(SegmentFixtures.NUMBER));
    return new GroupKey(
        by == GroupBy.TEXT ? text : number,
        List.of(),
        /* jsonType= */ null,
        /* strict= */ false,
        by == GroupBy.BOTH ? List.of(text) : List.of());
  }

  private static TopK[] outs(int count) {
    TopK[] outs = new TopK[count];
    for (int i = 0; i < count; i++) {
      outs[i] = new TopK();
    }
    return outs;
  }

  private static void compare(Rng rng, List<SegmentFixtures.Row> rows, Segment segment) {
    GroupBy by = GroupBy.values()[rng.nextInt(3)];
    int nq = 1 + rng.nextInt(3);
    int k = 1 + rng.nextInt(20);
    int size = 1 + rng.nextInt(4);
    float[] queries = new float[nq * SegmentFixtures.DIM];
    for (int i = 0; i < queries.length; i++) {
      queries[i] = rng.nextInt(5000) / 1000f - 1;
    }
    SegmentFilter filter = rng.nextInt(2) == 0 ? null : SegmentFilter.compile("real > 2.5", SCHEMA);
    Selection selection = segment.select(TS, filter);
    SearchSpec spec =
        new SearchSpec(
            SegmentFixtures.VECTOR, MetricType.L2, SegmentFixtures.queries(queries), k, Map.of());
    TopK[] topGroups = outs(nq);
    GroupSearch.topGroups(key(by)).search(segment, spec, selection, 0, nq, topGroups);
    List<Set<Object>> targetGroups = new ArrayList<>();
    List<Map<Object, List<Hit>>> models = new ArrayList<>();
    for (int q = 0; q < nq; q++) {
      float[] query =
          Arrays.copyOfRange(queries, q * SegmentFixtures.DIM, (q + 1) * SegmentFixtures.DIM);
      Map<Object, List<Hit>> model = model(rows, query, by, selection);
      models.add(model);
      double[] best =
          model.values().stream().limit(k).mapToDouble(hits -> hits.getFirst().distance).toArray();
      assertScores(topGroups[q], best);
      Set<Object> groups = new HashSet<>(Set.of("absent group"));
      for (Object group : model.keySet()) {
        if (rng.nextInt(3) == 0) {
          groups.add(group);
        }
      }
      targetGroups.add(groups);
    }

    TopK[] members = outs(nq);
    GroupSearch.topHitsPerGroup(key(by), size, targetGroups)
        .search(segment, spec, selection, 0, nq, members);

    for (int q = 0; q < nq; q++) {
      Set<Object> groups = targetGroups.get(q);
      double[] expected =
          models.get(q).entrySet().stream()
              .filter(entry -> groups.contains(entry.getKey()))
              .flatMap(entry -> entry.getValue().stream().limit(size))
              .mapToDouble(Hit::distance)
              .sorted()
              .toArray();
      assertScores(members[q], expected);
    }
  }

  private static void assertScores(TopK found, double[] expected) {
    assertThat(found.size()).isEqualTo(expected.length);
    for (int i = 0; i < expected.length; i++) {
      assertThat((double) found.scoreAt(i)).isCloseTo(expected[i], Offset.offset(1e-3));
    }
  }

  private static SealedSegment seal(List<SegmentFixtures.Row> rows) {
    MemoryObjectStore store = new MemoryObjectStore();
    SegmentWriter writer = new SegmentWriter(store, "segments/1", SCHEMA);
    writer.add(SegmentFixtures.batch(rows, /* stringKeys= */ false), TS);
    assertThat(writer.finish().rows()).isEqualTo(rows.size());
    return SealedSegment.open(store, "segments/1");
  }

  @Test
  void matchesBruteForce() {
    Seeds.forEach(
        "group-search",
        30,
        rng -> {
          GrowingSegment growing = new GrowingSegment(SCHEMA);
          List<SegmentFixtures.Row> rows = new ArrayList<>();
          for (int step = 0; step < 3; step++) {
            List<SegmentFixtures.Row> batch =
                rows(rng, rows.size(), 1 + rng.nextInt(2000), 2 + rng.nextInt(40));
            growing.append(SegmentFixtures.batch(batch, /* stringKeys= */ false), TS);
            rows.addAll(batch);
            compare(rng, rows, growing);
          }
          // Compared twice, because the second search may reuse cached group ordinals.
          SealedSegment sealed = seal(rows);
          compare(rng, rows, sealed);
          compare(rng, rows, sealed);
          sealed.release();
          growing.release();
        });
  }

  /// Uses an HNSW index in which 99% of the rows form one group that is nearer than all others.
  @Test
  @Tag("full")
  void dominantGroupDoesNotHideOthers() {
    Rng rng = new Rng(5);
    List<SegmentFixtures.Row> rows = new ArrayList<>();
    for (int i = 0; i < 40_000; i++) {
      SegmentFixtures.Row row = SegmentFixtures.row(rng, i);
      long group = i % 100 == 0 ? 1 + i / 100 % 50 : 0;
      float[] vector = row.vector();
      for (int d = 0; d < vector.length; d++) {
        vector[d] += group == 0 ? 0 : 5 + group;
      }
      rows.add(new SegmentFixtures.Row(i, vector, group, "", 0, null));
    }
    SealedSegment sealed = seal(rows);
    sealed.attachIndex(
        SegmentFixtures.VECTOR,
        LazyIndex.of(
            sealed.openIndex(
                SegmentFixtures.VECTOR,
                vectors ->
                    VectorIndexBuilder.build(
                        BuildParams.hnsw(/* m= */ 8, /* efConstruction= */ 60),
                        MetricType.L2,
                        vectors,
                        BuildContext.singleThreaded(/* seed= */ 1))),
            _ -> {}));
    SearchSpec spec =
        new SearchSpec(
            SegmentFixtures.VECTOR,
            MetricType.L2,
            SegmentFixtures.queries(new float[SegmentFixtures.DIM]),
            /* k= */ 50,
            Map.of("ef", "30"));
    TopK[] outs = outs(1);

    GroupSearch.topGroups(key(GroupBy.NUMBER))
        .search(sealed, spec, sealed.select(TS, null), 0, 1, outs);

    Map<Object, Double> best = new HashMap<>();
    model(rows, new float[SegmentFixtures.DIM], GroupBy.NUMBER, Selection.all(rows.size()))
        .forEach((group, hits) -> best.put(group, hits.getFirst().distance));
    assertThat(outs[0].size()).isEqualTo(50);
    int exact = 0;
    for (int i = 0; i < 50; i++) {
      Object group = groupOf(rows.get(outs[0].rowAt(i)), GroupBy.NUMBER);
      double expected = Objects.requireNonNull(best.get(group));
      exact += Math.abs(outs[0].scoreAt(i) - expected) < 1e-3 * (1 + expected) ? 1 : 0;
    }
    assertThat(exact).isGreaterThanOrEqualTo(48);
    sealed.release();
  }
}
