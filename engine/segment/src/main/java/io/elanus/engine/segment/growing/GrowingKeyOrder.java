package io.elanus.engine.segment.growing;

import io.elanus.base.bytes.ByteRanges;
import io.elanus.base.cancel.Cancellation;
import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.column.PrimaryKeys;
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

  private final int bound;
  private final @Nullable RowSet selected;

  /// A column with the lowest key to return, or null to start with the first.
  private final @Nullable Column lowest;

  private final List<Tail> tails = new ArrayList<>();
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
      for (int high = lowest == null ? 0 : order.length(); position < high; ) {
        int middle = (position + high) >>> 1;
        if (isBelowLowest(keys, order.get(middle))) {
          position = middle + 1;
        } else {
          high = middle;
        }
      }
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

  private GrowingKeyOrder(Selection selection, @Nullable PrimaryKeys from) {
    this.lowest = from == null ? null : columnOf(from);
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
    int wanted = (int) (limit < 0 ? matching : Math.min(limit, matching));
    GrowingKeyOrder order = new GrowingKeyOrder(selection, /* from= */ null);
    order.open(keys, read);
    int[] merged = order.merge(wanted, /* keepsOlder= */ false);
    int[] all = order.withCompetitiveRows(merged, wanted);
    return all.length == merged.length ? merged : PrimaryKeyRows.firstByKey(segment, all, wanted);
  }

  /// See [Segment#nextByKey].
  static int[] next(
      List<GrowingChunks.Part> keys,
      OnDemandIndexes.Read read,
      Selection selection,
      @Nullable PrimaryKeys from,
      int count) {
    GrowingKeyOrder order = new GrowingKeyOrder(selection, from);
    order.open(keys, read);
    return order.withCompetitiveRows(order.merge(count, /* keepsOlder= */ true), count);
  }

  private void open(List<GrowingChunks.Part> parts, OnDemandIndexes.Read read) {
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
  }

  /// Adds the unsorted rows that may belong among the first `limit`.
  private int[] withCompetitiveRows(int[] merged, int limit) {
    int[] unsorted = competitiveRows(merged.length >= limit ? lastKeys : null);
    int[] candidates = Arrays.copyOf(merged, merged.length + unsorted.length);
    System.arraycopy(unsorted, 0, candidates, merged.length, unsorted.length);
    return candidates;
  }

  /// Merges `limit` rows. With `keepsOlder` it also returns the other rows of the last key, and
  /// otherwise only the newest row of each key.
  private int[] merge(int limit, boolean keepsOlder) {
    Cancellation cancellation = WorkScope.cancellation();
    int[] rows = new int[limit];
    int n = 0;
    for (Cursor cursor = cursors.poll(); cursor != null; cursor = cursors.poll()) {
      cancellation.check();
      int row = cursor.firstRow + cursor.index;
      boolean isRepeated =
          lastKeys != null && compare(lastKeys, lastIndex, cursor.keys, cursor.index) == 0;
      if (isRepeated && !keepsOlder) {
        rows[n - 1] = Math.max(rows[n - 1], row); // Later rows are newer.
      } else if (!isRepeated && n >= limit) {
        break;
      } else {
        if (n == rows.length) {
          WorkScope.reserve((long) Integer.BYTES * n);
          rows = Arrays.copyOf(rows, 2 * n);
        }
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
  private int[] competitiveRows(@Nullable Column last) {
    IntStream.Builder rows = IntStream.builder();
    for (Tail tail : tails) {
      // The builder, its array and the list of candidates each hold a row.
      WorkScope.reserve(3L * Integer.BYTES * Math.max(0, tail.keys.rows() - tail.from));
      for (int i = tail.from; i < tail.keys.rows(); i++) {
        if (isSelected(tail.firstRow + i)
            && !isBelowLowest(tail.keys, i)
            && (last == null || compare(tail.keys, i, last, lastIndex) <= 0)) {
          rows.add(tail.firstRow + i);
        }
      }
    }
    return rows.build().toArray();
  }

  private static Column columnOf(PrimaryKeys key) {
    boolean isString = key instanceof PrimaryKeys.Strings;
    ColumnBuilder column =
        new ColumnBuilder(isString ? DataType.VARCHAR : DataType.INT64, /* dim= */ 0, 1);
    switch (key) {
      case PrimaryKeys.Strings(String[] values) -> column.addString(values[0]);
      case PrimaryKeys.Longs(long[] values) -> column.addInteger(values[0]);
    }
    return column.build();
  }

  private boolean isBelowLowest(Column keys, int index) {
    return lowest != null && compare(keys, index, lowest, 0) < 0;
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
