package io.elanus.base.reduce;

import io.elanus.base.column.Column;
import io.elanus.base.work.WorkScope;
import java.util.Arrays;
import java.util.List;

/// Keeps the first rows of a sort order in a binary heap, with the last of them on top. Most rows
/// are rejected by the code of their first key, without reading the other keys.
final class TopRows extends Reducer {
  private final Reduction.Key[] keys;
  private final Slots[] kept;
  private final int limit;

  /// The slots of the kept rows.
  private int[] heap = {};

  private int size;

  TopRows(Reduction reduction, boolean merges) {
    super(reduction, merges);
    this.keys = reduction.keys().toArray(Reduction.Key[]::new);
    this.kept = Arrays.stream(sources).map(values -> new Slots(values.type)).toArray(Slots[]::new);
    this.limit = reduction.limit();
  }

  @Override
  void addBlock(int count) {
    int i = 0;
    for (; i < count && size < limit; i++) {
      append(i);
    }
    while ((i = nextCandidate(i, count)) < count) {
      if (precedesLast(i)) {
        store(heap[0], i);
        siftDown();
      }
      i++;
    }
  }

  /// Skips the rows from `from` on whose first key alone puts them after the last kept row.
  private int nextCandidate(int from, int count) {
    long[] codes = sources[0].codes();
    byte[] present = sources[0].present();
    long flip = keys[0].descending() ? -1 : 0;
    long nullCode = keys[0].nullsFirst() ? Long.MIN_VALUE : Long.MAX_VALUE;
    long threshold = kept[0].isNull(heap[0]) ? nullCode : kept[0].codeAt(heap[0]) ^ flip;
    int i = from;
    for (; i < count; i++) {
      // Selects without a branch, which nulls would make unpredictable.
      long mask = -present[i];
      if ((((codes[i] ^ flip) & mask) | (nullCode & ~mask)) <= threshold) {
        break;
      }
    }
    return i;
  }

  private boolean precedesLast(int i) {
    int last = heap[0];
    for (int k = 0; k < keys.length; k++) {
      boolean isNull = sources[k].isNull(i);
      int order =
          isNull || kept[k].isNull(last)
              ? compareNulls(k, isNull, kept[k].isNull(last))
              : directed(k, kept[k].compare(sources[k], i, last));
      if (order != 0) {
        return order < 0;
      }
    }
    return false;
  }

  private boolean precedes(int a, int b) {
    for (int k = 0; k < keys.length; k++) {
      int order =
          kept[k].isNull(a) || kept[k].isNull(b)
              ? compareNulls(k, kept[k].isNull(a), kept[k].isNull(b))
              : directed(k, kept[k].compare(a, b));
      if (order != 0) {
        return order < 0;
      }
    }
    return false;
  }

  private int compareNulls(int k, boolean aIsNull, boolean bIsNull) {
    return aIsNull == bIsNull ? 0 : aIsNull == keys[k].nullsFirst() ? -1 : 1;
  }

  private int directed(int k, int order) {
    return keys[k].descending() ? -order : order;
  }

  private void store(int slot, int i) {
    for (int k = 0; k < keys.length; k++) {
      kept[k].set(slot, sources[k], i);
    }
  }

  private void append(int i) {
    if (size == heap.length) {
      int capacity = Math.clamp(2L * size + 16, 1, limit);
      WorkScope.reserve((long) Integer.BYTES * (capacity - size));
      heap = Arrays.copyOf(heap, capacity);
      Arrays.stream(kept).forEach(slots -> slots.grow(capacity));
    }
    int slot = size++;
    store(slot, i);
    int at = slot;
    for (; at > 0 && precedes(heap[(at - 1) / 2], slot); at = (at - 1) / 2) {
      heap[at] = heap[(at - 1) / 2];
    }
    heap[at] = slot;
  }

  private void siftDown() {
    int slot = heap[0];
    int at = 0;
    for (int child = 1; child < size; child = 2 * at + 1) {
      int later = child + 1 < size && precedes(heap[child], heap[child + 1]) ? child + 1 : child;
      if (!precedes(slot, heap[later])) {
        break;
      }
      heap[at] = heap[later];
      at = later;
    }
    heap[at] = slot;
  }

  @Override
  public List<Column> result() {
    int[] sorted = new int[size];
    while (size > 0) {
      sorted[--size] = heap[0];
      heap[0] = heap[size];
      siftDown();
    }
    return Arrays.stream(kept).map(slots -> slots.toColumn(sorted)).toList();
  }
}
