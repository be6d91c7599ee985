package io.elanus.engine.segment.memory;

import java.lang.foreign.MemorySegment;
import java.lang.foreign.SegmentAllocator;
import java.lang.foreign.ValueLayout;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/// Maps rows to non-zero timestamps, in off-heap pages that are allocated lazily.
///
/// Not thread-safe.
final class RowTimestampMap {
  private static final int PAGE_ROWS = 1024;

  private final SegmentAllocator arena;
  private @Nullable MemorySegment[] pages = new MemorySegment[0];
  private long sizeBytes;
  private int size;

  RowTimestampMap(SegmentAllocator arena) {
    this.arena = arena;
  }

  int size() {
    return size;
  }

  long sizeBytes() {
    return sizeBytes;
  }

  /// Returns the timestamp of `row`, or 0 if it has none.
  long get(int row) {
    MemorySegment page = row / PAGE_ROWS < pages.length ? pages[row / PAGE_ROWS] : null;
    return page == null ? 0 : page.getAtIndex(ValueLayout.JAVA_LONG, row % PAGE_ROWS);
  }

  void put(int row, long timestamp) {
    int index = row / PAGE_ROWS;
    if (index >= pages.length) {
      pages = Arrays.copyOf(pages, 2 * index + 1);
    }
    MemorySegment page = pages[index];
    if (page == null) {
      page = arena.allocate(ValueLayout.JAVA_LONG, PAGE_ROWS);
      pages[index] = page;
      sizeBytes += page.byteSize();
    }
    size += get(row) == 0 ? 1 : 0;
    page.setAtIndex(ValueLayout.JAVA_LONG, row % PAGE_ROWS, timestamp);
  }
}
