package io.elanus.role.streaming.recovery;

import io.elanus.base.id.MessageId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.id.VChannel;
import io.elanus.base.time.HybridTs;
import io.elanus.wire.meta.CollectionMeta;
import java.util.List;

/// The flusher's checkpoint for a VChannel. Persisted as JSON.
///
/// @param position the inclusive position at which consumption resumes; all earlier data is flushed
/// @param tick the tick up to which all data is flushed
/// @param collection the collection metadata as of `position`
/// @param ahead the data at or after `position` that is already flushed
public record FlushPoint(
    VChannel vchannel, MessageId position, HybridTs tick, CollectionMeta collection, Ahead ahead) {

  /// The flushed data that replay must skip: the rows of `segments` and deletes up to `deltaTick`.
  public record Ahead(List<SegmentId> segments, HybridTs deltaTick) {
    public static final Ahead NOTHING = new Ahead(List.of(), HybridTs.ZERO);

    public Ahead {
      segments = List.copyOf(segments);
    }
  }
}
