package io.elanus.engine.storage.meta;

/// A subscription created by [MetaStore#watch].
///
/// To mirror a prefix without missing a change, establish the watch first, then read the range, and
/// ignore events at or below [RangeResult#revision].
///
/// Thread-safe.
public interface Watch extends AutoCloseable {
  /// Returns the store revision at which the watch was established. All later changes are
  /// delivered.
  long startRevision();

  /// Cancels the watch. A delivery in progress may still reach the listener. Idempotent.
  @Override
  void close();
}
