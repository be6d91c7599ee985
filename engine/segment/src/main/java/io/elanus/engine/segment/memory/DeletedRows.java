package io.elanus.engine.segment.memory;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.elanus.engine.index.vector.RowSet;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.SegmentAllocator;
import java.lang.foreign.ValueLayout;
import org.jspecify.annotations.Nullable;

/// Records for each deleted row the earliest delete timestamp after its insertion, which is all
/// that MVCC needs.
///
/// The entries are append-only. If an earlier delete arrives for a row, it becomes a second entry,
/// and a row is deleted at `readTs` if any of its entries is at or before `readTs`.
///
/// Thread-safe: writers hold `lock`, and readers see a prefix of the entries.
public final class DeletedRows {
  /// A snapshot of the first `count` entries. Later snapshots may share and extend its buffers.
  private record State(MemorySegment rows, MemorySegment timestamps, long maxTs, int count) {
    static final State EMPTY = new State(MemorySegment.NULL, MemorySegment.NULL, 0, 0);

    boolean allUpTo(long readTs) {
      return Long.compareUnsigned(maxTs, readTs) <= 0;
    }
  }

  /// The cached live rows after the first `entries` deletes, the latest of which is at `maxTs`.
  private record Visible(RowSet rows, int entries, long maxTs) {}

  private final Object lock = new Object();

  @GuardedBy("lock")
  private final RowTimestampMap earliest;

  private final SegmentAllocator arena;

  private volatile State state = State.EMPTY;
  private volatile @Nullable Visible cached;

  public DeletedRows(SegmentAllocator arena) {
    this.arena = arena;
    this.earliest = new RowTimestampMap(arena);
  }

  /// Returns the number of deleted rows.
  public int count() {
    synchronized (lock) {
      return earliest.size();
    }
  }

  public boolean isEmpty() {
    return state.count == 0;
  }

  /// Returns the earliest delete timestamp of `row`, or 0 if it is not deleted.
  public long deleteTs(int row) {
    synchronized (lock) {
      return earliest.get(row);
    }
  }

  /// Returns whether `row` was deleted at or before `readTs`.
  public boolean isDeleted(int row, long readTs) {
    long deleteTs = isEmpty() ? 0 : deleteTs(row);
    return deleteTs != 0 && Long.compareUnsigned(deleteTs, readTs) <= 0;
  }

  public long sizeBytes() {
    synchronized (lock) {
      return state.rows.byteSize() + state.timestamps.byteSize() + earliest.sizeBytes();
    }
  }

  /// Records a delete, which must be later than the row's own timestamp. Idempotent.
  public void add(int row, long deleteTs) {
    synchronized (lock) {
      long existing = earliest.get(row);
      if (existing != 0 && Long.compareUnsigned(existing, deleteTs) <= 0) {
        return;
      }
      State current = state;
      int n = current.count;
      MemorySegment rows = current.rows;
      MemorySegment timestamps = current.timestamps;
      if (4L * n == rows.byteSize()) {
        int capacity = Math.max(16, 2 * n);
        rows = arena.allocate(ValueLayout.JAVA_INT, capacity).copyFrom(rows);
        timestamps = arena.allocate(ValueLayout.JAVA_LONG, capacity).copyFrom(timestamps);
      }
      // This must be the last step that can fail, or a retry would be mistaken for a duplicate.
      earliest.put(row, deleteTs);
      rows.setAtIndex(ValueLayout.JAVA_INT, n, row);
      timestamps.setAtIndex(ValueLayout.JAVA_LONG, n, deleteTs);
      state =
          new State(
              rows,
              timestamps,
              Long.compareUnsigned(deleteTs, current.maxTs) > 0 ? deleteTs : current.maxTs,
              n + 1);
    }
  }

  /// Returns the rows in `[0, rows)` that are live at `readTs`, or null if all are. The result is
  /// cached, so `rows` must be the same in every call.
  public @Nullable RowSet visible(int rows, long readTs) {
    State current = state;
    if (current.count == 0) {
      return null;
    }
    boolean all = current.allUpTo(readTs);
    Visible base = cached;
    if (all && base != null && base.entries == current.count) {
      return base.rows;
    }
    long[] words;
    // If all cached deletes apply at readTs, only the later entries need to be cleared.
    if (base != null
        && base.entries <= current.count
        && Long.compareUnsigned(base.maxTs, readTs) <= 0) {
      words = base.rows.words().clone();
      clear(current, base.entries, words, rows, readTs);
    } else {
      words = RowSet.all(rows).words();
      clear(current, 0, words, rows, readTs);
    }
    RowSet visible = RowSet.of(words, rows);
    // Only a result that reflects every entry is valid for later timestamps.
    if (all) {
      cached = new Visible(visible, current.count, current.maxTs);
    }
    return visible.isFull() ? null : visible;
  }

  /// Clears the bits of rows below `bound` that are deleted at `readTs`.
  public void clearDeleted(long[] words, int bound, long readTs) {
    clear(state, 0, words, bound, readTs);
  }

  private static void clear(State current, int from, long[] words, int bound, long readTs) {
    for (int i = from; i < current.count; i++) {
      int row = current.rows.getAtIndex(ValueLayout.JAVA_INT, i);
      if (row < bound
          && Long.compareUnsigned(current.timestamps.getAtIndex(ValueLayout.JAVA_LONG, i), readTs)
              <= 0) {
        words[row >> 6] &= ~(1L << row);
      }
    }
  }
}
