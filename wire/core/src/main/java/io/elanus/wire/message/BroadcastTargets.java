package io.elanus.wire.message;

import io.elanus.base.id.PChannel;
import io.elanus.base.id.VChannel;
import java.util.List;
import java.util.TreeSet;

/// The channels that receive the copies of a message (rule B-05). Every broadcast includes the
/// control channel (CChannel).
public enum BroadcastTargets {
  /// A single channel; the message is not broadcast.
  ONE("one channel"),
  CONTROL("CChannel"),
  /// Every shard of a collection, and the control channel.
  SHARDS("VChannels + CChannel"),
  /// Every PChannel. The control channel's copy serves as the copy for its own PChannel.
  PCHANNELS("all PChannels");

  private final String text;

  BroadcastTargets(String text) {
    this.text = text;
  }

  /// Returns whether `channels` are of the required kinds. The caller must ensure that no shard or
  /// PChannel is missing.
  public boolean matches(List<VChannel> channels) {
    TreeSet<PChannel> physical = new TreeSet<>();
    int control = 0;
    // The number of channels that address a whole PChannel.
    int bare = 0;
    for (VChannel channel : channels) {
      physical.add(channel.pchannel());
      control += channel.isControlChannel() ? 1 : 0;
      bare += channel.isPhysical() ? 1 : 0;
    }
    int others = channels.size() - control;
    return control == 1
        && switch (this) {
          case ONE -> false;
          case CONTROL -> others == 0;
          case SHARDS -> others > 0 && bare == 0;
          case PCHANNELS -> bare == others && physical.size() == channels.size();
        };
  }

  @Override
  public String toString() {
    return text;
  }
}
