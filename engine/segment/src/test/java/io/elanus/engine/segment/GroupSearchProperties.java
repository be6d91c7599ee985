package io.elanus.engine.segment;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.random.Rng;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.MetricType;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.expr.eval.GroupKey;
import io.elanus.engine.index.vector.BuildContext;
import io.elanus.engine.index.vector.BuildParams;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.index.vector.VectorIndexBuilder;
import io.elanus.engine.storage.object.MemoryObjectStore;
import io.elanus.testkit.Seeds;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.junit.jupiter.api.Test;

/// Grouped searches of a segment against looking at every row.
class GroupSearchProperties {
  private static final CollectionSchema SCHEMA = Samples.schema(false);
  private static final HybridTs TS = new HybridTs(7);

  private record Hit(int row, double distance) {}

  /// Rows whose groups are of very different sizes, the largest around the origin.
  private static List<Samples.Row> rows(Rng rng, int firstKey, int count, int groups) {
    List<Samples.Row> rows = new ArrayList<>();
    for (int i = 0; i < count; i++) {
      Samples.Row row = Samples.row(rng, i);
      int group = rng.nextInt(10) == 0 ? rng.nextInt(groups) : 0;
      float[] vector = row.vector();
      for (int d = 0; d < vector.length; d++) {
        vector[d] += group;
      }
      Long number = group == 1 ? null : (Long) (long) group;
      rows.add(new Samples.Row(firstKey + i, vector, number, "g" + group, row.real(), row.array()));
    }
    return rows;
  }

  /// What rows are grouped by.
  private enum By {
    NUMBER,
    TEXT,
    BOTH
  }

  private static Object groupOf(Samples.Row row, By by) {
    return switch (by) {
      case NUMBER -> row.number() == null ? GroupKey.NONE : row.number();
      case TEXT -> row.text();
      case BOTH ->
          (row.number() == null ? "" : row.number()) + ";" + row.text().length() + ":" + row.text();
    };
  }

  private static Map<Object, List<Hit>> model(
      List<Samples.Row> rows, float[] query, By by, Selection selection) {
    List<Hit> hits = new ArrayList<>();
    for (int row : selection.toRows()) {
      double sum = 0;
      for (int d = 0; d < query.length; d++) {
        double difference = (double) rows.get(row).vector()[d] - query[d];
        sum += difference * difference;
      }
      hits.add(new Hit(row, sum));
    }
    hits.sort(java.util.Comparator.comparingDouble(Hit::distance));
    Map<Object, List<Hit>> groups = new LinkedHashMap<>();
    for (Hit hit : hits) {
      groups.computeIfAbsent(groupOf(rows.get(hit.row), by), g -> new ArrayList<>()).add(hit);
    }
    return groups;
  }

  private static GroupKey key(By by) {
    FieldSchema text = Objects.requireNonNull(SCHEMA.field(Samples.TEXT));
    FieldSchema number = Objects.requireNonNull(SCHEMA.field(Samples.NUMBER));
    return new GroupKey(
        by == By.TEXT ? text : number,
        List.of(),
        null,
        false,
        by == By.BOTH ? List.of(text) : List.of());
  }

  private static TopK[] outs(int count) {
    TopK[] outs = new TopK[count];
    for (int i = 0; i < count; i++) {
      outs[i] = new TopK();
    }
    return outs;
  }

