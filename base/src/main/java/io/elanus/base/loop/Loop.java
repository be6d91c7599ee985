package io.elanus.base.loop;

import io.elanus.base.error.DbException;
import io.elanus.base.time.Timers;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Supplier;

/// An event loop that runs tasks one at a time in submission order. State that is confined to a
/// loop needs no locks, although successive tasks may run on different threads.
///
/// Thread-safe.
public interface Loop extends Executor, AutoCloseable {
  /// Returns whether the calling thread is running a task of this loop.
  boolean isCurrent();

  /// Queues `task`.
  ///
  /// @throws RejectedExecutionException if the mailbox is full or the loop is closed
  @Override
  void execute(Runnable task);

  /// Runs `task` immediately if called on this loop, and queues it otherwise.
  default void runOrExecute(Runnable task) {
    if (isCurrent()) {
      task.run();
    } else {
      execute(task);
    }
  }

  /// Queues `request` and returns a future that mirrors its result. An exception that `request`
  /// throws is a fault.
  ///
  /// @param unavailable supplies the failure if the mailbox is full or the loop is closed
  default <T> CompletableFuture<T> submit(
      Supplier<CompletableFuture<T>> request, Supplier<DbException> unavailable) {
    CompletableFuture<T> response = new CompletableFuture<>();
    try {
      execute(() -> Futures.forward(request.get(), response));
    } catch (RejectedExecutionException e) {
      response.completeExceptionally(unavailable.get().causedBy(e));
    }
    return response;
  }

  /// Returns whether [#close] has been called.
  boolean isClosed();

  /// Rejects new tasks and, unless called on this loop, waits a bounded time for queued tasks.
  /// Idempotent.
  @Override
  void close();

  /// Runs `last` after the queued tasks, unless the loop rejects it, and [closes][#close] the loop.
  default void closeAfter(Runnable last) {
    // A loop that rejects it is typically closed already, in which case `last` has run.
    Tasks.tryExecute(this, last);
    close();
  }

  /// Returns an executor for callbacks that must stay in order and may arrive after their owner has
  /// stopped. It discards them once the loop is closed, but a full mailbox still rejects them.
  default Executor unlessClosed() {
    return task -> {
      try {
        execute(task);
      } catch (RejectedExecutionException e) {
        if (!isClosed()) {
          throw e;
        }
      }
    };
  }

  /// Runs an event that has no caller to retry it. While the mailbox is full, it is retried through
  /// `timers`, so it may be overtaken. It is discarded if the loop is closed.
  default void post(Runnable event, Timers timers) {
    if (!Tasks.tryExecute(this, event) && !isClosed()) {
      timers.after(Duration.ofMillis(20), Runnable::run, () -> post(event, timers));
    }
  }
}
