package io.elanus.base.bytes;

import static io.elanus.base.bytes.ByteArrayViews.INT;
import static io.elanus.base.bytes.ByteArrayViews.LONG;

import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;

/// A growable little-endian output buffer of at most `Integer.MAX_VALUE - 8` bytes. The write
/// methods return this writer for chaining.
///
/// Not thread-safe.
public final class ByteWriter {
  private byte[] bytes;
  private int size;

  public ByteWriter(int capacity) {
    bytes = new byte[Math.max(16, capacity)];
  }

  public int size() {
    return size;
  }

  /// Returns a copy of the bytes written so far.
  public byte[] toArray() {
    return Arrays.copyOf(bytes, size);
  }

  /// Returns the backing array without copying. Its first [#size] bytes are valid until the next
  /// write.
  public byte[] buffer() {
    return bytes;
  }

  private void ensureCapacity(int additionalBytes) {
    int required = Math.addExact(size, additionalBytes);
    if (required > bytes.length) {
      bytes =
          Arrays.copyOf(
              bytes, (int) Math.max(required, Math.min(Integer.MAX_VALUE - 8L, bytes.length * 2L)));
    }
  }

  /// Writes the low 8 bits of `value`.
  public ByteWriter u8(int value) {
    ensureCapacity(1);
    bytes[size++] = (byte) value;
    return this;
  }

  /// Writes a signed 32-bit integer.
  public ByteWriter i32(int value) {
    ensureCapacity(4);
    INT.set(bytes, size, value);
    size += 4;
    return this;
  }

  /// Writes a signed 64-bit integer.
  public ByteWriter i64(long value) {
    ensureCapacity(8);
    LONG.set(bytes, size, value);
    size += 8;
    return this;
  }

  /// Writes an unsigned LEB128 integer, which takes 1 to 10 bytes.
  public ByteWriter varint(long value) {
    ensureCapacity(10);
    long rest = value;
    while ((rest & ~0x7FL) != 0) {
      bytes[size++] = (byte) ((rest & 0x7F) | 0x80);
      rest >>>= 7;
    }
    bytes[size++] = (byte) rest;
    return this;
  }

  /// Writes the length as a varint, followed by the bytes.
  public ByteWriter blob(byte[] value) {
    varint(value.length);
    return raw(value, 0, value.length);
  }

  /// Writes a string as a [#blob] of UTF-8.
  public ByteWriter string(String value) {
    return blob(value.getBytes(StandardCharsets.UTF_8));
  }

  /// Returns an upper bound on the bytes that [#string] writes for `value`.
  public static long maxStringBytes(String value) {
    long bytes = value.length();
    for (int i = 0; i < value.length(); i++) {
      bytes += value.charAt(i) < 0x80 ? 0 : 2;
    }
    return bytes + (bytes < 0x80 ? 1 : 5);
  }

  /// Writes a range of an array without a length prefix.
  public ByteWriter raw(byte[] source, int offset, int length) {
    ensureCapacity(length);
    System.arraycopy(source, offset, bytes, size, length);
    size += length;
    return this;
  }

  /// Writes a range of a memory segment without a length prefix.
  public ByteWriter raw(MemorySegment source, long offset, int length) {
    ensureCapacity(length);
    MemorySegment.copy(source, ValueLayout.JAVA_BYTE, offset, bytes, size, length);
    size += length;
    return this;
  }

  /// Appends `count` zeros for the caller to overwrite, and returns the offset of the first one in
  /// [#buffer].
  public int skip(int count) {
    ensureCapacity(count);
    size += count;
    return size - count;
  }

  /// Overwrites the four bytes at `offset` with a signed 32-bit integer.
  public void setI32(int offset, int value) {
    INT.set(bytes, offset, value);
  }

  /// Writes zeros until the size is a multiple of `alignment`.
  public ByteWriter align(int alignment) {
    int rest = size % alignment;
    if (rest != 0) {
      int pad = alignment - rest;
      ensureCapacity(pad);
      Arrays.fill(bytes, size, size + pad, (byte) 0);
      size += pad;
    }
    return this;
  }
}
