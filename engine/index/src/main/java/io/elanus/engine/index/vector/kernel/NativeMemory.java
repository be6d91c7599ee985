package io.elanus.engine.index.vector.kernel;

import io.elanus.base.column.Column;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.memory.PagedMemory;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteOrder;

/// Little-endian access to native memory by address.
///
/// All accesses use one constant segment that spans the address space. If the kernels took the real
/// segments, a mix of native and mapped memory would make their call sites polymorphic and prevent
/// inlining. In exchange, bounds and lifetimes are the caller's responsibility; see [RowMatrix].
///
/// Tests set the system property `elanus.checkedMemory`. In this *checked mode*, an access throws
/// an `AssertionError` unless it lies within a live segment that was passed to [#addressOf].
public final class NativeMemory {
  /// A constant, so that the JIT compiler removes the checks from production code.
  static final boolean IS_CHECKED = Boolean.getBoolean("elanus.checkedMemory");

  /// A segment whose offsets are absolute addresses. A kernel that uses it directly must [#check]
  /// its operands.
  static final MemorySegment ALL = all();

  private static final ValueLayout.OfShort SHORT =
      ValueLayout.JAVA_SHORT_UNALIGNED.withOrder(ByteOrder.LITTLE_ENDIAN);
  static final ValueLayout.OfFloat FLOAT =
      ValueLayout.JAVA_FLOAT_UNALIGNED.withOrder(ByteOrder.LITTLE_ENDIAN);
  static final ValueLayout.OfInt INT =
      ValueLayout.JAVA_INT_UNALIGNED.withOrder(ByteOrder.LITTLE_ENDIAN);
  private static final ValueLayout.OfLong LONG =
      ValueLayout.JAVA_LONG_UNALIGNED.withOrder(ByteOrder.LITTLE_ENDIAN);

  private static final int CACHE_LINE_BYTES = 64;

  private static final long MARKER_ADDRESS = Arena.global().allocate(1).address();

  private NativeMemory() {}

  @SuppressWarnings("restricted")
  private static MemorySegment all() {
    return MemorySegment.NULL.reinterpret(Long.MAX_VALUE);
  }

  /// Returns the address of a native or mapped segment. The caller must keep the segment reachable
  /// and open for as long as it uses the address.
  public static long addressOf(MemorySegment segment) {
    if (IS_CHECKED) {
      LiveRanges.add(segment);
    }
    return segment.address();
  }

  /// In checked mode, fails unless the `bytes` bytes at `address` lie within one live segment.
  static void check(long address, long bytes) {
    if (IS_CHECKED) {
      LiveRanges.check(address, bytes);
    }
  }

  /// Returns [#ALL] for a vector load, which may hit a page of an unreadable file.
  ///
  /// HotSpot turns the resulting SIGBUS into an [InternalError] only in compiled code with an
  /// unsafe access, and it does not count vector loads. The scalar load marks the calling kernel,
  /// and is then optimized away. Its address is constant, so that no bounds check remains. Call
  /// this inside a loop, because on-stack replacement compiles a loop without what precedes it.
  static MemorySegment forVectorLoad() {
    byte _ = ALL.get(ValueLayout.JAVA_BYTE, MARKER_ADDRESS);
    return ALL;
  }

  /// Reads one byte of each cache line of a range, because Java has no prefetch instruction. The
  /// loads are independent, so their cache misses overlap. The caller must store the result.
  public static int touch(long address, long bytes) {
    check(address, bytes);
    int sum = 0;
    for (long offset = 0; offset < bytes; offset += CACHE_LINE_BYTES) {
      sum += ALL.get(ValueLayout.JAVA_BYTE, address + offset);
    }
    return sum;
  }

  public static byte byteAt(long address) {
    check(address, Byte.BYTES);
    return ALL.get(ValueLayout.JAVA_BYTE, address);
  }

  public static void putByte(long address, byte value) {
    check(address, Byte.BYTES);
    ALL.set(ValueLayout.JAVA_BYTE, address, value);
  }

  public static short shortAt(long address) {
    check(address, Short.BYTES);
    return ALL.get(SHORT, address);
  }

  public static void putShort(long address, short value) {
    check(address, Short.BYTES);
    ALL.set(SHORT, address, value);
  }

