/// Merges shard responses into the final result (rule R-12).
///
/// [SearchReduce], [GroupReduce] and [QueryReduce] produce [RankedRows], which [Fusion],
/// [RowOrder], [Aggregation] and [BucketTree] process further. Equal scores are ordered by primary
/// key. The code performs no I/O, and reserves memory and checks for cancellation through the
/// current `WorkScope`.
@NullMarked
package io.elanus.role.proxy.reduce;

import org.jspecify.annotations.NullMarked;
