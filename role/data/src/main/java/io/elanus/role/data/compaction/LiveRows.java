package io.elanus.role.data.compaction;

import io.elanus.base.time.HybridTs;
import io.elanus.engine.segment.SealedSegment;
import java.util.stream.IntStream;

/// The rows of a stored segment that no delete covers and that have not expired, ascending. Valid
/// while its [Inputs] are open.
///
/// Confined to the caller.
record LiveRows(SealedSegment segment, int[] rows) {
  /// Returns the rows that were written at or before `ts`.
  LiveRows asOf(HybridTs ts) {
    return only(
        IntStream.of(rows)
            .filter(row -> ts.isAtLeast(new HybridTs(segment.rowTsAt(row))))
            .toArray());
  }

  /// Returns some rows of the same segment.
  LiveRows only(int[] some) {
    return new LiveRows(segment, some);
  }

  long[] timestamps() {
    long[] stamps = new long[rows.length];
    for (int i = 0; i < rows.length; i++) {
      stamps[i] = segment.rowTsAt(rows[i]);
    }
    return stamps;
  }
}
