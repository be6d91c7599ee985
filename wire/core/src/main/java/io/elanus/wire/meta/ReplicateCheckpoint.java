package io.elanus.wire.meta;

import io.elanus.base.id.MessageId;
import io.elanus.base.time.HybridTs;

/// The progress of one PChannel of a secondary in the log of its source.
///
/// @param clusterId the source cluster
/// @param pchannel the name of the source's PChannel
/// @param epoch the epoch of the link, or 0 while the channel awaits an initial copy
/// @param position the source position of the last replicated message, or [MessageId#NONE]
/// @param tick the source tick of that message, or zero if the epoch has none yet
public record ReplicateCheckpoint(
    String clusterId, String pchannel, long epoch, MessageId position, HybridTs tick) {
  /// Returns whether the channel follows `source` in the epoch `expected`.
  public boolean follows(String source, long expected) {
    return clusterId.equals(source) && epoch == expected;
  }
}
