package io.elanus.sim;

import com.dynatrace.hash4j.hashing.HashStream64;
import com.dynatrace.hash4j.hashing.Hashing;
import io.elanus.base.random.Rng;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.BooleanSupplier;

/// Deterministic scheduler with a virtual clock.
///
/// Each step runs one randomly chosen runnable task and advances the clock slightly. When no task
/// is runnable, the clock jumps to the next timer. The trace hash covers which queue ran at which
/// time, so it can be used to check that two runs were identical.
///
/// Confined to the simulation thread.
final class SimScheduler {
  private static final int MAX_STEP_NANOS = 20_000;

  /// A task queue of one process. Its `number` identifies it in the trace hash.
  interface Source {
    int number();

    void runNext();

    boolean isEmpty();
  }

  /// Orders timers by due time, then by creation.
  private record TimerKey(long atNanos, long number) implements Comparable<TimerKey> {
    @Override
    public int compareTo(TimerKey other) {
      int byTime = Long.compare(atNanos, other.atNanos);
      return byTime != 0 ? byTime : Long.compare(number, other.number);
    }
  }

  private final Rng rng;
  private final List<Source> ready = new ArrayList<>();
  private final TreeMap<TimerKey, Runnable> timers = new TreeMap<>();
  private long nowNanos;
  private long timerCount;
  private long sourceCount;
  private long steps;
  private final HashStream64 trace = Hashing.komihash5_0().hashStream();

  SimScheduler(Rng rng) {
    this.rng = rng;
  }

  long nowNanos() {
    return nowNanos;
  }

  long steps() {
    return steps;
  }

  long traceHash() {
    return trace.getAsLong();
  }

  int nextSourceNumber() {
    return (int) ++sourceCount;
  }

  /// Makes a queue eligible for scheduling. The queue must not be eligible already.
  void markReady(Source source) {
    ready.add(source);
  }

  /// Schedules `task` after a delay and returns an action that cancels it.
  Runnable after(long delayNanos, Runnable task) {
    TimerKey key = new TimerKey(nowNanos + Math.max(0, delayNanos), ++timerCount);
    timers.put(key, task);
    return () -> timers.remove(key);
  }

  /// Runs until `duration` of virtual time has elapsed or `done` returns true.
  void run(Duration duration, BooleanSupplier done) {
    long until = nowNanos + duration.toNanos();
    while (nowNanos < until && !done.getAsBoolean()) {
      if (!step(until)) {
        nowNanos = until;
      }
    }
  }

  /// Runs one task or, if none is ready, jumps to the next timer. Returns false if nothing is due
  /// by `until`.
  private boolean step(long until) {
    steps++;
    fireDue();
    if (ready.isEmpty()) {
      Map.Entry<TimerKey, Runnable> next = timers.firstEntry();
      if (next == null || next.getKey().atNanos() > until) {
        return false;
      }
      nowNanos = Math.max(nowNanos, next.getKey().atNanos());
      fireDue();
      return true;
    }
    int index = rng.nextInt(ready.size());
    Source source = ready.get(index);
    trace.putInt(source.number()).putLong(nowNanos);
    nowNanos += 1 + rng.nextInt(MAX_STEP_NANOS);
    // Remove the queue first, because its task may mark it ready again.
    Source last = ready.removeLast();
    if (index < ready.size()) {
      ready.set(index, last);
    }
    source.runNext();
    return true;
  }

  private void fireDue() {
    while (!timers.isEmpty() && timers.firstKey().atNanos() <= nowNanos) {
      timers.pollFirstEntry().getValue().run();
    }
  }
}
