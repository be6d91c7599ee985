package io.elanus.role.proxy.access;

import java.util.LinkedHashMap;
import org.jspecify.annotations.Nullable;

/// A bounded map that evicts its least recently used entry. Unlike a frequency-based cache it
/// always admits a new entry, which a rate limiter depends on.
///
/// Not thread-safe.
final class LruMap<K, V> {
  private final LinkedHashMap<K, V> entries = new LinkedHashMap<>(16, 0.75f, true);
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
