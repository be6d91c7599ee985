/// Assignment of PChannels to StreamingNodes. [ChannelAssigner] is the entry point; it persists one
/// [ChannelAssignment] per channel.
///
/// A channel has at most one owner per term, and every reassignment raises the term (rule W-01).
/// Channels move only when their owner fails; they are not rebalanced when a node joins.
@NullMarked
package io.elanus.role.coord.balance;

import org.jspecify.annotations.NullMarked;
