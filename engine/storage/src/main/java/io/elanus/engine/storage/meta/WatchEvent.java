package io.elanus.engine.storage.meta;

/// A change to one key, as delivered to a [WatchListener].
///
/// Immutable.
public sealed interface WatchEvent {
  /// Returns the key that changed.
  String key();

  /// Returns the store revision of the change.
  long revision();

  /// The key was created or overwritten.
  record Updated(KeyValue entry) implements WatchEvent {
    @Override
    public String key() {
      return entry.key();
    }

    @Override
    public long revision() {
      return entry.modRevision();
    }
  }

  /// The key was deleted by a transaction, or by the expiry or revocation of its lease.
  record Deleted(String key, long revision) implements WatchEvent {}
}
