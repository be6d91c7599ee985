package io.elanus.engine.index.vector.sparse;

import io.elanus.base.column.Column;
import io.elanus.base.error.Invariant;
import io.elanus.base.schema.MetricType;
import io.elanus.engine.index.vector.IndexType;
import io.elanus.engine.index.vector.RowSet;
import io.elanus.engine.index.vector.SearchParams;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.index.vector.VectorIndex;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// Sparse vectors by inner product or BM25, exact. With postings a search reads only what may be
/// among the best ([MaxScoreSearcher]); without, or when few rows pass the filter, it scans.
///
/// Thread-safe: immutable but for a sum that is taken when it is first asked for.
public final class SparseIndex implements VectorIndex {
  /// Postings that are read in the time in which one row is scored.
  private static final int POSTINGS_PER_ROW_SCAN = 32;

  final SparseRows rows;
  private final MetricType metric;
  final @Nullable SparsePostings postings;

  /// -1 until somebody asks.
  private volatile long totalLength = -1;

  SparseIndex(SparseRows rows, MetricType metric, @Nullable SparsePostings postings) {
    this.rows = rows;
    this.metric = metric;
    this.postings = postings;
  }

  /// Returns an index without postings, which scores every row.
  public static SparseIndex bruteForce(Column vectors, MetricType metric) {
    return new SparseIndex(SparseRows.of(vectors), metric, null);
  }

  @Override
  public VectorIndex exhaustive() {
    return this;
  }

  @Override
  public IndexType type() {
    return IndexType.SPARSE_INVERTED_INDEX;
  }

  @Override
  public MetricType metric() {
    return metric;
  }

  /// 0: sparse vectors have as many dimensions as they like.
  @Override
  public int dim() {
    return 0;
  }

  @Override
  public int rows() {
    return rows.count();
  }

  @Override
  public Column vectors() {
    return rows.column;
  }

  @Override
  public long sizeBytes() {
    return postings == null ? 0 : postings.sizeBytes();
  }

  /// The sum of the lengths of all rows.
  long totalLength() {
    long total = totalLength;
    if (total < 0) {
      total = 0;
      try {
        for (int row = 0; row < rows.count(); row++) {
          total += (long) rows.length(row);
        }
      } finally {
        rows.keepAlive();
      }
      totalLength = total;
    }
    return total;
  }

  /// What a stored index consists of.
  SparsePostings postings() {
    return Objects.requireNonNull(postings);
  }

  @Override
  public void search(
      Column queries, int query, int k, SearchParams params, @Nullable RowSet filter, TopK out) {
    Invariant.check(filter == null || filter.rows() == rows.count(), "filter over another segment");
    Invariant.check(
        params.sparse().isBm25() == (metric == MetricType.BM25), "parameters of another metric");
    SparseScratch scratch = SparseScratch.POOL.acquire();
    out.reset(k, metric);
    scratch.query.set(queries, query, params.sparse().dropRatio());
    try {
      if (postings == null || isScanCheaper(postings, scratch.query, filter)) {
        rows.scan(scratch.query, 0, params, filter, out);
      } else {
        new MaxScoreSearcher(postings, rows, params, scratch).search(filter, out);
      }
    } finally {
      rows.keepAlive();
      java.lang.ref.Reference.reachabilityFence(postings);
    }
    out.finish();
    SparseScratch.POOL.release(scratch);
  }

  private static boolean isScanCheaper(
      SparsePostings postings, SparseQuery query, @Nullable RowSet filter) {
    if (filter == null || filter.isFull()) {
      return false;
    }
    long postingCount = 0;
    for (int i = 0; i < query.count; i++) {
      int ordinal = postings.ordinalOf(query.terms[i]);
      postingCount += ordinal < 0 ? 0 : postings.start(ordinal + 1) - postings.start(ordinal);
    }
    return (long) filter.cardinality() * POSTINGS_PER_ROW_SCAN < postingCount;
  }
}
