package io.elanus.role.query.search;

/// The part of a read that runs on segments of this process, in units that may run at the same
/// time; its results are read after all have ended.
public interface SegmentWork {
  int unitCount();

  /// Threads worth asking for besides the caller's.
  int maxExtraThreads();

  /// Returns an upper bound of the memory to wait for before the first unit runs.
  default long maxBytes() {
    return 0;
  }

  void runUnit(int unit);
}
