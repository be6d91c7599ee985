package io.elanus.base.merge;

import io.elanus.base.column.PrimaryKeys;

/// The hits of one segment, node or shard for each query, in the order that [HitMerge] requires.
/// The hits of a query have consecutive positions, starting at [#first].
///
/// Not thread-safe.
public interface HitSource {
  /// Returns the number of hits for a query.
  int count(int query);

  /// Returns the position of a query's best hit.
  default int first(int query) {
    return 0;
  }

  /// Returns whether the hits of each query are known to be free of duplicates.
  default boolean isDistinct() {
    return false;
  }

  /// Returns the score of a hit under the search's metric.
  float scoreAt(int query, int position);

  /// Returns the primary keys of a query's hits, indexed by position.
  PrimaryKeys keysOf(int query);

  /// Returns the boxed group keys of a query's hits, indexed by position. Called only for grouping
  /// searches.
  Object[] groupsOf(int query);

  /// Returns the hit's index within its struct array, or -1 for a row-level hit.
  default int elementAt(int query, int position) {
    return -1;
  }

  /// Returns the insert timestamp of the hit's row, or 0 if the source has none.
  long rowTsAt(int query, int position);

  /// Returns the source-specific row number by which output fields are fetched.
  int rowAt(int query, int position);
}
