/// The time ticks of a PChannel (rules W-03 to W-05; see docs/internals/timetick.md).
///
/// [TickWatermark] tracks their progress, and [TickDemand] coalesces readers' requests for a newer
/// tick.
///
/// Invariant: a tick is published only after every earlier tick is durable or has failed.
@NullMarked
package io.elanus.role.streaming.timetick;

import org.jspecify.annotations.NullMarked;
