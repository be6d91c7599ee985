/// In-process benchmarks of the WAL, the timestamp oracle, the broadcaster and the read path. Each
/// prints its measurements next to their targets and uses real fsyncs in a temporary directory
/// under the working directory.
///
/// The entry points are [WalBench], [TsoBench], [BroadcastBench], [TombstoneBench], [TailBench] and
/// [ConsistencyBench].
@NullMarked
package io.elanus.bench.streaming;

import org.jspecify.annotations.NullMarked;
