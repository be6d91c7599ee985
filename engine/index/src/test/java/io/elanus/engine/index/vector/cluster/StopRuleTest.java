package io.elanus.engine.index.vector.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.SplittableRandom;
import java.util.function.IntToDoubleFunction;
import org.junit.jupiter.api.Test;

class StopRuleTest {
  private static final int ROWS = 100;

  private int lists = 2000;
  private int hits = 10;
  private float radius = Float.NEGATIVE_INFINITY;
  private float effort = 1;
  private int copies = 1;
  private int firstAcceptedList;
  private boolean isLimited;

  /// Returns the number of lists that are probed if each one's estimates deviate from `mean(list)`.
  private int probed(IntToDoubleFunction mean) {
    SplittableRandom random = new SplittableRandom(1);
    StopRule rule = new StopRule();
    rule.reset(hits, radius, effort, lists);
    if (isLimited) {
      rule.limit(effort, /* acceptedShare= */ 1, /* codebooks= */ 1);
    }
    int list = 0;
    for (; list < lists && rule.remaining() > 0; list++) {
      rule.startList(copies);
      for (int row = 0; row < ROWS && list >= firstAcceptedList; row++) {
        float estimate = (float) (mean.applyAsDouble(list) + random.nextGaussian());
        if (estimate > rule.floor()) {
          rule.offer(list * ROWS + row, estimate, random.nextInt());
        }
      }
    }
    return list;
  }

  /// The example of docs/internals/vector-indexes.md.
  @Test
  void budgetFollowsTheMeanRankOfTheSample() {
    SplittableRandom random = new SplittableRandom(1);
    StopRule rule = new StopRule();
    rule.reset(/* hits= */ 10, radius, effort, /* lists= */ 6613);
    for (int list = 0; list < 8; list++) {
      rule.startList(/* copies= */ 2);
      for (int row = 0; row < 8; row++) {
        rule.offer(8 * list + row, /* estimate= */ 1, random.nextInt());
      }
    }

    assertThat(rule.remaining()).isEqualTo(122 - 16);
  }

  @Test
  void limitShortensOnlyHardSearchesThatTheOrderStillGuides() {
    lists = 6000;
    copies = 2;
    int easy = probed(list -> -list);
    int hard = probed(list -> -list / 200.0);

    isLimited = true;

    assertThat(probed(list -> -list)).isEqualTo(easy);
    assertThat(probed(list -> -list / 200.0)).isBetween(4 * easy, hard * 3 / 4);
    assertThat(probed(_ -> 0)).isGreaterThan(10 * hard / 4);
  }

  @Test
  void endsSoonerTheFasterTheListsGetWorse() {
    int steep = probed(list -> -list);
    int gentle = probed(list -> -list / 20.0);

    assertThat(steep).isLessThan(50);
    assertThat(gentle).isBetween(2 * steep, lists / 4);
  }

  @Test
  void neverEndsIfTheOrderSaysNothing() {
    copies = 2;
    lists = 20_000;

    assertThat(probed(_ -> 0)).isEqualTo(lists);
  }

  @Test
  void probesTheSameShareOfFinerLists() {
    double share = (double) probed(list -> -list / 20.0) / lists;
    lists *= 10;

    assertThat((double) probed(list -> -list / 200.0) / lists).isBetween(0.7 * share, 1.1 * share);
  }

  @Test
  void effortHitsAndRangesRaiseTheBudgetAndSecondCopiesUseItUp() {
    int usual = probed(list -> -list);

    copies = 2;
    assertThat(probed(list -> -list)).isEqualTo(Math.ceilDiv(usual, 2));
    copies = 1;
    effort = 4;
    assertThat(probed(list -> -list)).isBetween(2 * usual, 2 * usual + 1);
    effort = 1;
    radius = 100;
    assertThat(probed(list -> -list)).isGreaterThan(usual * 3 / 2);
    radius = Float.NEGATIVE_INFINITY;
    hits = 1000;
    assertThat(probed(list -> -list)).isGreaterThan(4 * usual);
  }

  @Test
  void continuesUntilAFilterHasAcceptedRows() {
    firstAcceptedList = 300;

    assertThat(probed(list -> -list)).isGreaterThan(firstAcceptedList);
  }

  @Test
  void countsNearDuplicatesAndBothCopiesOfARowOnce() {
    SplittableRandom random = new SplittableRandom(1);
    StopRule rule = new StopRule();
    rule.reset(hits, radius, effort, lists);
    for (int list = 0; list < 50; list++) {
      rule.startList(/* copies= */ 2);
      int signature = random.nextInt();
      for (int row = 0; row < 10; row++) {
        rule.offer(row, /* estimate= */ 1, random.nextInt());
        rule.offer(100 * (list + 1) + row, /* estimate= */ 1, signature ^ (1 << row));
      }
    }

    assertThat(rule.floor()).as("60 rows do not fill the sample").isNegative();
  }
}
