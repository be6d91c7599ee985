package io.elanus.role.streaming.pchannel;

import io.elanus.base.id.BroadcastId;
import io.elanus.wire.message.BroadcastHeader;
import io.elanus.wire.message.WalMessage;
import java.util.LinkedHashSet;

/// The most recently finished broadcasts of a PChannel, whose deduplication entries are gone. An
/// append that timed out can still arrive after its retry has finished the broadcast, and must not
/// repeat a truncation or a topology change. The set is not persisted, because such an append is
/// addressed to the channel's current owner.
///
/// Confined to the sequencer's event loop.
final class FinishedBroadcasts {
  private static final int CAPACITY = 4096;

  private final LinkedHashSet<BroadcastId> ids = new LinkedHashSet<>();

  void add(BroadcastId id) {
    ids.add(id);
    if (ids.size() > CAPACITY) {
      ids.removeFirst();
    }
  }

  /// Returns whether `message` is a local copy of a finished broadcast.
  boolean contains(WalMessage message) {
    BroadcastHeader broadcast = message.header().broadcast();
    return broadcast != null
        && message.header().replicate() == null
        && ids.contains(broadcast.id());
  }
}
