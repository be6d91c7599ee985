package io.elanus.engine.index.vector.util;

import io.elanus.base.work.WorkScope;
import java.util.Arrays;

/// Selects the `k` smallest of many distinct keys. Keys are appended to a reservoir, which
/// quickselect shrinks to `k` whenever it reaches `2k`. Unlike a heap, this takes amortized
/// constant time per key for any `k`. Instances are reusable.
///
/// Not thread-safe.
public final class ReservoirTopK {
  private long[] keys = new long[128];
  private int size;
  private int k;

  /// Keys at or above this threshold cannot enter the result.
  private long worst;

  /// Clears the reservoir and sets the number of keys to keep, which is at least 1.
  public void reset(int newK) {
    k = Math.max(1, newK);
    size = 0;
    worst = Long.MAX_VALUE;
  }

  /// Returns the current admission threshold, initially `Long.MAX_VALUE`.
  public long worst() {
    return worst;
  }

  /// Adds `key` if it is below the threshold.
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

  /// Completes the selection and returns the number of selected keys.
  public int finish() {
    if (size > k) {
      shrink();
    }
    return size;
  }

  /// Sorts the selected keys after [#finish], and returns the array that starts with them. The
  /// caller may overwrite it until the next [#reset].
  public long[] sortedKeys() {
    Arrays.sort(keys, 0, size);
    return keys;
  }

  /// Keeps the `k` smallest keys, with the largest of them last (Hoare, "Algorithm 65: Find",
  /// 1961).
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
