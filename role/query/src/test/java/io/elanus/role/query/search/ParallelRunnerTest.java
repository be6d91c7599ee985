package io.elanus.role.query.search;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.loop.SystemThreads;
import io.elanus.base.memory.Reservation;
import io.elanus.base.work.Execution;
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

class ParallelRunnerTest {
  private static final class Counting implements SegmentWork {
    final AtomicIntegerArray ran;
    final CompletableFuture<@Nullable Throwable> end = new CompletableFuture<>();
    final AtomicInteger ends = new AtomicInteger();
    int failAt = -1;
    int helpers;
    Runnable inUnit = () -> {};
    final Cancellation cancellation = new Cancellation();

    Counting(int units) {
      ran = new AtomicIntegerArray(units);
    }

    @Override
    public int units() {
      return ran.length();
    }

    @Override
    public void unit(int unit) {
      ran.incrementAndGet(unit);
      inUnit.run();
      if (unit == failAt) {
        throw new IllegalStateException("unit " + unit);
      }
    }

    @Override
    public int helpers() {
      return helpers;
    }

    void runOn(FairPool pool, int wantedHelpers) {
      helpers = wantedHelpers;
      ParallelRunner.run(
          new Execution(pool, "c", cancellation, Reservation.UNTRACKED), this, this::ended);
    }

    void ended(@Nullable Throwable failure) {
      ends.incrementAndGet();
      end.complete(failure);
    }
  }

  @Test
  void everyUnitRunsOnceAndTheEndComesOnce() throws Exception {
    try (SystemThreads threads = new SystemThreads("t", (c, e) -> {})) {
      FairPool pool = new FairPool(threads, "p", 3, 100);
      for (int i = 0; i < 500; i++) {
        Counting work = new Counting(1 + i % 7);
        pool.execute("c", Cancellation.NONE, () -> work.runOn(pool, 5));
        assertThat(work.end.get(10, TimeUnit.SECONDS)).isNull();
        for (int unit = 0; unit < work.units(); unit++) {
          assertThat(work.ran.get(unit)).isEqualTo(1);
        }
        assertThat(work.ends).hasValue(1);
      }
    }
  }

  @Test
  void firstFailureEndsTheWork() {
    TestThreads threads = new TestThreads();
    FairPool pool = new FairPool(threads, "p", 2, 100);
    Counting work = new Counting(5);
    work.failAt = 1;

    work.runOn(pool, 0);

    assertThat(work.end.join()).hasMessage("unit 1");
    assertThat(work.ran.get(0)).isEqualTo(1);
    assertThat(work.ran.get(2)).isZero();
  }

  @Test
  void helpersComeOnlyFromIdleThreads() {
    TestThreads threads = new TestThreads();
    FairPool pool = new FairPool(threads, "p", 2, 100);
    pool.execute("c", Cancellation.NONE, () -> {});
    pool.execute("c", Cancellation.NONE, () -> {});

    new Counting(5).runOn(pool, 4);

    assertThat(pool.taken()).isEqualTo(2);
  }

  @Test
  void workWithoutUnitsEndsAtOnce() {
    TestThreads threads = new TestThreads();
    Counting work = new Counting(0);

    work.runOn(new FairPool(threads, "p", 2, 100), 4);

    assertThat(work.ends).hasValue(1);
  }

  @Test
  void queuedTaskRunsAfterOneTimeSlice() {
    TestThreads threads = new TestThreads();
    FairPool pool = new FairPool(threads, "p", 1, 100);
    List<String> order = new ArrayList<>();
    Counting work = new Counting(3);
    work.inUnit =
        () -> {
          order.add("unit");
          threads.clock().advance(ParallelRunner.TIME_SLICE);
        };
    pool.execute("c", Cancellation.NONE, () -> work.runOn(pool, 0));
    pool.execute("c", Cancellation.NONE, () -> order.add("other"));

    threads.pump();

    assertThat(order).containsExactly("unit", "other", "unit", "unit");
    assertThat(work.ends).hasValue(1);
  }

  @Test
  void cancellationSkipsTheRemainingUnits() {
    Counting work = new Counting(3);
    DbException reason = DbException.of(ErrorCode.CANCELED);
    work.inUnit = () -> work.cancellation.cancel(reason);

    work.runOn(new FairPool(new TestThreads(), "p", 1, 100), 0);

    assertThat(work.end.join()).isSameAs(reason);
    assertThat(work.ran.get(1)).isZero();
  }
}
