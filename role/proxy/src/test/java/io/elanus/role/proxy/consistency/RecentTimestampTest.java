package io.elanus.role.proxy.consistency;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.time.HybridTs;
import io.elanus.testkit.TestThreads;
import java.time.Duration;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;

/// Tests the estimate of the current timestamp that Bounded reads use.
class RecentTimestampTest {
  private final TestThreads threads = new TestThreads();

  @Test
  void estimateAdvancesFromTheRequestUntilItExpires() {
    RecentTimestamp recent = new RecentTimestamp(threads.clock(), Duration.ofSeconds(5));
    Consumer<HybridTs> recorder = recent.recorder();
    assertThat(recent.estimate()).isNull();

    threads.advance(Duration.ofMillis(30));
    recorder.accept(HybridTs.of(1_000_000, 7));

    assertThat(recent.estimate()).isEqualTo(HybridTs.of(1_000_030, 7));
    threads.advance(Duration.ofMillis(69));
    assertThat(recent.estimate()).isEqualTo(HybridTs.of(1_000_099, 7));
    threads.advance(Duration.ofMillis(1));
    assertThat(recent.estimate()).isNull();
  }

  @Test
  void hasNoEstimateWithoutGracefulTime() {
    RecentTimestamp recent = new RecentTimestamp(threads.clock(), Duration.ZERO);

    recent.recorder().accept(HybridTs.of(1_000_000, 7));

    assertThat(recent.estimate()).isNull();
  }
}
