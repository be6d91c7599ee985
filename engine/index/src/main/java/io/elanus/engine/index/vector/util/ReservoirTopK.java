package io.elanus.engine.index.vector.util;

import io.elanus.base.work.WorkScope;
import java.util.Arrays;

/// The `k` smallest of many keys that differ. Keys are gathered, and cut back to `k` when there are
/// twice as many: that takes a few steps a key however large `k` is, where a heap takes more the
/// larger it is. Reusable.
///
/// Confined to the caller.
public final class ReservoirTopK {
  private long[] keys = new long[128];
  private int size;
  private int k;

  /// A key above it is not among the `k` smallest.
  private long worst;

  /// Forgets everything and keeps up to `newK` keys from now on, but at least one.
  public void reset(int newK) {
    k = Math.max(1, newK);
    size = 0;
    worst = Long.MAX_VALUE;
  }

  /// Whether there were as many keys as are kept.
  public boolean isFull() {
    return size >= k;
  }

  public long worst() {
    return worst;
  }

  public void offer(long key) {
    if (key >= worst) {
      return;
    }
    if (size >= 2L * k) {
      shrink();
    } else if (size == keys.length) {
      WorkScope.reserve(sizeBytes());
      keys = Arrays.copyOf(keys, 2 * size);
    }
    keys[size++] = key;
  }

  /// Ends the offering: the smallest keys, in no order, are `key(0 .. size)`.
  public int finish() {
    if (size > k) {
      shrink();
    }
    return size;
  }

  public long key(int index) {
    return keys[index];
  }

  /// Moves the `k` smallest keys to the front, the largest of them last (Hoare's FIND, 1961), and
  /// drops the others.
  private void shrink() {
    int from = 0;
    int to = size - 1;
    int last = k - 1;
    while (from < to) {
      long pivot = keys[last];
      int left = from;
      int right = to;
      while (left <= right) {
        while (keys[left] < pivot) {
          left++;
        }
        while (keys[right] > pivot) {
          right--;
        }
        if (left <= right) {
          long key = keys[left];
          keys[left++] = keys[right];
          keys[right--] = key;
        }
      }
      from = right < last ? left : from;
      to = left > last ? right : to;
    }
    size = k;
    worst = keys[last];
  }

  public long sizeBytes() {
    return 8L * keys.length;
  }
}
