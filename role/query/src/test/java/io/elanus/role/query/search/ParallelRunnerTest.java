package io.elanus.role.query.search;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.loop.SystemThreads;
import io.elanus.base.memory.Reservation;
import io.elanus.base.work.Execution;
import io.elanus.base.work.FairKey;
import io.elanus.base.work.FairPool;
import io.elanus.testkit.TestThreads;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicIntegerArray;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/// Tests completion, failure, cancellation and time slicing of parallel work.
class ParallelRunnerTest {
  private static final class CountingWork implements SegmentWork {
    final AtomicIntegerArray runCounts;
    final CompletableFuture<@Nullable Throwable> completion = new CompletableFuture<>();
    final AtomicInteger completions = new AtomicInteger();

    /// The unit that throws, or -1 for none.
    int failAt = -1;

    int helpers;
    Runnable inUnit = () -> {};
    final Cancellation cancellation = new Cancellation();

    CountingWork(int units) {
      runCounts = new AtomicIntegerArray(units);
    }

    @Override
    public int unitCount() {
      return runCounts.length();
    }

    @Override
    public void runUnit(int unit) {
      runCounts.incrementAndGet(unit);
      inUnit.run();
      if (unit == failAt) {
        throw new IllegalStateException("unit " + unit);
      }
    }

    @Override
    public int maxExtraThreads() {
      return helpers;
    }

    void runOn(FairPool pool, int extraThreads) {
      helpers = extraThreads;
      ParallelRunner.run(
          new Execution(pool, FairKey.of("c"), cancellation, Reservation.UNTRACKED),
          this,
          this::onComplete);
    }

    void onComplete(@Nullable Throwable failure) {
      completions.incrementAndGet();
      completion.complete(failure);
    }
  }

  @Test
  void runsEachUnitOnceAndCompletesOnce() throws Exception {
    try (SystemThreads threads = new SystemThreads("t", (c, e) -> {})) {
      FairPool pool = new FairPool(threads, "p", /* size= */ 3, /* queueBound= */ 100);
      for (int i = 0; i < 500; i++) {
        CountingWork work = new CountingWork(1 + i % 7);
        pool.execute(
            FairKey.of("c"), Cancellation.NONE, () -> work.runOn(pool, /* extraThreads= */ 5));
        assertThat(work.completion.get(2, TimeUnit.MINUTES)).isNull();
        for (int unit = 0; unit < work.unitCount(); unit++) {
          assertThat(work.runCounts.get(unit)).isEqualTo(1);
        }
        assertThat(work.completions).hasValue(1);
      }
    }
  }

  @Test
  void stopsAtFirstFailure() {
    TestThreads threads = new TestThreads();
    FairPool pool = new FairPool(threads, "p", /* size= */ 2, /* queueBound= */ 100);
    CountingWork work = new CountingWork(5);
    work.failAt = 1;

    work.runOn(pool, /* extraThreads= */ 0);

    assertThat(work.completion.join()).hasMessage("unit 1");
    assertThat(work.runCounts.get(0)).isEqualTo(1);
    assertThat(work.runCounts.get(2)).isZero();
  }

  @Test
  void usesOnlyIdleThreads() {
    TestThreads threads = new TestThreads();
    FairPool pool = new FairPool(threads, "p", /* size= */ 2, /* queueBound= */ 100);
    pool.execute(FairKey.of("c"), Cancellation.NONE, () -> {});
    pool.execute(FairKey.of("c"), Cancellation.NONE, () -> {});

    new CountingWork(5).runOn(pool, 4);

    assertThat(pool.pendingTasks()).isEqualTo(2);
  }

  @Test
  void completesEmptyWorkImmediately() {
    TestThreads threads = new TestThreads();
    CountingWork work = new CountingWork(0);

    work.runOn(
        new FairPool(threads, "p", /* size= */ 2, /* queueBound= */ 100), /* extraThreads= */ 4);

    assertThat(work.completions).hasValue(1);
  }

  @Test
  void queuedTaskRunsAfterOneTimeSlice() {
    TestThreads threads = new TestThreads();
    FairPool pool = new FairPool(threads, "p", /* size= */ 1, /* queueBound= */ 100);
    List<String> order = new ArrayList<>();
    CountingWork work = new CountingWork(3);
    work.inUnit =
        () -> {
          order.add("unit");
          threads.clock().advance(ParallelRunner.TIME_SLICE);
        };
    pool.execute(FairKey.of("c"), Cancellation.NONE, () -> work.runOn(pool, /* extraThreads= */ 0));
    pool.execute(FairKey.of("c"), Cancellation.NONE, () -> order.add("other"));

    threads.pump();

    assertThat(order).containsExactly("unit", "other", "unit", "unit");
    assertThat(work.completions).hasValue(1);
  }

  @Test
  void cancellationSkipsTheRemainingUnits() {
    CountingWork work = new CountingWork(3);
    DbException reason = DbException.of(ErrorCode.CANCELED);
    work.inUnit = () -> work.cancellation.cancel(reason);

    work.runOn(
        new FairPool(new TestThreads(), "p", /* size= */ 1, /* queueBound= */ 100),
        /* extraThreads= */ 0);

    assertThat(work.completion.join()).isSameAs(reason);
    assertThat(work.runCounts.get(1)).isZero();
  }
}
