package io.elanus.base.loop;

import io.elanus.base.time.Clock;
import io.elanus.base.time.Timers;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Executor;

/// The factory of a node's event loops, thread pools and timers. Components receive it instead of
/// creating threads, so that the simulator can schedule them deterministically. Names have the form
/// `role/component/id`.
///
/// Thread-safe.
public interface Threads extends AutoCloseable {
  /// Creates an event loop whose tasks must not block.
  ///
  /// @param mailboxBound the number of pending tasks at which further tasks are rejected
  Loop loop(String name, int mailboxBound);

  /// Like [#loop], but tasks may block on file or network I/O.
  Loop blockingLoop(String name, int mailboxBound);

  /// Returns the number of cores that the node may keep busy, from which all pools for CPU-bound
  /// work derive their sizes. The default is fixed, so that a simulation is the same on any host.
  default int cores() {
    return 2;
  }

  /// Creates a fixed-size pool for CPU-bound work.
  ///
  /// @param queueBound the number of queued tasks at which further tasks are rejected
  WorkPool pool(String name, int threads, int queueBound);

  /// Like [#pool], but for work that no request waits for. Where the system supports it, the
  /// threads have a lower priority than all others.
  default WorkPool backgroundPool(String name, int threads, int queueBound) {
    return pool(name, threads, queueBound);
  }

  /// Returns an executor for blocking calls that runs each task at once on a thread of its own.
  Executor blocking(String name);

  /// Returns the scheduler of delayed tasks, which follows [#clock].
  Timers timers();

  /// Returns the node's source of time.
  Clock clock();

  /// Returns the bytes that the calling thread has read from storage devices so far, or 0 if they
  /// are not counted.
  default long diskReadBytes() {
    return 0;
  }

  /// Returns the CPU time that the calling thread has used so far, or a constant if it is not
  /// measured. Costs one system call.
  default long cpuNanos() {
    return 0;
  }

  /// Like [#cpuNanos()], for any live thread.
  default long cpuNanos(Thread thread) {
    return 0;
  }

  /// Returns the names of the [event loops][#loop] that have been running one task for `limit` or
  /// longer. Does not block.
  default List<String> stalledLoops(Duration limit) {
    return List.of();
  }

  /// Stops the timers and all threads, waiting a bounded time for running tasks. Idempotent.
  @Override
  void close();
}
