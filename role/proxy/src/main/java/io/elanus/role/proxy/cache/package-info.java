/// The proxy's metadata caches: [CollectionCache] for schemas and [RouteCache] for shard leaders.
///
/// Entries do not expire. The coordinator invalidates them before it acknowledges a DDL, and a load
/// that races with an invalidation is discarded. Therefore no request that starts after a DDL sees
/// the old metadata (rule R-11).
@NullMarked
package io.elanus.role.proxy.cache;

import org.jspecify.annotations.NullMarked;
