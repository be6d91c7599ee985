/// The DataCoord service, which connects the segment catalog, index builds, compaction and garbage
/// collection.
///
/// [DataCoord] is the entry point. It moves requests to the data loop, where [FlushReportHandler]
/// adds data, [SegmentQueries] reads it, and [SegmentRetirement] drops it.
///
/// Reports are idempotent and durable before they are acknowledged. Checkpoints never move back.
@NullMarked
package io.elanus.role.coord.datacoord;

import org.jspecify.annotations.NullMarked;
