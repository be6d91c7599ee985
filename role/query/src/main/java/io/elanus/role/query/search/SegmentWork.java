package io.elanus.role.query.search;

/// The local part of a read, divided into units that may run concurrently. Results may be read only
/// after all units have completed.
public interface SegmentWork {
  /// Returns the number of units, which may be zero.
  int unitCount();

  /// Returns how many threads are worth using in addition to the caller's.
  int maxExtraThreads();

  /// Returns an upper bound of the bytes to reserve before the first unit runs.
  default long maxBytes() {
    return 0;
  }

  /// Runs the unit with the given zero-based index. Called at most once per unit, on any pool
  /// thread.
  void runUnit(int unit);
}
