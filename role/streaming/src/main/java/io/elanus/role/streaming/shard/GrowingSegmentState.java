package io.elanus.role.streaming.shard;

import io.elanus.base.id.MessageId;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.time.HybridTs;

/// The sequencer's bookkeeping for a growing segment. `lastTick` is the tick of its latest insert.
/// Persisted as JSON in the channel snapshot.
public record GrowingSegmentState(
    SegmentId id,
    PartitionId partitionId,
    int schemaVersion,
    Fill fill,
    HybridTs createdTick,
    HybridTs lastTick,
    Origin origin) {

  /// The rows and bytes assigned to the segment.
  public record Fill(long rows, long bytes) {
    public static final Fill NONE = new Fill(0, 0);
  }

  /// The position of the CreateSegment message and [ChannelState#channelBytes] at that point.
  public record Origin(MessageId position, long channelBytes) {}

  GrowingSegmentState plus(long rows, long bytes, HybridTs tick) {
    Fill more = new Fill(fill.rows() + rows, fill.bytes() + bytes);
    return new GrowingSegmentState(id, partitionId, schemaVersion, more, createdTick, tick, origin);
  }

  public long rows() {
    return fill.rows();
  }

  public long bytes() {
    return fill.bytes();
  }
}
