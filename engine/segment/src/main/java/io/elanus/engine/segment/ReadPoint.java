package io.elanus.engine.segment;

import io.elanus.base.time.HybridTs;

/// The MVCC snapshot of a read. It sees the rows with a timestamp in `(expired, readTs]` that are
/// not deleted at `readTs`.
///
/// @param expired the TTL cutoff or the tick of a truncation, or zero if there is neither
/// @param cutoffMs the TTL cutoff in epoch milliseconds, or 0. It also hides the rows of later
///   eras, and the replicated rows, that were written by then.
public record ReadPoint(HybridTs readTs, HybridTs expired, long cutoffMs) {
  /// Returns a snapshot in which rows do not expire.
  public static ReadPoint at(HybridTs readTs) {
    return new ReadPoint(readTs, HybridTs.ZERO, /* cutoffMs= */ 0);
  }

  /// Returns a snapshot for a TTL of `ttlMs` milliseconds; zero or less disables expiry.
  public static ReadPoint of(HybridTs readTs, long ttlMs) {
    if (ttlMs <= 0) {
      return at(readTs);
    }
    long cutoffMs = readTs.physicalMs() - ttlMs;
    // The largest logical part makes the whole cutoff millisecond expire.
    return cutoffMs <= 0
        ? at(readTs)
        : new ReadPoint(readTs, HybridTs.of(cutoffMs, HybridTs.LOGICAL_MASK), cutoffMs);
  }

  /// Returns a snapshot that also hides all rows with a timestamp of at most `tick`.
  public ReadPoint hidingRowsUpTo(HybridTs tick) {
    return new ReadPoint(readTs, HybridTs.max(expired, tick), cutoffMs);
  }

  /// Returns whether a row with this timestamp is neither too new nor expired.
  public boolean covers(long rowTs) {
    return Long.compareUnsigned(rowTs, readTs.value()) <= 0
        && Long.compareUnsigned(rowTs, expired.value()) > 0
        && (cutoffMs == 0 || new HybridTs(rowTs).physicalMs() > cutoffMs);
  }

  /// Returns true only if [#covers] holds for all timestamps from `min` to `max`.
  public boolean coversAll(HybridTs min, HybridTs max) {
    return readTs.isAtLeast(max)
        && covers(min.value())
        && (cutoffMs == 0 || min.era() == max.era());
  }
}
