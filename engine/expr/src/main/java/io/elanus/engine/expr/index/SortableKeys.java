package io.elanus.engine.expr.index;

import java.util.Arrays;

/// Values as bytes whose unsigned order is the order of the values.
///
/// Thread-safe: stateless.
public final class SortableKeys {
  /// Longer texts are cut: an index that holds such a key finds candidates only.
  public static final int MAX_BYTES = 128;

  private SortableKeys() {}

  public static byte[] ofLong(long value) {
    byte[] key = new byte[Long.BYTES];
    putLong(value, key, 0);
    return key;
  }

  /// Not for NaN, which no comparison finds; both zeros are one.
  public static byte[] ofReal(double value) {
    return ofLong(sortable(value));
  }

  /// A long that is larger for a larger number.
  public static long sortable(double value) {
    long bits = Double.doubleToLongBits(value + 0.0);
    return bits ^ ((bits >> 63) & Long.MAX_VALUE);
  }

  public static void putLong(long value, byte[] to, int offset) {
    long bits = value ^ Long.MIN_VALUE;
    for (int i = 0; i < Long.BYTES; i++) {
      to[offset + i] = (byte) (bits >>> (56 - 8 * i));
    }
  }

  /// The key as an index holds it.
  public static byte[] truncate(byte[] key) {
    return key.length > MAX_BYTES ? Arrays.copyOf(key, MAX_BYTES) : key;
  }
}
