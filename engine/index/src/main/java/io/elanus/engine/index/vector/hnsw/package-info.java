/// Graph indexes: HNSW, its quantized variants, DISKANN and AUTOINDEX for binary and
/// low-dimensional vectors. [HnswFamily] is the entry point. [HnswBuilder] builds an [HnswGraph];
/// [HnswIndex] searches it with the strategy that [FilterPlanner] chooses.
///
/// Invariant: a top-k search returns `k` hits whenever the filter accepts that many rows, because
/// it falls back to a scan if the graph yields fewer.
@NullMarked
package io.elanus.engine.index.vector.hnsw;

import org.jspecify.annotations.NullMarked;
