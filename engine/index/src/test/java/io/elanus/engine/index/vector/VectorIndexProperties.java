package io.elanus.engine.index.vector;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.MetricType;
import io.elanus.engine.index.VectorIndexBuilder;
import io.elanus.engine.index.vector.flat.FlatIndex;
import io.elanus.testkit.Scale;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/// Compares FLAT, HNSW, IVF_FLAT and AUTOINDEX with brute-force search.
///
/// Each data set is split into the indexed rows (`base`) and a few trailing rows that serve as
/// queries.
@Tag("compute")
class VectorIndexProperties {
  private static final List<MetricType> METRICS =
      List.of(MetricType.L2, MetricType.IP, MetricType.COSINE);

  private static final List<BuildParams> INDEX_PARAMS =
      List.of(
          BuildParams.flat(),
          BuildParams.hnsw(/* m= */ 8, /* efConstruction= */ 80),
          BuildParams.ivfFlat(/* nlist= */ 16),
          BuildParams.auto());

  private static VectorIndex build(
      BuildParams buildParams, MetricType metric, TestVectors vectors) {
    return VectorIndexBuilder.build(
        buildParams, metric, vectors.column(), BuildContext.singleThreaded(/* seed= */ 7));
  }

  private static SearchParams highRecallParams() {
    return new SearchParams(/* ef= */ 200, /* nprobe= */ 12, Float.NaN, Float.NaN);
  }

  @Test
  void flatIsExactForEveryMetricDimensionAndFilter() {
    for (MetricType metric : METRICS) {
      for (int dim : new int[] {2, 3, 8, 33, 100}) {
        TestVectors all = TestVectors.clustered(dim, /* count= */ 1100, dim, /* clusters= */ 9);
        TestVectors base = all.slice(0, 1050);
        FlatIndex index = FlatIndex.of(base.column(), metric);
        for (double selectivity : new double[] {0, 0.01, 0.5, 1}) {
          RowSet filter = TestVectors.randomSet(dim, 1050, selectivity);
          double recall =
              TestVectors.recall(
                  index, base, all.slice(1050, 1080), /* k= */ 10, SearchParams.DEFAULT, filter);
          assertThat(recall)
              .as("%s dim %d fraction %s", metric, dim, selectivity)
              .isGreaterThan(0.996);
        }
      }
    }
  }

  @Test
  @Tag("full")
  void hnswAndIvfReachHighRecall() {
    for (MetricType metric : METRICS) {
      TestVectors all =
          TestVectors.clustered(
              /* seed= */ 3, /* count= */ 6060, /* dim= */ 24, /* clusters= */ 40);
      TestVectors base = all.slice(0, 6000);
      TestVectors queries = all.slice(6000, 6060);
      for (BuildParams buildParams : INDEX_PARAMS) {
        VectorIndex index = build(buildParams, metric, base);
        double recall =
            TestVectors.recall(index, base, queries, /* k= */ 10, highRecallParams(), null);
        assertThat(recall).as("%s %s", buildParams.type(), metric).isGreaterThan(0.95);
      }
    }
  }

  @Test
  void returnsExactScoresInRankOrder() {
    TestVectors all =
        TestVectors.clustered(/* seed= */ 5, /* count= */ 3010, /* dim= */ 20, /* clusters= */ 10);
    TestVectors base = all.slice(0, Scale.small(600, 3000));
    for (MetricType metric : METRICS) {
      for (BuildParams buildParams : INDEX_PARAMS) {
        VectorIndex index = build(buildParams, metric, base);
        TopK out = new TopK();
        for (float[] query : all.slice(3000, 3010).rows) {
          index.search(TestVectors.column(query), 0, /* k= */ 20, highRecallParams(), null, out);
          assertThat(out.size()).isEqualTo(20);
          for (int i = 0; i < out.size(); i++) {
            double score = TestVectors.score(metric, query, base.rows[out.rowAt(i)]);
            assertThat((double) out.scoreAt(i)).isCloseTo(score, within(1e-3));
            if (i > 0) {
              boolean ordered =
                  metric.isLargerBetter()
                      ? out.scoreAt(i) <= out.scoreAt(i - 1)
                      : out.scoreAt(i) >= out.scoreAt(i - 1);
              assertThat(ordered).isTrue();
            }
          }
        }
      }
    }
  }

