package io.elanus.sim;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

@Tag("compute")
class ReplicationSimulationTest {
  static LongStream seeds() {
    return SimRuns.randomSeeds(1, 3);
  }

  @ParameterizedTest
  @MethodSource("seeds")
  @Tag("full")
  void clustersConvergeThroughCopySwitchoverPromotionAndResync(long seed) {
    Simulation.Outcome outcome = SimRuns.outcome(seed, Scenario.REPLICATION);

    assertThat(outcome.violations())
        .as(
            "replay: ./mvnw -pl test/sim -am test -Dtest=ReplicationSimulationTest -Delanus.sim.seed=%s",
            seed)
        .isEmpty();
    assertThat(outcome.operations()).isGreaterThan(outcome.failures());
  }

  static LongStream graySeeds() {
    return SimRuns.randomSeeds(1, 2);
  }

  @ParameterizedTest
  @MethodSource("graySeeds")
  @Tag("full")
  @Tag("long")
  void clustersConvergeWhileAGrayFailureLasts(long seed) {
    assertThat(SimRuns.outcome(seed, Scenario.REPLICATED_GRAY_FAILURE).violations()).isEmpty();
  }

  @Test
  @Tag("full")
  @Tag("long")
  void aSeedAlwaysProducesTheSameRun() {
    long seed = SimRuns.firstSeed();

    assertThat(Simulation.run(seed, Scenario.REPLICATION))
        .isEqualTo(SimRuns.outcome(seed, Scenario.REPLICATION));
  }
}
