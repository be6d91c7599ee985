/// Assignment of PChannels to StreamingNodes. [ChannelAssigner] is the entry point; it persists one
/// [ChannelAssignment] per channel.
///
/// A channel has at most one owner per term, and every reassignment raises the term (rule W-01). It
/// gets a new owner only after the previous one has closed it or lost its session (rule W-15).
/// [BalancePolicy] decides where channels go, and [ChannelBalancer] starts the moves (rule W-14).
@NullMarked
package io.elanus.role.coord.balance;

import org.jspecify.annotations.NullMarked;
