package io.elanus.engine.segment.memory;

import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.memory.MemoryUse;
import io.elanus.base.memory.Reservation;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.SegmentAllocator;
import org.jspecify.annotations.Nullable;

/// Allocates the memory of an open segment other than its files: rows, keys, deletes, terms and
/// computed fields. They belong to acknowledged writes, so allocations beyond the budget spill to
/// disk instead of failing.
///
/// Thread-safe. Closed when the segment's last reference is released.
public final class SegmentArena implements SegmentAllocator, AutoCloseable {
  /// The approximate heap overhead of one file, or of one column of a chunk.
  private static final int COLUMN_HEAP_BYTES = 400;

  private static final int SEGMENT_HEAP_BYTES = 2048;

  private final MemoryBudget budget;
  private final Reservation heap;

  /// Opened lazily: most sealed segments need none, and closing a shared arena briefly stops all
  /// threads.
  private @Nullable Arena arena;

  public SegmentArena(MemoryBudget budget) {
    this.budget = budget;
    this.heap = budget.pool(MemoryUse.METADATA).open("a segment");
    heap.force(SEGMENT_HEAP_BYTES);
  }

  /// Accounts for the heap overhead of `count` additional columns.
  public void addColumns(int count) {
    heap.force((long) COLUMN_HEAP_BYTES * count);
  }

  /// Returns zeroed native memory.
  @Override
  public synchronized MemorySegment allocate(long byteSize, long byteAlignment) {
    if (arena == null) {
      arena = budget.arena(MemoryUse.SEGMENTS, "a segment");
    }
    return arena.allocate(byteSize, byteAlignment);
  }

  @Override
  public void close() {
    Arena opened;
    synchronized (this) {
      opened = arena;
    }
    if (opened != null) {
      opened.close();
    }
    heap.close();
  }
}
