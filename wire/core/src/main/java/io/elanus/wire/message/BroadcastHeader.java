package io.elanus.wire.message;

import io.elanus.base.id.BroadcastId;
import io.elanus.base.id.VChannel;
import java.util.List;

/// The header that every copy of a broadcast message carries (rule B-04).
///
/// @param id shared by all copies; used to deduplicate appends
/// @param targets the channels that receive a copy
/// @param keys the resource locks that the broadcast holds
/// @param ackSyncUp whether each target's consumer must acknowledge its copy. Otherwise the
///   Broadcaster acknowledges the copies itself once they are appended.
public record BroadcastHeader(
    BroadcastId id, List<VChannel> targets, List<ResourceKey> keys, boolean ackSyncUp) {
  public BroadcastHeader {
    targets = List.copyOf(targets);
    keys = List.copyOf(keys);
  }
}
