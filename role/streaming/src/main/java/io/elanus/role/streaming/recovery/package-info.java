/// Crash recovery of a PChannel (rule W-10; see docs/internals/recovery.md).
///
/// [RecoveryStore] persists checkpoints, and [LogReplay] rebuilds the state from a checkpoint and
/// the log, which it reads with [WalUnitReader].
///
/// Invariants: only the current term can write a checkpoint, and a checkpoint plus the subsequent
/// records yields the same state as the whole log.
@NullMarked
package io.elanus.role.streaming.recovery;

import org.jspecify.annotations.NullMarked;
