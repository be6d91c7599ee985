package io.elanus.engine.storage.meta;

import org.jspecify.annotations.Nullable;

/// A range of keys in UTF-8 byte order.
///
/// Appending `\0` to a key gives its immediate successor in that order.
///
/// @param from the inclusive lower bound
/// @param to the exclusive upper bound, or null if unbounded
public record KeyRange(String from, @Nullable String to) {
  /// The range of all keys.
  public static final KeyRange ALL = new KeyRange("", null);

  /// Returns the range that contains only `key`.
  public static KeyRange single(String key) {
    return new KeyRange(key, key + '\0');
  }

  /// Returns the range of keys starting with `prefix`; an empty prefix matches all keys.
  public static KeyRange prefix(String prefix) {
    return new KeyRange(prefix, MetaStoreKeys.prefixEnd(prefix));
  }

  /// Returns the part of this range after `key`. Pass the last key of a page to read the next page.
  public KeyRange after(String key) {
    return new KeyRange(key + '\0', to);
  }

  /// Returns whether `from` is the only possible key in this range.
  public boolean isSingle() {
    return to != null
        && to.length() == from.length() + 1
        && to.charAt(from.length()) == '\0'
        && to.startsWith(from);
  }

  public boolean contains(String key) {
    return MetaStoreKeys.compare(key, from) >= 0
        && (to == null || MetaStoreKeys.compare(key, to) < 0);
  }
}
