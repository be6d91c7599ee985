package io.elanus.role.coord.segment;

import io.elanus.base.id.CollectionId;
import io.elanus.base.id.VChannel;
import io.elanus.wire.meta.CollectionMeta;
import org.jspecify.annotations.Nullable;

/// Listens for durable changes to a shard's segments, indexes, delta logs or checkpoint.
///
/// Called on the coordinator's data loop.
@FunctionalInterface
public interface SegmentListener {
  /// Signals that the shard's state should be read again. Notifications may be redundant.
  void onSegmentsChanged(CollectionId collection, VChannel vchannel);

  /// Notifies every shard of a collection. Does nothing for null, which is how the catalog
  /// represents a dropped collection.
  default void notifyAllShards(@Nullable CollectionMeta collection) {
    if (collection != null) {
      collection.vchannels().forEach(vchannel -> onSegmentsChanged(collection.id(), vchannel));
    }
  }
}
