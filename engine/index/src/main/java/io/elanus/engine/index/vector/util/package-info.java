/// Data structures and concurrency helpers that the index families share. [CandidatePool],
/// [LongHeap] and [ReservoirTopK] hold candidates as [ScoredId] keys. [ScratchPool] recycles search
/// buffers, and [ParallelRows] parallelizes builds.
///
/// Invariants: the smallest key is the best candidate, and the growth of a buffer is charged to the
/// current request.
@NullMarked
package io.elanus.engine.index.vector.util;

import org.jspecify.annotations.NullMarked;
