package io.elanus.base.work;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.Tasks;
import io.elanus.base.memory.MemoryPool;
import io.elanus.base.memory.Reservation;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/// One part of a request, such as the read of a shard: schedules its steps and accounts for the
/// memory that they allocate in the request's [Reservation].
///
/// A step waits, without holding a thread, for the bytes that it expects to need. Inside the step,
/// [WorkScope#reserve] draws on these bytes and takes any excess from the pool without waiting.
///
/// Thread-safe.
public final class Execution {
  /// An execution may use this many bytes without reserving them, so that small reads never take
  /// the memory pool's lock.
  static final long ALLOWANCE_BYTES = 64 << 10;

  /// Up to this size, a running step overdraws an exhausted pool instead of failing, so that large
  /// requests cannot deny small ones their scratch space. Other requests wait until it is repaid.
  static final long OVERDRAFT_BYTES = 1 << 20;

  private static final CompletableFuture<Void> GRANTED = CompletableFuture.completedFuture(null);

  private final FairPool pool;
  private final FairKey fairnessKey;
  private final Cancellation cancellation;
  private final Reservation memory;
  private long usedBytes;
  private long reservedBytes;
  private WorkCounts counts = WorkCounts.NONE;
  private volatile boolean countsDiskReads;
  private volatile @Nullable CpuMeter meter;

  /// Creates an execution.
  ///
  /// @param fairnessKey selects the queue of `pool`
  /// @param memory the reservation of the enclosing request
  public Execution(
      FairPool pool, FairKey fairnessKey, Cancellation cancellation, Reservation memory) {
    this.pool = pool;
    this.fairnessKey = fairnessKey;
    this.cancellation = cancellation;
    this.memory = memory;
  }

  public FairPool pool() {
    return pool;
  }

  MemoryPool memoryPool() {
    return memory.pool();
  }

  public Cancellation cancellation() {
    return cancellation;
  }

  /// Makes [#counts] include the disk reads of all later steps, at the cost of two system calls per
  /// step. Returns this execution.
  public Execution countingDiskReads() {
    countsDiskReads = true;
    return this;
  }

  /// Charges the CPU time of all later tasks on the pool to `cpu`, if any. Returns this execution.
  public Execution metered(@Nullable CpuMeter cpu) {
    meter = cpu;
    return this;
  }

  private Runnable withMeter(Runnable task) {
    CpuMeter cpu = meter;
    return cpu == null ? task : () -> cpu.run(task);
  }

  /// Returns the total of the calling thread, of which a step counts the increase.
  long threadDiskReadBytes() {
    return countsDiskReads ? pool.diskReadBytes() : 0;
  }

  /// Returns the work of the steps that have ended.
  public synchronized WorkCounts counts() {
    return counts;
  }

  synchronized void add(WorkCounts step) {
    counts = counts.plus(step);
  }

  /// Binds this execution to the calling thread until the returned scope is closed.
  public WorkScope enter() {
    return WorkScope.of(this);
  }

  /// Queues `task` as [FairPool#execute] does, outside any scope.
  public void execute(Runnable task) {
    pool.execute(fairnessKey, cancellation, withMeter(task));
  }

  /// Runs `task` as [FairPool#executeIfIdle] does, outside any scope.
  public boolean executeIfIdle(Runnable task) {
    return pool.executeIfIdle(fairnessKey, withMeter(task));
  }

  /// Runs a step in this execution's scope: on the calling thread if `expectedBytes` are free,
  /// otherwise on the pool once they are. The future completes outside the scope.
  public <T> CompletableFuture<T> run(long expectedBytes, Supplier<T> step) {
    return schedule(expectedBytes, step, /* inline= */ true);
  }

  /// Like [#run], but always on the pool. Fails with `TOO_MANY_REQUESTS` if the queue is full.
  public <T> CompletableFuture<T> submit(long expectedBytes, Supplier<T> step) {
    return schedule(expectedBytes, step, /* inline= */ false);
  }

