package io.elanus.engine.storage.meta;

/// A subscription created by [MetaStore#watch].
///
/// To mirror a prefix without missing a change, establish the watch first, then read the range, and
/// ignore events at or below [RangeResult#revision].
///
/// Thread-safe.
public interface Watch extends AutoCloseable {
  /// Cancels the watch. A delivery in progress may still reach the listener. Idempotent.
  @Override
  void close();
}
