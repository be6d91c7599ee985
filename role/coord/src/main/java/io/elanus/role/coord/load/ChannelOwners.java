package io.elanus.role.coord.load;

import io.elanus.base.id.NodeId;
import io.elanus.base.id.PChannel;
import org.jspecify.annotations.Nullable;

/// Looks up the current assignment of PChannels.
///
/// Thread-safe.
@FunctionalInterface
public interface ChannelOwners {
  /// Returns the StreamingNode that serves the channel, or null if none does.
  @Nullable NodeId owner(PChannel pchannel);
}
