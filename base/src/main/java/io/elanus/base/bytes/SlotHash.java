package io.elanus.base.bytes;

import java.security.SecureRandom;

/// Spreads keys that clients choose over the slots of an in-memory hash table. With a fixed
/// function, a client could compute keys that share one slot, and make a table with linear probing
/// take quadratic time. The values differ between processes, so they must not be stored or
/// determine an order.
public final class SlotHash {
  private static final long SECRET = new SecureRandom().nextLong();
  private static final long GOLDEN_RATIO = 0x9E3779B97F4A7C15L;

  private SlotHash() {}

  /// Returns a hash whose upper 32 bits depend on all bits of `key`.
  public static long of(long key) {
    long product = (key ^ SECRET) * GOLDEN_RATIO;
    return (product ^ (product >>> 32)) * GOLDEN_RATIO;
  }

  /// Replaces `String.hashCode`, whose collisions are well known.
  public static long of(String key) {
    long hash = key.length();
    for (int i = 0; i < key.length(); i++) {
      hash = of(hash + key.charAt(i));
    }
    return hash;
  }
}
