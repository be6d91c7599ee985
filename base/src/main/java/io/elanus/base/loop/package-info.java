/// Event loops and thread pools.
///
/// Components obtain every [Loop] and [WorkPool] from an injected [Threads]: [SystemThreads] in
/// production, a deterministic implementation in tests and in the simulator. Mailboxes and pool
/// queues are bounded, and an exception that escapes a task is reported as a fatal fault.
///
/// [Scheduler] provides delays, timeouts, retries and polling. [Tasks] handles rejected tasks, and
/// [Futures] combines futures, turns exceptions into failed ones, and ends chains without losing a
/// failure. [Duty] records whether recurring work succeeds.
@NullMarked
package io.elanus.base.loop;

import org.jspecify.annotations.NullMarked;
