/// Sealed segments, which are read in place from their files. [SealedSegment] is the entry point
/// and applies MVCC. It delegates to [SealedColumns] for the data, [SegmentIndexes] for the
/// attached indexes, and [SealedFilterEvaluator] for filters.
///
/// Invariants: stored rows never change. A read falls back to a scan if an index is missing or
/// unreadable.
@NullMarked
package io.elanus.engine.segment.sealed;

import org.jspecify.annotations.NullMarked;
