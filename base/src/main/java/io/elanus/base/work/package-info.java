/// Scheduling, cancellation and memory accounting for the CPU-bound work of a request.
///
/// An [Execution] runs its steps on a [FairPool]; the code inside a step reaches the execution
/// through [WorkScope]. A step waits for memory only before it starts, never while it holds a
/// thread.
///
/// [FairQueue] and [Shares] divide other queues, retentions and limits among tenants.
@NullMarked
package io.elanus.base.work;

import org.jspecify.annotations.NullMarked;
