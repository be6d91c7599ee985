package io.elanus.role.streaming;

import static io.elanus.role.streaming.StreamingFixtures.delete;
import static io.elanus.role.streaming.StreamingFixtures.manualFlush;
import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.column.PrimaryKeys;
import io.elanus.engine.segment.format.DeltaLog;
import java.time.Duration;
import org.junit.jupiter.api.Test;

/// Tests which failed reports make the uploader write a delta log again.
final class SegmentUploaderTest {
  @Test
  void rewritesCollectedDeltaLogUnderNewPath() {
    try (StreamingHarness harness = new StreamingHarness().open()) {
      harness.coord.loseFilesOfNextReports(1);
      flushDeletes(harness);
      // The fake coordinator only claims that the first file is gone, so both remain.
      assertThat(harness.objects.list("")).hasSize(2);
    }
  }

  @Test
  void retriesReportWithoutRewriting() {
    try (StreamingHarness harness = new StreamingHarness().open()) {
      harness.coord.failNext(2);
      flushDeletes(harness);
      assertThat(harness.objects.list("")).hasSize(1);
    }
  }

  /// Flushes two deletes and checks that the coordinator registers them exactly once.
  private static void flushDeletes(StreamingHarness harness) {
    harness.createCollection(1);
    harness.appendOne(delete(1, 2, 3));
    harness.appendOne(manualFlush(1));
    harness.threads.advance(Duration.ofSeconds(1));

    assertThat(harness.coord.deltas).hasSize(1);
    String path = harness.coord.deltas.firstEntry().getValue().path();
    assertThat(DeltaLog.read(harness.objects, path).keys()).isEqualTo(PrimaryKeys.of(2L, 3L));
  }
}
