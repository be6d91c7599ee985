package io.elanus.engine.index.vector;

import io.elanus.base.column.Column;
import io.elanus.base.schema.MetricType;
import org.jspecify.annotations.Nullable;

/// Finds the nearest rows of one sealed segment's vector column. The index holds graph, lists or
/// norms; the vectors stay in the column.
///
/// The column's memory (and, for an opened index, the mapped index file) must stay open until the
/// last search has returned: closing an arena under a running search crashes the process.
///
/// Thread-safe: immutable after build; searches take scratch space from a pool.
public interface VectorIndex {
  IndexType type();

  MetricType metric();

  int dim();

  int rows();

  /// The raw vectors the index is about.
  Column vectors();

  /// Bytes held beside the column.
  long sizeBytes();

  /// The `k` best rows for one query into `out`, best first, in the wire's scores (squared distance
  /// for L2, inner product for IP, -1..1 for COSINE ...). `out` is reset first and finished at the
  /// end.
  ///
  /// The query is row `query` of `queries`, a column of the vectors' type and dimension. Only rows
  /// of `filter` are returned; null means all. A range in `params` bounds the scores, still at most
  /// `k` hits.
  void search(
      Column queries, int query, int k, SearchParams params, @Nullable RowSet filter, TopK out);

  /// Returns an index over the same vectors, with the same scores, that misses no row.
  VectorIndex exhaustive();

  /// One search for each of the queries `from .. to`, query `q` into `outs[q]`.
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
