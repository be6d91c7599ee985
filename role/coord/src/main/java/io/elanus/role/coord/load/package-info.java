/// Loads collections on QueryNodes and publishes views to delegators (docs/internals/load.md).
///
/// [QueryCoord] is the entry point. It has a [CollectionLoad] per collection, which has a
/// [ShardLoad] per shard, which has a [ShardReplica] per replica. Reconciliation is
/// level-triggered: after any change, a shard compares its target with its current state. Crashes,
/// lost responses and duplicate events therefore need no special handling.
///
/// As in Milvus, a delegator *watches* a shard by consuming its VChannel, and its node is then the
/// shard's *leader*. A *copy* is a sealed segment loaded on one QueryNode.
///
/// The query views of each replica of a shard satisfy these invariants:
/// - Versions increase, even across restarts.
/// - A view never contains both a segment and its compaction outputs. A segment stays until its
///   outputs replace it, it is dropped, or its partition is released.
/// - A segment enters a view with all its delta logs loaded, so it has every delete up to the
///   view's delta tick.
@NullMarked
package io.elanus.role.coord.load;

import org.jspecify.annotations.NullMarked;
