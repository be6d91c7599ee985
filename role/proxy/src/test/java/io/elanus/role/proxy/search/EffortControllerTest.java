package io.elanus.role.proxy.search;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.id.CollectionId;
import io.elanus.base.id.FieldId;
import io.elanus.role.proxy.search.EffortController.Group;
import io.elanus.role.proxy.search.EffortController.Kind;
import io.elanus.role.proxy.search.EffortController.Measurement;
import io.elanus.role.proxy.search.EffortController.Urgency;
import io.elanus.role.proxy.search.RecallCheck.Outcome;
import io.elanus.testkit.ManualClock;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.function.DoubleFunction;
import java.util.function.DoubleUnaryOperator;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Simulates searches for ten hits that meet their target on average, but lose the best row at a
/// rate that depends on the effort. Each trial has its own user.
class EffortControllerTest {
  private static final int TRIALS = 100;
  private static final int SAMPLE_QUERIES = 25;

  private final Random random = new Random(1);
  private EffortController controller = new EffortController(1, new ManualClock());

  private static Group group(String user, double target) {
    return new Group(
        new CollectionId(1), new FieldId(100), user, target, /* isFiltered= */ false, Kind.NEAREST);
  }

  private List<Outcome> sample(double loss) {
    return Stream.generate(() -> random.nextDouble() < loss)
        .limit(SAMPLE_QUERIES)
        .map(isLost -> new Outcome(isLost || random.nextInt(10) == 0 ? 0.9f : 1, isLost))
        .toList();
  }

  /// Returns the effort after each sample.
  private List<Double> measure(Group group, int queries, DoubleUnaryOperator loss) {
    List<Double> efforts = new ArrayList<>();
    for (int i = 0; i < queries; i += SAMPLE_QUERIES) {
      double effort = controller.effortOf(group);
      List<Outcome> lower =
          effort > 1 ? sample(loss.applyAsDouble(EffortController.lower(effort))) : List.of();
      controller.record(group, new Measurement(effort, sample(loss.applyAsDouble(effort)), lower));
      efforts.add(controller.effortOf(group));
    }
    return efforts;
  }

  @ParameterizedTest
  @CsvSource({"0.05, 0", "0.05, 0.1", "0.05, 0.3", "0.1, 0.3", "0.19, 0.1", "0.19, 0.5"})
  void findsTheBestRowAndKeepsFindingIt(double initialLoss, double exponent) {
    DoubleUnaryOperator loss =
        effort -> effort == 64 ? 0 : initialLoss / Math.pow(effort, exponent);
    List<Double> later = new ArrayList<>();
    for (int trial = 0; trial < TRIALS; trial++) {
      Group group = group("user" + trial, 0.97);

      // Fewer queries than five minutes at ten searches per second.
      assertThat(loss.applyAsDouble(measure(group, 2500, loss).getLast())).isLessThan(0.03);
      later.addAll(measure(group, 5000, loss));
    }

    assertThat(later.stream().filter(effort -> loss.applyAsDouble(effort) > 0.03).count())
        .isLessThan(later.size() / 200);
  }

  /// Measures `queries` queries, of which `share` miss two hits at an effort of 1.
  private void measureMisses(Group group, int queries, double share) {
    DoubleFunction<List<Outcome>> sample =
        effort ->
            Stream.generate(() -> random.nextDouble() < share / effort ? 0.8f : 1)
                .limit(SAMPLE_QUERIES)
                .map(recall -> new Outcome(recall, /* missesBest= */ false))
                .toList();
    for (int i = 0; i < queries; i += SAMPLE_QUERIES) {
      double effort = controller.effortOf(group);
      List<Outcome> lower = effort > 1 ? sample.apply(EffortController.lower(effort)) : List.of();
      controller.record(group, new Measurement(effort, sample.apply(effort), lower));
    }
  }

  /// The recall at an effort of 1 is 0.985, as for queries like the rows, or 0.964, as for
  /// keywords.
  @ParameterizedTest
  @CsvSource({"0.075, 90, 100", "0.18, 0, 2"})
  void leavesTheStartingEffortOnlyIfHalfOfItMeetsTheTarget(double share, int min, int max) {
    controller = new EffortController(EffortController.START_EFFORT, new ManualClock());
    int lowered = 0;
    for (int trial = 0; trial < TRIALS; trial++) {
      Group group = group("user" + trial, 0.97);

      measureMisses(group, 100, share);
      assertThat(controller.effortOf(group)).isGreaterThanOrEqualTo(2);
      measureMisses(group, 150, share);

      lowered += controller.effortOf(group) == 1 ? 1 : 0;
    }

    assertThat(lowered).isBetween(min, max);
  }