  @Test
  void returnsFullResultWithinFilter() {
    int rows = Scale.small(2500, 20_000);
    TestVectors all =
        TestVectors.clustered(
            /* seed= */ 9, /* count= */ 20_020, /* dim= */ 16, /* clusters= */ 50);
    TestVectors base = all.slice(0, rows);
    for (BuildParams buildParams : INDEX_PARAMS) {
      VectorIndex index = build(buildParams, MetricType.L2, base);
      for (double selectivity : new double[] {0, 0.0002, 0.01, 0.2, 0.4, 0.55, 0.7, 0.95}) {
        RowSet filter = TestVectors.randomSet(/* seed= */ 4, rows, selectivity);
        TopK out = new TopK();
        for (float[] query : all.slice(20_000, 20_020).rows) {
          index.search(
              TestVectors.column(query),
              0,
              /* k= */ 10,
              SearchParams.DEFAULT.withEf(16),
              filter,
              out);
          assertThat(TestVectors.rowsOf(out)).allMatch(filter::contains).doesNotHaveDuplicates();
          assertThat(out.size())
              .as("%s fraction %s", buildParams.type(), selectivity)
              .isEqualTo(Math.min(10, filter.cardinality()));
        }
      }
    }
  }

  @Test
  @Tag("full")
  void filteredHnswReachesHighRecall() {
    TestVectors all =
        TestVectors.clustered(
            /* seed= */ 9, /* count= */ 40_030, /* dim= */ 32, /* clusters= */ 300);
    TestVectors base = all.slice(0, 40_000);
    Map<String, RowSet> filters = new TreeMap<>();
    for (double selectivity : new double[] {0.01, 0.28, 0.5, 0.9}) {
      filters.put(
          "fraction " + selectivity, TestVectors.randomSet(/* seed= */ 4, 40_000, selectivity));
    }
    filters.put("one side", setOf(base, row -> row[0] > 0.2));
    filters.put("islands", setOf(base, row -> (Math.round(row[0]) + Math.round(row[1])) % 2 == 0));
    for (BuildParams buildParams :
        List.of(BuildParams.hnsw(/* m= */ 12, /* efConstruction= */ 100), BuildParams.auto())) {
      VectorIndex index = build(buildParams, MetricType.L2, base);
      filters.forEach((name, filter) -> {
        double recall =
            TestVectors.recall(
                index,
                base,
                all.slice(40_000, 40_030),
                /* k= */ 10,
                SearchParams.DEFAULT.withEf(64),
                filter);
        assertThat(recall).as("%s, %s", buildParams.type(), name).isGreaterThan(0.95);
      });
    }
  }

  private static RowSet setOf(TestVectors vectors, Predicate<float[]> passes) {
    long[] words = new long[(vectors.rows.length + 63) / 64];
    for (int row = 0; row < vectors.rows.length; row++) {
      words[row >> 6] |= passes.test(vectors.rows[row]) ? 1L << row : 0;
    }
    return RowSet.of(words, vectors.rows.length);
  }

  @Test
  void returnsAllRowsWhenKExceedsRowCount() {
    TestVectors base =
        TestVectors.clustered(/* seed= */ 2, /* count= */ 300, /* dim= */ 5, /* clusters= */ 4);
    for (MetricType metric : METRICS) {
      for (BuildParams buildParams : INDEX_PARAMS) {
        VectorIndex index = build(buildParams, metric, base);
        TopK out = new TopK();
        index.search(
            TestVectors.column(base.rows[0]), 0, /* k= */ 16_384, SearchParams.DEFAULT, null, out);
        assertThat(TestVectors.rowsOf(out)).hasSize(300).doesNotHaveDuplicates();
      }
    }
  }

  @Test
  void emptyColumnReturnsNoHits() {
    TestVectors none =
        TestVectors.clustered(/* seed= */ 2, /* count= */ 10, /* dim= */ 5, /* clusters= */ 4)
            .slice(0, 0);
    Column column = new ColumnBuilder(DataType.FLOAT_VECTOR, 5, 1).build();
    assertThat(none.rows).isEmpty();
    for (BuildParams buildParams : INDEX_PARAMS) {
      VectorIndex index =
          VectorIndexBuilder.build(
              buildParams, MetricType.COSINE, column, BuildContext.singleThreaded(/* seed= */ 1));
      TopK out = new TopK();
      index.search(
          TestVectors.column(new float[5]), 0, /* k= */ 10, SearchParams.DEFAULT, null, out);
      assertThat(out.size()).isZero();
    }
  }

