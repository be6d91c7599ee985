package io.elanus.role.streaming.pchannel;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/// Tests the capacity of the in-flight window and the order of confirmation.
final class InFlightBatchesTest {
  private final List<AppendBatch> confirmed = new ArrayList<>();
  private final List<AppendBatch> failed = new ArrayList<>();
  private final InFlightBatches window =
      new InFlightBatches(2, confirmed::add, (batch, _) -> failed.add(batch));

  private AppendBatch add() {
    AppendBatch batch = new AppendBatch();
    window.add(batch);
    return batch;
  }

  @Test
  void finishedBatchWaitsForItsPredecessor() {
    AppendBatch first = add();
    AppendBatch second = add();
    second.succeed(List.of());
    window.confirmFinished();
    assertThat(confirmed).isEmpty();

    first.fail(DbException.of(ErrorCode.IO_FAILED));
    window.confirmFinished();

    assertThat(failed).containsExactly(first);
    assertThat(confirmed).containsExactly(second);
    assertThat(window.isEmpty()).isTrue();
  }

  @Test
  void fullWindowHasNoCapacity() {
    add();
    assertThat(window.hasCapacity()).isTrue();
    add();
    assertThat(window.hasCapacity()).isFalse();
  }

  @Test
  void barrierBlocksUntilConfirmed() {
    AppendBatch barrier = add();
    barrier.markBarrier();
    barrier.succeed(List.of());
    assertThat(window.hasCapacity()).isFalse();

    window.confirmFinished();

    assertThat(window.hasCapacity()).isTrue();
  }
}
