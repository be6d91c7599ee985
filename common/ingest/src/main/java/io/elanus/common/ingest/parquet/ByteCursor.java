package io.elanus.common.ingest.parquet;

import static io.elanus.base.bytes.LittleEndian.INT;
import static io.elanus.base.bytes.LittleEndian.LONG;

import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;

/// Reads little-endian values sequentially. Reading past the end throws
/// [IndexOutOfBoundsException].
///
/// Not thread-safe.
final class ByteCursor {
  private final MemorySegment bytes;
  private long position;

  ByteCursor(MemorySegment bytes) {
    this.bytes = bytes;
  }

  long position() {
    return position;
  }

  /// Returns the unread bytes without consuming them.
  MemorySegment rest() {
    return bytes.asSlice(position);
  }

  MemorySegment take(long length) {
    MemorySegment taken = bytes.asSlice(position, length);
    position += length;
    return taken;
  }

  /// Like [#take], for bit-packed data whose final padding a writer may have omitted.
  MemorySegment takeAtMost(long length) {
    return take(Math.min(length, bytes.byteSize() - position));
  }

  int readUnsignedByte() {
    return bytes.get(ValueLayout.JAVA_BYTE, position++) & 0xFF;
  }

  int readInt() {
    position += Integer.BYTES;
    return bytes.get(INT, position - Integer.BYTES);
  }

  long readLong() {
    position += Long.BYTES;
    return bytes.get(LONG, position - Long.BYTES);
  }

  /// Reads an unsigned LEB128 integer: 7 bits per byte, with the high bit set on all but the last.
  long readVarint() {
    long value = 0;
    for (int shift = 0; shift < Long.SIZE; shift += 7) {
      int next = readUnsignedByte();
      value |= (next & 0x7FL) << shift;
      if (next < 0x80) {
        return value;
      }
    }
    throw new ParquetException("a varint is longer than 10 bytes");
  }

  /// Reads a varint that must fit a non-negative int.
  int readCount() {
    long value = readVarint();
    ParquetException.check(value >>> 31 == 0, "a count is out of range");
    return (int) value;
  }

  /// Reads a signed varint in zigzag encoding, in which 0, 1, 2, 3 represent 0, -1, 1, -2.
  long readZigzag() {
    long value = readVarint();
    return (value >>> 1) ^ -(value & 1);
  }

  /// Returns the value at `index` in an array of `width`-bit values (0 to 64), packed LSB first.
  static long unpack(MemorySegment packed, long index, int width) {
    long bit = index * width;
    // Fast path: one 8-byte read covers the value at any bit offset.
    if (width <= 56 && (bit >>> 3) + Long.BYTES <= packed.byteSize()) {
      return (packed.get(LONG, bit >>> 3) >>> (bit & 7)) & ((1L << width) - 1);
    }
    if (width == Long.SIZE) {
      return packed.get(LONG, bit >>> 3);
    }
    long value = 0;
    int done = 0;
    while (done < width) {
      int skipped = (int) ((bit + done) & 7);
      value |= (packed.get(ValueLayout.JAVA_BYTE, (bit + done) >>> 3) & 0xFFL) >>> skipped << done;
      done += 8 - skipped;
    }
    return value & ((1L << width) - 1);
  }
}
