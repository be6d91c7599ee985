/// Inverted file indexes: IVF_FLAT, its binary and quantized variants, and SCANN. [IvfFamily] is
/// the entry point. [IvfBuilder] clusters the rows into [IvfLists], which [IvfIndex] searches.
///
/// Invariants: every row is in exactly one list, and a top-k search probes beyond `nprobe` until it
/// has `k` hits or no list is left.
@NullMarked
package io.elanus.engine.index.vector.ivf;

import org.jspecify.annotations.NullMarked;
