package io.elanus.engine.index;

import io.elanus.base.column.Column;
import io.elanus.base.column.VectorOrdinals;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.MetricType;
import io.elanus.engine.index.vector.RowSet;
import io.elanus.engine.index.vector.SearchParams;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.index.vector.dense.ExactScan;
import io.elanus.engine.index.vector.dense.SearchScratch;
import io.elanus.engine.index.vector.dense.VectorRows;
import io.elanus.engine.index.vector.minhash.MinHashSignatures;
import io.elanus.engine.index.vector.sparse.SparseRows;
import java.lang.foreign.MemorySegment;
import org.jspecify.annotations.Nullable;

/// An exact search through rows that lie in several columns, one after another: those of a growing
/// segment. Scores are those of [io.elanus.engine.index.vector.flat.FlatIndex],
/// [io.elanus.engine.index.vector.sparse.SparseIndex] and
/// [io.elanus.engine.index.vector.minhash.MinHashIndex].
///
/// Confined to the caller; the columns' memory must stay open until [#scan] has returned.
public final class ChunkScanner {
  private static final int QUERY_BATCH_SIZE = 64;

  private final Column queries;
  private final MetricType metric;
  private final SearchParams params;
  private final TopK[] outs;

  /// Query `q` is row `q` of `queries`, with its result in `outs[q]`, which the caller resets
  /// before and finishes after.
  public ChunkScanner(Column queries, MetricType metric, SearchParams params, TopK[] outs) {
    this.queries = queries;
    this.metric = metric;
    this.params = params;
    this.outs = outs;
  }

  /// Offers rows to the results of the queries `from .. to`; null for `filter`, which is about the
  /// whole segment, means all of them.
  public void scan(Chunk chunk, int from, int to, @Nullable RowSet filter) {
    if (chunk.vectors.type() == DataType.SPARSE_FLOAT_VECTOR) {
      SparseRows vectors = SparseRows.of(chunk.vectors);
      vectors.scanAll(queries, from, to, chunk.firstRow, params, filter, outs);
      return;
    }
    VectorOrdinals ordinals = chunk.vectors.ordinals();
    if (ordinals != null) {
      scanNullable(chunk, ordinals, from, to, filter);
      return;
    }
    if (metric == MetricType.MHJACCARD) {
      MinHashSignatures signatures = new MinHashSignatures(chunk.vectors, params.minHash());
      for (int q = from; q < to; q++) {
        MemorySegment query = queries.sliceAt(q);
        signatures.scan(query, chunk.firstRow, params.minHash().scoreByJaccard(), filter, outs[q]);
      }
      return;
    }
    MemorySegment norms = metric == MetricType.COSINE ? chunk.norms : null;
    VectorRows vectors = VectorRows.of(chunk.vectors, metric, norms);
    SearchScratch scratch = SearchScratch.POOL.acquire();
    try {
      for (int q = from; q < to; q += QUERY_BATCH_SIZE) {
        scratch.queries.set(vectors, queries, q, Math.min(QUERY_BATCH_SIZE, to - q), outs);
        ExactScan.scan(vectors, chunk.firstRow, params, filter, scratch);
        scratch.queries.clear();
      }
    } finally {
      vectors.keepAlive();
    }
    SearchScratch.POOL.release(scratch);
  }

  /// Scans the vectors alone, then gives the hits the numbers of their rows.
  private void scanNullable(
      Chunk chunk, VectorOrdinals ordinals, int from, int to, @Nullable RowSet filter) {
    RowSet accepted =
        filter == null
            ? null
            : RowSet.of(
                ordinals.toOrdinalBits(filter.words(), chunk.firstRow >> 6), ordinals.count());
    TopK[] found = new TopK[outs.length];
    for (int q = from; q < to; q++) {
      found[q] = new TopK();
      found[q].reset(outs[q].k(), metric);
    }
    new ChunkScanner(queries, metric, params, found)
        .scan(new Chunk(chunk.vectors.vectors(), chunk.norms, 0), from, to, accepted);
    for (int q = from; q < to; q++) {
      for (int i = 0; i < found[q].size(); i++) {
        int row = chunk.firstRow + ordinals.rowAt(found[q].rowAt(i));
        outs[q].offer(row, found[q].scoreAt(i));
      }
      for (int ordinal : found[q].tied()) {
        outs[q].offer(chunk.firstRow + ordinals.rowAt(ordinal), found[q].worstScore());
      }
    }
  }

  /// The rows from `firstRow` on, a multiple of 64, of a segment: native vectors and, where
  /// [io.elanus.engine.index.vector.dense.NormWriter#isNeeded], their inverse norms.
  ///
  /// Immutable.
  public record Chunk(Column vectors, @Nullable MemorySegment norms, int firstRow) {}
}
