package io.elanus.engine.index.vector.kernel;

import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteOrder;

/// The whole address space as one segment, so that compiled kernels see a single constant segment
/// whatever mix of native and mapped memory a process has open. Kernels that took the real segments
/// would see several segment classes and lose inlining as soon as two kinds are loaded.
///
/// The price is that nothing checks lifetimes here: see [RowMatrix].
///
/// Thread-safe: stateless.
public final class NativeMemory {
  /// Covers every address; offset = address.
  public static final MemorySegment ALL = all();

  private static final ValueLayout.OfFloat FLOAT =
      ValueLayout.JAVA_FLOAT_UNALIGNED.withOrder(ByteOrder.LITTLE_ENDIAN);
  private static final ValueLayout.OfInt INT =
      ValueLayout.JAVA_INT_UNALIGNED.withOrder(ByteOrder.LITTLE_ENDIAN);
  private static final ValueLayout.OfLong LONG =
      ValueLayout.JAVA_LONG_UNALIGNED.withOrder(ByteOrder.LITTLE_ENDIAN);

  private NativeMemory() {}

  @SuppressWarnings("restricted")
  private static MemorySegment all() {
    return MemorySegment.NULL.reinterpret(Long.MAX_VALUE);
  }

  public static float floatAt(long address) {
    return ALL.get(FLOAT, address);
  }

  public static void putFloat(long address, float value) {
    ALL.set(FLOAT, address, value);
  }

  public static int intAt(long address) {
    return ALL.get(INT, address);
  }

  public static long longAt(long address) {
    return ALL.get(LONG, address);
  }

  public static void putLong(long address, long value) {
    ALL.set(LONG, address, value);
  }

  public static void putInt(long address, int value) {
    ALL.set(INT, address, value);
  }

  /// Copies little-endian floats of native memory to the start of `to`.
  public static void copyOut(long fromAddress, float[] to, int count) {
    MemorySegment.copy(ALL, FLOAT, fromAddress, to, 0, count);
  }

  /// Copies little-endian integers of native memory to `to[toIndex ..]`.
  public static void copyOut(long fromAddress, int[] to, int toIndex, int count) {
    MemorySegment.copy(ALL, INT, fromAddress, to, toIndex, count);
  }

  /// Copies floats of the heap to native memory as little-endian.
  public static void copy(float[] from, int fromIndex, long toAddress, int count) {
    MemorySegment.copy(from, fromIndex, ALL, FLOAT, toAddress, count);
  }

  /// Copies integers of the heap to native memory as little-endian.
  public static void copy(int[] from, long toAddress) {
    MemorySegment.copy(from, 0, ALL, INT, toAddress, from.length);
  }

  /// Allocates zeroed, 64-byte aligned native memory that is freed by the garbage collector.
  public static MemorySegment allocate(long sizeBytes) {
    return Arena.ofAuto().allocate(Math.max(64, sizeBytes), 64).asSlice(0, sizeBytes);
  }

  /// Returns `bytes` if it is native or mapped, otherwise a copy in memory from [#allocate].
  public static MemorySegment toNative(MemorySegment bytes) {
    return bytes.isNative() ? bytes : allocate(bytes.byteSize()).copyFrom(bytes);
  }
}
