/// The file-based write-ahead log of a standalone server.
///
/// [EmbeddedWal] is the entry point. For each PChannel, a [GroupCommitWriter] batches appends into
/// a [SegmentedLog]. The format is specified in docs/internals/format/wal-record.md.
///
/// Invariants: a group is written only after its predecessor is durable, readers see only durable
/// records, and recovery never truncates a record that is known to have been durable.
@NullMarked
package io.elanus.engine.log.embedded;

import org.jspecify.annotations.NullMarked;
