package io.elanus.engine.segment.memory;

import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.memory.MemoryUse;
import io.elanus.base.memory.Reservation;
import io.elanus.base.memory.SharedCache;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.SegmentAllocator;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Allocates the memory of an open segment other than its files: rows, keys, deletes, terms and
/// computed fields. They belong to acknowledged writes, so allocations beyond the budget spill to
/// disk instead of failing.
///
/// Thread-safe. Closed when the segment's last reference is released.
public final class SegmentArena implements SegmentAllocator, AutoCloseable {
  /// The approximate heap overhead of one file.
  private static final int COLUMN_HEAP_BYTES = 400;

  private static final int SEGMENT_HEAP_BYTES = 2048;

  /// The size from which a [Block] can be freed by itself. For a smaller one that would cost more
  /// than it saves.
  private static final int MIN_SEPARATE_BYTES = 8 << 10;

  private final MemoryBudget budget;
  private final Reservation heap;

  /// Opened lazily: most sealed segments need none, and closing a shared arena briefly stops all
  /// threads.
  private @Nullable Arena arena;

  /// The arenas of large blocks, and whatever else was passed to [#attach].
  private final List<Runnable> closers = new ArrayList<>(0);

  /// Memory that may be replaced by a larger block before the segment is freed.
  ///
  /// @param free frees the memory early, unless the block is small
  public record Block(MemorySegment memory, Runnable free) {
    public static final Block EMPTY = new Block(MemorySegment.NULL, () -> {});

    /// Frees the memory once the current readers are done. Later ones must not be able to reach it.
    public void retire(ReadEpochs epochs) {
      epochs.retire(free);
    }
  }

  public SegmentArena(MemoryBudget budget) {
    this.budget = budget;
    this.heap = budget.pool(MemoryUse.METADATA).open("a segment");
    heap.force(SEGMENT_HEAP_BYTES);
  }

  /// Accounts for the heap overhead of `count` additional columns.
  public void addColumns(int count) {
    heap.force((long) COLUMN_HEAP_BYTES * count);
  }

  /// Accounts for `bytes` of additional heap overhead.
  public void addHeapBytes(long bytes) {
    heap.force(bytes);
  }

  /// Accounts for native memory that the segment holds and the garbage collector frees.
  public void addNativeBytes(long bytes) {
    if (bytes > 0) {
      Reservation held = budget.pool(MemoryUse.SEGMENTS).open("a segment");
      held.force(bytes);
      attach(held::close);
    }
  }

  /// Runs `closer` when this arena is closed.
  public synchronized void attach(Runnable closer) {
    closers.add(closer);
  }

  /// Returns zeroed native memory, aligned to 8 bytes, that is freed with this arena at the latest.
  public Block allocateBlock(long byteSize) {
    if (byteSize < MIN_SEPARATE_BYTES) {
      return new Block(allocate(byteSize, Long.BYTES), () -> {});
    }
    Arena own = budget.arena(MemoryUse.SEGMENTS, "a segment");
    MemorySegment memory;
    try {
      memory = own.allocate(byteSize, Long.BYTES);
    } catch (RuntimeException e) {
      own.close();
      throw e;
    }
    return new Block(memory, attachRevocably(own::close));
  }

  /// Like [#attach], but returns a task that runs `closer` before this arena is closed.
  Runnable attachRevocably(Runnable closer) {
    attach(closer);
    return () -> closeEarly(closer);
  }

  /// Returns the cache for what reads compute from the segment, and removes `key` from it when this
  /// arena is closed.
  public SharedCache cacheFor(SharedCache.Key<?> key) {
    attach(() -> budget.segmentCache().remove(key));
    return budget.segmentCache();
  }

  MemoryBudget budget() {
    return budget;
  }

  private void closeEarly(Runnable closer) {
    synchronized (this) {
      closers.remove(closer);
    }
    closer.run();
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
    List<Runnable> attached;
    synchronized (this) {
      opened = arena;
      attached = List.copyOf(closers);
      closers.clear();
    }
    attached.forEach(Runnable::run);
    if (opened != null) {
      opened.close();
    }
    heap.close();
  }
}
