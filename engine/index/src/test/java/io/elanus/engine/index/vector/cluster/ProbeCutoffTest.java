package io.elanus.engine.index.vector.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.SplittableRandom;
import java.util.function.IntToDoubleFunction;
import org.junit.jupiter.api.Test;

class ProbeCutoffTest {
  private static final int LISTS = 2000;
  private static final float NO_RADIUS = Float.NEGATIVE_INFINITY;

  /// Returns the number of lists that are probed if the estimates of each one's 100 rows are
  /// normally distributed around `mean(rank)`.
  private static int probed(int k, float radius, float effort, IntToDoubleFunction mean) {
    SplittableRandom random = new SplittableRandom(1);
    ProbeCutoff cutoff = new ProbeCutoff();
    cutoff.reset(k, LISTS, radius, effort);
    int rank = 0;
    do {
      for (int row = 0; row < 100; row++) {
        cutoff.offer((float) (mean.applyAsDouble(rank) + random.nextGaussian()), random.nextInt());
      }
      rank++;
    } while (!cutoff.endList() && rank < LISTS);
    return rank;
  }

  private static double declining(int rank) {
    return -Math.log(1 + rank) * 0.6;
  }

  @Test
  void endsEarlyIfTheFirstListsHaveTheBestRows() {
    assertThat(probed(10, NO_RADIUS, 1, rank -> rank < 3 ? 10 : 0)).isEqualTo(24);
  }

  @Test
  void neverEndsIfAllListsAreEquallyGood() {
    assertThat(probed(10, NO_RADIUS, 1, _ -> 0)).isEqualTo(LISTS);
  }

  @Test
  void continuesUntilItHasSeenEnoughRows() {
    assertThat(probed(10, NO_RADIUS, 1, rank -> rank < 500 ? Double.NaN : -rank))
        .isGreaterThan(1000);
  }

  @Test
  void largerLimitsAndEffortsProbeMore() {
    int probed = probed(10, NO_RADIUS, 1, ProbeCutoffTest::declining);

    assertThat(probed(1000, NO_RADIUS, 1, ProbeCutoffTest::declining)).isGreaterThan(probed);
    assertThat(probed(10, NO_RADIUS, 4, ProbeCutoffTest::declining)).isGreaterThan(probed);
  }

  @Test
  void rowsOutsideTheRadiusDoNotCountTowardTheLimit() {
    assertThat(probed(16_384, /* radius= */ 5, 1, ProbeCutoffTest::declining))
        .isEqualTo(probed(10, NO_RADIUS, 1, ProbeCutoffTest::declining));
  }
}
