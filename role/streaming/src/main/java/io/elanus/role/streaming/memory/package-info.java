/// Memory accounting for a StreamingNode.
///
/// [WalMemory] derives the node's limits from the memory budget and provides a memory gate for each
/// kind of work.
///
/// Invariant: only new writes are rejected for lack of memory. Work on acknowledged writes instead
/// queues, spills to disk or rereads the log.
@NullMarked
package io.elanus.role.streaming.memory;

import org.jspecify.annotations.NullMarked;
