package io.elanus.role.streaming.flush;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.Loop;
import io.elanus.base.random.Rng;
import io.elanus.base.time.ExponentialBackoff;
import io.elanus.base.time.Timers;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Repeats something that may fail, on one loop, with growing pauses, until it succeeds, fails for
/// good or [#stop] is called. The future then given up is left incomplete: nobody waits for it any
/// more.
///
/// Owned by: the flusher's loop.
final class FlushRetrier {
  private static final Logger LOG = LoggerFactory.getLogger(FlushRetrier.class);
  private static final Duration FIRST_PAUSE = Duration.ofMillis(50);

  private final String name;
  private final Loop loop;
  private final Timers timers;
  private final Rng rng;
  private final ExponentialBackoff backoff;
  private final FlushMetrics metrics;
  private boolean stopped;
  private Timers.Cancellable waiting = () -> {};

  FlushRetrier(
      String name, Loop loop, Timers timers, Rng rng, Duration maxPause, FlushMetrics metrics) {
    this.name = name;
    this.loop = loop;
    this.timers = timers;
    this.rng = rng;
    this.backoff = new ExponentialBackoff(FIRST_PAUSE, maxPause);
    this.metrics = metrics;
  }

  void stop() {
    stopped = true;
    waiting.cancel();
  }

  /// Runs `attempt` on the loop until it succeeds, or fails with an error that is `isPermanent`.
  <T> CompletableFuture<T> call(
      String operation,
      Predicate<DbException> isPermanent,
      Supplier<CompletableFuture<T>> attempt) {
    CompletableFuture<T> result = new CompletableFuture<>();
    run(new Job<>(operation, isPermanent, attempt, result), 0);
    return result;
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

  private <T> void finish(
      Job<T> job,
      int retries,
      @org.jspecify.annotations.Nullable T value,
      @org.jspecify.annotations.Nullable Throwable failure) {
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
    Duration pause = backoff.delay(retries);
    Duration wait = pause.plusMillis(rng.nextInt((int) Math.max(1, pause.toMillis() / 2)));
    LOG.atWarn()
        .addKeyValue("component", name)
        .addKeyValue("waitMs", wait.toMillis())
        .log("{} failed and is tried again: {}", job.operation, String.valueOf(cause));
    waiting = timers.after(wait, loop, () -> run(job, retries + 1));
  }

  private void onLoop(Runnable task) {
    if (loop.isCurrent()) {
      task.run();
      return;
    }
    try {
      loop.execute(task);
    } catch (RejectedExecutionException e) {
      LOG.atDebug().addKeyValue("component", name).log("closed while an attempt was under way");
    }
  }

  /// The collection is gone.
  static boolean isCollectionMissing(DbException e) {
    return e.code() == ErrorCode.COLLECTION_NOT_FOUND || e.code() == ErrorCode.CHANNEL_NOT_FOUND;
  }
}
