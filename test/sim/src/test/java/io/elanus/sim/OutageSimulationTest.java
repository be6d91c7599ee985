package io.elanus.sim;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.EnumSet;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/// Runs the scripts of [OutageSimulation]. [SimRuns] chooses the seeds.
@Tag("full")
@Tag("compute")
class OutageSimulationTest {
  static LongStream seeds() {
    return SimRuns.seeds(1, 8);
  }

  @ParameterizedTest
  @MethodSource("seeds")
  void readsOutliveTheControlPlane(long seed) {
    assertThat(SimRuns.outcome(seed, Scenario.CONTROL_PLANE_OUTAGE).violations()).isEmpty();
  }

  @ParameterizedTest
  @MethodSource("seeds")
  void isolatedProcessesServeNothingThatHasChanged(long seed) {
    assertThat(SimRuns.outcome(seed, Scenario.PARTITIONED_READERS).violations()).isEmpty();
  }

  @ParameterizedTest
  @MethodSource("seeds")
  void closedCollectionsCanBeRead(long seed) {
    var simulation =
        new OutageSimulation(
            seed, Mutation.NONE, EnumSet.allOf(Checker.class), /* closesIdle= */ true);

    assertThat(simulation.play(simulation::outages)).isEmpty();
  }

  @Test
  void readsWithoutTheMetadataStoreEndAtTheirLimit() {
    var simulation =
        new OutageSimulation(
            SimRuns.firstSeed(),
            Mutation.NONE,
            EnumSet.allOf(Checker.class),
            /* closesIdle= */ false);

    assertThat(simulation.play(simulation::longOutage)).isEmpty();
  }
}
