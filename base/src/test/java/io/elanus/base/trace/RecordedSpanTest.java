package io.elanus.base.trace;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.time.Clock;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/// Tests in-memory span recording on a manual clock.
class RecordedSpanTest {
  private long nanos;
  private final Clock clock =
      new Clock() {
        @Override
        public long wallMs() {
          return 0;
        }

        @Override
        public long nanoTime() {
          return nanos;
        }
      };

  @Test
  void recordsNestedSpans() {
    nanos = 5_000;
    RecordedSpan read = RecordedSpan.begin("read", clock, Span.NONE);
    nanos = 7_000;
    Span shard = read.child("shard").with("rows", 3).with("filter", "a");
    nanos = 9_000;
    shard.end();
    nanos = 10_000;
    shard.end(); // Ending twice does nothing.
    read.failed(new IllegalStateException("no")).end();
    nanos = 99_000;

    // Each step has its start, relative to the root, and its duration, both in microseconds.
    assertThat(read.snapshot())
        .isEqualTo(
            new RecordedSpan.Step(
                "read",
                0,
                5,
                Map.of(),
                "no",
                List.of(
                    new RecordedSpan.Step(
                        "shard", 2, 2, Map.of("rows", 3L, "filter", "a"), null, List.of()))));
  }

  @Test
  void attachesTheStepsOfAnotherProcessAtTheTimeOfItsResponse() {
    RecordedSpan read = RecordedSpan.begin("read", clock, Span.NONE);
    nanos = 10_000;
    read.attach(remoteRead(/* startUs= */ 0));
    nanos = 99_000;

    assertThat(read.snapshot().steps()).containsExactly(remoteRead(/* startUs= */ 6));
  }

  private static RecordedSpan.Step remoteRead(long startUs) {
    var segment =
        new RecordedSpan.Step("segment", startUs + 1, 2, Map.of("rows", 3L), "no", List.of());
    return new RecordedSpan.Step("remote", startUs, 4, Map.of(), null, List.of(segment));
  }
}
