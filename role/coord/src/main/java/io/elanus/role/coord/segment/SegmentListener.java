package io.elanus.role.coord.segment;

import io.elanus.base.id.CollectionId;
import io.elanus.base.id.VChannel;
import io.elanus.wire.meta.CollectionMeta;
import org.jspecify.annotations.Nullable;

/// Hears that what is stored of a shard has changed, durably: segments, their indexes, delta logs
/// or the checkpoint. Says no more than "look again", so that hearing twice is harmless.
///
/// Called on the coordinator's data loop.
@FunctionalInterface
public interface SegmentListener {
  void onSegmentsChanged(CollectionId collection, VChannel vchannel);

  /// Notifies every shard of a collection. Does nothing for null, which is how the catalog
  /// represents a dropped collection.
  default void notifyAllShards(@Nullable CollectionMeta collection) {
    if (collection != null) {
      collection.vchannels().forEach(vchannel -> onSegmentsChanged(collection.id(), vchannel));
    }
  }
}
