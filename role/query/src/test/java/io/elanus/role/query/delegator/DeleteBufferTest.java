package io.elanus.role.query.delegator;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.time.HybridTs;
import io.elanus.wire.message.Message;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/// Tests spilling and trimming of buffered deletes.
class DeleteBufferTest {
  @Test
  void keepsDeletesBeyondItsBudgetAndFreesThemWhenTrimmed() {
    MemoryBudget budget = new MemoryBudget(/* heapBytes= */ 0, /* offHeapBytes= */ 64 << 10);
    DeleteBuffer buffer = new DeleteBuffer(budget);
    List<DeleteBuffer.Entry> added = new ArrayList<>();
    for (int tick = 1; tick <= 10_000; tick++) {
      added.add(
          new DeleteBuffer.Entry(
              Message.Delete.ALL_PARTITIONS, PrimaryKeys.of("key " + tick), new HybridTs(tick)));
      buffer.add(added.getLast());
    }
    assertThat(budget.reservedBytes()).isPositive().isLessThan(buffer.sizeBytes());

    buffer.trim(new HybridTs(500));
    List<DeleteBuffer.Entry> kept = new ArrayList<>();
    buffer.chunks().forEach(chunk -> kept.addAll(chunk.copy().decode()));
    assertThat(kept).isEqualTo(added.subList(500, 10_000));

    buffer.trim(new HybridTs(10_000));
    assertThat(budget.reservedBytes()).isZero();
  }
}
