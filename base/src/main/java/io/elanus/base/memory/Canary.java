package io.elanus.base.memory;

import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.Arrays;

/// A few bytes of a mapped file, and the values that they must have. At the end of the file, they
/// reveal a truncation without a system call.
///
/// Thread-safe, provided that the array is not modified.
public record Canary(MemorySegment bytes, byte[] expected) {
  /// Expects the current values of `bytes`, which must not be empty.
  public static Canary of(MemorySegment bytes) {
    return new Canary(bytes, bytes.toArray(ValueLayout.JAVA_BYTE));
  }

  /// Returns false if the bytes have changed or are unreadable. The file may be unmapped meanwhile.
  @SuppressWarnings("ThreadPriorityCheck")
  public boolean isIntact() {
    byte[] actual = new byte[expected.length];
    actual[0] = (byte) ~expected[0]; // A copy that faults leaves this in place.
    try {
      MemorySegment.copy(bytes, ValueLayout.JAVA_BYTE, 0, actual, 0, actual.length);
      if (Arrays.equals(actual, expected)) {
        return true;
      }
      // Compiled code raises the error of a fault late, but at the latest after a native call.
      Thread.yield();
      return false;
    } catch (InternalError _) {
      return false;
    } catch (IllegalStateException _) {
      return true; // The file has been unmapped, so no read can use it any more.
    }
  }
}
