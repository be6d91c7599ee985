package io.elanus.base.work;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.memory.DiskWait;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.memory.MemoryPool;
import io.elanus.base.memory.MemoryUse;
import io.elanus.base.memory.SharedCache;
import io.elanus.base.memory.Workspace;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Lock;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/// Gives the code on a thread access to the [Execution] or task that it runs for, so that scans,
/// filters and column builders can poll for cancellation, reserve memory and count their work
/// without a parameter through every layer.
///
/// Every scope charges what is reserved in it to a memory pool. Closing it releases those bytes,
/// except that an execution keeps them. Outside a scope all methods do nothing, so code whose
/// allocations are not reserved in advance opens one.
///
/// A scope is confined to the thread that opened it and is closed with try-with-resources.
public final class WorkScope implements AutoCloseable {
  private static final ThreadLocal<@Nullable WorkScope> CURRENT = new ThreadLocal<>();
  private static final long LOCK_POLL_MS = 10;

  /// Bounds the scopes that are opened on a thread that works for no request or task. It is as
  /// large as the pool of tasks under the default budget, which is 60 % of the heap.
  private static final MemoryPool UNOWNED =
      new MemoryBudget(Runtime.getRuntime().maxMemory() / 5 * 3, /* offHeapBytes= */ 0)
          .pool(MemoryUse.TASKS);

  /// Meters the scope of the calling thread.
  public static final SharedCache.Meter METER =
      new SharedCache.Meter() {
        @Override
        public long reservedBytes() {
          return WorkScope.reservedBytes();
        }

        @Override
        public void reserve(long bytes) {
          WorkScope.reserve(bytes);
        }
      };

  private final @Nullable Execution execution;
  private final Cancellation cancellation;
  private final @Nullable WorkScope outer;
  private final MemoryPool pool;

  /// Charges bytes to `pool`, or releases them if they are negative.
  private final LongConsumer account;

  private final boolean temporary;
  private long bytes;

  /// The outermost scope of the same execution on this thread, which holds the counts below.
  private final WorkScope step;

  private final long diskReadBytesAtStart;
  private long scannedCandidates;
  private long rescoredRows;
  private long unguidedQueries;

  private WorkScope(
      @Nullable Execution execution,
      Cancellation cancellation,
      MemoryPool pool,
      LongConsumer account,
      boolean temporary) {
    this.pool = pool;
    this.account = account;
    this.execution = execution;
    this.cancellation = cancellation;
    this.outer = CURRENT.get();
    this.temporary = temporary;
    this.step = outer != null && outer.execution == execution ? outer.step : this;
    this.diskReadBytesAtStart =
        execution != null && step == this ? execution.threadDiskReadBytes() : 0;
  }

  private WorkScope bind() {
    CURRENT.set(this);
    return this;
  }

  static WorkScope of(Execution execution) {
    return new WorkScope(
            execution,
            execution.cancellation(),
            execution.memoryPool(),
            execution::charge,
            /* temporary= */ false)
        .bind();
  }

  /// Opens a scope that is charged to a background task and cancelled with it.
  public static WorkScope of(Workspace task) {
    return metered(task.cancellation(), task.heap().pool(), new HeapAccount(task.heap()));
  }

  /// Opens a scope for work that draws on memory which the caller has reserved in advance.
  ///
  /// @param meter receives each reservation, and each release as a negative size. It must reserve
  ///   any excess in `pool` or throw.
  public static WorkScope metered(Cancellation cancellation, MemoryPool pool, LongConsumer meter) {
    return new WorkScope(null, cancellation, pool, meter, /* temporary= */ true).bind();
  }

  /// Opens a scope for short-lived allocations: closing it releases what was reserved inside.
  public static WorkScope temporary() {
    WorkScope outer = CURRENT.get();
    return outer == null
        ? detached()
        : new WorkScope(
                outer.execution,
                outer.cancellation,
                outer.pool,
                outer.account,
                /* temporary= */ true)
            .bind();
  }

  /// Opens a scope outside any execution, for building shared state that must not be cancelled with
  /// the request that happens to need it first.
  public static WorkScope detached() {
    return cancelledBy(Cancellation.NONE);
  }

  /// Opens a scope outside any execution, with a reservation of its own in the pool of the
  /// enclosing scope.
  public static WorkScope cancelledBy(Cancellation cancellation) {
    WorkScope outer = CURRENT.get();
    MemoryPool pool = outer == null ? UNOWNED : outer.pool;
    return metered(cancellation, pool, new HeapAccount(pool.open("shared work")));
  }

