/// Flushes the WAL to the object store: sealed segments as segment files, deletes as delta logs.
///
/// Each PChannel has one [Flusher], which buffers data in a [ShardFlushState] per VChannel.
/// [SegmentUploader] writes and reports the files, and [FlushCheckpointer] records the progress.
///
/// Invariants:
///
/// - A VChannel's flush point never passes an unflushed message.
/// - Every step is safe to repeat: a segment's directory follows from its id, and reports are
///   idempotent.
/// - Object store and coordinator failures are retried indefinitely while the data stays in the
///   WAL.
@NullMarked
package io.elanus.role.streaming.flush;

import org.jspecify.annotations.NullMarked;
