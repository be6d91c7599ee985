package io.elanus.role.streaming.flush;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.Loop;
import io.elanus.base.loop.Threads;
import io.elanus.base.random.Rng;
import io.elanus.base.time.Clock;
import io.elanus.base.time.Deadline;
import io.elanus.base.time.ExponentialBackoff;
import io.elanus.base.time.Timers;
import io.elanus.wire.service.CallContext;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Retries a flusher's operations with exponential backoff and jitter until they succeed or fail
/// permanently. After [#stop], pending futures never complete.
///
/// Confined to the flusher's event loop. Futures complete on that loop, so their continuations can
/// access the flusher's state.
final class FlushRetrier {
  private static final Logger log = LoggerFactory.getLogger(FlushRetrier.class);
  private static final Duration INITIAL_BACKOFF = Duration.ofMillis(50);

  private final String name;
  private final Loop loop;
  private final Timers timers;
  private final Clock clock;
  private final Duration callTimeout;
  private final Rng rng;
  private final ExponentialBackoff backoff;
  private final FlushMetrics metrics;
  private boolean stopped;
  private Timers.Cancellable retryTimer = () -> {};

  FlushRetrier(
      String name, Loop loop, Threads threads, Rng rng, FlushConfig config, FlushMetrics metrics) {
    this.name = name;
    this.loop = loop;
    this.timers = threads.timers();
    this.clock = threads.clock();
    this.callTimeout = config.reportTimeout();
    this.rng = rng;
    this.backoff = new ExponentialBackoff(INITIAL_BACKOFF, config.retryMax());
    this.metrics = metrics;
  }

  void stop() {
    stopped = true;
    retryTimer.cancel();
  }

  /// Runs `attempt` until it succeeds or fails with an error that matches `isPermanent`.
  ///
  /// @param operation describes the operation in log messages
  <T> CompletableFuture<T> call(
      String operation,
      Predicate<DbException> isPermanent,
      Supplier<CompletableFuture<T>> attempt) {
    CompletableFuture<T> result = new CompletableFuture<>();
    run(new Job<>(operation, isPermanent, attempt, result), 0);
    return result;
  }

  /// Like [#call], but passes each attempt a context with a new deadline.
  <T> CompletableFuture<T> callCoordinator(
      String operation,
      Predicate<DbException> isPermanent,
      Function<CallContext, CompletableFuture<T>> attempt) {
    return call(
        operation,
        isPermanent,
        () -> attempt.apply(new CallContext(Deadline.after(clock, callTimeout), name)));
  }

  private record Job<T>(
      String operation,
      Predicate<DbException> isPermanent,
      Supplier<CompletableFuture<T>> attempt,
      CompletableFuture<T> result) {}

  private <T> void run(Job<T> job, int retries) {
    if (stopped) {
      return;
    }
    CompletableFuture<T> attempted;
    try {
      attempted = job.attempt.get();
    } catch (RuntimeException e) {
      attempted = CompletableFuture.failedFuture(e);
    }
    attempted.whenComplete((value, failure) -> onLoop(() -> finish(job, retries, value, failure)));
  }

  /// Handles the outcome of an attempt: completes the job, or retries it after the backoff plus up
  /// to 50% of jitter.
  private <T> void finish(Job<T> job, int retries, @Nullable T value, @Nullable Throwable failure) {
    if (stopped) {
      return;
    }
    if (failure == null) {
      job.result.complete(value);
      return;
    }
    Throwable cause = Futures.unwrap(failure);
    if (cause instanceof DbException e && job.isPermanent.test(e)) {
      job.result.completeExceptionally(e);
      return;
    }
    metrics.recordRetry();
    Duration delay = backoff.delay(retries);
    Duration jittered = delay.plusMillis(rng.nextInt((int) Math.max(1, delay.toMillis() / 2)));
    log.atWarn()
        .addKeyValue("component", name)
        .addKeyValue("waitMs", jittered.toMillis())
        .log("{} failed, retrying: {}", job.operation, String.valueOf(cause));
    retryTimer = timers.after(jittered, loop, () -> run(job, retries + 1));
  }

  private void onLoop(Runnable task) {
    if (loop.isCurrent()) {
      task.run();
      return;
    }
    try {
      loop.execute(task);
    } catch (RejectedExecutionException e) {
      log.atDebug().addKeyValue("component", name).log("closed with an attempt in flight");
    }
  }

  /// Returns whether the coordinator does not know the collection or its channel.
  static boolean isCollectionMissing(DbException e) {
    return e.code() == ErrorCode.COLLECTION_NOT_FOUND || e.code() == ErrorCode.CHANNEL_NOT_FOUND;
  }
}
