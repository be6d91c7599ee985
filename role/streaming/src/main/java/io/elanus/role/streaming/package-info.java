/// The StreamingNode role, which orders writes into the WALs of its PChannels, delivers durable
/// messages to readers and flushes them to the object store.
///
/// [StreamingNode] is the entry point. The write path is in `pchannel`, supported by `shard`, `txn`
/// and `timetick`; `tail` serves readers, `flush` writes segments and `recovery` restores a
/// channel. See docs/internals/timetick.md and docs/internals/recovery.md for the protocols.
///
/// Invariants:
///
/// - A PChannel has one writer per term.
/// - The state of a PChannel equals the result of replaying its log.
/// - The log retains all data that is not yet in the object store.
@NullMarked
package io.elanus.role.streaming;

import org.jspecify.annotations.NullMarked;
