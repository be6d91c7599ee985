/// The write path of a PChannel.
///
/// [PChannelSequencer] is the entry point and the single writer. An append passes through
/// [AppendQueue], [AppendValidator], [BatchStamper] and [InFlightBatches].
///
/// Invariants, whose violation is reported as a fault and closes the channel:
///
/// - Ticks increase strictly along the log.
/// - An insert follows its segment's CreateSegment and precedes its Flush.
/// - Nothing is appended at or below a published tick.
/// - An append is acknowledged only after its records are durable.
@NullMarked
package io.elanus.role.streaming.pchannel;

import org.jspecify.annotations.NullMarked;
