package io.elanus.role.coord.broadcast;

import io.elanus.base.id.PChannel;
import io.elanus.base.id.VChannel;
import io.elanus.wire.message.Message;
import java.util.ArrayList;
import java.util.List;

/// Chooses the target channels of a message from its [io.elanus.wire.message.MessageType].
///
/// @param pchannels all PChannels of the cluster; the first carries the control channel
public record BroadcastRouter(List<PChannel> pchannels) {
  public BroadcastRouter {
    pchannels = List.copyOf(pchannels);
  }

  /// Returns `message` with its targets, the control channel first.
  ///
  /// @param shards the VChannels of the affected collection; ignored unless the type targets shards
  public BroadcastMessage route(Message.Broadcast message, List<VChannel> shards) {
    List<VChannel> targets = new ArrayList<>();
    targets.add(pchannels.getFirst().controlChannel());
    switch (message.type().targets()) {
      case CONTROL -> {}
      case SHARDS -> targets.addAll(shards);
      case PCHANNELS -> pchannels.stream().skip(1).map(VChannel::of).forEach(targets::add);
      case ONE -> throw new IllegalArgumentException(message.type() + " is not a broadcast");
    }
    return BroadcastMessage.of(message, targets);
  }
}
