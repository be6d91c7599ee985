package io.elanus.engine.expr.source;

import static io.elanus.base.bytes.LittleEndian.INT;

import io.elanus.base.bytes.ByteArrayViews;
import io.elanus.base.column.Column;
import io.elanus.base.work.WorkScope;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.Objects;
import java.util.function.IntConsumer;

/// Reads the variable-width values of a chunk without allocating per row, by copying a window of
/// the column into a reusable array. Rows are relative to the chunk.
///
/// Not thread-safe.
public final class VariableWidthReader {
  private static final int READ_AHEAD_BYTES = 16 << 10;

  /// Lets a search read a whole word at the last byte.
  private static final int PADDING_BYTES = Long.BYTES;

  private static final long LOW_BITS = 0x0101_0101_0101_0101L;

  private final Column column;
  private final IntConsumer onLoad;
  private final MemorySegment offsetData;
  private final int[] offsets = new int[ChunkCursor.CHUNK_ROWS + 1];
  private byte[] window = new byte[READ_AHEAD_BYTES + PADDING_BYTES];
  private int rows;

  /// `window` holds the bytes `[windowFrom, windowTo)` of the column's data.
  private int windowFrom;

  private int windowTo;
  private boolean positioned;

  /// Creates a reader that passes the size of each copy from `column` to `onLoad`.
  VariableWidthReader(Column column, IntConsumer onLoad) {
    this.onLoad = onLoad;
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
      onLoad.accept(Integer.BYTES * newRows);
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

  /// Returns the first row in `[from, to)` whose value contains `literal`, or `to` if there is
  /// none. Searches the concatenated values, which is several times as fast as one row at a time.
  ///
  /// @param literal not empty, and short, because the worst case is its length times the data's
  public int findRow(byte[] literal, int from, int to) {
    int row = from;
    while (row < to) {
      int start = loadValue(row);
      int end = Math.min(offsets[to], windowTo);
      int found = windowFrom + indexOf(literal, window, start, end - windowFrom);
      while (row < to && offsets[row + 1] <= found) {
        row++;
      }
      if (found < end) {
        if (found + literal.length <= offsets[row + 1]) {
          return row;
        }
        row++; // The occurrence extends into the next value.
      }
    }
    return to;
  }

  /// Returns the first occurrence of `literal` in `bytes[from, to)`, or `to`. Tests its first and
  /// last byte at eight offsets at a time; see Muła, "SIMD-friendly algorithms for substring
  /// searching" (2016).
  private static int indexOf(byte[] literal, byte[] bytes, int from, int to) {
    int last = literal.length - 1;
    long firstBytes = LOW_BITS * (literal[0] & 0xff);
    long lastBytes = LOW_BITS * (literal[last] & 0xff);
    for (int i = from; i < to - last; i += Long.BYTES) {
      long differences =
          ((long) ByteArrayViews.LONG.get(bytes, i) ^ firstBytes)
              | ((long) ByteArrayViews.LONG.get(bytes, i + last) ^ lastBytes);
      // Marks each zero byte, and possibly some bytes after it.
      long marks = (differences - LOW_BITS) & ~differences & (LOW_BITS << 7);
      for (; marks != 0; marks &= marks - 1) {
        int at = i + (Long.numberOfTrailingZeros(marks) >> 3);
        if (at < to - last && startsAt(literal, bytes, at)) {
          return at;
        }
      }
    }
    return to;
  }

  private static boolean startsAt(byte[] literal, byte[] bytes, int offset) {
    int i = 0;
    while (i < literal.length && literal[i] == bytes[offset + i]) {
      i++;
    }
    return i == literal.length;
  }

  private void fill(int start, int end) {
    int byteCount = Math.max(end - start, Math.min(READ_AHEAD_BYTES, offsets[rows] - start));
    if (byteCount + PADDING_BYTES > window.length) {
      int capacity = Math.max(byteCount + PADDING_BYTES, 2 * window.length);
      WorkScope.reserve(capacity - window.length);
      window = new byte[capacity];
    }
    MemorySegment.copy(
        column.data(start, byteCount), ValueLayout.JAVA_BYTE, 0, window, 0, byteCount);
    onLoad.accept(byteCount);
    windowFrom = start;
    windowTo = start + byteCount;
  }

  /// Returns the buffer. It is valid until the next call of [#loadValue].
  public byte[] window() {
    return window;
  }
}
