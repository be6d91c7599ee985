package io.elanus.role.coord.balance;

import io.elanus.base.id.NodeId;
import io.elanus.base.id.PChannel;
import io.elanus.base.time.HybridTs;
import org.jspecify.annotations.Nullable;

/// The status of a PChannel, as shown on the management port.
///
/// @param node the owner, or null while the channel is being assigned
/// @param term the latest assignment term
/// @param lastTick the owner's latest time tick, or null if it did not respond in time
/// @param flushing whether the owner has reported a flush that is running or due
public record ChannelView(
    PChannel pchannel,
    @Nullable NodeId node,
    long term,
    @Nullable HybridTs lastTick,
    boolean flushing) {}
