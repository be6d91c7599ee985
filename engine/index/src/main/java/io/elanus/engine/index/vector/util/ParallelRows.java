package io.elanus.engine.index.vector.util;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.engine.index.vector.BuildContext;
import java.util.concurrent.Phaser;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/// Hands out the rows `from .. to` in small ranges to a few threads and returns when all are done
/// and no thread works on rows any more. An interrupt of one of the threads ends the run with
/// [io.elanus.base.error.ErrorCode#CANCELED].
///
/// Thread-safe: ranges come from one counter.
public final class ParallelRows {
  private static final int BATCH_ROWS = 32;

  private final AtomicInteger next;
  private final int to;
  private final BuildContext context;
  private final Phaser running = new Phaser(1);
  private final AtomicReference<@Nullable RuntimeException> failure = new AtomicReference<>();

  private ParallelRows(int from, int to, BuildContext context) {
    this.context = context;
    this.next = new AtomicInteger(from);
    this.to = to;
  }

  /// Work on one row, on one thread at a time.
  public interface Worker {
    void work(int row);
  }

  /// Makes a worker for each thread.
  public interface WorkerFactory {
    Worker create();
  }

  /// Runs until every row was worked on; rethrows the first failure. A helper that starts after the
  /// last range was taken does nothing, so an executor that never runs it holds nobody up.
  public static void run(int from, int to, BuildContext context, WorkerFactory factory) {
    ParallelRows rows = new ParallelRows(from, to, context);
    int helpers = Math.min(context.parallelism() - 1, (to - from) / BATCH_ROWS);
    for (int i = 0; i < helpers; i++) {
      try {
        context.executor().execute(() -> rows.help(factory));
      } catch (RejectedExecutionException e) {
        // A full pool is no failure: the caller does the work itself.
        break;
      }
    }
    rows.work(factory);
    rows.await();
    RuntimeException first = rows.failure.get();
    if (first != null) {
      throw first;
    }
  }

  private void help(WorkerFactory factory) {
    if (running.register() != 0) {
      running.arriveAndDeregister();
      return;
    }
    try {
      work(factory);
    } finally {
      running.arriveAndDeregister();
    }
  }

  private void work(WorkerFactory factory) {
    try {
      Worker worker = factory.create();
      for (int from = next.getAndAdd(BATCH_ROWS); from < to; from = next.getAndAdd(BATCH_ROWS)) {

        // Checked per row, because extreme parameters make a single row slow.
        for (int row = from; row < Math.min(to, from + BATCH_ROWS); row++) {
          context.checkCancelled();
          if (Thread.currentThread().isInterrupted()) {
            throw DbException.described(ErrorCode.CANCELED, "index build was interrupted");
          }
          worker.work(row);
        }
      }
    } catch (RuntimeException e) {
      fail(e);
    } catch (Error e) {
      // Escaping would free the workspace under the helpers, or report the process as unhealthy.
      fail(new IllegalStateException("a build thread failed: " + e, e));
    }
  }

  private void fail(RuntimeException cause) {
    failure.compareAndSet(null, cause);
    next.set(to);
  }

  /// Waits for the helpers whatever happens: they read memory that the caller frees once this
  /// returns. They are done within one range of rows after the first failure.
  private void await() {
    running.awaitAdvance(running.arrive());
  }
}
