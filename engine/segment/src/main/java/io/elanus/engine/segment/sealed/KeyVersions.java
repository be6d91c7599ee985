package io.elanus.engine.segment.sealed;

import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.segment.PrimaryKeySorter;
import io.elanus.engine.segment.ReadPoint;
import io.elanus.engine.segment.format.SortedKeyIndex;
import io.elanus.engine.segment.memory.DeletedRows;
import java.util.ArrayList;
import java.util.List;
import java.util.function.IntConsumer;
import java.util.function.IntPredicate;
import java.util.function.IntToLongFunction;
import java.util.function.LongPredicate;
import java.util.stream.IntStream;

/// Deletes and looks up the *versions* of primary keys in a sealed segment: the rows of one key, in
/// timestamp order.
///
/// A delete covers all earlier versions, so the versions that are deleted at any timestamp are a
/// prefix. Both operations find its end by binary search, and then visit only the rows that they
/// change or return.
///
/// Thread-safe. Versions are marked oldest first, which keeps the prefix intact for concurrent
/// callers and after a failure.
///
/// @param index has the rows of each key in timestamp order
record KeyVersions(SortedKeyIndex index, IntToLongFunction rowTs, DeletedRows deletes) {
  private static final int MAX_UNCHECKED_ROWS = 4096;

  private record Deletion(int row, long tick) {}

  /// Deletes the versions of key `i` that are older than `ticks[i]`.
  ///
  /// @param check throws unless the index has been intact so far. It runs before rows are marked,
  ///   which cannot be undone, and also if none is found.
  void delete(PrimaryKeys keys, long[] ticks, Runnable check) {
    List<Deletion> unchecked = new ArrayList<>();
    int[] positions = index.positionsOf(keys);
    int[] found = IntStream.range(0, positions.length).filter(i -> positions[i] >= 0).toArray();
    // In tick order, no delete of the batch changes a row that another one has marked.
    for (int next : PrimaryKeySorter.sortedIndexes(PrimaryKeys.of(ticks).take(found))) {
      int i = found[next];
      long tick = ticks[i];
      int first = positions[i];
      int end = endOfVersions(first, keys, i, ts -> Long.compareUnsigned(ts, tick) < 0);
      for (int position = endOfDeleted(first, end, tick); position < end; position++) {
        unchecked.add(new Deletion(index.rowAt(position), tick));
        if (unchecked.size() == MAX_UNCHECKED_ROWS) {
          mark(unchecked, check);
        }
      }
    }
    mark(unchecked, check);
  }

  /// Returns the number of versions of `keys` that are not deleted.
  long countLive(PrimaryKeys keys) {
    long count = 0;
    int[] positions = index.positionsOf(keys);
    for (int i = 0; i < positions.length; i++) {
      if (positions[i] >= 0) {
        int end = endOfVersions(positions[i], keys, i, _ -> true);
        count += end - endOfDeleted(positions[i], end, HybridTs.MAX.value());
      }
    }
    return count;
  }

  private void mark(List<Deletion> unchecked, Runnable check) {
    check.run();
    unchecked.forEach(deletion -> deletes.add(deletion.row, deletion.tick));
    unchecked.clear();
  }

  /// Passes the rows of key `i` that are visible at `point` to `action`.
  void forEachVisible(PrimaryKeys keys, int i, ReadPoint point, IntConsumer action) {
    long readTs = point.readTs().value();
    int first = index.lowerBound(keys, i);
    int end = endOfVersions(first, keys, i, ts -> Long.compareUnsigned(ts, readTs) <= 0);
    int live = endOfDeleted(first, end, readTs);
    // The walk ends at the newest expired version.
    for (int position = end - 1; position >= live && point.covers(tsAt(position)); position--) {
      action.accept(index.rowAt(position));
    }
  }

  /// Returns the rows of key `i`, deleted or not.
  IntStream all(PrimaryKeys keys, int i) {
    int first = index.lowerBound(keys, i);
    return IntStream.range(first, endOfVersions(first, keys, i, _ -> true)).map(index::rowAt);
  }

  /// See [SealedSegment#lastRepeats].
  int[] lastRepeats() {
    int[] last = new int[index.size];
    for (int position = index.size - 1; position >= 0; position--) {
      int next = position + 1;
      boolean isRepeated =
          next < index.size && index.isSameKey(position, next) && tsAt(position) == tsAt(next);
      last[index.rowAt(position)] = isRepeated ? last[index.rowAt(next)] : index.rowAt(position);
    }
    return last;
  }

  /// Returns the position after the versions of key `i` whose timestamps satisfy `isEarly`.
  private int endOfVersions(int first, PrimaryKeys keys, int i, LongPredicate isEarly) {
    return endOfPrefix(
        first,
        index.size,
        position -> index.matchesAt(position, keys, i) && isEarly.test(tsAt(position)));
  }

  /// Returns the position after the versions in `[first, end)` that are deleted at `ts`.
  private int endOfDeleted(int first, int end, long ts) {
    return endOfPrefix(first, end, position -> deletes.isDeleted(index.rowAt(position), ts));
  }

  private long tsAt(int position) {
    return rowTs.applyAsLong(index.rowAt(position));
  }

  /// Returns the first position in `[from, to)` that fails `isInPrefix`, or `to`. The search
  /// gallops, because most keys have one version or none.
  private static int endOfPrefix(int from, int to, IntPredicate isInPrefix) {
    int low = from;
    int high = to;
    while (low < high) {
      int probe = low + Math.min(low - from, (high - low) / 2);
      if (isInPrefix.test(probe)) {
        low = probe + 1;
      } else {
        high = probe;
      }
    }
    return low;
  }
}
