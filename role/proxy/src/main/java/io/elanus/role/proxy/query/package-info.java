/// Queries: retrieving, counting, sorting and aggregating rows by filter.
///
/// [QueryTask] is the entry point. Shards filter rows and return them in primary key order. Sorting
/// by other fields and all aggregates except a plain `count(*)` are computed in the proxy, within
/// the request's memory reservation.
@NullMarked
package io.elanus.role.proxy.query;

import org.jspecify.annotations.NullMarked;
