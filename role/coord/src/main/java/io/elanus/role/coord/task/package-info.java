/// Execution support shared by `DataCoord`, `QueryCoord` and `ImportCoord`.
///
/// [DataLoop] is the event loop that owns their state; asynchronous work returns to it as futures
/// that complete there. [Repeat] repeats a step, and [IdPool] supplies ids.
///
/// Code on the loop never blocks and needs no locks.
@NullMarked
package io.elanus.role.coord.task;

import org.jspecify.annotations.NullMarked;
