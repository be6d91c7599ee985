/// Growing segments, which accept rows while they are searched. [GrowingSegment] is the entry point
/// and applies MVCC. It stores rows in [GrowingChunks], finds keys with [GrowingKeyIndex], and
/// searches with [GrowingSearcher]. [GrowingCodes] holds the quantized vectors.
/// [GrowingFilterEvaluator], [GrowingKeyOrder] and the searcher index chunks as reads need them.
///
/// The [GrowingRowStore] lets a segment share its chunks with the flusher. Each of them appends
/// through its own [GrowingRows].
///
/// Invariants: there is one writer, row timestamps never decrease, and a batch becomes visible
/// atomically when the row count is published.
@NullMarked
package io.elanus.engine.segment.growing;

import org.jspecify.annotations.NullMarked;
