/// The scalability benchmarks of docs/internals/scalability.md: [CapacityBench], [ReduceBench] and
/// [LookupBench]. [CapacityCommand] evaluates the capacity model of the coordinator (rule R-30).
@NullMarked
package io.elanus.bench.scale;

import org.jspecify.annotations.NullMarked;