  private static void compare(Rng rng, List<Samples.Row> rows, Segment segment) {
    By by = By.values()[rng.nextInt(3)];
    int nq = 1 + rng.nextInt(3);
    int k = 1 + rng.nextInt(20);
    int size = 1 + rng.nextInt(4);
    float[] queries = new float[nq * Samples.DIM];
    for (int i = 0; i < queries.length; i++) {
      queries[i] = rng.nextInt(5000) / 1000f - 1;
    }
    SegmentFilter filter = rng.nextInt(2) == 0 ? null : SegmentFilter.compile("real > 2.5", SCHEMA);
    Selection selection = segment.select(TS, filter);
    SearchSpec spec =
        new SearchSpec(Samples.VECTOR, MetricType.L2, Samples.queries(queries), k, Map.of());
    TopK[] leaders = outs(nq);
    GroupSearch.leaders(key(by)).search(segment, spec, selection, 0, nq, leaders);
    List<Set<Object>> wanted = new ArrayList<>();
    List<Map<Object, List<Hit>>> models = new ArrayList<>();
    for (int q = 0; q < nq; q++) {
      float[] query = java.util.Arrays.copyOfRange(queries, q * Samples.DIM, (q + 1) * Samples.DIM);
      Map<Object, List<Hit>> model = model(rows, query, by, selection);
      models.add(model);
      double[] best =
          model.values().stream().limit(k).mapToDouble(hits -> hits.getFirst().distance).toArray();
      assertScores(leaders[q], best);
      Set<Object> groups = new HashSet<>(Set.of("nobody has this"));
      for (Object group : model.keySet()) {
        if (rng.nextInt(3) == 0) {
          groups.add(group);
        }
      }
      wanted.add(groups);
    }

    TopK[] members = outs(nq);
    GroupSearch.members(key(by), size, wanted).search(segment, spec, selection, 0, nq, members);

    for (int q = 0; q < nq; q++) {
      Set<Object> groups = wanted.get(q);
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
      assertThat((double) found.scoreAt(i))
          .isCloseTo(expected[i], org.assertj.core.data.Offset.offset(1e-3));
    }
  }

  private static SealedSegment seal(List<Samples.Row> rows) {
    MemoryObjectStore store = new MemoryObjectStore();
    SegmentWriter writer = new SegmentWriter(store, "segments/1", SCHEMA);
    writer.add(Samples.batch(rows, false), TS);
    assertThat(writer.finish().rows()).isEqualTo(rows.size());
    return SealedSegment.open(store, "segments/1");
  }

  @Test
  void findsWhatLookingAtEveryRowFinds() {
    Seeds.forEach(
        "group-search",
        30,
        rng -> {
          GrowingSegment growing = new GrowingSegment(SCHEMA);
          List<Samples.Row> rows = new ArrayList<>();
          for (int step = 0; step < 3; step++) {
            List<Samples.Row> batch =
                rows(rng, rows.size(), 1 + rng.nextInt(2000), 2 + rng.nextInt(40));
            growing.append(Samples.batch(batch, false), TS);
            rows.addAll(batch);
            compare(rng, rows, growing);
          }
          SealedSegment sealed = seal(rows);
          compare(rng, rows, sealed);
          compare(rng, rows, sealed);
          sealed.release();
          growing.release();
        });
  }

  /// 99 % of the rows are one group and nearer than all others, in front of a graph index.
  @Test
  void oneLargeGroupHidesNoOther() {
    Rng rng = new Rng(5);
    List<Samples.Row> rows = new ArrayList<>();
    for (int i = 0; i < 40_000; i++) {
      Samples.Row row = Samples.row(rng, i);
      long group = i % 100 == 0 ? 1 + i / 100 % 50 : 0;
      float[] vector = row.vector();
      for (int d = 0; d < vector.length; d++) {
        vector[d] += group == 0 ? 0 : 5 + group;
      }
      rows.add(new Samples.Row(i, vector, group, "", 0, null));
    }
    SealedSegment sealed = seal(rows);
    sealed.attachIndex(
        Samples.VECTOR,
        vectors ->
            VectorIndexBuilder.build(
                BuildParams.hnsw(8, 60), MetricType.L2, vectors, BuildContext.onCaller(1)));
    SearchSpec spec =
        new SearchSpec(
                Samples.VECTOR,
                MetricType.L2,
                Samples.queries(new float[Samples.DIM]),
                50,
                Map.of("ef", "30"))
            .ofGroups();
    TopK[] outs = outs(1);

    GroupSearch.leaders(key(By.NUMBER)).search(sealed, spec, sealed.select(TS, null), 0, 1, outs);

    Map<Object, Double> best = new HashMap<>();
    model(rows, new float[Samples.DIM], By.NUMBER, Selection.all(rows.size()))
        .forEach((group, hits) -> best.put(group, hits.getFirst().distance));
    assertThat(outs[0].size()).isEqualTo(50);
    int exact = 0;
    for (int i = 0; i < 50; i++) {
      Object group = groupOf(rows.get(outs[0].rowAt(i)), By.NUMBER);
      double wanted = Objects.requireNonNull(best.get(group));
      exact += Math.abs(outs[0].scoreAt(i) - wanted) < 1e-3 * (1 + wanted) ? 1 : 0;
    }
    assertThat(exact).isGreaterThanOrEqualTo(48);
    sealed.release();
  }
}
