/// The k-way merge of sorted results, which shards apply to their segments and proxies to their
/// shards.
///
/// [HitMerge] merges search hits by score, and [RowMerge] merges query rows by primary key. Both
/// deduplicate by primary key and yield references instead of field values. A *source* is an index
/// into the inputs of a merge.
@NullMarked
package io.elanus.base.merge;

import org.jspecify.annotations.NullMarked;
