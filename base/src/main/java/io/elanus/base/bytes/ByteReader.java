package io.elanus.base.bytes;

import static io.elanus.base.bytes.ByteArrayViews.INT;
import static io.elanus.base.bytes.ByteArrayViews.LONG;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;

/// Reads the little-endian encodings of [ByteWriter] from a byte array. Reading past the end throws
/// a [DbException] with `DATA_INTEGRITY` rather than an index exception.
///
/// Not thread-safe.
public final class ByteReader {
  private final byte[] bytes;
  private final int end;
  private int position;

  public ByteReader(byte[] bytes) {
    this(bytes, 0, bytes.length);
  }

  /// Creates a reader of `bytes[from, to)`. The array is not copied.
  public ByteReader(byte[] bytes, int from, int to) {
    this.bytes = bytes;
    this.position = from;
    this.end = to;
  }

  /// Returns the offset of the next byte in [#array].
  public int position() {
    return position;
  }

  public int remaining() {
    return end - position;
  }

  public byte[] array() {
    return bytes;
  }

  private void requireRemaining(int count) {
    if (count < 0 || end - position < count) {
      throw DbException.withMessageSuffix(
          ErrorCode.DATA_INTEGRITY,
          "truncated record: cannot read " + count + " bytes at offset " + position);
    }
  }

  /// Reads an unsigned byte.
  public int u8() {
    requireRemaining(1);
    return bytes[position++] & 0xFF;
  }

  /// Reads a signed 32-bit integer.
  public int i32() {
    requireRemaining(4);
    int value = (int) INT.get(bytes, position);
    position += 4;
    return value;
  }

  /// Reads a signed 64-bit integer.
  public long i64() {
    requireRemaining(8);
    long value = (long) LONG.get(bytes, position);
    position += 8;
    return value;
  }

  /// Reads an unsigned LEB128 integer.
  public long varint() {
    long value = 0;
    for (int shift = 0; shift < 64; shift += 7) {
      int b = u8();
      value |= (long) (b & 0x7F) << shift;
      if ((b & 0x80) == 0) {
        return value;
      }
    }
    throw DbException.withMessageSuffix(ErrorCode.DATA_INTEGRITY, "varint longer than 10 bytes");
  }

  /// Reads a varint that must be a non-negative `int`.
  public int count() {
    long value = varint();
    if (value < 0 || value > Integer.MAX_VALUE) {
      throw DbException.withMessageSuffix(
          ErrorCode.DATA_INTEGRITY, "count " + Long.toUnsignedString(value) + " is out of range");
    }
    return (int) value;
  }

  /// Reads a varint length and returns a copy of that many bytes.
  public byte[] blob() {
    int length = readLength();
    byte[] value = Arrays.copyOfRange(bytes, position, position + length);
    position += length;
    return value;
  }

  /// Reads a length-prefixed UTF-8 string.
  public String string() {
    int length = readLength();
    String value = new String(bytes, position, length, StandardCharsets.UTF_8);
    position += length;
    return value;
  }

  /// Reads a varint length and checks that this many bytes remain.
  private int readLength() {
    long length = varint();
    // A length that overflows an int is passed as -1, which always fails.
    requireRemaining(length > Integer.MAX_VALUE ? -1 : (int) length);
    return (int) length;
  }

  /// Skips `count` bytes and returns the offset of the first one.
  public int skip(int count) {
    requireRemaining(count);
    int from = position;
    position += count;
    return from;
  }

  /// Skips padding until the distance from the array offset `origin` is a multiple of `alignment`.
  public void align(int alignment, int origin) {
    int remainder = (position - origin) % alignment;
    if (remainder != 0) {
      skip(alignment - remainder);
    }
  }
}
