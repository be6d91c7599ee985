package io.elanus.role.streaming.pchannel;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.elanus.base.id.MessageId;
import io.elanus.base.time.Timers;
import io.elanus.wire.service.StreamingService.LogState;
import java.time.Duration;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;

/// Publishes the confirmed state of a log to readers in other threads, which can wait for it to
/// grow.
///
/// Thread-safe: `lock` guards the waiters, which are completed outside of it.
public final class LogWatch {
  private static final class Waiter {
    final CompletableFuture<LogState> result = new CompletableFuture<>();
  }

  private final Timers timers;
  private final Object lock = new Object();

  @GuardedBy("lock")
  private final Set<Waiter> waiters = new LinkedHashSet<>();

  private volatile LogState state;

  LogWatch(LogState recovered, Timers timers) {
    this.state = recovered;
    this.timers = timers;
  }

  /// Returns the state, which includes every acknowledged append.
  public LogState state() {
    return state;
  }

  /// Returns the state once the log has a record at or after `from`, has grown, or `maxWait` has
  /// passed.
  public CompletableFuture<LogState> await(MessageId from, Duration maxWait) {
    Waiter waiter = new Waiter();
    synchronized (lock) {
      LogState current = state;
      if (!maxWait.isPositive() || (!current.end().isNone() && !from.isAfter(current.end()))) {
        return CompletableFuture.completedFuture(current);
      }
      waiters.add(waiter);
    }
    Timers.Cancellable timer = timers.after(maxWait, Runnable::run, () -> expire(waiter));
    return waiter.result.whenComplete((_, _) -> timer.cancel());
  }

  private void expire(Waiter waiter) {
    synchronized (lock) {
      waiters.remove(waiter);
    }
    waiter.result.complete(state);
  }

  void publish(LogState next) {
    state = next;
    wakeAll();
  }

  void wakeAll() {
    List<Waiter> woken;
    synchronized (lock) {
      if (waiters.isEmpty()) {
        return;
      }
      woken = List.copyOf(waiters);
      waiters.clear();
    }
    woken.forEach(waiter -> waiter.result.complete(state));
  }
}
