package io.elanus.role.coord.segment;

import io.elanus.base.time.HybridTs;
import java.util.List;

/// The deletes that are known to affect one segment. Together with the shard's delta logs after
/// `matchedTs`, its `logs` contain every delete of a row in the segment's files.
///
/// @param matchedTs the tick up to which the shard's deletes were matched against the segment's
///   keys, or zero
/// @param logs the ids of the segment's own delta logs. Until its first match, a compaction output
///   has those of its inputs.
/// @param rows the exact number of rows that were deleted up to `matchedTs`
/// @param quantiles ascending ticks that divide the deletes of these rows into equal parts; the
///   last one is that of the latest delete
public record SegmentDeletes(
    HybridTs matchedTs, List<Long> logs, int rows, List<HybridTs> quantiles) {
  public static final SegmentDeletes NONE = inherited(List.of());

  public SegmentDeletes {
    logs = List.copyOf(logs);
    quantiles = List.copyOf(quantiles);
  }

  /// Returns the deletes of a compaction output, which are in `logs` and are not counted yet.
  public static SegmentDeletes inherited(List<Long> logs) {
    return new SegmentDeletes(HybridTs.ZERO, logs, /* rows= */ 0, List.of());
  }

  /// Returns a lower bound of the rows deleted up to `ts`, which is exact from the latest delete
  /// on.
  public int rowsUpTo(HybridTs ts) {
    long parts = quantiles.stream().filter(ts::isAtLeast).count();
    return parts == 0 ? 0 : (int) Math.ceilDiv(parts * rows, quantiles.size());
  }
}
