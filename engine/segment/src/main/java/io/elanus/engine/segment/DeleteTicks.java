package io.elanus.engine.segment;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.elanus.engine.index.vector.RowSet;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.SegmentAllocator;
import java.lang.foreign.ValueLayout;
import org.jspecify.annotations.Nullable;

/// For each deleted row the earliest tick of a delete behind its insert, which is all that
/// visibility asks for. Entries are only ever appended: an earlier tick of a row that has one is a
/// second entry, and a row is deleted at `readTs` when any of its entries is at or before it.
///
/// Thread-safe: one writer at a time under `lock`; readers see a prefix of the entries.
final class DeleteTicks {
  /// Entries up to a count: the arrays are shared with later states and only grow.
  private record State(MemorySegment rows, MemorySegment ticks, long maxTick, int count) {
    static final State EMPTY = new State(MemorySegment.NULL, MemorySegment.NULL, 0, 0);

    boolean allUpTo(long readTs) {
      return Long.compareUnsigned(maxTick, readTs) <= 0;
    }
  }

  private record Visible(RowSet rows, int entries, long maxTick) {}

  private final Object lock = new Object();

  @GuardedBy("lock")
  private final RowTickMap earliest;

  private final SegmentAllocator arena;

  private volatile State state = State.EMPTY;
  private volatile @Nullable Visible cached;

  DeleteTicks(SegmentAllocator arena) {
    this.arena = arena;
    this.earliest = new RowTickMap(arena);
  }

  /// Rows with a delete.
  int count() {
    synchronized (lock) {
      return earliest.size();
    }
  }

  boolean isEmpty() {
    return state.count == 0;
  }

  /// The earliest tick of `row`, 0 when it has none.
  long tickOf(int row) {
    synchronized (lock) {
      return earliest.get(row);
    }
  }

  long sizeBytes() {
    synchronized (lock) {
      return state.rows.byteSize() + state.ticks.byteSize() + earliest.sizeBytes();
    }
  }

  /// Notes that `row` was deleted at `tick`, which lies behind its timestamp.
  void add(int row, long tick) {
    synchronized (lock) {
      long known = earliest.get(row);
      if (known != 0 && Long.compareUnsigned(known, tick) <= 0) {
        return;
      }
      State now = state;
      int n = now.count;
      MemorySegment rows = now.rows;
      MemorySegment ticks = now.ticks;
      if (4L * n == rows.byteSize()) {
        int room = Math.max(16, 2 * n);
        rows = arena.allocate(ValueLayout.JAVA_INT, room).copyFrom(rows);
        ticks = arena.allocate(ValueLayout.JAVA_LONG, room).copyFrom(ticks);
      }
      // Last of the steps that can fail, so that a repeated delete is not taken for applied.
      earliest.put(row, tick);
      rows.setAtIndex(ValueLayout.JAVA_INT, n, row);
      ticks.setAtIndex(ValueLayout.JAVA_LONG, n, tick);
      state =
          new State(
              rows, ticks, Long.compareUnsigned(tick, now.maxTick) > 0 ? tick : now.maxTick, n + 1);
    }
  }

  /// The rows of `[0, rows)` that are not deleted at `readTs`; null when none is deleted. `rows`
  /// must be the same in every call.
  @Nullable RowSet visible(int rows, long readTs) {
    State now = state;
    if (now.count == 0) {
      return null;
    }
    boolean all = now.allUpTo(readTs);
    Visible base = cached;
    if (all && base != null && base.entries == now.count) {
      return base.rows;
    }
    long[] words;
    if (base != null
        && base.entries <= now.count
        && Long.compareUnsigned(base.maxTick, readTs) <= 0) {
      words = base.rows.words().clone();
      clear(now, base.entries, words, rows, readTs);
    } else {
      words = RowSet.all(rows).words();
      clear(now, 0, words, rows, readTs);
    }
    RowSet visible = RowSet.of(words, rows);
    if (all) {
      cached = new Visible(visible, now.count, now.maxTick);
    }
    return visible.isFull() ? null : visible;
  }

  /// Clears the bits of rows below `bound` that are deleted at `readTs`.
  void clearDeleted(long[] words, int bound, long readTs) {
    clear(state, 0, words, bound, readTs);
  }

  private static void clear(State now, int from, long[] words, int bound, long readTs) {
    for (int i = from; i < now.count; i++) {
      int row = now.rows.getAtIndex(ValueLayout.JAVA_INT, i);
      if (row < bound
          && Long.compareUnsigned(now.ticks.getAtIndex(ValueLayout.JAVA_LONG, i), readTs) <= 0) {
        words[row >> 6] &= ~(1L << row);
      }
    }
  }
}
