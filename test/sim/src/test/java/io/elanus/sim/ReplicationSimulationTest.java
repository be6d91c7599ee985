package io.elanus.sim;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

class ReplicationSimulationTest {
  static LongStream seeds() {
    Long seed = Long.getLong("elanus.sim.seed");
    return seed != null
        ? LongStream.of(seed)
        : LongStream.rangeClosed(1, Integer.getInteger("elanus.sim.seeds", 12));
  }

  @ParameterizedTest
  @MethodSource("seeds")
  @Tag("full")
  void clustersConvergeThroughCopySwitchoverPromotionAndResync(long seed) {
    Simulation.Outcome outcome = ReplicationSimulation.run(seed);

    assertThat(outcome.violations())
        .as(
            "replay: mvn -q -pl test/sim test -Dtest=ReplicationSimulationTest -Delanus.sim.seed=%s",
            seed)
        .isEmpty();
    assertThat(outcome.operations()).isGreaterThan(outcome.failures());
  }

  @Test
  @Tag("full")
  void aSeedAlwaysProducesTheSameRun() {
    assertThat(ReplicationSimulation.run(1)).isEqualTo(ReplicationSimulation.run(1));
  }
}
