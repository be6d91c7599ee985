package io.elanus.base.time;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import org.junit.jupiter.api.Test;

/// Tests which changes of the wall clock are followed, and when.
class SteadyClockTest {
  private static final long YEAR_MS = Duration.ofDays(365).toMillis();
  private static final long START_MS = 50 * YEAR_MS;
  private static final long PROBATION_MS = 300_000;

  private long elapsedMs;
  private long errorMs;
  private long suspendedMs;

  private final SteadyClock clock =
      new SteadyClock(
          new Clock() {
            @Override
            public long wallMs() {
              return trueMs() + errorMs;
            }

            @Override
            public long nanoTime() {
              return (elapsedMs - 77) * 1_000_000;
            }
          },
          () -> elapsedMs + suspendedMs,
          Duration.ofMillis(PROBATION_MS));

  private long trueMs() {
    return START_MS + elapsedMs + suspendedMs;
  }

  @Test
  void ignoresAndReportsEveryStepThatIsCorrectedInTime() {
    for (int round = 0; round < 3; round++) {
      errorMs = YEAR_MS;
      assertThat(clock.wallMs()).isEqualTo(trueMs());
      elapsedMs += PROBATION_MS - 1;
      assertThat(clock.wallMs()).isEqualTo(trueMs());
      assertThat(clock.problem().orElseThrow()).contains("forward by 31536000 s");

      errorMs = 0;
      assertThat(clock.problem()).isEmpty();
      assertThat(clock.wallMs()).isEqualTo(trueMs());
    }
  }

  @Test
  void followsAStepOnlyAfterItsOwnProbation() {
    errorMs = 60_000;
    assertThat(clock.aheadMs()).isEqualTo(60_000);
    elapsedMs += PROBATION_MS - 1;
    errorMs = YEAR_MS;
    assertThat(clock.aheadMs()).isEqualTo(YEAR_MS);
    elapsedMs += PROBATION_MS - 1;
    assertThat(clock.wallMs()).isEqualTo(trueMs());

    elapsedMs++;
    assertThat(clock.wallMs()).isEqualTo(trueMs() + YEAR_MS);
    assertThat(clock.problem()).isEmpty();
  }

  @Test
  void followsSuspensionsDriftAndTheCorrectionOfABackwardStepAtOnce() {
    suspendedMs = YEAR_MS;
    for (long error : new long[] {0, -YEAR_MS, 0, 8_000, 16_000, 24_000}) {
      errorMs = error;
      assertThat(clock.wallMs()).isEqualTo(trueMs() + error);
      assertThat(clock.problem()).isEmpty();
    }
  }
}
