/// Execution support shared by `DataCoord`, `QueryCoord` and `ImportCoord`.
///
/// [DataLoop] is the event loop that owns their state; results of asynchronous work return to it as
/// a [CallOutcome]. [DataNodeSlots] queues tasks for DataNodes, and [IdPool] supplies ids.
///
/// Code on the loop never blocks and needs no locks.
@NullMarked
package io.elanus.role.coord.task;

import org.jspecify.annotations.NullMarked;
