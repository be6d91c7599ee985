package io.elanus.base.memory;

import static io.elanus.base.bytes.LittleEndian.INT;

import java.lang.foreign.MemorySegment;
import java.util.function.IntBinaryOperator;

/// An off-heap `int[]`, little-endian and initially zero, that is valid while its [Workspace] is
/// open.
///
/// Threads may write disjoint elements concurrently.
public record IntArray(MemorySegment memory) {
  public static IntArray allocate(Workspace workspace, int length) {
    return new IntArray(workspace.allocate(4L * length));
  }

  public int length() {
    return (int) (memory.byteSize() / 4);
  }

  public int get(int index) {
    return memory.get(INT, 4L * index);
  }

  public void set(int index, int value) {
    memory.set(INT, 4L * index, value);
  }

  /// Returns a copy of twice the length.
  public IntArray doubled(Workspace workspace) {
    return new IntArray(workspace.allocate(2 * memory.byteSize()).copyFrom(memory));
  }

  /// Adds one to an element and returns its previous value.
  public int getAndIncrement(int index) {
    int previous = get(index);
    set(index, previous + 1);
    return previous;
  }

  /// Returns the numbers from 0 to `length - 1` in the order of `comparator`. The sort is stable
  /// and cancellable, and takes linear time if they are already in order.
  public static IntArray sortedIndexes(
      Workspace workspace, int length, IntBinaryOperator comparator) {
    IntArray order = allocate(workspace, length);
    for (int i = 0; i < length; i++) {
      order.set(i, i);
    }
    IntArray buffer = allocate(workspace, length / 2);
    // Not recursive, because C2 would inline the recursion and spend seconds on the result.
    for (int level = Integer.SIZE - Integer.numberOfLeadingZeros(length); level > 0; level--) {
      int from = 0;
      for (long run = 0; run < 1L << level; run += 2) {
        int middle = (int) (((run + 1) * length) >> level);
        int to = (int) (((run + 2) * length) >> level);
        if (from < middle
            && middle < to
            && comparator.applyAsInt(order.get(middle - 1), order.get(middle)) > 0) {
          order.merge(from, middle, to, buffer, comparator, workspace);
        }
        from = to;
      }
    }
    return order;
  }

  /// Merges the sorted runs `[from, middle)` and `[middle, to)`; `buffer` holds a copy of the
  /// first.
  private void merge(
      int from,
      int middle,
      int to,
      IntArray buffer,
      IntBinaryOperator comparator,
      Workspace workspace) {
    int half = middle - from;
    int right = middle;
    MemorySegment.copy(memory, 4L * from, buffer.memory, 0, 4L * half);
    int left = 0;
    int out = from;
    while (left < half) {
      workspace.checkCancelled();
      boolean takeLeft = right == to || comparator.applyAsInt(buffer.get(left), get(right)) <= 0;
      set(out++, takeLeft ? buffer.get(left++) : get(right++));
    }
  }
}
