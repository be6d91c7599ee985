package io.elanus.base.merge;

/// Locates the rows of a merge. Of two rows with the same key and timestamp, the one with the lower
/// partition id wins: unlike the order of segments, compactions and copies preserve that order.
public interface RowPartitions {
  /// For sources that cannot have such rows.
  RowPartitions NONE = (_, _) -> 0;

  /// Returns the partition id of a source's row.
  long of(int source, int row);
}
