package io.elanus.base.reduce;

import io.elanus.base.bytes.LittleEndian;
import io.elanus.base.column.Column;
import io.elanus.base.work.WorkScope;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;

/// A copy of the bytes of consecutive rows of a column, followed by [Values#PADDING].
///
/// Not thread-safe.
final class RowBytes {
  private byte[] data = {};
  private int[] offsets = {};

  /// Copies the `count` rows from `first` on.
  void load(Column from, int first, int count) {
    long start = from.dataOffsetAt(first);
    int length = (int) (from.dataOffsetAt(first + count) - start);
    if (data.length < length + Values.PADDING) {
      int capacity = Math.max(length + Values.PADDING, 2 * data.length);
      WorkScope.reserve(capacity - data.length);
      data = new byte[capacity];
    }
    MemorySegment.copy(from.data(start, length), ValueLayout.JAVA_BYTE, 0, data, 0, length);
    MemorySegment ends = from.offsets();
    if (ends != null) {
      if (offsets.length <= count) {
        int capacity = Math.min(2 * count, Values.BLOCK_ROWS) + 1;
        WorkScope.reserve((long) Integer.BYTES * (capacity - offsets.length));
        offsets = new int[capacity];
      }
      MemorySegment.copy(ends, LittleEndian.INT, 4L * first, offsets, 0, count + 1);
    }
  }

  byte[] data() {
    return data;
  }

  /// Returns the offset in [#data] of a variable-width row, which may be the one after the last.
  int start(int row) {
    return offsets[row] - offsets[0];
  }
}
