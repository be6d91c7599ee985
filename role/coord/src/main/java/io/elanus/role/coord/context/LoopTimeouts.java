package io.elanus.role.coord.context;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.Loop;
import io.elanus.base.loop.Threads;
import io.elanus.base.time.Deadline;
import io.elanus.base.time.Timers;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Helpers for timeouts and timers on an event loop.
public final class LoopTimeouts {
  private static final Logger log = LoggerFactory.getLogger(LoopTimeouts.class);

  private LoopTimeouts() {}

  /// Returns an executor for timer tasks that submits to `loop` and discards them once it is
  /// closed, since a timer may fire just after its owner stops. A full queue still rejects the
  /// task.
  public static Executor unlessClosed(Loop loop) {
    return task -> {
      try {
        loop.execute(task);
      } catch (RejectedExecutionException e) {
        if (!loop.isClosed()) {
          throw e;
        }
        log.debug("discarded a task for the closed event loop {}", loop.name(), e);
      }
    };
  }

  /// Returns a future that mirrors `work` but fails with DEADLINE_EXCEEDED at the deadline. `work`
  /// is not cancelled.
  ///
  /// @param executor completes the future on timeout
  public static <T> CompletableFuture<T> withDeadline(
      Deadline deadline, Threads threads, Executor executor, CompletableFuture<T> work) {
    if (deadline.isNone() || work.isDone()) {
      return work;
    }
    CompletableFuture<T> bounded = new CompletableFuture<>();
    Timers.Cancellable timer =
        threads
            .timers()
            .after(
                deadline.remaining(threads.clock()),
                executor,
                () -> bounded.completeExceptionally(DbException.of(ErrorCode.DEADLINE_EXCEEDED)));
    work.whenComplete((value, failure) -> {
      timer.cancel();
      if (failure == null) {
        bounded.complete(value);
      } else {
        bounded.completeExceptionally(Futures.unwrap(failure));
      }
    });
    return bounded;
  }
}
