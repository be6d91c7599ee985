package io.elanus.engine.expr.index;

import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/// A range of index keys in unsigned byte order. A null bound is unbounded.
///
/// Immutable. The arrays must not be modified.
public record IndexKeyRange(
    byte @Nullable [] low, boolean lowIncluded, byte @Nullable [] high, boolean highIncluded) {

  /// Returns the range that contains only `key`.
  public static IndexKeyRange of(byte[] key) {
    return new IndexKeyRange(key, /* lowIncluded= */ true, key, /* highIncluded= */ true);
  }

  /// Returns the range with both bounds inclusive.
  public static IndexKeyRange between(byte[] low, byte[] high) {
    return new IndexKeyRange(low, /* lowIncluded= */ true, high, /* highIncluded= */ true);
  }

  public static IndexKeyRange below(byte[] high, boolean included) {
    return new IndexKeyRange(null, /* lowIncluded= */ true, high, included);
  }

  public static IndexKeyRange above(byte[] low, boolean included) {
    return new IndexKeyRange(low, included, null, /* highIncluded= */ true);
  }

  /// Returns the range of all keys that have `prefix`.
  public static IndexKeyRange startingWith(byte[] prefix) {
    return new IndexKeyRange(
        prefix, /* lowIncluded= */ true, prefixEnd(prefix), /* highIncluded= */ false);
  }

  /// Returns the smallest key greater than all keys with `prefix`, or null if there is none.
  private static byte @Nullable [] prefixEnd(byte[] prefix) {
    for (int i = prefix.length - 1; i >= 0; i--) {
      // Increments the last byte that is not 0xFF, and drops those after it.
      if (prefix[i] != -1) {
        byte[] next = Arrays.copyOf(prefix, i + 1);
        next[i]++;
        return next;
      }
    }
    return null;
  }

  /// Returns whether the key in `bytes[from, to)` is in this range.
  public boolean contains(byte[] bytes, int from, int to) {
    if (low != null) {
      int order = Arrays.compareUnsigned(bytes, from, to, low, 0, low.length);
      if (lowIncluded ? order < 0 : order <= 0) {
        return false;
      }
    }
    if (high == null) {
      return true;
    }
    int order = Arrays.compareUnsigned(bytes, from, to, high, 0, high.length);
    return highIncluded ? order <= 0 : order < 0;
  }

  /// Returns this range with `prefix` prepended to every key.
  public IndexKeyRange withPrefix(byte[] prefix) {
    return new IndexKeyRange(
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
