package io.elanus.base.time;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.random.Rng;
import java.time.Duration;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/// Tests the growth, the upper bound and the jitter of retry delays.
class ExponentialBackoffTest {
  private final ExponentialBackoff backoff =
      new ExponentialBackoff(Duration.ofMillis(10), Duration.ofMillis(50));

  @Test
  void doublesUpToMaximum() {
    assertThat(IntStream.of(0, 1, 2, 3, 64, Integer.MAX_VALUE).mapToObj(backoff::delay))
        .extracting(Duration::toMillis)
        .containsExactly(10L, 20L, 40L, 50L, 50L, 50L);
  }

  @Test
  void waitsInitialDelayAfterFirstFailure() {
    assertThat(IntStream.of(0, 1, 2).mapToObj(backoff::delayAfterFailures))
        .extracting(Duration::toMillis)
        .containsExactly(10L, 10L, 20L);
  }

  @Test
  void jitterSubtractsUpToOneQuarter() {
    Rng rng = new Rng(1);

    assertThat(IntStream.range(0, 100).mapToObj(_ -> backoff.jitteredDelay(2, rng)))
        .doesNotHaveDuplicates()
        .allSatisfy(
            delay -> assertThat(delay).isBetween(Duration.ofMillis(30), Duration.ofMillis(40)));
  }
}
