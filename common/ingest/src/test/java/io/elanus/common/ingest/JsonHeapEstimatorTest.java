package io.elanus.common.ingest;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class JsonHeapEstimatorTest {
  @Test
  void countsTheObjectsOfShortStrings() {
    int count = 1000;
    byte[] json = ("[" + "\"a\" , ".repeat(count - 1) + "\"a\"]").getBytes(UTF_8);
    // With compressed references: a list slot, the node, the string and its array.
    long perString = 4 + 16 + 24 + 16;

    assertThat(JsonHeapEstimator.estimateBytes(json, 0, json.length))
        .isGreaterThanOrEqualTo(count * perString);
  }
}
