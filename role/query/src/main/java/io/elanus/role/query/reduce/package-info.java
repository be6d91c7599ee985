/// K-way merges of per-segment and per-node results.
///
/// [HitMerge] merges search hits by score, and [RowMerge] merges query rows by primary key. Both
/// require sorted inputs, deduplicate by primary key, and return row references instead of field
/// values.
@NullMarked
package io.elanus.role.query.reduce;

import org.jspecify.annotations.NullMarked;
