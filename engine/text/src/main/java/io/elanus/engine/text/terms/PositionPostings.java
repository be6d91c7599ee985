package io.elanus.engine.text.terms;

import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.Arrays;

/// The append-only postings of one term in a block, with positions. The first occurrence in a row
/// is encoded as `rowDelta * 2 + 1, position`, and each further one as `zigzag(positionDelta) * 2`.
/// All values are varints.
///
/// Not thread-safe.
final class PositionPostings {
  private byte[] bytes = new byte[8];
  private int length;
  private int lastRow;

  /// The position of the previous occurrence, or -1 before the first.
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
    // Values have at most 33 bits, so 6 free bytes always suffice.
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

  /// Moves the buffered bytes to `out` and returns their count. Delta encoding continues across
  /// calls.
  int drainTo(MemorySegment out, int offset) {
    int count = length;
    MemorySegment.copy(bytes, 0, out, ValueLayout.JAVA_BYTE, offset, count);
    length = 0;
    return count;
  }

  Reader read() {
    return new Reader(MemorySegment.ofArray(bytes), 0, length);
  }

  /// Iterates over the (row, position) pairs of encoded postings.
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

    /// Advances to the next occurrence. Returns false if there is none.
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
