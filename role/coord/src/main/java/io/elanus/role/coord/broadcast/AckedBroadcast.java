package io.elanus.role.coord.broadcast;

import io.elanus.base.id.BroadcastId;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.VChannel;
import io.elanus.base.time.HybridTs;
import io.elanus.wire.message.Message;
import java.util.List;

/// A broadcast that every target has acknowledged.
///
/// A [Copy] is the broadcast's message on one target VChannel. One target is always the control
/// channel, the VChannel that orders all DDL.
///
/// @param copies one per target, in target order
public record AckedBroadcast(BroadcastId id, Message.Broadcast message, List<Copy> copies) {
  /// The WAL position and time tick of the message on one VChannel.
  ///
  /// @param sourceTimeMs when the primary cluster wrote the broadcast, in epoch milliseconds, or 0
  ///   if it is local
  public record Copy(VChannel vchannel, MessageId position, HybridTs tick, long sourceTimeMs) {
    public Copy(VChannel vchannel, MessageId position, HybridTs tick) {
      this(vchannel, position, tick, /* sourceTimeMs= */ 0);
    }
  }

  public AckedBroadcast {
    copies = List.copyOf(copies);
  }

  /// Returns the time tick on the control channel, which orders callbacks and dates the change.
  public HybridTs controlTick() {
    for (Copy copy : copies) {
      if (copy.vchannel().isControlChannel()) {
        return copy.tick();
      }
    }
    throw new IllegalStateException("broadcast " + id + " has no control channel");
  }

  /// Returns the largest time tick of all copies (rule C-04).
  public HybridTs largestTick() {
    HybridTs largest = HybridTs.ZERO;
    for (Copy copy : copies) {
      largest = HybridTs.max(largest, copy.tick());
    }
    return largest;
  }

  /// Returns `timestamp`, or [#controlTick] if it is zero. Messages carry a zero creation time for
  /// new entities because the time tick is not known until the append.
  public HybridTs orControlTick(HybridTs timestamp) {
    return timestamp.equals(HybridTs.ZERO) ? controlTick() : timestamp;
  }
}
