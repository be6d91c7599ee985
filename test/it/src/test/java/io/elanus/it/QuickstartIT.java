package io.elanus.it;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.examples.Quickstart;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/// Runs the Java quickstart and checks that its results are relevant.
@Timeout(value = 300, unit = TimeUnit.SECONDS)
class QuickstartIT {
  // Relative to the module directory, in which the tests run.
  private static final Path SAMPLE = Path.of("..", "..", "examples", "data", "glosses.jsonl");

  @TempDir Path directory = Path.of("unset");

  @Test
  void findsRelevantEntries() throws Exception {
    Map<String, List<String>> results = Quickstart.run(SAMPLE, directory);

    assertThat(results).hasSize(6);
    assertThat(results.values()).allSatisfy(entries -> assertThat(entries).hasSize(3));
    assertThat(results.get("a vehicle that flies with rotating wings"))
        .anyMatch(entry -> entry.startsWith("helicopter"));
    assertThat(results.get("the fear of being in small closed spaces"))
        .anyMatch(entry -> entry.startsWith("claustrophobia"));
    assertThat(results.get("someone who repairs teeth")).anyMatch(entry -> entry.contains("dent"));
    assertThat(results.get("a hot drink made from roasted beans"))
        .anyMatch(entry -> entry.contains("coffee"));
  }
}
