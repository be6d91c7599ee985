package io.elanus.role.coord.broadcast;

import io.elanus.base.id.BroadcastId;
import io.elanus.base.time.HybridTs;
import io.elanus.wire.message.Message;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// The result of a finished broadcast.
///
/// A *copy* is the broadcast's message on one of its target VChannels.
///
/// @param copies the WAL position of each copy, in target order
/// @param duplicated the original message if the request was deduplicated, otherwise null
public record BroadcastResult(
    BroadcastId id, List<AckedBroadcast.Copy> copies, @Nullable Message duplicated) {
  public BroadcastResult {
    copies = List.copyOf(copies);
  }

  /// Returns the largest time tick of all copies.
  public HybridTs largestTick() {
    HybridTs largest = HybridTs.ZERO;
    for (AckedBroadcast.Copy copy : copies) {
      largest = HybridTs.max(largest, copy.tick());
    }
    return largest;
  }
}
