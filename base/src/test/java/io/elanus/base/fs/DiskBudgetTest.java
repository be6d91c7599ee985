package io.elanus.base.fs;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import org.junit.jupiter.api.Test;

/// Tests when a disk counts as low.
class DiskBudgetTest {
  @Test
  void staysLowAfterARejectionUnlessMuchSpaceReturns() {
    DiskBudget budget = new DiskBudget();
    budget.update(300, 100);
    assertThat(budget.isLow()).isFalse();

    budget.update(90, 100);
    assertThatThrownBy(() -> budget.claimForRows(1, /* isReplicated= */ false))
        .hasMessageContaining("disk");
    budget.update(500, 100);
    assertThat(budget.isLow()).isFalse();
    budget.update(300, 100);
    assertThat(budget.isLow()).isTrue();

    for (int i = 0; i < 60; i++) {
      budget.update(300, 100);
    }
    assertThat(budget.isLow()).isFalse();
  }
}
