/// Scheduling, cancellation and memory accounting of the CPU work of a request. An [Execution] runs
/// its steps on a [FairPool]; the code inside a step reaches the execution through [WorkScope].
@NullMarked
package io.elanus.base.work;

import org.jspecify.annotations.NullMarked;
