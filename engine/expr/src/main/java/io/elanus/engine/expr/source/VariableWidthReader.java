package io.elanus.engine.expr.source;

import static io.elanus.base.bytes.LittleEndian.INT;

import io.elanus.base.column.Column;
import io.elanus.base.work.WorkScope;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.Objects;

/// Reads the variable-width values of a chunk without allocating per row, by copying a window of
/// the column into a reusable array. Rows are relative to the chunk.
///
/// Not thread-safe.
public final class VariableWidthReader {
  private static final int READ_AHEAD_BYTES = 16 << 10;

  private final Column column;
  private final MemorySegment offsetData;
  private final int[] offsets = new int[ChunkCursor.CHUNK_ROWS + 1];
  private byte[] window = new byte[READ_AHEAD_BYTES];
  private int rows;

  /// `window` holds the bytes `[windowFrom, windowTo)` of the column's data.
  private int windowFrom;

  private int windowTo;
  private boolean positioned;

  VariableWidthReader(Column column) {
    this.column = column;
    this.offsetData = Objects.requireNonNull(column.offsets());
  }

  void invalidate() {
    positioned = false;
  }

  /// Loads the int32 offsets of the chunk at row `from`. Further calls do nothing until
  /// [#invalidate].
  void position(int from, int newRows) {
    if (!positioned) {
      rows = newRows;
      MemorySegment.copy(offsetData, INT, 4L * from, offsets, 0, newRows + 1);
      windowFrom = 0;
      windowTo = 0;
      positioned = true;
    }
  }

  /// Returns the length of a row's value in bytes.
  public int length(int row) {
    return offsets[row + 1] - offsets[row];
  }

  /// Loads the value of `row` into [#window] and returns its offset there.
  public int loadValue(int row) {
    int start = offsets[row];
    int end = offsets[row + 1];
    if (start < windowFrom || end > windowTo) {
      fill(start, end);
    }
    return start - windowFrom;
  }

  private void fill(int start, int end) {
    int byteCount = Math.max(end - start, Math.min(READ_AHEAD_BYTES, offsets[rows] - start));
    if (byteCount > window.length) {
      int capacity = Math.max(byteCount, 2 * window.length);
      WorkScope.reserve(capacity - window.length);
      window = new byte[capacity];
    }
    MemorySegment.copy(
        column.data(start, byteCount), ValueLayout.JAVA_BYTE, 0, window, 0, byteCount);
    windowFrom = start;
    windowTo = start + byteCount;
  }

  /// Returns the buffer. It is valid until the next call of [#loadValue].
  public byte[] window() {
    return window;
  }
}
