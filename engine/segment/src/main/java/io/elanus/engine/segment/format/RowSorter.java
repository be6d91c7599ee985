package io.elanus.engine.segment.format;

import io.elanus.base.bytes.ByteRanges;
import io.elanus.base.column.Column;
import io.elanus.base.memory.IntArray;
import io.elanus.base.memory.LongArray;
import io.elanus.base.memory.Workspace;
import io.elanus.engine.expr.index.SortableKeys;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.util.ArrayList;
import java.util.List;

/// Sorts rows of several scalar columns of one type by their values, off the heap. Strings are
/// compared in place by their UTF-8 bytes. Nulls come first, and equal values keep their order.
///
/// Not thread-safe.
public final class RowSorter {
  private final Workspace workspace;

  /// The columns of the added strings; empty if the values are numeric.
  private final List<Column> columns = new ArrayList<>();

  /// The [#numericKey] of each row, or `column index << 32 | row` for strings.
  private final LongArray entries;

  private int size;

  /// Creates a sorter for up to `capacity` rows, with its buffers in `workspace`.
  public RowSorter(Workspace workspace, int capacity) {
    this.workspace = workspace;
    this.entries = LongArray.allocate(workspace, capacity);
  }

  /// Adds a row at the next position.
  public void add(Column column, int row) {
    if (column.offsets() == null) {
      entries.set(size++, numericKey(column, row));
      return;
    }
    if (columns.isEmpty() || !columns.getLast().equals(column)) {
      columns.add(column);
    }
    entries.set(size++, (columns.size() - 1L) << 32 | row);
  }

  /// Adds the rows `[from, to)`.
  void addAll(Column column, int from, int to) {
    for (int row = from; row < to; row++) {
      add(column, row);
    }
  }

  /// Returns a number that sorts like the row's value; integers map to themselves.
  public static long numericKey(Column column, int row) {
    if (column.isNull(row)) {
      return Long.MIN_VALUE;
    }
    return switch (column.type()) {
      case FLOAT -> SortableKeys.sortable(column.floatAt(row));
      case DOUBLE -> SortableKeys.sortable(column.doubleAt(row));
      default -> column.integerAt(row);
    };
  }

  /// Returns the positions of the added rows in ascending order of their values.
  public IntArray sort() {
    return IntArray.sortedIndexes(workspace, size, this::compare);
  }

  /// Compares the values at two positions.
  int compare(int a, int b) {
    return columns.isEmpty() ? Long.compare(entries.get(a), entries.get(b)) : compareStrings(a, b);
  }

  private int compareStrings(int a, int b) {
    MemorySegment first = stringAt(a);
    MemorySegment second = stringAt(b);
    return ByteRanges.compare(first, 0, first.byteSize(), second, 0, second.byteSize());
  }

  private MemorySegment stringAt(int position) {
    long entry = entries.get(position);
    Column column = columns.get((int) (entry >>> 32));
    int row = (int) entry;
    return column
        .data()
        .asSlice(column.offsetAt(row), column.isNull(row) ? 0 : column.lengthBytesAt(row));
  }

  /// Writes the sections of a key file: the sorted keys unless they are strings, then their rows.
  void writeKeyFile(SectionSink out) throws IOException {
    IntArray order = sort();
    if (columns.isEmpty()) {
      out.begin(SegmentManifest.DATA);
      for (int i = 0; i < size; i++) {
        out.sink().i64(entries.get(order.get(i)));
      }
      out.end(SegmentManifest.DATA);
    }
    out.begin(SegmentManifest.OFFSETS);
    out.sink().bytes(order.memory(), 0, order.memory().byteSize());
    out.end(SegmentManifest.OFFSETS);
  }
}
