package io.elanus.role.proxy.search;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.schema.MetricType;
import io.elanus.engine.index.IndexParams;
import io.elanus.engine.index.vector.IndexType;
import io.elanus.engine.index.vector.SearchParams;
import java.util.Map;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/// Tests the score ranges of iterator pages.
class SearchIteratorTest {
  private static SearchParams pageAfter(float lastBound, MetricType metric) {
    return pageAfter(lastBound, metric, Map.of());
  }

  private static SearchParams pageAfter(
      float lastBound, MetricType metric, Map<String, String> params) {
    SearchIterator iterator =
        new SearchIterator("token", /* batchSize= */ 1, lastBound, /* tiedScore= */ null);
    return IndexParams.parseSearch(IndexType.FLAT, metric, iterator.pageParams(params, metric));
  }

  @ParameterizedTest
  @EnumSource(names = {"L2", "IP"})
  void returnsSaturatedScoresOnce(MetricType metric) {
    float worst = metric.isLargerBetter() ? -Float.MAX_VALUE : Float.MAX_VALUE;

    assertThat(pageAfter(1, metric).inRange(worst, metric)).isTrue();
    for (float score : new float[] {worst, 0, -worst}) {
      assertThat(pageAfter(worst, metric).inRange(score, metric)).isFalse();
    }
  }

  @ParameterizedTest
  @EnumSource(names = {"L2", "IP"})
  void staysWithinTheClientsRangeAndEndsAtItsRadius(MetricType metric) {
    boolean larger = metric.isLargerBetter();
    Map<String, String> range = Map.of("radius", "5", "range_filter", larger ? "9" : "1");
    float bound = larger ? 7 : 3;
    float last = larger ? Math.nextUp(5f) : Math.nextDown(5f);

    for (float score : new float[] {1, 9, bound, last, 5}) {
      assertThat(pageAfter(bound, metric, range).inRange(score, metric)).isEqualTo(score == last);
      assertThat(pageAfter(last, metric, range).inRange(score, metric)).isFalse();
    }
  }
}
