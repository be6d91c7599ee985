package io.elanus.role.query.delegator;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.id.MessageId;
import io.elanus.base.loop.Loop;
import io.elanus.base.loop.Threads;
import io.elanus.base.loop.WorkPool;
import io.elanus.base.time.Clock;
import io.elanus.base.time.HybridTs;
import io.elanus.base.time.Timers;
import io.elanus.role.query.delegator.TestShard.Row;
import io.elanus.testkit.TestThreads;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DelegatorService;
import io.elanus.wire.service.DelegatorService.UnwatchShard;
import io.elanus.wire.service.DelegatorService.ViewSegment;
import io.elanus.wire.service.Done;
import io.elanus.wire.service.QueryNodeService.ReleaseSegments;
import io.elanus.wire.service.ReadResponse;
import java.util.ArrayDeque;
import java.util.Collections;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.stream.LongStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests a shard while its bulk deletes wait for a worker. Segment 1 has the keys 1 to 3 and is
/// loaded, but not yet in the view. Results are written as `key:tag`.
class BulkDeleteTest {
  private final TestThreads threads = new TestThreads();
  private final Queue<Runnable> heldTasks = new ArrayDeque<>();
  private final TestShard shard = new TestShard(new HoldingThreads());

  /// Holds back the tasks of the delete workers in `heldTasks`.
  private final class HoldingThreads implements Threads, WorkPool {
    @Override
    public Loop loop(String name, int mailboxBound) {
      return threads.loop(name, mailboxBound);
    }

    @Override
    public Loop blockingLoop(String name, int mailboxBound) {
      return threads.blockingLoop(name, mailboxBound);
    }

    @Override
    public WorkPool pool(String name, int size, int queueBound) {
      return name.equals(name()) ? this : threads.pool(name, size, queueBound);
    }

    @Override
    public Executor blocking(String name) {
      return threads.blocking(name);
    }

    @Override
    public Timers timers() {
      return threads.timers();
    }

    @Override
    public Clock clock() {
      return threads.clock();
    }

    @Override
    public String name() {
      return "query/deletes";
    }

    @Override
    public int threads() {
      return 1;
    }

    @Override
    public void execute(Runnable task) {
      heldTasks.add(task);
    }

    @Override
    public void cancel() {}

    @Override
    public void close() {}
  }

  @BeforeEach
  void loadSegment() {
    threads.await(shard.watch(new MessageId(0)));
    shard.insert(1, new Row(1, 1, 0), new Row(2, 1, 0), new Row(3, 1, 0));
    SegmentMeta segment = shard.flush(1);
    threads.await(shard.load(TestShard.NODE, segment));
    shard.viewSegments.add(new ViewSegment(segment.id(), TestShard.NODE));
  }

  private List<String> rowsAt(HybridTs guarantee) {
    return TestShard.rowsOf(threads.await(shard.query(guarantee)));
  }

  private void runWorkers() {
    for (threads.pump(); !heldTasks.isEmpty(); threads.pump()) {
      heldTasks.remove().run();
    }
  }

  @Test
  void servesWritesAndReadsWhileHandoffReplaysDeletes() {
    shard.delete(1);
    // These fill several chunks of the delete buffer.
    LongStream.range(100, 600).forEach(shard::delete);
    shard.delete(2);
    threads.pump();
    CompletableFuture<Done> update = shard.updateView();

    shard.append(List.of(3L), 2, new Row(3, 2, 0));
    assertThat(rowsAt(shard.tail.lastTick())).containsExactly("3:2");
    assertThat(update).isNotDone();

    runWorkers();
    assertThat(update).isCompleted();
    assertThat(rowsAt(shard.tail.lastTick())).containsExactly("3:2");
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void deleteOfOneKeyWithManyRowsRunsOnAWorker(boolean isSealed) {
    shard.insert(2, Collections.nCopies(5_000, new Row(7, 1, 0)).toArray(Row[]::new));
    if (isSealed) {
      SegmentMeta segment = shard.flush(2);
      threads.await(shard.load(TestShard.NODE, segment));
      shard.viewSegments.add(new ViewSegment(segment.id(), TestShard.NODE));
    }
    threads.await(shard.updateView());

    CompletableFuture<ReadResponse> read = shard.query(shard.delete(7));
    threads.pump();

    assertThat(read).isNotDone();
    runWorkers();
    assertThat(TestShard.rowsOf(read.join())).containsExactly("1:1", "2:1", "3:1");
  }

  @Test
  void holdsBackServiceTimeUntilLargeDeleteIsApplied() {
    threads.await(shard.updateView());
    HybridTs before = shard.tail.lastTick();

    shard.delete(LongStream.range(2, 10_000).toArray());
    CompletableFuture<ReadResponse> read = shard.query(shard.insert(2, new Row(2, 2, 0)));

    assertThat(rowsAt(before)).containsExactly("1:1", "2:1", "3:1");
    assertThat(read).isNotDone();
    runWorkers();
    assertThat(TestShard.rowsOf(threads.await(read))).containsExactly("1:1", "2:2");
  }

  @Test
  void appliesLargeDeleteToGrowingSegmentsOnAWorkerBeforeTheRestOfItsTransaction() {
    HybridTs before = shard.tail.lastTick();
    List<Long> keys = LongStream.range(2, 10_000).boxed().toList();

    CompletableFuture<ReadResponse> read = shard.query(shard.append(keys, 2, new Row(2, 2, 0)));

    assertThat(rowsAt(before)).containsExactly("1:1", "2:1", "3:1");
    assertThat(heldTasks).hasSize(1);
    assertThat(read).isNotDone();
    runWorkers();
    assertThat(TestShard.rowsOf(threads.await(read))).containsExactly("1:1", "2:2");
  }

  @Test
  void handoffDuringLargeDeleteOfGrowingRowsLosesNoDelete() {
    shard.append(LongStream.range(2, 10_000).boxed().toList(), 2, new Row(2, 2, 0));
    threads.pump();
    Runnable growingDelete = heldTasks.remove();

    CompletableFuture<Done> update = shard.updateView();
    runWorkers();
    assertThat(update).isCompleted();
    growingDelete.run();
    runWorkers();

    assertThat(rowsAt(shard.tail.lastTick())).containsExactly("1:1", "2:2");
  }

  @Test
  void closingDuringReplayFailsUpdateAndFreesSegment() {
    shard.delete(1);
    threads.pump();
    CompletableFuture<Done> update = shard.updateView();
    threads.pump();
    CallContext context = CallContext.background("test");

    threads.await(
        shard.delegators.unwatch(
            context,
            new UnwatchShard(TestShard.VCHANNEL, DelegatorService.ALL_REPLICAS, /* version= */ 0)));
    threads.await(
        shard.node.release(
            context,
            new ReleaseSegments(List.of(shard.viewSegments.getFirst().segment()), /* epoch= */ 0)));
    assertThat(shard.memory.mappings().used()).isOne();
    runWorkers();

    assertThat(update).isCompletedExceptionally();
    assertThat(shard.memory.mappings().used()).isZero();
  }
}
