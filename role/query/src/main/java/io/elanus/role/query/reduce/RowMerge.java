package io.elanus.role.query.reduce;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.work.WorkScope;
import java.util.Arrays;
import java.util.List;

/// A k-way merge of rows sorted by primary key. For duplicate keys, the newest row wins.
///
/// A *source* is an index into the merge's inputs: one per local segment or remote node.
///
/// Thread-safe.
public final class RowMerge {
  /// The size of a row in [Sorted] or [Merged], without the characters of a string key.
  public static final long ROW_BYTES = 24;

  private RowMerge() {}

  /// The rows of one source, with distinct ascending keys. `rows[i]` locates row `i` in the source.
  public record Sorted(PrimaryKeys keys, long[] rowTs, int[] rows) {
    int size() {
      return rows.length;
    }
  }

  /// The result of a merge. Row `i` is row `rows[i]` of source `sources[i]`.
  public record Merged(PrimaryKeys keys, int[] sources, int[] rows, long[] rowTs) {
    public int size() {
      return rows.length;
    }
  }

  /// Returns the rows with the smallest keys.
  ///
  /// @param limit the maximum row count, or -1 for no limit
  /// @param stringKeys whether the primary keys are VARCHAR rather than INT64
  public static Merged merge(List<Sorted> inputs, long limit, boolean stringKeys) {
    int total = 0;
    for (Sorted input : inputs) {
      total = Math.addExact(total, input.size());
    }
    int capacity = limit < 0 ? total : (int) Math.min(limit, total);
    WorkScope.reserve(ROW_BYTES * capacity);
    Cancellation cancellation = WorkScope.cancellation();
    Output out = new Output(capacity, stringKeys);
    // A min-heap of sources, ordered by the key at each source's cursor.
    int[] heap = new int[inputs.size()];
    int[] cursors = new int[inputs.size()];
    int size = 0;
    for (int s = 0; s < heap.length; s++) {
      if (inputs.get(s).size() > 0) {
        heap[size] = s;
        siftUp(heap, size++, inputs, cursors);
      }
    }
    while (size > 0) {
      cancellation.check();
      int source = heap[0];
      if (!out.add(inputs.get(source), source, cursors[source])) {
        break;
      }
      if (++cursors[source] == inputs.get(source).size()) {
        heap[0] = heap[--size];
      }
      siftDown(heap, size, inputs, cursors);
    }
    return out.result();
  }

  private static boolean isLess(List<Sorted> inputs, int[] cursors, int a, int b) {
    int order = PrimaryKeys.compare(inputs.get(a).keys, cursors[a], inputs.get(b).keys, cursors[b]);
    return order < 0 || (order == 0 && a < b);
  }

  private static void siftUp(int[] heap, int from, List<Sorted> inputs, int[] cursors) {
    int i = from;
    int moved = heap[i];
    while (i > 0 && isLess(inputs, cursors, moved, heap[(i - 1) >> 1])) {
      heap[i] = heap[(i - 1) >> 1];
      i = (i - 1) >> 1;
    }
    heap[i] = moved;
  }

  private static void siftDown(int[] heap, int size, List<Sorted> inputs, int[] cursors) {
    if (size == 0) {
      return;
    }
    int moved = heap[0];
    int i = 0;
    while (2 * i + 1 < size) {
      int child = 2 * i + 1;
      if (child + 1 < size && isLess(inputs, cursors, heap[child + 1], heap[child])) {
        child++;
      }
      if (!isLess(inputs, cursors, heap[child], moved)) {
        break;
      }
      heap[i] = heap[child];
      i = child;
    }
    heap[i] = moved;
  }

  private static final class Output {
    private final int[] sources;
    private final int[] rows;
    private final long[] rowTs;
    private final long[] longs;
    private final String[] strings;
    private final boolean stringKeys;
    private int size;

    Output(int capacity, boolean stringKeys) {
      this.stringKeys = stringKeys;
      this.sources = new int[capacity];
      this.rows = new int[capacity];
      this.rowTs = new long[capacity];
      this.longs = stringKeys ? new long[0] : new long[capacity];
      this.strings = stringKeys ? new String[capacity] : new String[0];
    }

    /// Appends a row or replaces an older duplicate. Returns false if the key is new and the output
    /// is full.
    boolean add(Sorted from, int source, int index) {
      boolean isSame = size > 0 && isLast(from.keys, index);
      if (isSame) {
        if (Long.compareUnsigned(from.rowTs[index], rowTs[size - 1]) <= 0) {
          return true;
        }
        size--;
      } else if (size == rows.length) {
        return false;
      }
      switch (from.keys) {
        case PrimaryKeys.Longs(long[] values) -> longs[size] = values[index];
        case PrimaryKeys.Strings(String[] values) -> strings[size] = values[index];
      }
      sources[size] = source;
      rows[size] = from.rows[index];
      rowTs[size] = from.rowTs[index];
      size++;
      return true;
    }

    private boolean isLast(PrimaryKeys keys, int index) {
      return switch (keys) {
        case PrimaryKeys.Longs(long[] values) -> values[index] == longs[size - 1];
        case PrimaryKeys.Strings(String[] values) -> values[index].equals(strings[size - 1]);
      };
    }

    Merged result() {
      if (size == rows.length) {
        return new Merged(
            stringKeys ? PrimaryKeys.of(strings) : PrimaryKeys.of(longs), sources, rows, rowTs);
      }
      WorkScope.reserve(ROW_BYTES * size);
      PrimaryKeys keys =
          stringKeys
              ? new PrimaryKeys.Strings(Arrays.copyOf(strings, size))
              : new PrimaryKeys.Longs(Arrays.copyOf(longs, size));
      return new Merged(
          keys,
          Arrays.copyOf(sources, size),
          Arrays.copyOf(rows, size),
          Arrays.copyOf(rowTs, size));
    }
  }
}
