package io.elanus.engine.index.vector.util;

import io.elanus.base.work.WorkScope;
import java.util.Arrays;

/// The candidate list of a graph search: a bounded array of [ScoredId] keys, sorted best first.
///
/// Not thread-safe.
public final class CandidatePool {
  public long[] keys = new long[128];
  public int size;
  private int limit;

  /// Resets the pool to the single entry `key` and sets its capacity.
  public void start(long key, int newLimit) {
    clear(newLimit);
    keys[0] = key;
    size = 1;
  }

  /// Empties the pool and sets its capacity.
  public void clear(int newLimit) {
    size = 0;
    widen(newLimit);
  }

  /// Sets the capacity, which must not be below the size.
  public void widen(int newLimit) {
    limit = newLimit;
    if (keys.length <= newLimit) {
      WorkScope.reserve((long) Long.BYTES * newLimit);
      keys = Arrays.copyOf(keys, newLimit + 1);
    }
  }

  public boolean isFull() {
    return size == limit;
  }

  /// Returns the worst key.
  public long last() {
    return keys[size - 1];
  }

  /// Inserts `key` and returns its index. A full pool evicts its worst key; the caller ensures that
  /// `key` is better than that one.
  public int insert(long key) {
    // A branchless binary search for the insertion point.
    int low = 0;
    int length = size;
    while (length > 1) {
      int half = length >>> 1;
      low += keys[low + half - 1] < key ? half : 0;
      length -= half;
    }
    if (size > 0 && keys[low] < key) {
      low++;
    }
    int moved = (size < limit ? size : limit - 1) - low;
    if (moved > 0) {
      System.arraycopy(keys, low, keys, low + 1, moved);
    }
    keys[low] = key;
    if (size < limit) {
      size++;
    }
    return low;
  }
}
