/// The merged results of a shard's segments and nodes.
///
/// [MergedHits] and [MergedRows] hold the keys and row references that the merges of
/// [io.elanus.base.merge] select. Field values are fetched afterwards.
@NullMarked
package io.elanus.role.query.reduce;

import org.jspecify.annotations.NullMarked;
