package io.elanus.role.streaming.shard;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

/// Tests the thresholds that are derived from the growing segment budget.
class GrowingBudgetTest {
  private static final long MB = 1 << 20;

  @Test
  void thresholdsScaleWithBudget() {
    GrowingBudget small = new GrowingBudget(32 * MB);
    GrowingBudget large = new GrowingBudget(4096 * MB);
    small.add(40 * MB);
    large.add(40 * MB);

    assertThat(small.isExceeded()).isTrue();
    // The excess is measured from half the budget. The granularity is 1/32 of it, at most 8 MB.
    assertThat(small.excessBytes()).isEqualTo(24 * MB);
    assertThat(small.granularityBytes()).isEqualTo(MB);
    assertThat(large.isExceeded()).isFalse();
    assertThat(large.granularityBytes()).isEqualTo(8 * MB);
  }
}
