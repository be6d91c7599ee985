package io.elanus.engine.storage.meta;

/// A [Txn] operation that deletes all keys in `range`, if there are any.
public record Delete(KeyRange range) {
  /// Returns an operation that deletes a single key.
  public static Delete key(String key) {
    return new Delete(KeyRange.single(key));
  }

  /// Returns an operation that deletes all keys starting with `prefix`.
  public static Delete prefix(String prefix) {
    return new Delete(KeyRange.prefix(prefix));
  }
}
