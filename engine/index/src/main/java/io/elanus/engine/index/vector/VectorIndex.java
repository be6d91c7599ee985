package io.elanus.engine.index.vector;

import io.elanus.base.column.Column;
import io.elanus.base.schema.MetricType;
import org.jspecify.annotations.Nullable;

/// Finds nearest neighbors in an immutable vector column, usually that of a sealed segment. The
/// index holds the search structure; the original vectors stay in the column.
///
/// The memory of the column and of the index file must stay open until the last search has
/// returned. Accesses are unchecked, so closing an arena during a search crashes the process.
///
/// Thread-safe.
public interface VectorIndex {
  /// Returns the type of the structure that was built. It can differ from the requested type:
  /// BIN_FLAT yields FLAT, and AUTOINDEX may yield HNSW, for example.
  IndexType type();

  /// Returns the metric that the index was built for.
  MetricType metric();

  /// Returns the vector dimension, or 0 for sparse vectors.
  int dim();

  /// Returns the number of indexed vectors.
  int rows();

  /// Returns the indexed column.
  Column vectors();

  /// Returns the size of the index, excluding the column.
  long sizeBytes();

  /// Finds the best `k` rows for one query. Scores are those reported to clients: the squared
  /// distance for L2, the inner product for IP, and a value in `[-1, 1]` for COSINE.
  ///
  /// @param queries a column with the type and dimension of the indexed vectors
  /// @param query the row of `queries` to search for
  /// @param params the search parameters; a range search also returns at most `k` hits
  /// @param filter a set of length [#rows] with the rows that may be returned, or null for all
  /// @param out receives the hits, best first; this method resets and finishes it
  void search(
      Column queries, int query, int k, SearchParams params, @Nullable RowSet filter, TopK out);

  /// Returns an exact index over the same vectors. A MinHash index returns itself, because its
  /// bands define which rows match.
  VectorIndex exhaustive();

  /// Returns the index that serves searches without a [recall target][SearchParams#hasTarget] in
  /// place of this one, or null if there is no other.
  default @Nullable VectorIndex literal() {
    return null;
  }

  /// Describes the effort with which a search for `k` hits starts, such as `ef=128`, or returns
  /// null if this index has none.
  default @Nullable String describeEffort(int k, SearchParams params) {
    return null;
  }

  /// Runs [#search] for each query `q` in `[from, to)` and stores its hits in `outs[q]`.
  default void searchAll(
      Column queries,
      int from,
      int to,
      int k,
      SearchParams params,
      @Nullable RowSet filter,
      TopK[] outs) {
    for (int q = from; q < to; q++) {
      search(queries, q, k, params, filter, outs[q]);
    }
  }
}
