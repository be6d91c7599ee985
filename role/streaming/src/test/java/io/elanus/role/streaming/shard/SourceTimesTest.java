package io.elanus.role.streaming.shard;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.time.HybridTs;
import org.junit.jupiter.api.Test;

class SourceTimesTest {
  private static final long START_MS = 1_750_000_000_000L;
  private static final long LAG_MS = 3_600_000;

  private static HybridTs at(long ms) {
    return HybridTs.of(START_MS + ms, 0);
  }

  @Test
  void ignoresMessagesThatArriveInTime() {
    assertThat(SourceTimes.NONE.plus(at(900), at(0))).isEqualTo(SourceTimes.NONE);
  }

  @Test
  void neverExpiresARowEarlyAndStaysBounded() {
    long endMs = 20_000_000;
    SourceTimes times = SourceTimes.NONE;
    for (long ms = 0; ms < endMs; ms += 700) {
      times = times.plus(at(ms + LAG_MS), at(ms));
    }

    assertThat(times.earlier()).hasSize(SourceTimes.MAX_MARKS);
    assertThat(times.writtenBy(START_MS - 1)).isEqualTo(HybridTs.ZERO);
    for (long ms = 0; ms < endMs; ms += 9_999) {
      long newestHiddenMs = times.writtenBy(START_MS + ms).physicalMs() - LAG_MS - START_MS;
      long ttlMs = endMs + LAG_MS - ms;
      assertThat(newestHiddenMs).isBetween(ms - ttlMs / 100, ms);
    }
  }
}
