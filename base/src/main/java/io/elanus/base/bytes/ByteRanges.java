package io.elanus.base.bytes;

import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;

/// Orders ranges of memory segments without slicing or copying them.
public final class ByteRanges {
  private ByteRanges() {}

  /// Compares two ranges lexicographically by unsigned bytes, which orders UTF-8 strings by code
  /// point.
  public static int compare(
      MemorySegment a, long aFrom, long aLength, MemorySegment b, long bFrom, long bLength) {
    long at = MemorySegment.mismatch(a, aFrom, aFrom + aLength, b, bFrom, bFrom + bLength);
    if (at < 0 || at == aLength || at == bLength) {
      return Long.compare(aLength, bLength);
    }
    return Byte.compareUnsigned(
        a.get(ValueLayout.JAVA_BYTE, aFrom + at), b.get(ValueLayout.JAVA_BYTE, bFrom + at));
  }
}
