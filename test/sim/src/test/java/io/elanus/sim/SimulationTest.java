package io.elanus.sim;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/// Runs simulated clusters and standalone servers under faults. [SimRuns] chooses the seeds.
@Tag("compute")
class SimulationTest {
  static LongStream seeds() {
    return SimRuns.randomSeeds(3, 6);
  }

  static LongStream scenarioSeeds() {
    return SimRuns.randomSeeds(1, 1);
  }

  /// Returns the seed of a cluster and that of a standalone server.
  static LongStream oneSeedPerDeployment() {
    long standalone = Math.ceilDiv(SimRuns.firstSeed(), 3) * 3;
    return LongStream.of(standalone - 1, standalone);
  }

  @ParameterizedTest
  @MethodSource("seeds")
  @Tag("full")
  void invariantsHoldUnderRandomFaults(long seed) {
    Simulation.Outcome outcome = SimRuns.outcome(seed, Scenario.RANDOM_FAULTS);

    assertThat(outcome.violations())
        .as("replay: ./mvnw -pl test/sim -am test -Dtest=SimulationTest -Delanus.sim.seed=%s", seed)
        .isEmpty();
    assertThat(outcome.operations()).isGreaterThan(0);
  }

  @ParameterizedTest
  @MethodSource("scenarioSeeds")
  @Tag("full")
  void lateAppendsOfADeposedOwnerAreFenced(long seed) {
    assertThat(SimRuns.outcome(seed, Scenario.DEPOSED_OWNER).violations()).isEmpty();
  }

  @ParameterizedTest
  @MethodSource("scenarioSeeds")
  @Tag("full")
  void lateWritesOfADeposedCoordinatorAreFenced(long seed) {
    Simulation.Outcome outcome = SimRuns.outcome(seed, Scenario.DEPOSED_COORDINATOR);

    assertThat(outcome.violations()).isEmpty();
  }

  @ParameterizedTest
  @MethodSource("scenarioSeeds")
  @Tag("full")
  void everyProcessRejoinsAfterAnOutageOfTheMetadataStore(long seed) {
    Simulation.Outcome outcome = SimRuns.outcome(seed, Scenario.METADATA_OUTAGE);

    assertThat(outcome.violations()).isEmpty();
    assertThat(outcome.startCounts().values()).containsOnly(1);
  }

  @ParameterizedTest
  @MethodSource("scenarioSeeds")
  @Tag("full")
  void rollingRestartFailsNoOperation(long seed) {
    Simulation.Outcome outcome = SimRuns.outcome(seed, Scenario.ROLLING_RESTART);

    assertThat(outcome.violations()).isEmpty();
    assertThat(outcome.startCounts().values()).containsOnly(2);
  }

  @ParameterizedTest
  @MethodSource("scenarioSeeds")
  @Tag("full")
  void recoveryDrillsSucceed(long seed) {
    for (Scenario scenario :
        List.of(
            Scenario.UNDROP,
            Scenario.QUARANTINE,
            Scenario.UPGRADE,
            Scenario.INDEX_REPLACEMENT,
            Scenario.BACKFILL)) {
      assertThat(SimRuns.outcome(seed, scenario).violations()).as("%s", scenario).isEmpty();
    }
  }

  static LongStream lossSeeds() {
    return SimRuns.randomSeeds(2, 14);
  }

  @ParameterizedTest
  @MethodSource("lossSeeds")
  @Tag("full")
  void clusterIsRecoveredFromTheObjectStore(long seed) {
    assertThat(SimRuns.outcome(seed, Scenario.METADATA_LOSS).violations()).isEmpty();
  }

  /// A long run has every kind of failure, and the default run a sample.
  static LongStream graySeeds() {
    return SimRuns.seeds(2, GrayFailure.ALL.size());
  }

  @ParameterizedTest
  @MethodSource("graySeeds")
  @Tag("full")
  void serviceReturnsWhileAGrayFailureLasts(long seed) {
    assertThat(SimRuns.outcome(seed, Scenario.GRAY_FAILURE).violations()).isEmpty();
  }

  static LongStream sharedSeeds() {
    return SimRuns.seeds(1, GrayFailure.SHARED.size());
  }

  @ParameterizedTest
  @MethodSource("sharedSeeds")
  @Tag("full")
  void sharedFailureEvictsNobody(long seed) {
    assertThat(SimRuns.outcome(seed, Scenario.SHARED_FAILURE).violations()).isEmpty();
  }

  /// Guards against settings or timings under which the runs no longer exercise handovers.
  @Test
  @Tag("full")
  @Tag("long")
  void channelsAreHandedOverUnderRandomFaults() {
    LongStream clusterSeeds =
        LongStream.iterate(SimRuns.firstSeed(), seed -> seed + 1)
            .filter(seed -> seed % 3 != 0)
            .limit(16);

    assertThat(
            clusterSeeds.anyMatch(
                seed -> SimRuns.outcome(seed, Scenario.RANDOM_FAULTS).handovers() > 0))
        .isTrue();
  }

  @ParameterizedTest
  @MethodSource("oneSeedPerDeployment")
  @Tag("full")
  void sameSeedProducesSameTrace(long seed) {
    Simulation.Outcome first = SimRuns.outcome(seed, Scenario.RANDOM_FAULTS);

    assertThat(first.violations()).isEmpty();
    assertThat(Simulation.run(seed).traceHash()).isEqualTo(first.traceHash());
  }
}
