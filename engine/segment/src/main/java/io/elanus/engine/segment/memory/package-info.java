/// The mutable in-memory state that growing and sealed segments share: [DeletedRows], appendable
/// columns ([GrowingColumn]), and the outputs of functions added later ([FunctionBackfill]).
///
/// Invariant: off-heap memory comes from the segment's [SegmentArena] and is freed only when its
/// [SegmentRefCount] reaches zero. Readers can therefore keep using a buffer that the writer has
/// replaced.
@NullMarked
package io.elanus.engine.segment.memory;

import org.jspecify.annotations.NullMarked;
