package io.elanus.engine.text.terms;

import static io.elanus.base.bytes.LittleEndian.LONG;

import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.Arrays;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/// The append-only postings of one term in a block, with positions. The first occurrence in a row
/// is encoded as `rowDelta * 2 + 1, position`, and each further one as `zigzag(positionDelta) * 2`.
/// All values are varints.
///
/// Not thread-safe.
final class PositionPostings {
  private static final long LOW_BITS = 0x0101_0101_0101_0101L;

  /// Multiplying by this moves the lowest bit of byte `i` to bit `56 + i`.
  private static final long GATHER_LOW_BITS = 0x0102_0408_1020_4080L;

  /// By the lowest bits of eight one-byte varints, a mask of the bytes that start a row.
  private static final long[] ROW_CODES =
      IntStream.range(0, 256).mapToLong(PositionPostings::rowCodes).toArray();

  private byte[] bytes = new byte[8];
  private int length;
  private int lastRow;

  /// The position of the previous occurrence, or -1 before the first.
  private int lastPosition = -1;

  private static long rowCodes(int oddBytes) {
    long mask = 0;
    for (int i = 0; i < Long.BYTES; i++) {
      if (((oddBytes >> i) & 1) != 0) {
        mask |= 0xffL << (8 * i);
        i++; // The position follows.
      }
    }
    return mask;
  }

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

    /// Advances to the first later occurrence in a row from `target` on. Returns false if there is
    /// none.
    boolean advance(int target) {
      do {
        skipWordsBefore(target);
        if (!next()) {
          return false;
        }
      } while (row < target);
      return true;
    }

    /// Copies and reads all occurrences. Each stands for bit `position + shift` in a mask of its
    /// row. Gives up and returns false at a bit number above 63. The reader must be at its start,
    /// and stays there.
    ///
    /// @param allowed by row, the mask of the occurrences to report, or null for all
    /// @param out receives a mask per row, or a bit per row if `isRowSet`
    boolean readMasks(int shift, long @Nullable [] allowed, long[] out, boolean isRowSet) {
      int length = end - offset;
      byte[] codes = new byte[length + 1];
      MemorySegment.copy(bytes, ValueLayout.JAVA_BYTE, offset, codes, 0, length);
      int inRow = 0;
      int at = 0;
      for (int i = 0; i < length; ) {
        int code = codes[i++];
        if (code < 0) {
          code = (code & 127) | (codes[i++] << 7);
        }
        // Selects between the two forms without a branch, which would often be mispredicted.
        int isRow = -(code & 1);
        int value = code >> 1;
        inRow += value & isRow;
        at = (codes[i] & isRow) | ((at + ((value >> 1) ^ -(value & 1))) & ~isRow);
        i -= isRow;
        int bit = at + shift;
        if ((code | at) < 0 || bit >= Long.SIZE) { // A longer varint reads as negative.
          return false;
        }
        if (allowed == null || ((allowed[inRow] >>> bit) & 1) != 0) {
          out[isRowSet ? inRow >> 6 : inRow] |= 1L << (isRowSet ? inRow : bit);
        }
      }
      return true;
    }

    /// Skips eight bytes at a time while they are one-byte varints of rows before `target`, as
    /// nearly all of a frequent term are. Leaves the position undefined.
    private void skipWordsBefore(int target) {
      while (end - offset >= Long.BYTES) {
        long word = bytes.get(LONG, offset);
        long rowCodes = ROW_CODES[(int) (((word & LOW_BITS) * GATHER_LOW_BITS) >>> 56)];
        // The position of a row code in the last byte is not in this word, so both are left.
        long deltas = ((word & rowCodes & (-1L >>> 8)) >>> 1) & (LOW_BITS * 0x3f);
        int lastRow = row + (int) ((deltas * LOW_BITS) >>> 56);
        if ((word & (LOW_BITS << 7)) != 0 || lastRow >= target) {
          return;
        }
        row = lastRow;
        offset += Long.BYTES - (int) (rowCodes >>> 63);
      }
    }

    /// Returns the size of the postings that have not been read.
    int remainingBytes() {
      return end - offset;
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