  /// Returns the cancellation of the current scope, for loops to poll.
  public static Cancellation cancellation() {
    WorkScope scope = CURRENT.get();
    return scope == null ? Cancellation.NONE : scope.cancellation;
  }

  /// Returns the cancellation that ends a wait for a remote store. Unlike [#cancellation], it
  /// reaches into [detached][#detached] scopes, since the fetches continue for the next request.
  public static Cancellation waitCancellation() {
    WorkScope scope = CURRENT.get();
    while (scope != null && scope.cancellation.equals(Cancellation.NONE)) {
      scope = scope.outer;
    }
    return scope == null ? Cancellation.NONE : scope.cancellation;
  }

  /// Returns whether the calling thread works for an [Execution], even in a detached scope.
  public static boolean isInExecution() {
    WorkScope scope = CURRENT.get();
    while (scope != null && scope.execution == null) {
      scope = scope.outer;
    }
    return scope != null;
  }

  /// Acquires a lock whose holder may be waiting for the disk or a remote store, unless the current
  /// scope is cancelled first. A long wait counts as a [DiskWait].
  public static void lock(Lock lock) {
    if (!tryLock(lock)) {
      DiskWait.run(() -> {
        do {
          checkCancelled();
        } while (!tryLock(lock));
      });
    }
  }

  private static boolean tryLock(Lock lock) {
    try {
      return lock.tryLock() || lock.tryLock(LOCK_POLL_MS, TimeUnit.MILLISECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw DbException.of(ErrorCode.SERVICE_UNAVAILABLE).causedBy(e);
    }
  }

  /// Throws the reason if the current scope was cancelled.
  public static void checkCancelled() {
    cancellation().check();
  }

  /// Reserves heap memory that the caller is about to allocate.
  ///
  /// @throws io.elanus.base.error.DbException if the memory is not free or the scope was cancelled
  public static void reserve(long bytes) {
    WorkScope scope = CURRENT.get();
    if (scope != null) {
      scope.cancellation.check();
      scope.account.accept(bytes);
      scope.bytes += bytes;
    }
  }

  /// Releases memory that was reserved in the current scope.
  public static void release(long bytes) {
    WorkScope scope = CURRENT.get();
    if (scope != null) {
      scope.releaseOwn(Math.min(bytes, scope.bytes));
    }
  }

  /// Returns the bytes that were reserved in the current scope and not released.
  public static long reservedBytes() {
    WorkScope scope = CURRENT.get();
    return scope == null ? 0 : scope.bytes;
  }

  /// Adds to [WorkCounts#scannedCandidates]. Call it once per batch rather than per row.
  public static void countScanned(long candidates) {
    WorkScope scope = CURRENT.get();
    if (scope != null) {
      scope.step.scannedCandidates += candidates;
    }
  }

  /// Adds to [WorkCounts#rescoredRows]. Call it once per batch rather than per row.
  public static void countRescored(long rows) {
    WorkScope scope = CURRENT.get();
    if (scope != null) {
      scope.step.rescoredRows += rows;
    }
  }

  /// Counts a query for which an index scanned everything, because its structure gave no guidance.
  public static void countUnguidedQuery() {
    WorkScope scope = CURRENT.get();
    if (scope != null) {
      scope.step.unguidedQueries++;
    }
  }

  /// Returns how often the current step has called [#countUnguidedQuery].
  public static long unguidedQueries() {
    WorkScope scope = CURRENT.get();
    return scope == null ? 0 : scope.step.unguidedQueries;
  }

  /// Returns the work that the current step of an execution has done so far.
  public static WorkCounts counts() {
    WorkScope scope = CURRENT.get();
    return scope == null ? WorkCounts.NONE : scope.step.ownCounts();
  }

  private WorkCounts ownCounts() {
    long diskReadBytes = execution == null ? 0 : execution.threadDiskReadBytes();
    return new WorkCounts(scannedCandidates, rescoredRows, diskReadBytes - diskReadBytesAtStart);
  }

  private void releaseOwn(long released) {
    if (released > 0) {
      account.accept(-released);
      bytes -= released;
    }
  }

  @Override
  public void close() {
    CURRENT.set(outer);
    if (temporary) {
      releaseOwn(bytes);
    } else if (execution != null && step == this) {
      execution.add(ownCounts());
    }
  }
}
