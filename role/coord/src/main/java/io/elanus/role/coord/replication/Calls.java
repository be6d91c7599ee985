package io.elanus.role.coord.replication;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.error.ErrorType;
import io.elanus.base.loop.Futures;
import io.elanus.base.time.ExponentialBackoff;
import io.elanus.base.time.Timers;
import io.elanus.role.coord.task.CallOutcome;
import io.elanus.role.coord.task.DataLoop;
import io.elanus.wire.service.CallContext;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Iterator;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// Runs the asynchronous steps of one cancellable activity. Every returned future completes on the
/// replication loop, and fails with the cancellation's reason once the activity is cancelled.
///
/// Confined to the replication loop.
final class Calls {
  static final Duration TIMEOUT = Duration.ofSeconds(20);

  /// A transfer times out if the network is slower than this.
  private static final long MIN_BYTES_PER_SECOND = 20_000;

  private static final ExponentialBackoff BACKOFF =
      new ExponentialBackoff(Duration.ofMillis(50), Duration.ofSeconds(2));

  private final DataLoop loop;
  private final Cancellation cancellation = new Cancellation();
  private final Consumer<@Nullable DbException> observer;

  Calls(DataLoop loop) {
    this(loop, _ -> {});
  }

  /// Creates an activity whose `observer` receives each error that is retried, and null when a
  /// retry succeeds.
  Calls(DataLoop loop, Consumer<@Nullable DbException> observer) {
    this.loop = loop;
    this.observer = observer;
  }

  /// Runs `work` as an activity that ends with the request of `context`.
  static <T> CompletableFuture<T> during(
      DataLoop loop, CallContext context, Function<Calls, CompletableFuture<T>> work) {
    AtomicReference<@Nullable DbException> obstacle = new AtomicReference<>();
    Calls calls = new Calls(loop, obstacle::set);
    Cancellation.Registration registration =
        context
            .cancellation()
            .onCancel(reason -> loop.post(() -> calls.cancellation.cancel(reason)));
    Timers.Cancellable timer =
        context.deadline().isNone()
            ? () -> {}
            : loop.schedule(
                Duration.ofNanos(
                    Math.max(0, context.deadline().atNanos() - loop.nanoTime()) / 10 * 9),
                () ->
                    calls.cancellation.cancel(
                        Objects.requireNonNullElse(
                            obstacle.get(), DbException.of(ErrorCode.DEADLINE_EXCEEDED))));
    return done()
        .thenCompose(_ -> work.apply(calls))
        .whenComplete((_, _) -> {
          timer.cancel();
          registration.close();
          calls.cancel();
        });
  }

  static CompletableFuture<Void> done() {
    return CompletableFuture.completedFuture(null);
  }

  /// Returns the timeout of a call that sends `bytes`.
  static Duration timeoutFor(long bytes) {
    return TIMEOUT.plusSeconds(bytes / MIN_BYTES_PER_SECOND);
  }

  void cancel() {
    cancellation.cancel(DbException.of(ErrorCode.CANCELED));
  }

  boolean isCancelled() {
    return cancellation.isCancelled();
  }

  /// Makes one attempt.
  <T> CompletableFuture<T> once(
      Duration timeout, Function<CallContext, CompletableFuture<T>> call) {
    CompletableFuture<T> result = new CompletableFuture<>();
    Cancellation attempt = new Cancellation();
    Cancellation.Registration registration =
        cancellation.onCancel(reason -> {
          attempt.cancel(reason);
          loop.post(() -> result.completeExceptionally(reason));
        });
    if (!isCancelled()) {
      loop.callTask(
          "a replication call",
          timeout,
          attempt,
          context -> Futures.call(() -> call.apply(context)),
          (CallOutcome<T> outcome) -> {
            registration.close();
            complete(result, outcome);
          });
    }
    return result;
  }

  private <T> void complete(CompletableFuture<T> result, CallOutcome<T> outcome) {
    DbException reason = cancellation.reason();
    switch (reason == null ? outcome : new CallOutcome.Failure<T>(reason)) {
      case CallOutcome.Success<T>(var value) -> result.complete(value);
      case CallOutcome.Failure<T>(var error) -> result.completeExceptionally(error);
    }
  }

  /// Repeats an idempotent call until it succeeds or fails permanently.
  <T> CompletableFuture<T> retrying(
      Duration timeout, Function<CallContext, CompletableFuture<T>> call) {
    AtomicBoolean retried = new AtomicBoolean();
    return loop.scheduler()
        .retry(
            () ->
                once(timeout, call)
                    .thenApply(value -> {
                      if (retried.get()) {
                        observer.accept(null);
                      }
                      return value;
                    }),
            (cause, retries) -> {
              DbException error = CallOutcome.errorOf(cause);
              if (isCancelled() || isPermanent(error)) {
                throw error;
              }
              retried.set(true);
              observer.accept(error);
              return BACKOFF.delay(retries);
            });
  }

  private static boolean isPermanent(DbException error) {
    return switch (error.code()) {
      case NOT_AUTHENTICATED -> false; // An operator can update the token.
      case IO_KEY_NOT_FOUND, DATA_INTEGRITY, OPERATION_UNSUPPORTED -> true;
      default -> error.type() == ErrorType.INPUT;
    };
  }

  /// Runs idempotent blocking I/O off the loop, with retries.
  <T> CompletableFuture<T> blocking(Supplier<T> task) {
    return retrying(Duration.ofMinutes(10), _ -> loop.blocking(task));
  }

  /// Runs `task` after `delay`, unless the activity has been cancelled.
  void schedule(Duration delay, Runnable task) {
    loop.schedule(
        delay,
        () -> {
          if (!isCancelled()) {
            task.run();
          }
        });
  }

  /// Applies `step` to one item after another.
  static <T> CompletableFuture<Void> forEach(
      Collection<T> items, Function<T, CompletableFuture<?>> step) {
    CompletableFuture<Void> finished = new CompletableFuture<>();
    continueWith(List.copyOf(items).iterator(), step, finished);
    return finished;
  }

  private static <T> void continueWith(
      Iterator<T> items, Function<T, CompletableFuture<?>> step, CompletableFuture<Void> finished) {
    while (items.hasNext()) {
      T item = items.next();
      CompletableFuture<?> running = done().thenCompose(_ -> step.apply(item));
      if (!running.isDone() || running.isCompletedExceptionally()) {
        running.whenComplete((_, failure) -> {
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

  /// Splits `items` into consecutive lists of at most `size`.
  static <T> List<List<T>> chunks(List<T> items, int size) {
    List<List<T>> chunks = new ArrayList<>();
    for (int from = 0; from < items.size(); from += size) {
      chunks.add(List.copyOf(items.subList(from, Math.min(items.size(), from + size))));
    }
    return chunks;
  }
}
