/// The state that is derived from a PChannel's WAL, and the segment policies (rules W-09, B-12).
///
/// [ChannelState] holds a [ShardState] per VChannel. [SegmentAssigner] assigns inserts to segments
/// and decides when to seal them.
///
/// Invariant: a state equals the result of replaying the log up to its position.
@NullMarked
package io.elanus.role.streaming.shard;

import org.jspecify.annotations.NullMarked;
