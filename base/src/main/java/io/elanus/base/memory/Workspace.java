package io.elanus.base.memory;

import io.elanus.base.cancel.Cancellation;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.channels.WritableByteChannel;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/// The memory and the cancellation of one background task, or of one of its phases.
///
/// Large buffers belong off the heap ([#allocate]), where they spill to disk instead of failing.
/// Closing the workspace frees them and returns the heap reservation.
///
/// Thread-safe.
public final class Workspace implements AutoCloseable {
  /// Counts nothing and is never cancelled; its buffers are freed by the garbage collector.
  public static final Workspace UNTRACKED =
      new Workspace(
          MemoryBudget.unlimited(), "the task", Cancellation.NONE, Reservation.UNTRACKED, null);

  private static final int ALIGNMENT = 64;

  private final MemoryBudget budget;
  private final String purpose;
  private final Cancellation cancellation;

  /// Shared with the phases, so that the pool can tell whether the whole task can ever fit.
  private final Reservation heap;

  private final AtomicLong heapBytes = new AtomicLong();
  private final @Nullable SpillArena arena;

  private Workspace(
      MemoryBudget budget,
      String purpose,
      Cancellation cancellation,
      Reservation heap,
      @Nullable SpillArena arena) {
    this.budget = budget;
    this.purpose = purpose;
    this.cancellation = cancellation;
    this.heap = heap;
    this.arena = arena;
  }

  /// Opens a workspace in the pools [MemoryUse#TASKS] and [MemoryUse#TASK_BUFFERS].
  ///
  /// @param purpose the subject of error messages, for example `the index build`
  public static Workspace open(MemoryBudget budget, String purpose, Cancellation cancellation) {
    return open(budget, MemoryUse.TASK_BUFFERS, purpose, cancellation);
  }

  /// Opens a workspace whose buffers, but not those of its phases, are in the pool of `use`.
  public static Workspace open(
      MemoryBudget budget, MemoryUse use, String purpose, Cancellation cancellation) {
    return new Workspace(
        budget,
        purpose,
        cancellation,
        budget.pool(MemoryUse.TASKS).open(purpose),
        budget.arena(use, purpose, cancellation));
  }

  /// Opens a workspace for memory that is needed only during a part of this task. The caller closes
  /// it.
  public Workspace phase() {
    return new Workspace(
        budget,
        purpose,
        cancellation,
        heap,
        budget.arena(MemoryUse.TASK_BUFFERS, purpose, cancellation));
  }

  public MemoryBudget budget() {
    return budget;
  }

  public Cancellation cancellation() {
    return cancellation;
  }

  /// Throws the reason if the task was cancelled.
  public void checkCancelled() {
    cancellation.check();
  }

  /// Returns the arena behind [#allocate]. The caller must not close it.
  public Arena arena() {
    return arena == null ? Arena.ofAuto() : arena;
  }

  /// Returns zeroed native memory that is aligned to a cache line.
  ///
  /// @see SpillArena#allocate(long, long)
  public MemorySegment allocate(long sizeBytes) {
    checkCancelled();
    return arena().allocate(Math.max(ALIGNMENT, sizeBytes), ALIGNMENT).asSlice(0, sizeBytes);
  }

  /// Returns the size of the buffers that are in memory rather than spilled.
  public long bufferBytes() {
    return arena == null ? 0 : arena.reservedBytes();
  }

  /// Reserves heap until it is released or the workspace is closed.
  ///
  /// @see Reservation#grow
  public void reserveHeap(long bytes) {
    checkCancelled();
    heap.grow(bytes);
    heapBytes.addAndGet(bytes);
  }

  /// Returns the heap reservation of the whole task. The caller must return what it adds.
  public Reservation heap() {
    return heap;
  }

  /// Releases heap that was reserved through this workspace.
  public void releaseHeap(long bytes) {
    heapBytes.addAndGet(-bytes);
    heap.shrink(bytes);
  }

  /// Returns a view of `channel` whose writes fail once the task is cancelled.
  public WritableByteChannel cancellable(WritableByteChannel channel) {
    return new WritableByteChannel() {
      @Override
      public int write(ByteBuffer bytes) throws IOException {
        checkCancelled();
        return channel.write(bytes);
      }

      @Override
      public boolean isOpen() {
        return channel.isOpen();
      }

      @Override
      public void close() throws IOException {
        channel.close();
      }
    };
  }

  /// Frees the off-heap buffers and releases the reserved heap. Idempotent.
  @Override
  public void close() {
    heap.shrink(heapBytes.getAndSet(0));
    if (arena != null) {
      arena.close();
    }
  }
}
