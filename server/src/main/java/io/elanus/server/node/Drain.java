package io.elanus.server.node;

import io.elanus.base.loop.Futures;
import io.elanus.base.loop.Scheduler;
import io.elanus.base.loop.Threads;
import io.elanus.base.time.Deadline;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// The waits of one graceful stop, which share a deadline and report their progress in the log.
///
/// Thread-safe. Conditions are evaluated on the given executor.
final class Drain {
  private static final Logger log = LoggerFactory.getLogger(Drain.class);
  private static final Duration POLL_INTERVAL = Duration.ofMillis(10);
  private static final int POLLS_PER_REPORT = 500;

  private final Threads threads;
  private final Executor executor;
  private final Scheduler scheduler;
  private final Deadline deadline;

  Drain(Threads threads, Executor executor, Duration timeout) {
    this.threads = threads;
    this.executor = executor;
    this.scheduler = Scheduler.on(threads, executor);
    this.deadline = Deadline.after(threads.clock(), timeout);
  }

  /// Waits until `isDone`, or until the drain's deadline. The future never fails.
  ///
  /// @param goal completes the sentence "waiting for"
  CompletableFuture<Void> await(String goal, BooleanSupplier isDone) {
    return await(goal, isDone, deadline);
  }

  /// Like [#await(String, BooleanSupplier)], but for no longer than `limit`.
  CompletableFuture<Void> await(String goal, BooleanSupplier isDone, Duration limit) {
    return await(goal, isDone, deadline.earlier(Deadline.after(threads.clock(), limit)));
  }

  private CompletableFuture<Void> await(String goal, BooleanSupplier isDone, Deadline until) {
    CompletableFuture<Void> done = new CompletableFuture<>();
    AtomicInteger polls = new AtomicInteger();
    BooleanSupplier giveUp = () -> reportWait(goal, until, polls.incrementAndGet());
    executor.execute(() ->
        Futures.onSuccess(scheduler.poll(POLL_INTERVAL, isDone, giveUp), _ -> done.complete(null)));
    return done;
  }

  /// Logs the progress of a wait, and returns whether its time is up.
  private boolean reportWait(String goal, Deadline until, int polls) {
    if (until.hasPassed(threads.clock())) {
      log.atWarn().log("draining: gave up waiting for {}", goal);
      return true;
    }
    if (polls % POLLS_PER_REPORT == 0) {
      log.atInfo()
          .addKeyValue("secondsLeft", until.remaining(threads.clock()).toSeconds())
          .log("draining: waiting for {}", goal);
    }
    return false;
  }

  /// Waits for `delay`, or until the drain's deadline.
  CompletableFuture<Void> pause(Duration delay) {
    Duration left = deadline.remaining(threads.clock());
    return scheduler.delay(delay.compareTo(left) < 0 ? delay : left);
  }
}
