package io.elanus.engine.index.vector;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.schema.MetricType;
import io.elanus.engine.index.IndexParams;
import io.elanus.engine.index.VectorIndexBuilder;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/// Tests that a result of an IVF index is a prefix of any longer one, as offset pages require.
class IvfPagingTest {
  private static final int ROWS = 3000;
  private static final int QUERIES = 8;

  /// One cluster, so that codes rank the rows poorly.
  private static final TestVectors ALL =
      TestVectors.clustered(/* seed= */ 1, ROWS + QUERIES, /* dim= */ 32, /* clusters= */ 1);

  @ParameterizedTest
  @EnumSource(names = {"IVF_FLAT", "IVF_SQ8", "IVF_PQ", "IVF_RABITQ", "SCANN"})
  void shorterResultIsPrefixOfLongerOne(IndexType type) {
    BuildParams build =
        IndexParams.parseBuild(type, Map.of("m", "8", "nbits", "5", "refine", "true"));
    RowSet half = TestVectors.randomSet(/* seed= */ 2, ROWS, /* fraction= */ 0.5);
    for (MetricType metric : List.of(MetricType.L2, MetricType.IP, MetricType.COSINE)) {
      VectorIndex index =
          VectorIndexBuilder.build(
              build,
              metric,
              ALL.slice(0, ROWS).column(),
              BuildContext.singleThreaded(/* seed= */ 1));
      assertPrefixes(index, Map.of("nprobe", "1"), null, /* maxK= */ 160);
      assertPrefixes(index, Map.of("nprobe", "8"), half, /* maxK= */ 160);
      assertPrefixes(index, Map.of("nprobe", "32"), null, /* maxK= */ 640);
      assertPrefixes(
          index,
          Map.of("nprobe", "32", "refine_k", "4.5", "reorder_k", "200"),
          half,
          /* maxK= */ 160);
      assertThat(search(index, Map.of("nprobe", "1"), null, ROWS - 1)[0].size())
          .isEqualTo(ROWS - 1);
    }
  }

  private static void assertPrefixes(
      VectorIndex index, Map<String, String> params, @Nullable RowSet filter, int maxK) {
    TopK[] longest = search(index, params, filter, maxK);
    for (int k = maxK / 2; k > 0; k /= 2) {
      TopK[] shorter = search(index, params, filter, k);
      for (int q = 0; q < QUERIES; q++) {
        assertThat(TestVectors.rowsOf(shorter[q]))
            .as("%s %s k=%d", index.metric(), params, k)
            .isEqualTo(TestVectors.rowsOf(longest[q]).subList(0, k));
      }
    }
  }

  private static TopK[] search(
      VectorIndex index, Map<String, String> params, @Nullable RowSet filter, int k) {
    TopK[] outs = new TopK[QUERIES];
    Arrays.setAll(outs, _ -> new TopK());
    index.searchAll(
        ALL.slice(ROWS, ROWS + QUERIES).column(),
        0,
        QUERIES,
        k,
        IndexParams.parseSearch(index.type(), index.metric(), params),
        filter,
        outs);
    return outs;
  }
}
