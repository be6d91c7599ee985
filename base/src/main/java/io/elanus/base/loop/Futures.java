package io.elanus.base.loop;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// Utilities for futures.
public final class Futures {
  private Futures() {}

  /// Strips the [CompletionException] and [ExecutionException] wrappers from a future's failure.
  ///
  /// @return the first exception in the causal chain that is not such a wrapper, or the innermost
  ///   wrapper if it has no cause
  public static Throwable unwrap(Throwable failure) {
    Throwable cause = failure;
    while ((cause instanceof CompletionException || cause instanceof ExecutionException)
        && cause.getCause() != null) {
      cause = cause.getCause();
    }
    return cause;
  }

  /// Returns the future of `call`, or a failed one if it throws a [RuntimeException].
  public static <T> CompletableFuture<T> call(Supplier<? extends CompletableFuture<T>> call) {
    try {
      return call.get();
    } catch (RuntimeException e) {
      return CompletableFuture.failedFuture(e);
    }
  }

  /// Runs `task` on `executor`. The future fails with the [RuntimeException] that the task throws,
  /// or with the executor's [RejectedExecutionException]. Unlike with
  /// [CompletableFuture#supplyAsync], an [Error] reaches the executor, which reports a fault.
  public static <T> CompletableFuture<T> submit(Executor executor, Supplier<T> task) {
    CompletableFuture<T> result = new CompletableFuture<>();
    try {
      executor.execute(() -> {
        try {
          result.complete(task.get());
        } catch (RuntimeException e) {
          result.completeExceptionally(e);
        }
      });
    } catch (RejectedExecutionException e) {
      result.completeExceptionally(e);
    }
    return result;
  }

  /// Completes `target` with the value or the [unwrapped][#unwrap] failure of `source`.
  public static <T> void forward(
      CompletableFuture<? extends T> source, CompletableFuture<T> target) {
    source.whenComplete((value, failure) -> complete(target, value, failure));
  }

  /// Completes `target` with `failure`, [unwrapped][#unwrap], or with `value` if there is none.
  public static <T> void complete(
      CompletableFuture<T> target, @Nullable T value, @Nullable Throwable failure) {
    if (failure == null) {
      target.complete(value);
    } else {
      target.completeExceptionally(unwrap(failure));
    }
  }
}
