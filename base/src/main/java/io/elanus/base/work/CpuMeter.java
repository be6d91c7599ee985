package io.elanus.base.work;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.elanus.base.loop.Threads;
import java.util.ArrayList;
import java.util.List;

/// Adds up the CPU time of one request. Tasks count while they still run, because a runaway request
/// may consist of a single one.
///
/// Thread-safe.
public final class CpuMeter {
  private record Run(Thread thread, long startNanos) {}

  private final String id;
  private final Threads threads;

  @GuardedBy("this")
  private final List<Run> running = new ArrayList<>(2);

  @GuardedBy("this")
  private long endedNanos;

  /// Creates a meter for the request that all processes know by `id`.
  public CpuMeter(String id, Threads threads) {
    this.id = id;
    this.threads = threads;
  }

  public String id() {
    return id;
  }

  /// Runs `task` on the calling thread, and counts its time.
  void run(Runnable task) {
    Run run = new Run(Thread.currentThread(), threads.cpuNanos());
    synchronized (this) {
      running.add(run);
    }
    try {
      task.run();
    } finally {
      synchronized (this) {
        running.remove(run);
        endedNanos += threads.cpuNanos() - run.startNanos;
      }
    }
  }

  /// Adds the time of a finished call to another process.
  public synchronized void add(long nanos) {
    endedNanos += nanos;
  }

  /// Returns the time so far. Costs a system call for each running task.
  public synchronized long nanos() {
    long nanos = endedNanos;
    for (Run run : running) {
      nanos += threads.cpuNanos(run.thread) - run.startNanos;
    }
    return nanos;
  }
}
