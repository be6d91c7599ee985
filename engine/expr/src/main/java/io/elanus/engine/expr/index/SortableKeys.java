package io.elanus.engine.expr.index;

import java.util.Arrays;

/// Encodes values as index keys whose unsigned byte order equals the order of the values.
///
/// Thread-safe.
public final class SortableKeys {
  /// The maximum key length. Longer keys are truncated, which makes lookups in their index inexact.
  public static final int MAX_BYTES = 128;

  private SortableKeys() {}

  /// Encodes an integer as eight big-endian bytes with the sign bit flipped.
  public static byte[] ofLong(long value) {
    byte[] key = new byte[Long.BYTES];
    putLong(value, key, 0);
    return key;
  }

  /// Encodes a double other than NaN, which is never indexed. Both zeros have the same key.
  public static byte[] ofReal(double value) {
    return ofLong(sortable(value));
  }

  /// Maps a double to a long with the same order, by inverting all bits but the sign of a negative
  /// value. Adding 0.0 first turns -0.0 into 0.0.
  public static long sortable(double value) {
    long bits = Double.doubleToLongBits(value + 0.0);
    return bits ^ ((bits >> 63) & Long.MAX_VALUE);
  }

  /// Like [#ofLong], but writes the key into `to` at `offset`.
  public static void putLong(long value, byte[] to, int offset) {
    long bits = value ^ Long.MIN_VALUE;
    for (int i = 0; i < Long.BYTES; i++) {
      to[offset + i] = (byte) (bits >>> (56 - 8 * i));
    }
  }

  /// Returns the first [#MAX_BYTES] bytes of `key`.
  public static byte[] truncate(byte[] key) {
    return key.length > MAX_BYTES ? Arrays.copyOf(key, MAX_BYTES) : key;
  }
}
