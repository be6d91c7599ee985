package io.elanus.engine.segment.growing;

import io.elanus.base.bytes.ByteRanges;
import io.elanus.base.cancel.Cancellation;
import io.elanus.base.column.Column;
import io.elanus.base.memory.IntArray;
import io.elanus.base.memory.Workspace;
import io.elanus.base.schema.DataType;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.index.vector.RowSet;
import io.elanus.engine.segment.PrimaryKeyRows;
import io.elanus.engine.segment.Segment;
import io.elanus.engine.segment.Selection;
import io.elanus.engine.segment.memory.OnDemandIndexes;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.PriorityQueue;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/// Lists rows of a growing segment in primary key order, by merging the sorted rows of its chunks.
///
/// Not thread-safe: each read uses its own instance.
final class GrowingKeyOrder {
  private final Segment segment;
  private final int bound;
  private final @Nullable RowSet selected;
  private final PriorityQueue<Cursor> cursors =
      new PriorityQueue<>((a, b) -> compare(a.keys, a.index, b.keys, b.index));

  /// The keys of the chunk that has the last merged row, and the row's index in them.
  private @Nullable Column lastKeys;

  private int lastIndex;

  /// The kind of index that holds a chunk's rows in key order.
  private record SortedRows() implements OnDemandIndexes.Kind<IntArray> {
    @Override
    public IntArray build(Column keys, boolean isComplete, Workspace workspace) {
      try (Workspace temporary = workspace.phase()) {
        IntArray order =
            IntArray.sortedIndexes(temporary, keys.rows(), (a, b) -> compare(keys, a, keys, b));
        return new IntArray(workspace.allocate(4L * keys.rows()).copyFrom(order.memory()));
      }
    }
  }

  /// The rows of a chunk from `from` on, which are not sorted.
  private record Tail(Column keys, int firstRow, int from) {}

  /// Iterates over the selected rows of one chunk in key order.
  private final class Cursor {
    final Column keys;
    final int firstRow;
    private final IntArray order;
    private int position;

    /// The current row within the chunk.
    int index;

    Cursor(Column keys, int firstRow, IntArray order) {
      this.keys = keys;
      this.firstRow = firstRow;
      this.order = order;
    }

    boolean advance() {
      int length = order.length();
      while (position < length) {
        index = order.get(position++);
        if (isSelected(firstRow + index)) {
          return true;
        }
      }
      return false;
    }
  }

  private GrowingKeyOrder(Segment segment, Selection selection) {
    this.segment = segment;
    this.bound = selection.bound();
    this.selected = selection.asSet();
  }

  /// See [Segment#firstByKey]. `keys` is the key column up to the bound of `selection`.
  static int[] first(
      Segment segment,
      List<GrowingChunks.Part> keys,
      OnDemandIndexes.Read read,
      Selection selection,
      long limit) {
    int matching = selection.cardinality();
    return new GrowingKeyOrder(segment, selection)
        .first(keys, read, (int) (limit < 0 ? matching : Math.min(limit, matching)));
  }

  private int[] first(List<GrowingChunks.Part> parts, OnDemandIndexes.Read read, int limit) {
    List<Tail> tails = new ArrayList<>();
    for (GrowingChunks.Part part : parts) {
      Column keys = part.view();
      OnDemandIndexes.Prefix<IntArray> sorted =
          read.get(new SortedRows(), part.firstRow(), keys, part.isComplete());
      if (sorted != null) {
        Cursor cursor = new Cursor(keys, part.firstRow(), sorted.index());
        if (cursor.advance()) {
          cursors.add(cursor);
        }
      }
      tails.add(new Tail(keys, part.firstRow(), sorted == null ? 0 : sorted.rows()));
    }
    int[] merged = merge(limit);
    int[] unsorted = competitiveRows(tails, merged.length == limit ? lastKeys : null);
    if (unsorted.length == 0) {
      return merged;
    }
    int[] candidates = Arrays.copyOf(merged, merged.length + unsorted.length);
    System.arraycopy(unsorted, 0, candidates, merged.length, unsorted.length);
    return PrimaryKeyRows.firstByKey(segment, candidates, limit);
  }

  private int[] merge(int limit) {
    Cancellation cancellation = WorkScope.cancellation();
    int[] rows = new int[limit];
    int n = 0;
    for (Cursor cursor = cursors.poll(); cursor != null; cursor = cursors.poll()) {
      cancellation.check();
      int row = cursor.firstRow + cursor.index;
      if (lastKeys != null && compare(lastKeys, lastIndex, cursor.keys, cursor.index) == 0) {
        rows[n - 1] = Math.max(rows[n - 1], row); // Later rows are newer.
      } else if (n == limit) {
        break;
      } else {
        rows[n++] = row;
        lastKeys = cursor.keys;
        lastIndex = cursor.index;
      }
      if (cursor.advance()) {
        cursors.add(cursor);
      }
    }
    return Arrays.copyOf(rows, n);
  }

  /// Returns the selected rows of `tails`, except those whose key is above the last merged one.
  ///
  /// @param last `lastKeys`, or null to return all
  private int[] competitiveRows(List<Tail> tails, @Nullable Column last) {
    IntStream.Builder rows = IntStream.builder();
    for (Tail tail : tails) {
      // The builder, its array and the list of candidates each hold a row.
      WorkScope.reserve(3L * Integer.BYTES * Math.max(0, tail.keys.rows() - tail.from));
      for (int i = tail.from; i < tail.keys.rows(); i++) {
        if (isSelected(tail.firstRow + i)
            && (last == null || compare(tail.keys, i, last, lastIndex) <= 0)) {
          rows.add(tail.firstRow + i);
        }
      }
    }
    return rows.build().toArray();
  }

  private boolean isSelected(int row) {
    return row < bound && (selected == null || selected.contains(row));
  }

  /// Compares two keys; strings by their UTF-8 bytes.
  private static int compare(Column left, int i, Column right, int j) {
    if (left.type() == DataType.INT64) {
      return Long.compare(left.longAt(i), right.longAt(j));
    }
    return ByteRanges.compare(
        left.data(),
        left.offsetAt(i),
        left.lengthBytesAt(i),
        right.data(),
        right.offsetAt(j),
        right.lengthBytesAt(j));
  }
}
