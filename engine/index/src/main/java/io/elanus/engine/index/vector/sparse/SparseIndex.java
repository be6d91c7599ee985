package io.elanus.engine.index.vector.sparse;

import io.elanus.base.column.Column;
import io.elanus.base.error.Invariant;
import io.elanus.base.schema.MetricType;
import io.elanus.engine.index.vector.IndexType;
import io.elanus.engine.index.vector.RowSet;
import io.elanus.engine.index.vector.SearchParams;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.index.vector.VectorIndex;
import java.lang.ref.Reference;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// An exact index over sparse vectors for IP and BM25. It searches its postings with
/// [MaxScoreSearcher], and scans the rows if it has no postings or the filter is very selective.
///
/// Thread-safe: immutable except for the lazily computed totals.
public final class SparseIndex implements VectorIndex {
  /// The cost of scoring one row, measured in postings read.
  private static final int POSTINGS_PER_ROW_SCAN = 32;

  final SparseRows rows;
  private final MetricType metric;
  final @Nullable SparsePostings postings;

  /// Computed lazily.
  private volatile @Nullable Totals totals;

  /// The number of rows that have a term, and the sum of their lengths.
  record Totals(int docCount, long sumTotalTermFreq) {}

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

  /// Returns 0, because sparse vectors have no fixed dimension.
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

  Totals totals() {
    Totals known = totals;
    if (known == null) {
      int docCount = 0;
      long total = 0;
      // The stored lengths spare the first search a scan of the column.
      boolean hasLengths = postings != null && metric == MetricType.BM25;
      try {
        for (int row = 0; row < rows.count(); row++) {
          float length = hasLengths ? postings().lengthOf(row) : rows.length(row);
          docCount += length > 0 ? 1 : 0;
          total += (long) length;
        }
      } finally {
        rows.keepAlive();
        Reference.reachabilityFence(postings);
      }
      known = new Totals(docCount, total);
      totals = known;
    }
    return known;
  }

  /// Returns the postings. Must not be called on a brute-force index.
  SparsePostings postings() {
    return Objects.requireNonNull(postings);
  }

  @Override
  public void search(
      Column queries, int query, int k, SearchParams params, @Nullable RowSet filter, TopK out) {
    Invariant.check(
        filter == null || filter.rows() == rows.count(),
        "filter and index differ in their row count");
    Invariant.check(
        params.sparse().isBm25() == (metric == MetricType.BM25),
        "search parameters do not match the index's metric");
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
      Reference.reachabilityFence(postings);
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
      postingCount += ordinal < 0 ? 0 : postings.countOf(ordinal);
    }
    return (long) filter.cardinality() * POSTINGS_PER_ROW_SCAN < postingCount;
  }
}
