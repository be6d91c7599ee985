package io.elanus.engine.index.vector.kernel;

import static io.elanus.engine.index.vector.kernel.NativeMemory.longAt;

/// Distances between binary vectors at native addresses, computed 64 bits at a time.
public final class BitKernels {
  private BitKernels() {}

  /// Reads fewer than 8 trailing bytes individually, because the memory after them may be unmapped.
  private static long tailAt(long address, int bytes) {
    long value = 0;
    for (int i = 0; i < bytes; i++) {
      value |= (NativeMemory.byteAt(address + i) & 0xFFL) << (8 * i);
    }
    return value;
  }

  /// Returns the Hamming distance: the number of differing bits.
  public static int hamming(long a, long b, int bytes) {
    int wordBytes = bytes & ~7;
    int differing = 0;
    for (int i = 0; i < wordBytes; i += 8) {
      differing += Long.bitCount(longAt(a + i) ^ longAt(b + i));
    }
    return wordBytes == bytes
        ? differing
        : differing
            + Long.bitCount(
                tailAt(a + wordBytes, bytes - wordBytes)
                    ^ tailAt(b + wordBytes, bytes - wordBytes));
  }

  /// Returns the Jaccard distance `1 - |a ∩ b| / |a ∪ b|`, or 1 if no bit is set.
  public static float jaccard(long a, long b, int bytes) {
    int wordBytes = bytes & ~7;
    int both = 0;
    int either = 0;
    for (int i = 0; i < wordBytes; i += 8) {
      long x = longAt(a + i);
      long y = longAt(b + i);
      both += Long.bitCount(x & y);
      either += Long.bitCount(x | y);
    }
    if (wordBytes < bytes) {
      long x = tailAt(a + wordBytes, bytes - wordBytes);
      long y = tailAt(b + wordBytes, bytes - wordBytes);
      both += Long.bitCount(x & y);
      either += Long.bitCount(x | y);
    }
    return either == 0 ? 1 : (float) (either - both) / either;
  }

  /// Returns whether every bit that is set in `subset` is also set in `superset`.
  public static boolean isSubset(long subset, long superset, int bytes) {
    int wordBytes = bytes & ~7;
    for (int i = 0; i < wordBytes; i += 8) {
      if ((longAt(subset + i) & ~longAt(superset + i)) != 0) {
        return false;
      }
    }
    return (tailAt(subset + wordBytes, bytes - wordBytes)
            & ~tailAt(superset + wordBytes, bytes - wordBytes))
        == 0;
  }
}