  @Test
  void otherKindsLeaveTheStartingEffortWithPlainSearchesOrWithoutAny() {
    controller = new EffortController(EffortController.START_EFFORT, new ManualClock());
    Group plain = group("a", 0.97);
    Group onlyRanges = group("b", 0.97).withKind(Kind.RANGE);

    measureMisses(plain, 150, /* share= */ 0);
    measureMisses(plain.withKind(Kind.LATER_PAGE), SAMPLE_QUERIES, /* share= */ 0);
    measureMisses(onlyRanges, 150, /* share= */ 0);

    assertThat(Kind.values()).allMatch(kind -> controller.effortOf(plain.withKind(kind)) == 1);
    assertThat(controller.effortOf(onlyRanges)).isEqualTo(1);
    assertThat(controller.effortOf(onlyRanges.withKind(Kind.NEAREST))).isEqualTo(2);
  }

  @Test
  void aRareLaterPageDoesNotKeepTheEffortOfPlainSearches() {
    Group first = group("user", 0.97);
    Group later = first.withKind(Kind.LATER_PAGE);
    measure(first, 1000, effort -> effort < 4 ? 0.3 : 0);
    measure(later, SAMPLE_QUERIES, _ -> 0);

    measure(first, 20_000, _ -> 0);

    assertThat(controller.effortOf(first)).isEqualTo(1);
    assertThat(controller.effortOf(later)).isEqualTo(1);
  }

  @Test
  void firstAndLaterPagesRiseAndFallTogether() {
    Group first = group("user", 0.97);
    Group later = first.withKind(Kind.LATER_PAGE);

    measure(later, 1000, effort -> effort < 4 ? 0.3 : 0);
    measure(first, 1000, _ -> 0);
    double raised = controller.effortOf(later);
    assertThat(raised).isGreaterThanOrEqualTo(4).isEqualTo(controller.effortOf(first));

    for (int round = 0; round < 40; round++) {
      measure(later, 500, _ -> 0);
      assertThat(controller.effortOf(first)).isEqualTo(controller.effortOf(later));
      measure(first, 500, _ -> 0);
    }
    assertThat(controller.effortOf(first)).isEqualTo(1);
  }

  @ParameterizedTest
  @CsvSource({"0.005, 0", "0.01, 0.01"})
  void hardlyEverRaisesTheEffortForOrdinaryLosses(double loss, double maxShare) {
    List<Double> efforts = measure(group("a", 0.97), 500_000, effort -> loss / effort);

    double raised = (double) efforts.stream().filter(effort -> effort > 1).count();
    assertThat(raised / efforts.size()).isLessThanOrEqualTo(maxShare);
  }

  @ParameterizedTest
  @CsvSource({"100, HIGH", "1000, LOW"})
  void hurriesAfterTwoLossesOnlyAmongTheFirstQueries(int queries, Urgency expected) {
    Group group = group("a", 0.97);
    measure(group, queries, _ -> 0);
    Outcome loss = new Outcome(0.9f, /* missesBest= */ true);

    controller.record(group, new Measurement(1, List.of(loss, loss), List.of()));

    assertThat(controller.onSearch(group, /* nowNanos= */ 0)).isEqualTo(expected);
  }

  @Test
  void lowersTheEffortByHalvesWhenTheLossesEnd() {
    Group group = group("a", 0.97);
    measure(group, 500, _ -> 0.19);

    assertThat(measure(group, 5000, _ -> 0.005).stream().distinct())
        .containsExactly(64.0, 32.0, 16.0, 8.0, 4.0, 2.0, 1.0);
  }

  @Test
  void evictsTheOldestGroupOfTheUserWhoHasTheMost() {
    Group modest = group("a", 0.97);
    Group oldest = group("odd", 0.97);
    measure(modest, 500, _ -> 0.19);
    measure(oldest, 500, _ -> 0.19);

    for (int i = 0; i < 4100; i++) {
      measure(group("odd", 0.5 + i * 1e-5), SAMPLE_QUERIES, _ -> 0);
    }

    assertThat(controller.effortOf(modest)).isEqualTo(64);
    assertThat(controller.effortOf(oldest)).isEqualTo(1);
  }
}
