package io.elanus.engine.log.object;

import io.elanus.base.loop.Scheduler;
import io.elanus.base.time.Clock;
import io.elanus.base.time.TokenBucket;
import java.time.Duration;
import java.util.ArrayDeque;

/// Limits the rate of small uploads, which an object store bills by the request. All logs of a
/// process share it, in the order of their requests. It also knows how long their uploads take.
///
/// Confined to the backend's event loop.
final class UploadBudget {
  /// The multiple of the usual duration from which an upload is slow.
  private static final int SLOW_FACTOR = 3;

  private final int rate;
  private final Clock clock;
  private final Scheduler scheduler;
  private final TokenBucket tokens;
  private final ArrayDeque<Runnable> waiting = new ArrayDeque<>();
  private long usualNanos;

  UploadBudget(int rate, Clock clock, Scheduler scheduler) {
    this.rate = rate;
    this.clock = clock;
    this.scheduler = scheduler;
    this.tokens = new TokenBucket(rate, clock.nanoTime());
  }

  long nanoTime() {
    return clock.nanoTime();
  }

  /// Records a successful upload that began at `startNanos`.
  void recordUpload(long startNanos) {
    usualNanos += (clock.nanoTime() - startNanos - usualNanos) / 4;
  }

  /// Returns the duration from which an upload is an outlier among the recent ones.
  Duration slowDuration() {
    return Duration.ofNanos(SLOW_FACTOR * usualNanos);
  }

  /// Runs `upload` at once if the budget allows, and otherwise in its turn.
  void whenAllowed(Runnable upload) {
    waiting.add(upload);
    if (waiting.size() == 1) {
      grant();
    }
  }

  /// Cancels the turn of `upload`, if it has one. The running upload calls this for those that it
  /// has made unnecessary.
  void withdraw(Runnable upload) {
    if (!upload.equals(waiting.peek())) {
      waiting.remove(upload);
    }
  }

  private void grant() {
    while (!waiting.isEmpty() && tokens.tryAcquire(rate, /* cost= */ 1, clock.nanoTime())) {
      waiting.element().run(); // Stays in the queue meanwhile, so that it cannot reenter.
      waiting.remove();
    }
    if (!waiting.isEmpty()) {
      long waitNanos = (long) (tokens.secondsUntilAvailable() * 1e9) + 1;
      scheduler.schedule(Duration.ofNanos(waitNanos), this::grant);
    }
  }
}
