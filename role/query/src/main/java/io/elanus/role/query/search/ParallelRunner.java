package io.elanus.role.query.search;

import io.elanus.base.loop.Tasks;
import io.elanus.base.time.Clock;
import io.elanus.base.time.Deadline;
import io.elanus.base.work.Execution;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/// Runs the units of a [SegmentWork] on the calling thread and on idle threads of the pool. While
/// other tasks are queued, each worker yields after a time slice by requeuing itself.
///
/// Thread-safe.
public final class ParallelRunner implements Runnable {
  static final Duration TIME_SLICE = Duration.ofMillis(20);

  private final Execution execution;
  private final SegmentWork work;
  private final int units;
  private final AtomicInteger nextUnit = new AtomicInteger();
  private final AtomicInteger completed = new AtomicInteger();
  private final AtomicReference<@Nullable Throwable> failure = new AtomicReference<>();
  private final Consumer<@Nullable Throwable> onComplete;

  private ParallelRunner(
      Execution execution, SegmentWork work, Consumer<@Nullable Throwable> onComplete) {
    this.execution = execution;
    this.work = work;
    this.units = work.unitCount();
    this.onComplete = onComplete;
  }

  /// Runs `work` once its memory is reserved. Must be called on a thread of the execution's pool.
  ///
  /// @param onComplete called exactly once after all units have stopped, with the first failure or
  ///   null
  public static void run(
      Execution execution, SegmentWork work, Consumer<@Nullable Throwable> onComplete) {
    if (work.unitCount() == 0) {
      onComplete.accept(null);
      return;
    }
    ParallelRunner runner = new ParallelRunner(execution, work, onComplete);
    execution.whenReserved(
        execution.estimateFromBound(work.maxBytes()),
        /* inline= */ true,
        runner::start,
        onComplete);
  }

  private void start() {
    int helpers = Math.min(work.maxExtraThreads(), units - 1);
    while (helpers > 0 && execution.executeIfIdle(this)) {
      helpers--;
    }
    run();
  }

  /// Claims and runs units until none remain. After a failure, units are skipped but still counted,
  /// so that exactly one worker reports completion.
  @Override
  public void run() {
    Clock clock = execution.pool().clock();
    Deadline slice = Deadline.after(clock, TIME_SLICE);
    for (int unit = nextUnit.getAndIncrement(); unit < units; unit = nextUnit.getAndIncrement()) {
      if (failure.get() == null) {
        runUnit(unit);
      }
      if (completed.incrementAndGet() == units) {
        onComplete.accept(failure.get());
      } else if (execution.pool().queued() > 0 && slice.hasPassed(clock) && requeue()) {
        return;
      }
    }
  }

  private void runUnit(int unit) {
    try (var _ = execution.enter()) {
      execution.cancellation().check();
      work.runUnit(unit);
    } catch (Throwable e) {
      failure.compareAndSet(null, e);
    }
  }

  /// Moves this worker to the end of the pool's queue. Returns false if it must keep running, as it
  /// must when the queue is full.
  private boolean requeue() {
    return failure.get() == null
        && nextUnit.get() < units
        && Tasks.tryExecute(execution::execute, this);
  }
}
