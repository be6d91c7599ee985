package io.elanus.role.streaming.flush;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.loop.Duty;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.Loop;
import io.elanus.base.loop.Scheduler;
import io.elanus.base.loop.Threads;
import io.elanus.base.random.Rng;
import io.elanus.base.time.Clock;
import io.elanus.base.time.Deadline;
import io.elanus.base.time.ExponentialBackoff;
import io.elanus.base.time.Timers;
import io.elanus.wire.service.CallContext;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Retries a flusher's operations with exponential backoff and jitter until they succeed or fail
/// permanently. After [#stop], pending futures never complete.
///
/// Confined to the flusher's event loop. Futures complete on that loop, so their continuations can
/// access the flusher's state.
final class FlushRetrier {
  private static final Logger log = LoggerFactory.getLogger(FlushRetrier.class);
  private static final Duration CALL_TIMEOUT = Duration.ofSeconds(30);
  private static final ExponentialBackoff BACKOFF =
      new ExponentialBackoff(Duration.ofMillis(50), Duration.ofSeconds(10));

  private final String name;
  private final Scheduler scheduler;
  private final Clock clock;
  private final Rng rng;
  private final FlushMetrics metrics;
  private final Duty duty;
  private boolean stopped;

  FlushRetrier(String name, Loop loop, Threads threads, Rng rng, FlushMetrics metrics) {
    this.name = name;
    this.scheduler = Scheduler.on(threads, task -> runOrPost(loop, threads.timers(), task));
    this.clock = threads.clock();
    this.rng = rng;
    this.metrics = metrics;
    this.duty = new Duty(Duty.Kind.FLUSH, clock);
  }

  /// Returns the duty whose tasks are the operations. May be called on any thread.
  Duty duty() {
    return duty;
  }

  /// Handles an outcome at once if it is known on the loop. The flusher would otherwise suspend for
  /// every insert that it buffers, and skip the size check of the delete buffer that follows.
  private static void runOrPost(Loop loop, Timers timers, Runnable task) {
    if (loop.isCurrent()) {
      task.run();
    } else {
      loop.post(task, timers);
    }
  }

  void stop() {
    stopped = true;
  }

  /// Runs `attempt` until it succeeds or fails with an error that matches `isPermanent`. If the
  /// first attempt succeeds immediately, the returned future is already complete.
  ///
  /// @param operation describes the operation in log messages
  <T> CompletableFuture<T> call(
      String operation,
      Predicate<DbException> isPermanent,
      Supplier<CompletableFuture<T>> attempt) {
    Object task = new Object();
    return scheduler.retryWhile(
        () -> !stopped,
        () -> track(task, Futures.call(attempt)),
        (cause, retries) -> {
          if (cause instanceof DbException e && isPermanent.test(e)) {
            duty.cancel(task);
            return null;
          }
          return onRetry(operation, cause, retries);
        });
  }

  /// What succeeds at once, such as buffering an insert, says nothing about the stores.
  private <T> CompletableFuture<T> track(Object task, CompletableFuture<T> attempt) {
    if (attempt.state() == Future.State.SUCCESS) {
      duty.cancel(task);
      return attempt;
    }
    return duty.track(task, attempt);
  }

  /// Like [#call], but passes each attempt a context with a new deadline.
  <T> CompletableFuture<T> callCoordinator(
      String operation,
      Predicate<DbException> isPermanent,
      Function<CallContext, CompletableFuture<T>> attempt) {
    return call(
        operation,
        isPermanent,
        () -> attempt.apply(new CallContext(Deadline.after(clock, CALL_TIMEOUT), name)));
  }

  /// Records a retry and returns its delay: the backoff plus up to 50% of jitter.
  private Duration onRetry(String operation, Throwable cause, int retries) {
    metrics.recordRetry();
    Duration delay = BACKOFF.delay(retries);
    Duration jittered = delay.plusMillis(rng.nextInt((int) Math.max(1, delay.toMillis() / 2)));
    log.atWarn()
        .addKeyValue("component", name)
        .addKeyValue("waitMs", jittered.toMillis())
        .log("{} failed, retrying: {}", operation, String.valueOf(cause));
    return jittered;
  }

  /// Returns whether the coordinator does not know the collection or its channel.
  static boolean isCollectionMissing(DbException e) {
    return e.code() == ErrorCode.COLLECTION_NOT_FOUND || e.code() == ErrorCode.CHANNEL_NOT_FOUND;
  }
}
