/// What survives a crash: [RecoveryStore] keeps checkpoints in the MetaStore, fenced by term;
/// [LogReplay] rebuilds the state of a PChannel from its checkpoint and its log; [WalUnitReader]
/// reads a log as units (rule W-10, docs/internals/recovery.md).
@NullMarked
package io.elanus.role.streaming.recovery;

import org.jspecify.annotations.NullMarked;
