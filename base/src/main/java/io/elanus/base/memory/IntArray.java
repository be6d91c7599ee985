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
    order.mergeSort(0, length, allocate(workspace, length / 2), comparator, workspace);
    return order;
  }

  /// Sorts the elements `[from, to)`; `buffer` holds a copy of the left half during a merge.
  private void mergeSort(
      int from, int to, IntArray buffer, IntBinaryOperator comparator, Workspace workspace) {
    int half = (to - from) / 2;
    if (half == 0) {
      return;
    }
    int right = from + half;
    mergeSort(from, right, buffer, comparator, workspace);
    mergeSort(right, to, buffer, comparator, workspace);
    if (comparator.applyAsInt(get(right - 1), get(right)) <= 0) {
      return;
    }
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
