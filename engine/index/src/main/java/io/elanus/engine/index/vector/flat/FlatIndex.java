package io.elanus.engine.index.vector.flat;

import io.elanus.base.column.Column;
import io.elanus.base.schema.MetricType;
import io.elanus.engine.index.vector.IndexType;
import io.elanus.engine.index.vector.RowSet;
import io.elanus.engine.index.vector.SearchParams;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.index.vector.VectorIndex;
import io.elanus.engine.index.vector.dense.DenseIndex;
import io.elanus.engine.index.vector.dense.ExactScan;
import io.elanus.engine.index.vector.dense.SearchScratch;
import io.elanus.engine.index.vector.dense.VectorRows;
import java.lang.foreign.MemorySegment;
import org.jspecify.annotations.Nullable;

/// An exact index that scores every accepted row. A batch of queries shares one pass over the rows.
///
/// Immutable.
public final class FlatIndex implements DenseIndex {
  /// The number of queries that share one pass.
  private static final int QUERY_BATCH_SIZE = 64;

  private final VectorRows rows;

  /// Creates an index that shares the vectors and norms of `rows`.
  public FlatIndex(VectorRows rows) {
    this.rows = rows;
  }

  /// Creates an index over a dense column without nulls. Copies a heap column to native memory, and
  /// computes the norms for COSINE.
  public static FlatIndex of(Column vectors, MetricType metric) {
    return new FlatIndex(VectorRows.of(vectors, metric));
  }

  @Override
  public IndexType type() {
    return IndexType.FLAT;
  }

  @Override
  public long sizeBytes() {
    MemorySegment norms = rows.norms();
    return norms == null ? 0 : norms.byteSize();
  }

  @Override
  public VectorRows vectorRows() {
    return rows;
  }

  @Override
  public VectorIndex exhaustive() {
    return this;
  }

  @Override
  public void search(
      Column queries, int query, int k, SearchParams params, @Nullable RowSet filter, TopK out) {
    rows.checkFilter(filter);
    SearchScratch scratch = SearchScratch.POOL.acquire();
    out.reset(k, rows.metric());
    scratch.queries.set(rows, queries, query, out);
    scan(scratch, params, filter);
    SearchScratch.POOL.release(scratch);
    out.finish();
  }

  @Override
  public void searchAll(
      Column queries,
      int from,
      int to,
      int k,
      SearchParams params,
      @Nullable RowSet filter,
      TopK[] outs) {
    rows.checkFilter(filter);
    SearchScratch scratch = SearchScratch.POOL.acquire();
    for (int q = from; q < to; q++) {
      outs[q].reset(k, rows.metric());
    }
    for (int q = from; q < to; q += QUERY_BATCH_SIZE) {
      scratch.queries.set(rows, queries, q, Math.min(QUERY_BATCH_SIZE, to - q), outs);
      scan(scratch, params, filter);
    }
    SearchScratch.POOL.release(scratch);
    for (int q = from; q < to; q++) {
      outs[q].finish();
    }
  }

  /// Scans for the queries in `scratch`. If this fails, the scratch is garbage-collected instead of
  /// returning to the pool.
  private void scan(SearchScratch scratch, SearchParams params, @Nullable RowSet filter) {
    try {
      ExactScan.scan(rows, params, filter, scratch);
    } finally {
      rows.keepAlive();
    }
    scratch.queries.clear();
  }
}