  private <T> CompletableFuture<T> schedule(long expectedBytes, Supplier<T> step, boolean inline) {
    CompletableFuture<T> result = new CompletableFuture<>();
    whenReserved(
        expectedBytes, inline, () -> complete(result, step), result::completeExceptionally);
    return result;
  }

  /// Runs `task` outside any scope once `expectedBytes` are reserved, or else calls `onFailure`.
  ///
  /// @param inline whether the task runs on the calling thread if there is no wait
  public void whenReserved(
      long expectedBytes, boolean inline, Runnable task, Consumer<? super Throwable> onFailure) {
    long missing = missingBytes(expectedBytes);
    CompletableFuture<Void> granted =
        missing == 0 ? GRANTED : memory.growWhenFree(missing, cancellation);
    if (inline && granted.isDone() && !granted.isCompletedExceptionally()) {
      addReserved(missing);
      task.run();
      return;
    }
    Futures.onComplete(
        granted,
        (_, failure) -> {
          if (failure != null) {
            onFailure.accept(failure);
            return;
          }
          addReserved(missing);
          Tasks.executeOrFail(this::execute, task, onFailure);
        });
  }

  private <T> void complete(CompletableFuture<T> result, Supplier<T> step) {
    T value;
    try (var _ = enter()) {
      cancellation.check();
      value = step.get();
    } catch (RuntimeException | Error e) {
      result.completeExceptionally(e);
      return;
    }
    result.complete(value);
  }

  /// Returns the bytes to reserve in advance when only an upper bound of a step's memory is known.
  /// The result is capped at a third of what the request can still reserve, so that a loose bound
  /// does not reject a request that would have fit.
  public long estimateFromBound(long upperBoundBytes) {
    return upperBoundBytes <= ALLOWANCE_BYTES
        ? upperBoundBytes
        : Math.clamp((memory.pool().limitBytes() - memory.bytes()) / 3, 0, upperBoundBytes);
  }

  /// Returns the bytes to reserve before using `moreBytes`, or 0 if the allowance covers them.
  private synchronized long missingBytes(long moreBytes) {
    long missing = usedBytes + moreBytes - reservedBytes;
    return missing > ALLOWANCE_BYTES ? missing : 0;
  }

  private synchronized void addReserved(long bytes) {
    reservedBytes += bytes;
  }

  /// Adds `bytes`, which are negative for a release, to the memory in use.
  synchronized void charge(long bytes) {
    long missing = missingBytes(bytes);
    if (missing > 0) {
      // The second condition bounds the overdraft of a request with many executions.
      if (usedBytes + bytes <= OVERDRAFT_BYTES && memory.bytes() <= 2 * OVERDRAFT_BYTES) {
        memory.force(missing);
      } else {
        memory.grow(missing);
      }
      reservedBytes += missing;
    }
    usedBytes += bytes;
  }

  /// Returns the bytes that the steps have reserved and not released.
  public synchronized long usedBytes() {
    return usedBytes;
  }

  /// Adjusts this execution's share of the request's reservation to `resultBytes` and leaves that
  /// share to the request.
  private void finish(long resultBytes) {
    long surplus;
    synchronized (this) {
      surplus = reservedBytes - resultBytes;
      if (surplus < 0) {
        memory.grow(-surplus);
      }
      reservedBytes = 0;
      usedBytes = 0;
    }
    if (surplus > 0) {
      memory.shrink(surplus);
    }
  }

  /// Releases the execution's memory when `result` completes. The size of a successful result stays
  /// reserved until the request ends.
  public <T> CompletableFuture<T> finishAfter(
      CompletableFuture<T> result, ToLongFunction<T> sizeBytes) {
    return result.whenComplete((value, failure) -> {
      try {
        if (failure == null) {
          finish(sizeBytes.applyAsLong(value));
        }
      } finally {
        // Releases everything after a failure; does nothing if the call above succeeded.
        finish(0);
      }
    });
  }
}
