/// [VectorIndexBench] measures vector indexes without a server, and its baseline in the same run.
@NullMarked
package io.elanus.bench.index;

import org.jspecify.annotations.NullMarked;
