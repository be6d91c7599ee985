/// The read infrastructure shared by searches, queries and read-modify-write operations.
///
/// [ShardReader] resolves guarantee timestamps and fans out to the shard leaders, [ReadStepRunner]
/// runs CPU-bound steps within the memory budget, and [Requery] defers fetching output fields. A
/// read either covers all requested shards or fails. [AnalyzerTask] also runs on the step runner.
@NullMarked
package io.elanus.role.proxy.read;

import org.jspecify.annotations.NullMarked;
