package io.elanus.base.loop;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Consumer;

/// Submits tasks to an executor that rejects them when it is full or closed.
public final class Tasks {
  private Tasks() {}

  /// Queues `task`, and returns false if the executor rejects it.
  public static boolean tryExecute(Executor executor, Runnable task) {
    try {
      executor.execute(task);
      return true;
    } catch (RejectedExecutionException _) {
      return false;
    }
  }

  /// Queues the `task` of a request. If the executor rejects it, `onFailure` receives
  /// TOO_MANY_REQUESTS on the calling thread.
  public static void executeOrFail(
      Executor executor, Runnable task, Consumer<? super DbException> onFailure) {
    try {
      executor.execute(task);
    } catch (RejectedExecutionException e) {
      onFailure.accept(DbException.of(ErrorCode.TOO_MANY_REQUESTS).causedBy(e));
    }
  }
}
