package io.elanus.role.coord.broadcast;

import io.elanus.base.id.PChannel;
import io.elanus.base.id.VChannel;
import io.elanus.wire.message.Message;
import java.util.ArrayList;
import java.util.List;

/// Addresses messages as the table of [io.elanus.wire.message.MessageType] says. `pchannels` are
/// all of the cluster's, the first with the control channel.
///
/// Immutable.
public record BroadcastRouter(List<PChannel> pchannels) {
  public BroadcastRouter {
    pchannels = List.copyOf(pchannels);
  }

  /// `shards` are the VChannels of the collection that the message is about; messages that don't go
  /// there need none.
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
