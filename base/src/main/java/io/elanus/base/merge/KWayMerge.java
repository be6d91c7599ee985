package io.elanus.base.merge;

/// Visits the positions of several sorted sources in one order, using a binary heap. Among equal
/// items, the lower source comes first.
///
/// Not thread-safe.
final class KWayMerge {
  /// Compares position `i` of source `a` with position `j` of source `b`.
  interface Order {
    int compare(int a, int i, int b, int j);
  }

  private final Order order;

  // Indexed by source: its next position and its exclusive end.
  private final int[] cursors;
  private final int[] ends;

  /// A min-heap of the `size` sources that are not exhausted, ordered by their next items.
  private final int[] heap;

  private int size;

  KWayMerge(int sources, Order order) {
    this.order = order;
    this.cursors = new int[sources];
    this.ends = new int[sources];
    this.heap = new int[sources];
  }

  /// Adds a range of a source that is not being merged yet.
  void add(int source, int from, int to) {
    if (from == to) {
      return;
    }
    cursors[source] = from;
    ends[source] = to;
    int slot = size++;
    while (slot > 0 && isBefore(source, heap[(slot - 1) / 2])) {
      heap[slot] = heap[(slot - 1) / 2];
      slot = (slot - 1) / 2;
    }
    heap[slot] = source;
  }

  void clear() {
    size = 0;
  }

  boolean isEmpty() {
    return size == 0;
  }

  /// Returns the source of the first remaining item.
  int source() {
    return heap[0];
  }

  /// Removes the first remaining item and returns its position in its source.
  int pop() {
    int source = heap[0];
    int position = cursors[source]++;
    int moved = cursors[source] == ends[source] ? heap[--size] : source;
    int slot = 0;
    for (int child = 1; child < size; child = 2 * slot + 1) {
      if (child + 1 < size && isBefore(heap[child + 1], heap[child])) {
        child++;
      }
      if (!isBefore(heap[child], moved)) {
        break;
      }
      heap[slot] = heap[child];
      slot = child;
    }
    heap[slot] = moved;
    return position;
  }

  private boolean isBefore(int a, int b) {
    int result = order.compare(a, cursors[a], b, cursors[b]);
    return result < 0 || (result == 0 && a < b);
  }
}
