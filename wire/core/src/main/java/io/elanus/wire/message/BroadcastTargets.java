package io.elanus.wire.message;

import io.elanus.base.id.PChannel;
import io.elanus.base.id.VChannel;
import java.util.List;
import java.util.TreeSet;

/// Where the copies of a message go (rule B-05).
///
/// Immutable.
public enum BroadcastTargets {
  /// One channel: not a broadcast.
  ONE("one channel"),
  CONTROL("CChannel"),
  /// Every shard of a collection.
  SHARDS("VChannels + CChannel"),
  /// The control channel's copy stands for its own PChannel.
  PCHANNELS("all PChannels, the CChannel's copy for its own");

  private final String text;

  BroadcastTargets(String text) {
    this.text = text;
  }

  /// Whether a broadcast to `channels` goes where it should. Only the caller knows how many shards
  /// or PChannels there are.
  public boolean matches(List<VChannel> channels) {
    TreeSet<PChannel> physical = new TreeSet<>();
    int control = 0;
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
