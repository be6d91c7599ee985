package io.elanus.base.loop;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import java.util.Collection;
import java.util.Iterator;
import java.util.List;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.BiConsumer;
import java.util.function.BiFunction;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;
import org.slf4j.event.Level;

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

  /// Converts the failure of a future to a [DbException]. Unknown exceptions become UNEXPECTED.
  public static DbException errorOf(Throwable failure) {
    Throwable cause = unwrap(failure);
    return switch (cause) {
      case DbException error -> error;
      case RejectedExecutionException full ->
          DbException.of(ErrorCode.TOO_MANY_REQUESTS).causedBy(full);
      case CancellationException cancelled ->
          DbException.of(ErrorCode.CANCELED).causedBy(cancelled);
      default -> DbException.unexpected(String.valueOf(cause.getMessage()), cause);
    };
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

  /// Returns a future that completes when all `futures` have, and fails if one of them has failed.
  public static CompletableFuture<Void> allOf(Collection<? extends CompletableFuture<?>> futures) {
    return CompletableFuture.allOf(futures.toArray(new CompletableFuture<?>[0]));
  }

  /// Starts `action` for each item in order, and waits as [#allOf(Collection)] does.
  public static <T> CompletableFuture<Void> allOf(
      Collection<T> items, Function<T, CompletableFuture<?>> action) {
    return allOf(items.stream().map(action).toList());
  }

  /// Applies `step` to one item after another, and stops at the first failure.
  public static <T> CompletableFuture<Void> forEach(
      Collection<T> items, Function<T, CompletableFuture<?>> step) {
    CompletableFuture<Void> finished = new CompletableFuture<>();
    continueWith(List.copyOf(items).iterator(), step, finished);
    return finished;
  }

  /// Iterates while the steps complete at once, because recursion would overflow the stack.
  private static <T> void continueWith(
      Iterator<T> items, Function<T, CompletableFuture<?>> step, CompletableFuture<Void> finished) {
    while (items.hasNext()) {
      CompletableFuture<?> running = done().thenCompose(_ -> step.apply(items.next()));
      if (!running.isDone() || running.isCompletedExceptionally()) {
        onComplete(
            running,
            (_, failure) -> {
              if (failure == null) {
                continueWith(items, step, finished);
              } else {
                finished.completeExceptionally(failure);
              }
            });
        return;
      }
    }
    finished.complete(null);
  }

  /// Returns a completed future.
  public static CompletableFuture<Void> done() {
    return CompletableFuture.completedFuture(null);
  }

  /// Like [#allOf(Collection)], but completes with the results in the order of `futures`.
  public static <T> CompletableFuture<List<T>> allAsList(List<CompletableFuture<T>> futures) {
    return allOf(futures).thenApply(_ -> futures.stream().map(CompletableFuture::join).toList());
  }

  /// Lets `work` continue although nobody awaits it, and logs its failure: at debug level after a
  /// cancellation, a shutdown, a failover or an overload, and otherwise as a warning.
  ///
  /// @param description the subject of the message, such as `storing the position`
  public static void detach(String description, CompletableFuture<?> work) {
    work.exceptionally(failure -> {
      boolean isExpected =
          Duty.TRANSIENT_ERRORS.contains(errorOf(failure).code())
              && !(unwrap(failure) instanceof MailboxLoop.FullException);
      log(description, failure, isExpected);
      return null;
    });
  }

  /// Ends a chain of futures with a `callback` that handles the value or the failure of `future`.
  /// It runs when and where that of [CompletableFuture#whenComplete] would, and receives the same
  /// arguments. What it throws is logged as a warning, whereas a future would swallow it.
  public static <T extends @Nullable Object> void onComplete(
      CompletableFuture<T> future, BiConsumer<? super T, ? super Throwable> callback) {
    future.handle(asHandler(callback)).exceptionally(Futures::logCallbackFailure);
  }

  /// Like [#onComplete(CompletableFuture, BiConsumer)], on `executor`. If that rejects the
  /// callback, it never runs, which is logged as a warning if the cause is a full mailbox.
  public static <T extends @Nullable Object> void onComplete(
      CompletableFuture<T> future,
      BiConsumer<? super T, ? super Throwable> callback,
      Executor executor) {
    future.handleAsync(asHandler(callback), executor).exceptionally(Futures::logCallbackFailure);
  }

  /// Like [#onComplete(CompletableFuture, BiConsumer)], for a future that cannot fail or whose
  /// failure needs no action here. If the failure would go unnoticed, use [#detach].
  public static <T extends @Nullable Object> void onSuccess(
      CompletableFuture<T> future, Consumer<? super T> callback) {
    onComplete(
        future,
        (value, failure) -> {
          if (failure == null) {
            callback.accept(value);
          }
        });
  }

  private static <T extends @Nullable Object> BiFunction<T, Throwable, Boolean> asHandler(
      BiConsumer<? super T, ? super Throwable> callback) {
    return (value, failure) -> {
      callback.accept(value, failure);
      return true;
    };
  }

  private static boolean logCallbackFailure(Throwable failure) {
    Throwable cause = unwrap(failure);
    // Executors reject the callbacks that arrive during a shutdown.
    boolean isExpected =
        cause instanceof RejectedExecutionException
            && !(cause instanceof MailboxLoop.FullException);
    log("the callback of a future", cause, isExpected);
    return false;
  }

  private static void log(String description, Throwable failure, boolean isExpected) {
    // Not a field, so that a command that only uses futures does not initialize the logging.
    LoggerFactory.getLogger(Futures.class)
        .atLevel(isExpected ? Level.DEBUG : Level.WARN)
        .setCause(unwrap(failure))
        .log("{} failed", description);
  }

  /// Completes `target` with the value or the [unwrapped][#unwrap] failure of `source`.
  public static <T> void forward(
      CompletableFuture<? extends T> source, CompletableFuture<T> target) {
    onComplete(source, (value, failure) -> complete(target, value, failure));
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
