package io.elanus.sim;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/// Runs simulated clusters and standalone servers under random faults. `-Delanus.sim.seed=N` runs
/// one seed, and `-Delanus.sim.seeds=N` runs the first N.
class SimulationTest {
  static LongStream seeds() {
    Long seed = Long.getLong("elanus.sim.seed");
    return seed != null
        ? LongStream.of(seed)
        : LongStream.rangeClosed(1, Integer.getInteger("elanus.sim.seeds", 20));
  }

  @ParameterizedTest
  @MethodSource("seeds")
  @Tag("full")
  void invariantsHoldUnderRandomFaults(long seed) {
    Simulation.Outcome outcome = Simulation.run(seed);

    assertThat(outcome.violations())
        .as("replay: mvn -q -pl test/sim test -Dtest=SimulationTest -Delanus.sim.seed=%s", seed)
        .isEmpty();
    assertThat(outcome.operations()).isGreaterThan(0);
  }

  /// Also the control for [Mutation#OLD_OWNERS_ARE_NOT_FENCED], which runs this scenario.
  @ParameterizedTest
  @ValueSource(longs = {1, 2, 7, 10})
  @Tag("full")
  void lateAppendsOfADeposedOwnerAreFenced(long seed) {
    assertThat(Simulation.run(seed, Mutation.NONE, Simulation.Scenario.DEPOSED_OWNER).violations())
        .isEmpty();
  }

  /// Also the control for the mutations that run this scenario.
  @ParameterizedTest
  @ValueSource(longs = {1, 2})
  @Tag("full")
  void lateWritesOfADeposedCoordinatorAreFenced(long seed) {
    Simulation.Outcome outcome =
        Simulation.run(seed, Mutation.NONE, Simulation.Scenario.DEPOSED_COORDINATOR);

    assertThat(outcome.violations()).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(longs = {1, 2, 4})
  @Tag("full")
  void everyProcessRejoinsAfterAnOutageOfTheMetadataStore(long seed) {
    Simulation.Outcome outcome =
        Simulation.run(seed, Mutation.NONE, Simulation.Scenario.METADATA_OUTAGE);

    assertThat(outcome.violations()).isEmpty();
    assertThat(outcome.startCounts().values()).containsOnly(1);
  }

  @ParameterizedTest
  @ValueSource(longs = {1, 2, 4})
  @Tag("full")
  void rollingRestartFailsNoOperation(long seed) {
    Simulation.Outcome outcome =
        Simulation.run(seed, Mutation.NONE, Simulation.Scenario.ROLLING_RESTART);

    assertThat(outcome.violations()).isEmpty();
    assertThat(outcome.startCounts().values()).containsOnly(2);
  }

  /// Guards against settings or timings under which the runs no longer exercise handovers.
  @Test
  @Tag("full")
  void channelsAreHandedOverUnderRandomFaults() {
    LongStream clusterSeeds = LongStream.of(1, 2, 4, 5, 7, 8, 10, 11);

    assertThat(clusterSeeds.anyMatch(seed -> Simulation.run(seed).handovers() > 0)).isTrue();
  }

  /// Seed 7 simulates a cluster and seed 9 a standalone server.
  @ParameterizedTest
  @ValueSource(longs = {7, 9})
  void sameSeedProducesSameTrace(long seed) {
    Simulation.Outcome first = Simulation.run(seed);

    assertThat(first.violations()).isEmpty();
    assertThat(Simulation.run(seed).traceHash()).isEqualTo(first.traceHash());
  }
}
