package io.elanus.engine.expr.index;

import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/// Keys between two bounds, each of which may be absent.
///
/// Immutable; arrays may not be written.
public record KeyRange(
    byte @Nullable [] low, boolean lowIncluded, byte @Nullable [] high, boolean highIncluded) {

  public static KeyRange of(byte[] key) {
    return new KeyRange(key, true, key, true);
  }

  /// With both bounds.
  public static KeyRange between(byte[] low, byte[] high) {
    return new KeyRange(low, true, high, true);
  }

  public static KeyRange startingWith(byte[] prefix) {
    return new KeyRange(prefix, true, prefixEnd(prefix), false);
  }

  /// The smallest key above all that start with `prefix`; null when there is none.
  private static byte @Nullable [] prefixEnd(byte[] prefix) {
    for (int i = prefix.length - 1; i >= 0; i--) {
      if (prefix[i] != -1) {
        byte[] next = Arrays.copyOf(prefix, i + 1);
        next[i]++;
        return next;
      }
    }
    return null;
  }

  /// The same range of keys that all stand behind `prefix`.
  public KeyRange withPrefix(byte[] prefix) {
    return new KeyRange(
        low == null ? prefix : concat(prefix, low),
        low == null || lowIncluded,
        high == null ? prefixEnd(prefix) : concat(prefix, high),
        high != null && highIncluded);
  }

  private static byte[] concat(byte[] a, byte[] b) {
    byte[] all = Arrays.copyOf(a, a.length + b.length);
    System.arraycopy(b, 0, all, a.length, b.length);
    return all;
  }
}
