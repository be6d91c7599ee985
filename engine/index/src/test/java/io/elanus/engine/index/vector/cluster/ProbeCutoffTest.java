package io.elanus.engine.index.vector.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.SplittableRandom;
import java.util.function.IntToDoubleFunction;
import java.util.function.ToDoubleFunction;
import org.junit.jupiter.api.Test;

class ProbeCutoffTest {
  private static final int LISTS = 2000;
  private static final int ROWS = 100;

  private int k = 10;
  private float radius = Float.NEGATIVE_INFINITY;
  private float effort = 1;
  private int firstAcceptedList;
  private ToDoubleFunction<SplittableRandom> deviation = SplittableRandom::nextGaussian;

  /// Returns the number of lists that are probed if each one's estimates deviate from `mean(list)`.
  private int probed(IntToDoubleFunction mean) {
    SplittableRandom random = new SplittableRandom(1);
    ListQueue lists = new ListQueue();
    for (int list = 0; list < LISTS; list++) {
      lists.add(
          list, ROWS, /* dot= */ 0, (float) mean.applyAsDouble(list), /* spread= */ 20, -list);
    }
    ProbeCutoff cutoff = new ProbeCutoff();
    cutoff.reset(k, radius);
    cutoff.setEffort(effort);
    do {
      for (int list : lists.peek(16)) {
        lists.take(list);
        cutoff.startList(lists, list);
        for (int row = 0; row < ROWS && list >= firstAcceptedList; row++) {
          float estimate = lists.mean(list) + (float) deviation.applyAsDouble(random);
          cutoff.offer(estimate, /* isAboveRange= */ false, random.nextInt());
        }
      }
    } while (lists.taken() < LISTS && cutoff.reassess(lists, new ListQueue()) > 0);
    return lists.taken();
  }

  private static double declining(int list) {
    return -Math.log(1 + list) * 0.8;
  }

  @Test
  void endsEarlyIfTheFirstListsHaveTheBestRows() {
    assertThat(probed(list -> list < 3 ? 10 : 0)).isEqualTo(16);
  }

  @Test
  void probesAlmostAllListsIfTheyAreEquallyGood() {
    assertThat(probed(_ -> 0)).isGreaterThan(LISTS * 95 / 100);
  }

  @Test
  void continuesUntilItHasSeenEnoughRows() {
    firstAcceptedList = 500;

    assertThat(probed(list -> -list)).isBetween(501, 600);
  }

  @Test
  void largerLimitsProbeMore() {
    int probed = probed(ProbeCutoffTest::declining);
    k = 1000;

    assertThat(probed(ProbeCutoffTest::declining)).isGreaterThan(probed);
  }

  @Test
  void largerEffortsProbeMore() {
    int probed = probed(ProbeCutoffTest::declining);
    effort = 4;

    assertThat(probed(ProbeCutoffTest::declining)).isGreaterThan(probed);
  }

  @Test
  void heavierTailsProbeMore() {
    int probed = probed(ProbeCutoffTest::declining);
    deviation = SplittableRandom::nextExponential;

    assertThat(probed(ProbeCutoffTest::declining)).isGreaterThan(2 * probed);
  }

  @Test
  void rowsOutsideTheRadiusDoNotCountTowardTheLimit() {
    k = 16_384;
    int withoutRadius = probed(ProbeCutoffTest::declining);
    radius = 2;

    assertThat(probed(ProbeCutoffTest::declining)).isLessThan(withoutRadius / 2);
  }
}
