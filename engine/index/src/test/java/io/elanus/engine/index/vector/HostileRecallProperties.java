package io.elanus.engine.index.vector;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.schema.MetricType;
import io.elanus.engine.index.IndexParams;
import io.elanus.engine.index.VectorIndexBuilder;
import io.elanus.testkit.Scale;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/// Compares AUTOINDEX and the graph indexes with brute force on [HostileVectors], population by
/// population. `-Delanus.seed` selects other data.
@Tag("compute")
class HostileRecallProperties {
  private static final long SEED = Long.getLong("elanus.seed", 1);

  /// Enough for AUTOINDEX to probe only some of its lists.
  private static final int LARGE_ROWS = 65_700;

  private static VectorIndex build(IndexType type, MetricType metric, HostileVectors data) {
    BuildParams params =
        IndexParams.parseBuild(
            type, Map.of("M", "16", "efConstruction", "100", "m", "24", "refine", "true"));
    return VectorIndexBuilder.build(
        params, metric, data.column(), BuildContext.singleThreaded(SEED));
  }

  /// Checks the recall without a filter, and after deleting a third and almost all of the rows.
  private static void assertRecall(
      HostileVectors data, VectorIndex index, SearchParams params, double minimum) {
    for (double live : new double[] {1, 0.67, 0.05}) {
      RowSet filter = TestVectors.randomSet(SEED, index.rows(), live);
      Map<String, Double> recalls = data.recall(index, /* k= */ 10, params, filter);
      assertThat(recalls.entrySet())
          .as("seed %d, %s of the rows live: %s", SEED, live, recalls)
          .allMatch(recall -> recall.getValue() >= minimum);
    }
  }

  /// A search for a stored vector must return that row, or one that is as near.
  private static void assertRowsFindThemselves(VectorIndex index, SearchParams params) {
    TopK out = new TopK();
    int missed = 0;
    int step = index.rows() < LARGE_ROWS ? 1 : Scale.of(7, 1);
    for (int row = 0; row < index.rows(); row += step) {
      index.search(index.vectors(), row, /* k= */ 1, params, null, out);
      // Under COSINE, a zero vector scores 0 with every row.
      boolean isBest =
          out.scoreAt(0) == 0 || (index.metric().isLargerBetter() && out.scoreAt(0) > 0.999_999f);
      missed += isBest || out.rowAt(0) == row ? 0 : 1;
    }
    assertThat(missed).as("seed %d", SEED).isLessThanOrEqualTo(index.rows() / step / 2000);
  }

  @ParameterizedTest
  @EnumSource(names = {"L2", "COSINE", "IP"})
  @Tag("full")
  void smallAutoIndex(MetricType metric) {
    HostileVectors data = HostileVectors.mixed(SEED, 8000);
    assertRecall(data, build(IndexType.AUTOINDEX, metric, data), SearchParams.DEFAULT, 0.99);
  }

  @ParameterizedTest
  @EnumSource(names = {"L2", "COSINE", "IP"})
  @Tag("full")
  void largeAutoIndex(MetricType metric) {
    HostileVectors data = HostileVectors.mixed(SEED, LARGE_ROWS);
    VectorIndex index = build(IndexType.AUTOINDEX, metric, data);
    assertRecall(data, index, SearchParams.DEFAULT, 0.95);
    if (metric != MetricType.IP) {
      assertRowsFindThemselves(index, SearchParams.DEFAULT.withEf(64));
    }
  }

  @ParameterizedTest
  @ValueSource(doubles = {0, 0.02})
  @Tag("full")
  void autoIndexOfFamilies(double radius) {
    HostileVectors data = HostileVectors.families(SEED, LARGE_ROWS, radius);
    VectorIndex index = build(IndexType.AUTOINDEX, MetricType.COSINE, data);
    assertRecall(data, index, SearchParams.DEFAULT, 0.95);
    assertThat(data.recall(index, /* k= */ 100, SearchParams.DEFAULT.withEf(100), null).values())
        .allMatch(recall -> recall >= 0.95);
  }

  @ParameterizedTest
  @EnumSource(names = {"L2", "COSINE"})
  @Tag("full")
  void hnsw(MetricType metric) {
    HostileVectors data = HostileVectors.mixed(SEED, 20_000);
    VectorIndex index = build(IndexType.HNSW, metric, data);
    Map<String, Double> recalls =
        data.recall(index, /* k= */ 10, SearchParams.DEFAULT.withEf(64), null);
    // These queries have hundreds of almost equally good hits, which a fixed ef cannot all visit.
    assertThat(List.of(recalls.remove("nested"), recalls.remove("outliers")))
        .allMatch(r -> r > 0.75);
    assertThat(recalls.values()).as("seed %d: %s", SEED, recalls).allMatch(r -> r >= 0.95);
    assertRowsFindThemselves(index, SearchParams.DEFAULT.withEf(64));
  }

  @ParameterizedTest
  @EnumSource(names = {"HNSW", "HNSW_SQ", "HNSW_PQ", "HNSW_PRQ", "DISKANN"})
  @Tag("full")
  void graphOfFamilies(IndexType type) {
    for (double radius : new double[] {0, 0.02}) {
      HostileVectors data = HostileVectors.families(SEED, 6000, radius);
      assertRecall(data, build(type, MetricType.L2, data), SearchParams.DEFAULT.withEf(32), 0.95);
    }
  }
}
