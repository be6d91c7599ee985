/// The scalability benchmarks of docs/internals/scalability.md: [CapacityBench], [ReduceBench] and
/// [LookupBench].
@NullMarked
package io.elanus.bench.scale;

import org.jspecify.annotations.NullMarked;
