package io.elanus.engine.index.vector.util;

import io.elanus.base.work.WorkScope;
import java.util.Arrays;

/// A growable binary min-heap of `long` values.
///
/// Not thread-safe.
public final class LongHeap {
  private long[] values = new long[64];
  private int size;

  public void clear() {
    size = 0;
  }

  public boolean isEmpty() {
    return size == 0;
  }

  public int size() {
    return size;
  }

  /// Returns the smallest value. The heap must not be empty.
  public long peek() {
    return values[0];
  }

  /// Adds a value. Growth is charged to the current request.
  public void push(long value) {
    if (size == values.length) {
      WorkScope.reserve(sizeBytes());
      values = Arrays.copyOf(values, 2 * size);
    }
    int position = size++;
    while (position > 0) {
      int parent = (position - 1) >> 1;
      if (values[parent] <= value) {
        break;
      }
      values[position] = values[parent];
      position = parent;
    }
    values[position] = value;
  }

  /// Removes and returns the smallest value. The heap must not be empty.
  public long pop() {
    long top = values[0];
    long value = values[--size];
    int position = 0;
    while (true) {
      int child = 2 * position + 1;
      if (child >= size) {
        break;
      }
      if (child + 1 < size && values[child + 1] < values[child]) {
        child++;
      }
      if (values[child] >= value) {
        break;
      }
      values[position] = values[child];
      position = child;
    }
    values[position] = value;
    return top;
  }

  /// Returns the values in no particular order.
  public long[] toArray() {
    return Arrays.copyOf(values, size);
  }

  public long sizeBytes() {
    return 8L * values.length;
  }
}
