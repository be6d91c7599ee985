package io.elanus.base.bytes;

import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;

/// A growing little-endian byte buffer, at most 2 GiB - 8.
///
/// Confined to the caller.
public final class ByteWriter {
  private static final VarHandle INT =
      MethodHandles.byteArrayViewVarHandle(int[].class, ByteOrder.LITTLE_ENDIAN);
  private static final VarHandle LONG =
      MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.LITTLE_ENDIAN);

  private byte[] bytes;
  private int size;

  public ByteWriter(int capacity) {
    bytes = new byte[Math.max(16, capacity)];
  }

  public int size() {
    return size;
  }

  /// The written bytes, copied.
  public byte[] toArray() {
    return Arrays.copyOf(bytes, size);
  }

  /// The live buffer; only the first [#size] bytes count, and only until the next write.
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

  public ByteWriter u8(int value) {
    ensureCapacity(1);
    bytes[size++] = (byte) value;
    return this;
  }

  public ByteWriter i32(int value) {
    ensureCapacity(4);
    INT.set(bytes, size, value);
    size += 4;
    return this;
  }

  public ByteWriter i64(long value) {
    ensureCapacity(8);
    LONG.set(bytes, size, value);
    size += 8;
    return this;
  }

  /// Unsigned LEB128, 1 to 10 bytes.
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

  /// Length as varint, then the bytes.
  public ByteWriter blob(byte[] value) {
    varint(value.length);
    return raw(value, 0, value.length);
  }

  /// UTF-8, length first.
  public ByteWriter string(String value) {
    return blob(value.getBytes(StandardCharsets.UTF_8));
  }

  public ByteWriter raw(byte[] source, int offset, int length) {
    ensureCapacity(length);
    System.arraycopy(source, offset, bytes, size, length);
    size += length;
    return this;
  }

  /// Copies `length` bytes of a segment.
  public ByteWriter raw(MemorySegment source, long offset, int length) {
    ensureCapacity(length);
    MemorySegment.copy(source, ValueLayout.JAVA_BYTE, offset, bytes, size, length);
    size += length;
    return this;
  }

  /// Zero bytes until the size is a multiple of `alignment`.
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
