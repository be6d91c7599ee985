package io.elanus.bench.scale;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.List;
import org.junit.jupiter.api.Test;

class CapacityCommandTest {
  private static String run(String arguments) {
    return CapacityCommand.run(List.of(arguments.split(" ")));
  }

  @Test
  void countsOneTsoCallPerShardAndOneForIdsWithoutBatching() {
    String writes = "--writes 1000 --rows-per-write 500 --shards 2 --round-trip-us 0";

    assertThat(run(writes)).containsPattern("TSO calls +2000 per second");
    assertThat(run(writes + " --auto-id")).containsPattern("TSO calls +3000 per second");
  }

  @Test
  void batchingLimitsTsoCallsToOnePerRoundTripAndClient() {
    assertThat(run("--reads 1e6 --proxies 4 --channels 16 --round-trip-us 1000"))
        .containsPattern("TSO calls +20000 per second");
  }

  @Test
  void rejectsInvalidInputs() {
    for (String arguments :
        List.of(
            "--nodes 0", "--shards 1.5", "--reads NaN", "--ddl x", "--proxies 11", "--shards 17")) {
      assertThatThrownBy(() -> run(arguments))
          .isInstanceOf(IllegalArgumentException.class)
          .hasMessageContaining(arguments.split(" ", 2)[0]);
    }
  }
}