  @Test
  void duplicatesComeInRowOrder() {
    float[][] rows = new float[2000][];
    for (int i = 0; i < rows.length; i++) {
      rows[i] = new float[] {i % 500, 1};
    }
    TestVectors base = TestVectors.of(rows);
    for (BuildParams buildParams : INDEX_PARAMS) {
      VectorIndex index = build(buildParams, MetricType.L2, base);
      TopK out = new TopK();
      index.search(
          TestVectors.column(new float[] {250, 1}), 0, /* k= */ 4, highRecallParams(), null, out);
      assertThat(TestVectors.rowsOf(out))
          .as("%s", buildParams.type())
          .containsExactly(250, 750, 1250, 1750);
    }
  }

  @Test
  void zeroVectorsScoreZeroUnderCosine() {
    TestVectors base = TestVectors.of(new float[] {0, 0}, new float[] {1, 0}, new float[] {-1, 0});
    for (BuildParams buildParams : INDEX_PARAMS) {
      VectorIndex index = build(buildParams, MetricType.COSINE, base);
      TopK out = new TopK();

      index.search(
          TestVectors.column(new float[] {2, 0}), 0, /* k= */ 3, SearchParams.DEFAULT, null, out);
      assertThat(TestVectors.rowsOf(out)).containsExactly(1, 0, 2);
      assertThat(List.of(out.scoreAt(0), out.scoreAt(1), out.scoreAt(2)))
          .containsExactly(1f, 0f, -1f);

      index.search(
          TestVectors.column(new float[] {0, 0}), 0, /* k= */ 3, SearchParams.DEFAULT, null, out);
      assertThat(TestVectors.rowsOf(out)).containsExactly(0, 1, 2);
      assertThat(out.scoreAt(2)).isZero();
    }
  }

  @Test
  @Tag("full")
  void rangeSearchReturnsTheBestRowsWithinTheBounds() {
    TestVectors all =
        TestVectors.clustered(
            /* seed= */ 8, /* count= */ 12_020, /* dim= */ 12, /* clusters= */ 30);
    TestVectors base = all.slice(0, 12_000);
    TestVectors queries = all.slice(12_000, 12_020);
    for (MetricType metric : METRICS) {
      // The radius and the range filter.
      float[] bounds =
          switch (metric) {
            case L2 -> new float[] {6, 3};
            case IP -> new float[] {5, 9};
            default -> new float[] {0.6f, 0.85f};
          };
      SearchParams params = highRecallParams().withRange(bounds[0], bounds[1]);
      for (BuildParams buildParams : INDEX_PARAMS) {
        VectorIndex index = build(buildParams, metric, base);
        double recall = TestVectors.recall(index, base, queries, /* k= */ 50, params, null);
        assertThat(recall).as("%s %s", buildParams.type(), metric).isGreaterThan(0.93);
        TopK out = new TopK();
        for (float[] query : queries.rows) {
          index.search(
              TestVectors.column(query),
              0,
              /* k= */ 50,
              params,
              TestVectors.randomSet(/* seed= */ 1, 12_000, /* fraction= */ 0.9),
              out);
          for (int i = 0; i < out.size(); i++) {
            assertThat(params.inRange(out.scoreAt(i), metric)).isTrue();
          }
        }
      }
    }
  }

  /// Uses 32 clusters of 100 rows at x = 0, 10, 20 and so on. The inner bound 95², or the filter,
  /// excludes the first ten, which is more than `nprobe`.
  @Test
  void ivfRangeSearchProbesPastNearerOrFilteredLists() {
    float[][] vectors = new float[3200][];
    for (int i = 0; i < vectors.length; i++) {
      vectors[i] = new float[] {i / 100 * 10 + i % 100 * 0.01f, 0};
    }
    VectorIndex index =
        build(BuildParams.ivfFlat(/* nlist= */ 32), MetricType.L2, TestVectors.of(vectors));
    Column query = TestVectors.column(new float[] {0, 0});
    SearchParams params = new SearchParams(/* ef= */ 0, /* nprobe= */ 8, Float.NaN, Float.NaN);
    TopK out = new TopK();

    index.search(query, 0, /* k= */ 10, params.withRange(Float.MAX_VALUE, 95 * 95), null, out);
    assertThat(TestVectors.rowsOf(out)).hasSize(10).startsWith(1000, 1001);

    BitSet far = new BitSet();
    far.set(1000, 3200);
    RowSet filter = RowSet.of(far.toLongArray(), 3200);
    index.search(query, 0, /* k= */ 10, params.withRange(Float.MAX_VALUE, 0), filter, out);
    assertThat(TestVectors.rowsOf(out)).hasSize(10).startsWith(1000, 1001);
  }

