/// Cross-cluster replication: the sender on a primary, and the coordinator's part on a secondary.
/// [Replicator] is the entry point. See docs/internals/replication.md.
///
/// On a primary, a [Link] per secondary runs the [InitialCopy] and then a [ChannelSender] per
/// PChannel. On a secondary, the [CopyReceiver] installs the copy and receives files; the log
/// itself goes from the proxy directly to the StreamingNodes. [SyncPoints] give the copy and the
/// [Verifier] a consistent state. [BackupSource], [RestoreReceiver] and [RestoreStaging] serve
/// `elanus backup` and `elanus restore`. All of them copy files with [FileCopy].
///
/// A secondary's data is discarded only if it is empty, is an incomplete copy, or an operator has
/// requested a resync. A primary never waits for a secondary, except to switch over to it.
@NullMarked
package io.elanus.role.coord.replication;

import org.jspecify.annotations.NullMarked;
