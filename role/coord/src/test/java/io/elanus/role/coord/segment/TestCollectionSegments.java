package io.elanus.role.coord.segment;

import io.elanus.base.id.CollectionId;
import io.elanus.wire.meta.DeltaLogMeta;
import io.elanus.wire.service.DataCoordService.ChannelCheckpoint;

/// Builds a [CollectionSegments] without a metadata store, for tests of planners.
public final class TestCollectionSegments {
  private final CollectionSegments state;

  public TestCollectionSegments(CollectionId id) {
    this.state = new CollectionSegments(id);
  }

  public void put(SegmentRecord record) {
    state.put(record);
  }

  public void put(DeltaLogMeta delta) {
    state.put(delta);
  }

  public void put(ChannelCheckpoint checkpoint) {
    state.put(checkpoint);
  }

  /// Returns the state, which reflects later calls of `put`.
  public CollectionSegments get() {
    return state;
  }
}
