package io.elanus.role.query.delegator;

import io.elanus.base.id.PartitionId;
import io.elanus.base.id.SegmentId;
import io.elanus.engine.segment.Segment;
import io.elanus.engine.segment.growing.GrowingSegment;
import io.elanus.role.query.load.LoadedSegment;

/// A local growing or sealed segment in a [ShardReadView].
record ShardSegment(SegmentId id, PartitionId partition, Segment segment, boolean isGrowing) {
  static ShardSegment of(LoadedSegment sealed) {
    return new ShardSegment(
        sealed.id(), sealed.partition(), sealed.segment(), /* isGrowing= */ false);
  }

  /// Prepares the segment for a read under `schema`.
  void updateSchema(ShardSchema schema) {
    segment.updateSchema(schema.schema());
    if (segment instanceof GrowingSegment growing) {
      growing.defineIndexes(schema.indexDefinitions());
    }
  }
}
