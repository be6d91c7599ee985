package io.elanus.engine.index.vector;

import io.elanus.base.column.Column;
import io.elanus.base.column.VectorOrdinals;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.MetricType;
import java.lang.foreign.MemorySegment;
import org.jspecify.annotations.Nullable;

/// An exact search through rows that lie in several columns, one after another: those of a growing
/// segment. Scores are those of [FlatIndex], [SparseIndex] and [MinHashIndex].
///
/// Confined to the caller; the columns' memory must stay open until [#scan] has returned.
public final class PartialScan {
  private static final int QUERIES_AT_ONCE = 64;

  private final Column queries;
  private final MetricType metric;
  private final SearchParams params;
  private final TopK[] outs;

  /// Query `q` is row `q` of `queries`, with its result in `outs[q]`, which the caller resets
  /// before and finishes after.
  public PartialScan(Column queries, MetricType metric, SearchParams params, TopK[] outs) {
    this.queries = queries;
    this.metric = metric;
    this.params = params;
    this.outs = outs;
  }

  /// Offers rows to the results of the queries `from .. to`; null for `filter`, which is about the
  /// whole segment, means all of them.
  public void scan(Rows rows, int from, int to, @Nullable RowSet filter) {
    if (rows.vectors.type() == DataType.SPARSE_FLOAT_VECTOR) {
      scanSparse(rows, from, to, filter);
      return;
    }
    VectorOrdinals places = rows.vectors.places();
    if (places != null) {
      scanGaps(rows, places, from, to, filter);
      return;
    }
    if (metric == MetricType.MHJACCARD) {
      Signatures signatures = new Signatures(rows.vectors, params.bands());
      for (int q = from; q < to; q++) {
        MemorySegment query = queries.sliceAt(q);
        signatures.scan(query, rows.firstRow, params.bands().byJaccard(), filter, outs[q]);
      }
      return;
    }
    MemorySegment norms = metric == MetricType.COSINE ? rows.norms : null;
    VectorRows vectors = VectorRows.of(rows.vectors, metric, norms);
    Scratch scratch = Scratch.POOL.take();
    try {
      for (int q = from; q < to; q += QUERIES_AT_ONCE) {
        scratch.queries.set(vectors, queries, q, Math.min(QUERIES_AT_ONCE, to - q), outs);
        ExactScan.scan(vectors, rows.firstRow, params, filter, scratch);
        scratch.queries.clear();
      }
    } finally {
      vectors.keepAlive();
    }
    Scratch.POOL.give(scratch);
  }

  /// Scans the vectors alone, then gives the hits the numbers of their rows.
  private void scanGaps(
      Rows rows, VectorOrdinals places, int from, int to, @Nullable RowSet filter) {
    RowSet chosen =
        filter == null
            ? null
            : RowSet.of(places.placesOf(filter.words(), rows.firstRow >> 6), places.count());
    TopK[] found = new TopK[outs.length];
    for (int q = from; q < to; q++) {
      found[q] = new TopK();
      found[q].reset(outs[q].k(), metric);
    }
    new PartialScan(queries, metric, params, found)
        .scan(new Rows(rows.vectors.vectors(), rows.norms, 0), from, to, chosen);
    for (int q = from; q < to; q++) {
      for (int i = 0; i < found[q].size(); i++) {
        int row = rows.firstRow + places.rowAt(found[q].rowAt(i));
        outs[q].offer(row, found[q].scoreAt(i));
      }
      for (int place : found[q].tied()) {
        outs[q].offer(rows.firstRow + places.rowAt(place), found[q].worstScore());
      }
    }
  }

  private void scanSparse(Rows rows, int from, int to, @Nullable RowSet filter) {
    SparseRows vectors = SparseRows.of(rows.vectors);
    SparseScratch scratch = SparseScratch.POOL.take();
    try {
      for (int q = from; q < to; q++) {
        scratch.query.set(queries, q, params.sparse().dropRatio());
        vectors.scan(scratch.query, rows.firstRow, params, filter, outs[q]);
      }
    } finally {
      vectors.keepAlive();
    }
    SparseScratch.POOL.give(scratch);
  }

  /// The rows from `firstRow` on, a multiple of 64, of a segment: native vectors and, where
  /// [NormWriter#isNeeded], their inverse norms.
  ///
  /// Immutable.
  public record Rows(Column vectors, @Nullable MemorySegment norms, int firstRow) {}
}
