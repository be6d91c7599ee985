package io.elanus.engine.index.vector.util;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.memory.Workspace;
import io.elanus.engine.index.vector.BuildContext;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicIntegerArray;
import org.junit.jupiter.api.Test;

/// Tests work distribution, failure propagation and cancellation in [ParallelRows].
class ParallelRowsTest {
  @Test
  void processesEveryRowOnce() {
    AtomicIntegerArray seen = new AtomicIntegerArray(1000);
    try (ExecutorService pool = Executors.newFixedThreadPool(3)) {
      ParallelRows.run(
          7, 1000, new BuildContext(/* seed= */ 0, pool, /* parallelism= */ 4), () -> mark(seen));
    }
    for (int row = 0; row < 1000; row++) {
      assertThat(seen.get(row)).isEqualTo(row < 7 ? 0 : 1);
    }
  }

  private static ParallelRows.Worker mark(AtomicIntegerArray seen) {
    return row -> {
      seen.incrementAndGet(row);
    };
  }

  @Test
  void toleratesLateOrRejectedHelpers() {
    AtomicIntegerArray seen = new AtomicIntegerArray(1000);
    List<Runnable> late = new ArrayList<>();
    ParallelRows.run(
        0,
        1000,
        new BuildContext(/* seed= */ 0, late::add, /* parallelism= */ 4),
        () -> mark(seen));
    late.forEach(Runnable::run);
    ParallelRows.run(
        0,
        1000,
        new BuildContext(
            /* seed= */ 0,
            task -> {
              throw new RejectedExecutionException("full");
            },
            /* parallelism= */ 4),
        () -> mark(seen));

    for (int row = 0; row < 1000; row++) {
      assertThat(seen.get(row)).isEqualTo(2);
    }
  }

  @Test
  void propagatesWorkerFailureToCaller() {
    try (ExecutorService pool = Executors.newFixedThreadPool(3)) {
      assertThatExceptionOfType(ArithmeticException.class)
          .isThrownBy(() ->
              ParallelRows.run(
                  0,
                  100_000,
                  new BuildContext(/* seed= */ 0, pool, /* parallelism= */ 4),
                  () ->
                      row -> {
                        if (row >= 50_000) {
                          throw new ArithmeticException("row " + row);
                        }
                      }));
    }
  }

  @Test
  void wrapsErrorThrownByHelper() throws Exception {
    // The helper runs inside execute, so it takes every row before the caller gets one.

    assertThatExceptionOfType(IllegalStateException.class)
        .isThrownBy(() ->
            ParallelRows.run(
                0,
                1000,
                new BuildContext(/* seed= */ 0, Runnable::run, /* parallelism= */ 2),
                () ->
                    row -> {
                      throw new StackOverflowError("helper");
                    }));
  }

  /// The caller frees the rows' memory as soon as the call returns, even after an interrupt.
  @Test
  void interruptedCallerWaitsForHelpers() throws Exception {
    CountDownLatch helperStarted = new CountDownLatch(1);
    CountDownLatch callerIsInterrupted = new CountDownLatch(1);
    CountDownLatch releaseHelper = new CountDownLatch(1);
    AtomicBoolean helperFinished = new AtomicBoolean();
    CompletableFuture<Boolean> helperFinishedFirst = new CompletableFuture<>();
    CompletableFuture<Throwable> thrown = new CompletableFuture<>();
    Thread caller =
        Thread.ofPlatform()
            .unstarted(() -> {
              ParallelRows.WorkerFactory factory =
                  () -> {
                    boolean isHelper = !Thread.currentThread().getName().equals("caller");
                    return row -> {
                      if (isHelper) {
                        helperStarted.countDown();
                        awaitOrFail(releaseHelper);
                        helperFinished.set(true);
                      } else {
                        awaitOrFail(helperStarted);
                        Thread.currentThread().interrupt();
                        callerIsInterrupted.countDown();
                      }
                    };
                  };
              try {
                ParallelRows.run(
                    0,
                    1000,
                    new BuildContext(
                        /* seed= */ 0, Thread.ofPlatform()::start, /* parallelism= */ 2),
                    factory);
              } catch (RuntimeException e) {
                thrown.complete(e);
              }
              helperFinishedFirst.complete(helperFinished.get());
            });
    caller.setName("caller");
    caller.start();
    // After the interrupt, the caller claims no more rows and only waits for the helper.
    callerIsInterrupted.await();
    while (caller.getState() != Thread.State.WAITING && caller.isAlive()) {
      Thread.onSpinWait();
    }
    releaseHelper.countDown();

    assertThat(helperFinishedFirst.get(1, TimeUnit.MINUTES)).isTrue();
    assertThat(thrown.get(1, TimeUnit.MINUTES))
        .isInstanceOf(DbException.class)
        .hasMessageContaining("interrupted");
  }

  private static void awaitOrFail(CountDownLatch latch) {
    try {
      latch.await();
    } catch (InterruptedException e) {
      throw new AssertionError(e);
    }
  }

  @Test
  void cancellationStopsAfterTheCurrentRow() {
    Cancellation cancellation = new Cancellation();
    List<Integer> seen = new ArrayList<>();
    try (Workspace workspace = Workspace.open(MemoryBudget.unlimited(), "the test", cancellation)) {
      assertThatExceptionOfType(DbException.class)
          .isThrownBy(() ->
              ParallelRows.run(
                  0,
                  1000,
                  new BuildContext(/* seed= */ 0, Runnable::run, /* parallelism= */ 1, workspace),
                  () ->
                      row -> {
                        seen.add(row);
                        cancellation.cancel(DbException.of(ErrorCode.CANCELED));
                      }));
    }
    assertThat(seen).containsExactly(0);
  }
}