  @Test
  void batchSearchMatchesSingleSearches() {
    int rows = Scale.small(600, 5000);
    TestVectors all =
        TestVectors.clustered(/* seed= */ 8, /* count= */ 5100, /* dim= */ 100, /* clusters= */ 30);
    TestVectors base = all.slice(0, rows);
    RowSet filter = TestVectors.randomSet(/* seed= */ 6, rows, /* fraction= */ 0.3);
    Column queries = all.slice(5000, 5100).column();
    for (BuildParams buildParams : INDEX_PARAMS) {
      VectorIndex index = build(buildParams, MetricType.COSINE, base);
      TopK[] outs = new TopK[100];
      for (int i = 0; i < outs.length; i++) {
        outs[i] = new TopK();
      }
      TopK single = new TopK();
      for (SearchParams params :
          List.of(
              highRecallParams(),
              new SearchParams(/* ef= */ 0, /* nprobe= */ 2, Float.NaN, Float.NaN))) {
        for (RowSet accepted : new RowSet[] {null, filter}) {
          index.searchAll(queries, 0, 100, 10, params, accepted, outs);
          for (int i = 0; i < outs.length; i++) {
            index.search(queries, i, /* k= */ 10, params, accepted, single);
            assertThat(TestVectors.rowsOf(outs[i])).isEqualTo(TestVectors.rowsOf(single));
          }
        }
      }
    }
  }

  @Test
  @Tag("full")
  void parallelBuildReachesHighRecall() throws Exception {
    TestVectors all =
        TestVectors.clustered(/* seed= */ 3, /* count= */ 8060, /* dim= */ 24, /* clusters= */ 40);
    TestVectors base = all.slice(0, 8000);
    try (ExecutorService pool = Executors.newFixedThreadPool(4)) {
      for (BuildParams buildParams : INDEX_PARAMS) {
        VectorIndex index =
            VectorIndexBuilder.build(
                buildParams,
                MetricType.L2,
                base.column(),
                new BuildContext(/* seed= */ 7, pool, /* parallelism= */ 4));
        double recall =
            TestVectors.recall(
                index, base, all.slice(8000, 8060), /* k= */ 10, highRecallParams(), null);
        assertThat(recall).as("%s", buildParams.type()).isGreaterThan(0.95);
      }
    }
  }

  @Test
  void concurrentSearchesMatchSerialSearches() throws Exception {
    TestVectors all =
        TestVectors.clustered(/* seed= */ 3, /* count= */ 8100, /* dim= */ 24, /* clusters= */ 40);
    TestVectors base = all.slice(0, Scale.small(1000, 8000));
    for (BuildParams buildParams : INDEX_PARAMS) {
      VectorIndex index = build(buildParams, MetricType.IP, base);
      List<List<Integer>> serial = new ArrayList<>();
      TopK out = new TopK();
      for (float[] query : all.slice(8000, 8100).rows) {
        index.search(TestVectors.column(query), 0, /* k= */ 10, highRecallParams(), null, out);
        serial.add(TestVectors.rowsOf(out));
      }
      try (ExecutorService pool = Executors.newFixedThreadPool(8)) {
        List<Future<List<List<Integer>>>> results = new ArrayList<>();
        for (int t = 0; t < 8; t++) {
          results.add(
              pool.submit(() -> {
                TopK topK = new TopK();
                List<List<Integer>> found = new ArrayList<>();
                for (float[] query : all.slice(8000, 8100).rows) {
                  index.search(
                      TestVectors.column(query), 0, /* k= */ 10, highRecallParams(), null, topK);
                  found.add(TestVectors.rowsOf(topK));
                }
                return found;
              }));
        }
        for (Future<List<List<Integer>>> result : results) {
          assertThat(result.get(60, TimeUnit.SECONDS)).isEqualTo(serial);
        }
      }
    }
  }

  /// Rare values that are a hundred times larger must not degrade the codes of the other rows.
  @Test
  @Tag("full")
  void autoIndexPreservesRecallWithOutliers() {
    for (MetricType metric : METRICS) {
      for (double fraction : new double[] {0.00002, 0.0005, 0.01}) {
        TestVectors all =
            TestVectors.clustered(
                    /* seed= */ 13, /* count= */ 6060, /* dim= */ 64, /* clusters= */ 60)
                .withOutliers(5, fraction, -250);
        TestVectors base = all.slice(0, 6000);
        TestVectors queries = all.slice(6000, 6060);
        VectorIndex auto = build(BuildParams.auto(), metric, base);
        assertThat(TestVectors.recall(auto, base, queries, /* k= */ 10, SearchParams.DEFAULT, null))
            .as("%s fraction %s", metric, fraction)
            .isGreaterThan(0.99);
      }
    }
  }
}
