package io.elanus.role.proxy.access;

import java.util.LinkedHashMap;
import org.jspecify.annotations.Nullable;

/// An access-ordered [LinkedHashMap] with a size limit. Caffeine is unsuitable here: its
/// frequency-based policy may evict a recent entry in favor of older ones, which would let an
/// attacker reset a rate limit.
///
/// Not thread-safe.
final class LruMap<K, V> {
  private final LinkedHashMap<K, V> entries =
      new LinkedHashMap<>(
          /* initialCapacity= */ 16, /* loadFactor= */ 0.75f, /* accessOrder= */ true);
  private final int capacity;

  LruMap(int capacity) {
    this.capacity = capacity;
  }

  @Nullable V get(K key) {
    return entries.get(key);
  }

  void put(K key, V value) {
    entries.put(key, value);
    if (entries.size() > capacity) {
      entries.pollFirstEntry();
    }
  }

  void remove(K key) {
    entries.remove(key);
  }
}
