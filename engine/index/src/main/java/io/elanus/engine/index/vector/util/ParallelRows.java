package io.elanus.engine.index.vector.util;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.loop.Tasks;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.index.vector.BuildContext;
import java.util.concurrent.Phaser;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/// A parallel loop over row numbers, in which the calling thread takes part. Interrupting any of
/// its threads fails the loop with [ErrorCode#CANCELED].
///
/// Thread-safe: threads claim batches of rows from an atomic counter.
public final class ParallelRows {
  private static final int BATCH_ROWS = 32;

  private final AtomicInteger next;
  private final int to;
  private final BuildContext context;

  /// Has one party for the calling thread and one for each helper that has started.
  private final Phaser running = new Phaser(1);

  private final AtomicReference<@Nullable RuntimeException> failure = new AtomicReference<>();

  private ParallelRows(int from, int to, BuildContext context) {
    this.context = context;
    this.next = new AtomicInteger(from);
    this.to = to;
  }

  /// Processes rows on a single thread.
  public interface Worker {
    void work(int row);
  }

  /// Creates one worker per thread.
  public interface WorkerFactory {
    Worker create();
  }

  /// Processes the rows `[from, to)` and returns once no worker is running. Rethrows the first
  /// failure. A helper that starts late does nothing, so a saturated executor cannot block the
  /// caller.
  public static void run(int from, int to, BuildContext context, WorkerFactory factory) {
    ParallelRows rows = new ParallelRows(from, to, context);
    int helpers = Math.min(context.parallelism() - 1, (to - from) / BATCH_ROWS);
    for (int i = 0; i < helpers; i++) {
      if (!Tasks.tryExecute(context.executor(), () -> rows.help(factory))) {
        // The calling thread does the work if the pool is full.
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

  /// Runs on a helper thread. A phase other than 0 means that the loop has already ended.
  private void help(WorkerFactory factory) {
    if (running.register() != 0) {
      running.arriveAndDeregister();
      return;
    }
    try (var _ = WorkScope.of(context.workspace())) {
      work(factory);
    } finally {
      running.arriveAndDeregister();
    }
  }

  private void work(WorkerFactory factory) {
    try (var _ = WorkScope.temporary()) {
      Worker worker = factory.create();
      for (int from = next.getAndAdd(BATCH_ROWS); from < to; from = next.getAndAdd(BATCH_ROWS)) {

        // Checked per row, because extreme parameters make a single row slow.
        for (int row = from; row < Math.min(to, from + BATCH_ROWS); row++) {
          context.checkCancelled();
          if (Thread.currentThread().isInterrupted()) {
            throw DbException.withMessageSuffix(ErrorCode.CANCELED, "index build was interrupted");
          }
          worker.work(row);
        }
      }
    } catch (RuntimeException e) {
      fail(e);
    } catch (Error e) {
      // Rethrowing would free memory that helpers still use, or mark the process unhealthy.
      fail(new IllegalStateException("a build thread failed: " + e, e));
    }
  }

  private void fail(RuntimeException cause) {
    failure.compareAndSet(null, cause);
    next.set(to);
  }

  /// Waits uninterruptibly for the helpers, because they read memory that the caller is about to
  /// free. After a failure, each one finishes at most its current batch.
  private void await() {
    running.awaitAdvance(running.arrive());
  }
}