  public static float floatAt(long address) {
    check(address, Float.BYTES);
    return ALL.get(FLOAT, address);
  }

  public static void putFloat(long address, float value) {
    check(address, Float.BYTES);
    ALL.set(FLOAT, address, value);
  }

  public static int intAt(long address) {
    check(address, Integer.BYTES);
    return ALL.get(INT, address);
  }

  /// Reads an int from which the caller computes an address, and throws DATA_INTEGRITY unless it is
  /// in `[0, bound)`.
  ///
  /// A load from an unreadable page yields an arbitrary value, and the [InternalError] follows only
  /// later. The check also keeps C2 from emitting a sign-extending load, which HotSpot's signal
  /// handler cannot skip.
  public static int indexAt(long address, int bound) {
    return checkIndex(intAt(address), bound);
  }

  /// Like [#indexAt], but also accepts -1.
  public static int optionalIndexAt(long address, int bound) {
    return checkIndex(intAt(address) + 1, bound + 1) - 1;
  }

  private static int checkIndex(int index, int bound) {
    if (Integer.compareUnsigned(index, bound) >= 0) {
      throw DbException.withMessageSuffix(
          ErrorCode.DATA_INTEGRITY,
          "a mapped file has changed or is unreadable; run 'elanus verify'");
    }
    return index;
  }

  public static long longAt(long address) {
    check(address, Long.BYTES);
    return ALL.get(LONG, address);
  }

  public static void putLong(long address, long value) {
    check(address, Long.BYTES);
    ALL.set(LONG, address, value);
  }

  public static void putInt(long address, int value) {
    check(address, Integer.BYTES);
    ALL.set(INT, address, value);
  }

  /// Copies `count` floats from native memory to the start of `to`.
  public static void copyOut(long fromAddress, float[] to, int count) {
    check(fromAddress, 4L * count);
    MemorySegment.copy(ALL, FLOAT, fromAddress, to, 0, count);
  }

  /// Copies `count` ints from native memory into `to`, starting at `toIndex`.
  public static void copyOut(long fromAddress, int[] to, int toIndex, int count) {
    check(fromAddress, 4L * count);
    MemorySegment.copy(ALL, INT, fromAddress, to, toIndex, count);
  }

  /// Copies `count` floats to native memory.
  public static void copy(float[] from, int fromIndex, long toAddress, int count) {
    check(toAddress, 4L * count);
    MemorySegment.copy(from, fromIndex, ALL, FLOAT, toAddress, count);
  }

  /// Copies `bytes` bytes of a segment, starting at `fromOffset`, to native memory.
  public static void copy(MemorySegment from, long fromOffset, long toAddress, long bytes) {
    check(toAddress, bytes);
    MemorySegment.copy(from, fromOffset, ALL, toAddress, bytes);
  }

  /// Copies `bytes` bytes from native memory into a segment, starting at `toOffset`.
  public static void copyOut(long fromAddress, MemorySegment to, long toOffset, long bytes) {
    check(fromAddress, bytes);
    MemorySegment.copy(ALL, fromAddress, to, toOffset, bytes);
  }

  /// Returns whether the `bytes` bytes at two addresses are equal.
  public static boolean areEqual(long a, long b, long bytes) {
    check(a, bytes);
    check(b, bytes);
    return MemorySegment.mismatch(ALL, a, a + bytes, ALL, b, b + bytes) < 0;
  }

  /// Allocates zeroed, 64-byte aligned native memory that is freed by the garbage collector.
  public static MemorySegment allocate(long sizeBytes) {
    return Arena.ofAuto().allocate(Math.max(64, sizeBytes), 64).asSlice(0, sizeBytes);
  }

  /// Returns the values of a column without reading them if they are native or mapped, otherwise a
  /// copy.
  public static PagedMemory valuesOf(Column column) {
    PagedMemory pages = column.pages();
    return pages != null && pages.unverified().isNative()
        ? pages
        : PagedMemory.of(toNative(column.data()));
  }

  /// Returns `bytes` if it is native or mapped, otherwise a copy in memory from [#allocate].
  public static MemorySegment toNative(MemorySegment bytes) {
    return bytes.isNative() ? bytes : allocate(bytes.byteSize()).copyFrom(bytes);
  }
}
