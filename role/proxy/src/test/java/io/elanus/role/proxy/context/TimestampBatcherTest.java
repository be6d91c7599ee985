package io.elanus.role.proxy.context;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.time.Deadline;
import io.elanus.base.time.HybridTs;
import io.elanus.testkit.TestThreads;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.TsoService;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/// Tests that concurrent requests share timestamp allocations (rule T-03).
///
/// TSO call `i` records its size and deadline at index `i` of `counts` and `deadlines`, and stays
/// pending until the test completes it.
class TimestampBatcherTest {
  private static final CallContext CONTEXT = CallContext.background("test");

  private final List<Integer> counts = new ArrayList<>();
  private final List<Deadline> deadlines = new ArrayList<>();
  private final List<CompletableFuture<TsoService.TimestampRange>> allocations = new ArrayList<>();
  private final TestThreads threads = new TestThreads();
  private final TimestampBatcher batcher =
      new TimestampBatcher(
          new TsoService() {
            @Override
            public CompletableFuture<TimestampRange> allocTimestamp(
                CallContext context, AllocTimestamp request) {
              counts.add(request.count());
              deadlines.add(context.deadline());
              CompletableFuture<TimestampRange> allocation = new CompletableFuture<>();
              allocations.add(allocation);
              return allocation;
            }

            @Override
            public CompletableFuture<TimestampRange> timestampAt(
                CallContext context, TimeOfDay request) {
              throw new AssertionError("not expected");
            }

            @Override
            public CompletableFuture<IdRange> allocId(CallContext context, AllocId request) {
              throw new AssertionError("not expected");
            }
          },
          threads,
          new SimpleMeterRegistry().summary("batches"));

  private void completeAllocation(int index, long first) {
    allocations
        .get(index)
        .complete(new TsoService.TimestampRange(new HybridTs(first), counts.get(index)));
  }

  @Test
  void batchesRequestsWhileAllocationIsInFlight() {
    CompletableFuture<HybridTs> first = batcher.next(CONTEXT);
    CompletableFuture<HybridTs> second = batcher.next(CONTEXT);
    CompletableFuture<HybridTs> third = batcher.next(CONTEXT);
    assertThat(counts).containsExactly(1);

    completeAllocation(0, 100);
    assertThat(first.join()).isEqualTo(new HybridTs(100));
    assertThat(second).isNotDone();
    completeAllocation(1, 200);

    assertThat(counts).containsExactly(1, 2);
    assertThat(second.join()).isEqualTo(new HybridTs(200));
    assertThat(third.join()).isEqualTo(new HybridTs(201));
  }

  @Test
  void usesLatestDeadlineOfBatch() {
    // The first request is sent alone, and the other three form the second batch.
    for (long atNanos : new long[] {1, 5, 9, 7}) {
      batcher.next(new CallContext(new Deadline(atNanos), "test"));
    }
    completeAllocation(0, 100);

    assertThat(deadlines).containsExactly(new Deadline(1), new Deadline(9));
  }

  @Test
  void recoversFromFailedAllocation() {
    CompletableFuture<HybridTs> first = batcher.next(CONTEXT);
    allocations.get(0).completeExceptionally(DbException.of(ErrorCode.SERVICE_NOT_READY));
    CompletableFuture<HybridTs> second = batcher.next(CONTEXT);
    completeAllocation(1, 7);

    assertThat(first).isCompletedExceptionally();
    assertThat(second.join()).isEqualTo(new HybridTs(7));
  }

  @Test
  void tryNextGivesUpOnSilentOracleUntilItRespondsAgain() {
    CompletableFuture<Optional<HybridTs>> first = batcher.tryNext(CONTEXT);
    threads.advance(Duration.ofMillis(100));
    assertThat(first).isNotDone();
    threads.advance(Duration.ofSeconds(1));
    assertThat(first).isCompletedWithValue(Optional.empty());

    // Later reads neither wait nor pile up behind the stalled allocation.
    assertThat(batcher.tryNext(CONTEXT)).isCompletedWithValue(Optional.empty());
    allocations.getFirst().completeExceptionally(new IllegalStateException("no coordinator"));
    assertThat(counts).containsExactly(1);

    assertThat(batcher.tryNext(CONTEXT)).isCompletedWithValue(Optional.empty());
    completeAllocation(1, 100);
    CompletableFuture<Optional<HybridTs>> recovered = batcher.tryNext(CONTEXT);
    completeAllocation(2, 200);
    assertThat(recovered).isCompletedWithValue(Optional.of(new HybridTs(200)));
  }
}
