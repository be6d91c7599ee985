/// Index benchmarks that need no server: [VectorIndexBench] for vector indexes and [FilterBench]
/// for scalar indexes. Each measures its baseline in the same run.
@NullMarked
package io.elanus.bench.index;

import org.jspecify.annotations.NullMarked;
