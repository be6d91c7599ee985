/// Merges of sorted results: hits by score ([HitMerge]), rows by primary key ([RowMerge]).
@NullMarked
package io.elanus.role.query.reduce;

import org.jspecify.annotations.NullMarked;
