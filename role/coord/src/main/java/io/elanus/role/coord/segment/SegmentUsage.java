package io.elanus.role.coord.segment;

import io.elanus.base.id.CollectionId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.id.VChannel;

/// Protects segments that are being served from being dropped or deleted.
///
/// Called on the coordinator's data loop.
@FunctionalInterface
public interface SegmentUsage {
  /// Returns whether a view may read the segment or a node may hold it. Must return true if in
  /// doubt.
  boolean isUsed(CollectionId collection, VChannel vchannel, SegmentId segment);
}
