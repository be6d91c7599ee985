package io.elanus.role.coord.balance;

import io.elanus.base.id.NodeId;
import io.elanus.base.id.PChannel;

/// The owner and term of a PChannel. It is stored as JSON under [#PREFIX] plus the channel name
/// before the node is instructed to open the channel.
public record ChannelAssignment(PChannel pchannel, NodeId node, long term) {
  public static final String PREFIX = "balance/channel/";
}
