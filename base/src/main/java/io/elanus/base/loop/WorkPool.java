package io.elanus.base.loop;

import java.util.concurrent.Executor;

/// A fixed-size thread pool for CPU-bound work. `execute` throws `RejectedExecutionException` when
/// the bounded queue is full or the pool is closed.
///
/// Thread-safe.
public interface WorkPool extends Executor, AutoCloseable {
  /// Returns the name used in logs and fault reports.
  String name();

  /// Returns the maximum number of tasks that run concurrently.
  int threads();

  /// Rejects new tasks, discards queued tasks and interrupts running tasks. Idempotent. [#close()]
  /// must still be called.
  void cancel();

  /// Rejects new tasks and waits a bounded time for accepted tasks. Idempotent.
  @Override
  void close();
}
