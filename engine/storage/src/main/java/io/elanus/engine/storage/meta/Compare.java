package io.elanus.engine.storage.meta;

/// A condition on one key that guards a [Txn]. It is evaluated against the state before the
/// transaction.
///
/// Immutable.
public sealed interface Compare {
  /// Returns the key that the condition tests.
  String key();

  /// Holds if the key does not exist.
  record Absent(String key) implements Compare {}

  /// Holds if the key exists and was last modified at `revision`.
  record ModRevision(String key, long revision) implements Compare {}

  /// Holds if the key exists and its value equals `value`.
  record Value(String key, byte[] value) implements Compare {}
}
