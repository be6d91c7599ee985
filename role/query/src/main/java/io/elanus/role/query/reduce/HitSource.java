package io.elanus.role.query.reduce;

import io.elanus.base.column.PrimaryKeys;

/// The hits of one segment or node for each query, in the order that [HitMerge] requires. Queries
/// and ranks are zero-based.
///
/// Not thread-safe.
public interface HitSource {
  /// Returns the number of hits for a query.
  int count(int query);

  /// Returns the score of a hit under the search's metric.
  float scoreAt(int query, int rank);

  /// Returns the primary keys of a query's hits in rank order.
  PrimaryKeys keysOf(int query);

  /// Returns the group keys of a query's hits in rank order, boxed by
  /// [io.elanus.engine.expr.eval.GroupKey#valueAt]. Called only for grouping searches.
  Object[] groupsOf(int query);

  /// Returns the hit's index within its struct array, or -1 for a row-level hit.
  default int elementAt(int query, int rank) {
    return -1;
  }

  /// Returns the insert timestamp of the hit's row.
  long rowTsAt(int query, int rank);

  /// Returns the source-specific row number by which output fields are fetched.
  int rowAt(int query, int rank);
}
