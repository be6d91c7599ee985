package io.elanus.base.loop;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.time.Clock;
import io.elanus.base.time.Deadline;
import io.elanus.base.time.Timers;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Supplier;

/// Delays, timeouts, retries and polling. Whatever follows a delay runs on one executor; the first
/// attempt or test runs on the calling thread.
///
/// Thread-safe.
public final class Scheduler {
  private final Timers timers;
  private final Clock clock;
  private final Executor executor;

  private Scheduler(Threads threads, Executor executor) {
    this.timers = threads.timers();
    this.clock = threads.clock();
    this.executor = executor;
  }

  /// Returns a scheduler that [posts][Loop#post] to `loop`: a due task waits while the mailbox is
  /// full. Once the loop is closed, tasks are discarded and the futures that await them never
  /// complete.
  public static Scheduler onLoop(Threads threads, Loop loop) {
    Timers timers = threads.timers();
    return new Scheduler(threads, task -> loop.post(task, timers));
  }

  /// Returns a scheduler for an executor that does not reject tasks while the node is running.
  public static Scheduler on(Threads threads, Executor executor) {
    return new Scheduler(threads, executor);
  }

  /// Runs `task` once after `delay`.
  public Timers.Cancellable schedule(Duration delay, Runnable task) {
    return timers.after(delay, executor, task);
  }

  /// Runs `task` repeatedly, as [Timers#every] does.
  public Timers.Cancellable every(Duration period, Runnable task) {
    return timers.every(period, executor, task);
  }

  /// Returns a future that completes after `delay`.
  public CompletableFuture<Void> delay(Duration delay) {
    CompletableFuture<Void> due = new CompletableFuture<>();
    schedule(delay, () -> due.complete(null));
    return due;
  }

  /// Returns a future that mirrors `work` but fails with DEADLINE_EXCEEDED at the deadline. `work`
  /// is not cancelled.
  public <T> CompletableFuture<T> withDeadline(Deadline deadline, CompletableFuture<T> work) {
    if (deadline.isNone() || work.isDone()) {
      return work;
    }
    return withTimeout(
        deadline.remaining(clock), work, () -> DbException.of(ErrorCode.DEADLINE_EXCEEDED));
  }

  /// Returns a future that mirrors `work` but fails with `error` after `timeout`. `work` is not
  /// cancelled.
  public <T> CompletableFuture<T> withTimeout(
      Duration timeout, CompletableFuture<T> work, Supplier<DbException> error) {
    CompletableFuture<T> bounded = new CompletableFuture<>();
    Timers.Cancellable timer = schedule(timeout, () -> bounded.completeExceptionally(error.get()));
    Futures.onComplete(
        work,
        (value, failure) -> {
          timer.cancel();
          Futures.complete(bounded, value, failure);
        });
    return bounded;
  }

  /// Tests `condition` now and after each `interval`. The future completes with true as soon as it
  /// holds, or with false if it does not and `giveUp` does. Neither may throw.
  public CompletableFuture<Boolean> poll(
      Duration interval, BooleanSupplier condition, BooleanSupplier giveUp) {
    CompletableFuture<Boolean> met = new CompletableFuture<>();
    poll(interval, condition, giveUp, met);
    return met;
  }

  private void poll(
      Duration interval,
      BooleanSupplier condition,
      BooleanSupplier giveUp,
      CompletableFuture<Boolean> met) {
    if (condition.getAsBoolean()) {
      met.complete(true);
    } else if (giveUp.getAsBoolean()) {
      met.complete(false);
    } else {
      schedule(interval, () -> poll(interval, condition, giveUp, met));
    }
  }

  /// Repeats `attempt` until it succeeds or `policy` gives up. An attempt that throws has failed.
  /// The future completes on the thread that completed the last attempt.
  public <T> CompletableFuture<T> retry(
      Supplier<CompletableFuture<T>> attempt, RetryPolicy policy) {
    return retry(attempt, policy, _ -> {});
  }

  /// Like [#retry(Supplier, RetryPolicy)], but one delay can be ended early.
  ///
  /// @param wakeUp receives an action that ends the current delay. It is called for each delay
  ///   until one has been ended that way.
  public <T> CompletableFuture<T> retry(
      Supplier<CompletableFuture<T>> attempt, RetryPolicy policy, Consumer<Runnable> wakeUp) {
    Retry<T> retry = new Retry<>(attempt, policy);
    retry.run(/* retries= */ 0, wakeUp);
    return retry.result;
  }

  /// Like [#retry(Supplier, RetryPolicy)], for a caller on this scheduler's event loop. `policy`
  /// and the continuations of the future run on the loop too, so they may use its state.
  ///
  /// @param isWanted tested before and after each attempt. Once it is false, the attempt's outcome
  ///   is discarded and the future never completes.
  public <T> CompletableFuture<T> retryWhile(
      BooleanSupplier isWanted, Supplier<CompletableFuture<T>> attempt, RetryPolicy policy) {
    return retry(() -> attemptIf(isWanted, attempt), policy);
  }

  private <T> CompletableFuture<T> attemptIf(
      BooleanSupplier isWanted, Supplier<CompletableFuture<T>> attempt) {
    CompletableFuture<T> outcome = new CompletableFuture<>();
    if (isWanted.getAsBoolean()) {
      Futures.onComplete(
          Futures.call(attempt),
          (value, failure) -> {
            if (isWanted.getAsBoolean()) {
              Futures.complete(outcome, value, failure);
            }
          },
          executor);
    }
    return outcome;
  }

  private final class Retry<T> {
    final CompletableFuture<T> result = new CompletableFuture<>();
    private final Supplier<CompletableFuture<T>> attempt;
    private final RetryPolicy policy;

    Retry(Supplier<CompletableFuture<T>> attempt, RetryPolicy policy) {
      this.attempt = attempt;
      this.policy = policy;
    }

    void run(int retries, Consumer<Runnable> wakeUp) {
      Futures.onComplete(
          Futures.call(attempt),
          (value, failure) -> {
            if (failure == null) {
              result.complete(value);
              return;
            }
            try {
              onFailure(Futures.unwrap(failure), retries, wakeUp);
            } catch (RuntimeException e) {
              result.completeExceptionally(e);
            }
          });
    }

    private void onFailure(Throwable cause, int retries, Consumer<Runnable> wakeUp) {
      Duration delay = policy.onFailure(cause, retries);
      if (delay == null) {
        result.completeExceptionally(cause);
        return;
      }
      // The first of the two timers starts the attempt, and chooses how its delay can end.
      CompletableFuture<Consumer<Runnable>> due = new CompletableFuture<>();
      Futures.onSuccess(due, nextWakeUp -> run(retries + 1, nextWakeUp));
      schedule(delay, () -> due.complete(wakeUp));
      wakeUp.accept(() -> schedule(Duration.ZERO, () -> due.complete(_ -> {})));
    }
  }
}
