package io.elanus.base.time;

import java.time.Duration;
import java.util.concurrent.Executor;

/// Schedules delayed tasks. The timer only submits a task to the executor passed with it.
///
/// Thread-safe.
public interface Timers {
  /// Runs `task` once on `executor` after `delay`, unless it is cancelled first.
  Cancellable after(Duration delay, Executor executor, Runnable task);

  /// Runs `task` repeatedly on `executor`, with a delay of `period` before the first run and after
  /// the end of each run.
  default Cancellable every(Duration period, Executor executor, Runnable task) {
    return new RepeatingTimer(this, period, executor, task);
  }

  /// A handle to a scheduled task.
  interface Cancellable {
    /// Prevents future runs. A run that was already submitted may still execute. Idempotent.
    void cancel();
  }
}
