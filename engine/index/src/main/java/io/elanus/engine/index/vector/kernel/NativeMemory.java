package io.elanus.engine.index.vector.kernel;

import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteOrder;

/// Unchecked little-endian access to native memory by address.
///
/// All accesses use one constant segment that spans the address space. If the kernels took the real
/// segments, a mix of native and mapped memory would make their call sites polymorphic and prevent
/// inlining. In exchange, bounds and lifetimes are the caller's responsibility; see [RowMatrix].
///
/// Thread-safe: stateless.
public final class NativeMemory {
  /// A segment whose offsets are absolute addresses.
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

  /// Copies `count` floats from native memory to the start of `to`.
  public static void copyOut(long fromAddress, float[] to, int count) {
    MemorySegment.copy(ALL, FLOAT, fromAddress, to, 0, count);
  }

  /// Copies `count` ints from native memory into `to`, starting at `toIndex`.
  public static void copyOut(long fromAddress, int[] to, int toIndex, int count) {
    MemorySegment.copy(ALL, INT, fromAddress, to, toIndex, count);
  }

  /// Copies `count` floats to native memory.
  public static void copy(float[] from, int fromIndex, long toAddress, int count) {
    MemorySegment.copy(from, fromIndex, ALL, FLOAT, toAddress, count);
  }

  /// Copies an int array to native memory.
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
