package io.elanus.role.coord.task;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.RetryPolicy;
import io.elanus.base.loop.Scheduler;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.function.IntFunction;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Repeats a step of background work, which has no caller to receive its errors.
public final class Repeat {
  private static final Logger log = LoggerFactory.getLogger(Repeat.class);

  private final Scheduler scheduler;
  private final String description;
  private final IntFunction<Duration> interval;
  private final Supplier<CompletableFuture<Boolean>> step;
  private final CompletableFuture<Void> done = new CompletableFuture<>();

  private Repeat(
      Scheduler scheduler,
      String description,
      IntFunction<Duration> interval,
      Supplier<CompletableFuture<Boolean>> step) {
    this.scheduler = scheduler;
    this.description = description;
    this.interval = interval;
    this.step = step;
  }

  /// Runs `step` now, and again on the scheduler's executor `interval` after each completion, until
  /// it completes with true. A step that fails or throws is logged and repeated.
  ///
  /// @param description names the step in the log
  /// @return completes on the thread that completed the last step. Cancel it to stop repeating.
  @CanIgnoreReturnValue
  public static CompletableFuture<Void> untilDone(
      Scheduler scheduler,
      String description,
      Duration interval,
      Supplier<CompletableFuture<Boolean>> step) {
    return untilDone(scheduler, description, _ -> interval, step);
  }

  /// Like the other `untilDone`, with an interval that depends on the number of consecutive
  /// failures.
  @CanIgnoreReturnValue
  public static CompletableFuture<Void> untilDone(
      Scheduler scheduler,
      String description,
      IntFunction<Duration> interval,
      Supplier<CompletableFuture<Boolean>> step) {
    Repeat repeat = new Repeat(scheduler, description, interval, step);
    repeat.run(/* failures= */ 0);
    return repeat.done;
  }

  private void run(int failures) {
    if (done.isDone()) {
      return;
    }
    Futures.onComplete(
        Futures.call(step),
        (isDone, failure) -> {
          if (done.isDone() || (failure == null && isDone)) {
            done.complete(null);
            return;
          }
          if (failure != null && RetryPolicy.isWorthLogging(failures + 1)) {
            log.atWarn()
                .addKeyValue("failures", failures + 1)
                .log(
                    "{} failed and will be repeated: {}",
                    description,
                    Futures.errorOf(failure).getMessage());
          }
          int next = failure == null ? 0 : failures + 1;
          scheduler.schedule(interval.apply(next), () -> run(next));
        });
  }
}
