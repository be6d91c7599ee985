package io.elanus.engine.text.terms;

import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.Arrays;

/// Where one term occurs in the rows of a block: bytes that are written once and read from the
/// start. A place in another row than the last is `row delta * 2 + 1, position`, one in the same
/// row `position delta * 2`, the delta in zigzag form; all are variable-length integers.
///
/// Confined to the caller.
final class PositionPostings {
  private byte[] bytes = new byte[8];
  private int length;
  private int lastRow;
  private int lastPosition = -1;

  void add(int row, int position) {
    if (row != lastRow || lastPosition < 0) {
      writeVarint(2L * (row - lastRow) + 1);
      writeVarint(position);
    } else {
      int delta = position - lastPosition;
      writeVarint(2L * ((delta << 1) ^ (delta >> 31)));
    }
    lastRow = row;
    lastPosition = position;
  }

  private void writeVarint(long value) {
    if (length + 6 > bytes.length) {
      bytes = Arrays.copyOf(bytes, 2 * bytes.length);
    }
    long rest = value;
    while (rest > 127) {
      bytes[length++] = (byte) (rest | 128);
      rest >>>= 7;
    }
    bytes[length++] = (byte) rest;
  }

  int length() {
    return length;
  }

  /// Moves the bytes written so far to `out` and returns their count. Later places continue them.
  int drainTo(MemorySegment out, int offset) {
    int count = length;
    MemorySegment.copy(bytes, 0, out, ValueLayout.JAVA_BYTE, offset, count);
    length = 0;
    return count;
  }

  Reader read() {
    return new Reader(MemorySegment.ofArray(bytes), 0, length);
  }

  /// Goes through the places.
  static final class Reader {
    private final MemorySegment bytes;
    private final int end;
    private int offset;
    private int row;
    private int position;

    Reader(MemorySegment bytes, int from, int end) {
      this.bytes = bytes;
      this.offset = from;
      this.end = end;
    }

    /// Moves to the next place; false behind the last.
    boolean next() {
      if (offset == end) {
        return false;
      }
      long code = readVarint();
      if ((code & 1) != 0) {
        row += (int) (code >>> 1);
        position = (int) readVarint();
      } else {
        int delta = (int) (code >>> 1);
        position += (delta >>> 1) ^ -(delta & 1);
      }
      return true;
    }

    private long readVarint() {
      long value = 0;
      int shift = 0;
      byte next;
      do {
        next = bytes.get(ValueLayout.JAVA_BYTE, offset++);
        value |= (next & 127L) << shift;
        shift += 7;
      } while (next < 0);
      return value;
    }

    int row() {
      return row;
    }

    int position() {
      return position;
    }
  }
}
