package io.elanus.testkit;

import io.elanus.base.time.Timers;
import java.time.Duration;
import java.util.OptionalLong;
import java.util.TreeMap;
import java.util.concurrent.Executor;

/// [Timers] on a [ManualClock] that fire only when the test calls [#fireNext].
///
/// Thread-safe: guarded by `this`. Tasks are submitted outside the lock.
public final class ManualTimers implements Timers {
  /// Orders timers by due time, then by creation `number`.
  private record Key(long atNanos, long number) implements Comparable<Key> {
    @Override
    public int compareTo(Key other) {
      int byTime = Long.compare(atNanos, other.atNanos);
      return byTime != 0 ? byTime : Long.compare(number, other.number);
    }
  }

  private record Armed(Executor executor, Runnable task) {}

  private final ManualClock clock;
  private final TreeMap<Key, Armed> armed = new TreeMap<>();
  private long lastNumber;

  public ManualTimers(ManualClock clock) {
    this.clock = clock;
  }

  @Override
  public synchronized Cancellable after(Duration delay, Executor executor, Runnable task) {
    long now = clock.nanoTime();
    long dueNanos;
    try {
      dueNanos = Math.addExact(now, Math.max(0, delay.toNanos()));
    } catch (ArithmeticException e) {
      dueNanos = Long.MAX_VALUE;
    }
    Key key = new Key(dueNanos, ++lastNumber);
    armed.put(key, new Armed(executor, task));
    return () -> cancel(key);
  }

  private synchronized void cancel(Key key) {
    armed.remove(key);
  }

  /// Submits the earliest due task to its executor, or returns false if none is due.
  public boolean fireNext() {
    Armed due;
    synchronized (this) {
      if (armed.isEmpty() || armed.firstKey().atNanos() > clock.nanoTime()) {
        return false;
      }
      due = armed.pollFirstEntry().getValue();
    }
    due.executor().execute(due.task());
    return true;
  }

  /// Returns the monotonic time at which the next task is due, if one is scheduled.
  public synchronized OptionalLong nextAtNanos() {
    return armed.isEmpty() ? OptionalLong.empty() : OptionalLong.of(armed.firstKey().atNanos());
  }

  /// Returns the number of scheduled tasks that have neither fired nor been cancelled.
  public synchronized int armedCount() {
    return armed.size();
  }
}
