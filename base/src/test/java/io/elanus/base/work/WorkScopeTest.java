package io.elanus.base.work;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.memory.Workspace;
import java.util.List;
import java.util.function.Supplier;
import org.junit.jupiter.api.Test;

/// Tests that every kind of scope outside an execution is charged to a pool.
class WorkScopeTest {
  private static final long MB = 1 << 20;
  private static final List<Supplier<WorkScope>> SCOPES =
      List.of(
          WorkScope::temporary,
          WorkScope::detached,
          () -> WorkScope.cancelledBy(new Cancellation()));

  @Test
  void scopesWithinTaskAreChargedToItsBudgetUntilClosed() {
    MemoryBudget budget = new MemoryBudget(/* heapBytes= */ 16 * MB, /* offHeapBytes= */ 0);
    try (Workspace task = Workspace.open(budget, "a task", Cancellation.NONE);
        var _ = WorkScope.of(task)) {
      WorkScope.reserve(2 * MB);
      for (Supplier<WorkScope> scope : SCOPES) {
        try (var _ = scope.get()) {
          WorkScope.reserve(3 * MB);
          assertThatThrownBy(() -> WorkScope.reserve(16 * MB))
              .hasMessageContaining("memory limit exceeded");
          assertThat(budget.reservedBytes()).isEqualTo(5 * MB);
        }
        assertThat(budget.reservedBytes()).isEqualTo(2 * MB);
      }
    }
    assertThat(budget.reservedBytes()).isZero();
  }

  @Test
  void scopesWithoutOwnerCannotExhaustTheHeap() {
    for (Supplier<WorkScope> scope : SCOPES) {
      try (var _ = scope.get()) {
        assertThatThrownBy(() -> WorkScope.reserve(Runtime.getRuntime().maxMemory() / 2))
            .hasMessageContaining("memory limit exceeded");
      }
    }
  }
}
