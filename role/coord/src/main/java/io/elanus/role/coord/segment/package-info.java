/// The coordinator's metadata of flushed segments, delta logs and channel checkpoints
/// (docs/internals/format/segment-catalog.md).
///
/// [SegmentCatalog] is the entry point: readers use [CollectionSegments], and writers fill a
/// [SegmentChange]. [TaskAttempts] records task failures on segments, and [SnapshotCapturer]
/// selects the contents of snapshots.
///
/// All state is confined to the data loop. A change becomes visible only after it is durable, so a
/// crash cannot undo anything that a response has reported.
///
/// Values are JSON, under `segments/seg/<collection>/<segment>` ([SegmentRecord]),
/// `segments/delta/<collection>/<id>` and `segments/checkpoint/<collection>/<vchannel>`.
@NullMarked
package io.elanus.role.coord.segment;

import org.jspecify.annotations.NullMarked;
