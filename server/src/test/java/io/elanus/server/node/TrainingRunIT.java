package io.elanus.server.node;

import static org.assertj.core.api.Assertions.assertThatIllegalStateException;

import io.elanus.base.config.Settings;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/// Tests that the server accepts the training requests. The build tolerates a failed training run,
/// so nothing else would report that the AOT cache is missing.
@Timeout(300)
@Tag("full")
class TrainingRunIT {
  private static final Map<String, String> PORTS =
      Map.of("proxy.port", "0", "common.http.managementPort", "0");

  @TempDir private Path directory;

  @Test
  void completesAcrossRestart() throws Exception {
    try (StandaloneNode node = StandaloneNode.start(directory, Settings.of(PORTS))) {
      TrainingRun.begin(node, /* rounds= */ 4);
    }
    try (StandaloneNode node = StandaloneNode.start(directory, Settings.of(PORTS))) {
      TrainingRun.resume(node);
    }
  }

  @Test
  void failsIfRequestIsRejected() throws Exception {
    Settings settings =
        Settings.of(
            Map.of(
                "proxy.port", "0", "common.http.managementPort", "0", "proxy.maxDimension", "8"));
    try (StandaloneNode node = StandaloneNode.startInMemory(settings)) {
      assertThatIllegalStateException()
          .isThrownBy(() -> TrainingRun.begin(node, /* rounds= */ 1))
          .withMessageContaining("dimension");
    }
  }
}
