package io.elanus.engine.index;

import io.elanus.base.column.Column;
import io.elanus.base.column.VectorOrdinals;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.MetricType;
import io.elanus.engine.index.vector.RowSet;
import io.elanus.engine.index.vector.SearchParams;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.index.vector.VectorIndex;
import io.elanus.engine.index.vector.dense.ExactScan;
import io.elanus.engine.index.vector.dense.SearchScratch;
import io.elanus.engine.index.vector.dense.VectorRows;
import io.elanus.engine.index.vector.minhash.MinHashSignatures;
import io.elanus.engine.index.vector.rabitq.PreparedQueries;
import io.elanus.engine.index.vector.rabitq.ScanCodes;
import io.elanus.engine.index.vector.sparse.SparseRows;
import java.lang.foreign.MemorySegment;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Searches the chunks of a growing segment and accumulates the hits across chunks. The scores
/// equal those of [VectorIndexBuilder#exact], and so do the hits unless a chunk has [ScanCodes].
///
/// Not thread-safe. A chunk's memory must stay open until [#scan] returns.
public final class ChunkScanner {
  private static final int QUERY_BATCH_SIZE = 64;

  private final Column queries;
  private final MetricType metric;
  private final SearchParams params;
  private final TopK[] outs;
  private boolean requiresBand;

  /// By the first query of a batch.
  private Map<Integer, PreparedQueries> prepared = new HashMap<>();

  /// Creates a scanner that collects the hits for row `q` of `queries` in `outs[q]`. The caller
  /// resets the collectors before the first chunk and finishes them after the last.
  public ChunkScanner(Column queries, MetricType metric, SearchParams params, TopK[] outs) {
    this.queries = queries;
    this.metric = metric;
    this.params = params;
    this.outs = outs;
  }

  /// Makes MinHash scans skip the rows that an index would not find, which share no band with the
  /// query.
  public void requireMatchingBand() {
    requiresBand = true;
  }

  /// Searches the index of a chunk's leading rows for the queries `[from, to)`.
  ///
  /// @param indexed these rows, including null ones
  /// @param accepted the accepted ones among them, numbered from `firstRow`
  public void search(
      VectorIndex index, Column indexed, int firstRow, int from, int to, RowSet accepted) {
    VectorOrdinals ordinals = indexed.ordinals();
    RowSet filter =
        ordinals == null
            ? accepted
            : RowSet.of(ordinals.toOrdinalBits(accepted.words(), 0), ordinals.count());
    TopK found = new TopK();
    for (int q = from; q < to; q++) {
      index.search(
          queries, q, outs[q].k(), competitive(outs[q]), filter.isFull() ? null : filter, found);
      offerAll(found, ordinals, firstRow, outs[q]);
    }
  }

  /// Narrows a sparse search to the scores that can still enter `out`, so that it can prune.
  private SearchParams competitive(TopK out) {
    if (queries.type() != DataType.SPARSE_FLOAT_VECTOR || !out.isFull() || out.size() == 0) {
      return params;
    }
    return params.withRange(Math.nextDown(out.worstScore()), params.rangeFilter());
  }

  private static void offerAll(
      TopK found, @Nullable VectorOrdinals ordinals, int firstRow, TopK out) {
    float worst = Float.NaN;
    for (int i = 0; i < found.size(); i++) {
      int hit = found.rowAt(i);
      worst = found.scoreAt(i);
      out.offer(firstRow + (ordinals == null ? hit : ordinals.rowAt(hit)), worst);
    }
    for (int hit : found.tied()) {
      out.offer(firstRow + (ordinals == null ? hit : ordinals.rowAt(hit)), worst);
    }
  }

  /// Scans one chunk for the queries `[from, to)`.
  ///
  /// @param filter the accepted rows of the whole segment, or null for all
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
        signatures.scan(
            query,
            chunk.firstRow,
            params.minHash().scoreByJaccard(),
            requiresBand,
            filter,
            outs[q]);
      }
      return;
    }
    VectorRows vectors = chunk.toRows(metric);
    SearchScratch scratch = SearchScratch.POOL.acquire();
    try {
      for (int q = from; q < to; q += QUERY_BATCH_SIZE) {
        scratch.queries.set(vectors, queries, q, Math.min(QUERY_BATCH_SIZE, to - q), outs);
        if (chunk.codes == null) {
          ExactScan.scan(vectors, chunk.firstRow, params, filter, scratch);
        } else {
          PreparedQueries batch = prepared.computeIfAbsent(q, _ -> new PreparedQueries());
          chunk.codes.scan(vectors, chunk.encoded, chunk.firstRow, params, filter, scratch, batch);
        }
        scratch.queries.clear();
      }
    } finally {
      vectors.keepAlive();
    }
    // Not in the finally block: after a failure, the scratch is left to the garbage collector.
    SearchScratch.POOL.release(scratch);
  }

  /// Scans the non-null vectors by ordinal, then maps the hits back to rows.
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
    ChunkScanner scanner = new ChunkScanner(queries, metric, params, found);
    scanner.requiresBand = requiresBand;
    scanner.prepared = prepared;
    scanner.scan(
        new Chunk(chunk.vectors.vectors(), chunk.norms, 0, chunk.codes, chunk.encoded),
        from,
        to,
        accepted);
    for (int q = from; q < to; q++) {
      found[q].finish();
      offerAll(found[q], ordinals, chunk.firstRow, outs[q]);
    }
  }

  /// Consecutive rows of a segment.
  ///
  /// @param vectors the vectors, in native memory
  /// @param norms their inverse norms; null if the data type does not support COSINE
  /// @param firstRow the segment row number of the first row; a multiple of 64
  /// @param codes the codes of the first `encoded` non-null vectors, if any
  public record Chunk(
      Column vectors,
      @Nullable MemorySegment norms,
      int firstRow,
      @Nullable ScanCodes codes,
      int encoded) {
    /// Creates a chunk without codes.
    public Chunk(Column vectors, @Nullable MemorySegment norms, int firstRow) {
      this(vectors, norms, firstRow, null, /* encoded= */ 0);
    }

    /// Returns a copy whose first `count` non-null vectors have codes.
    public Chunk withCodes(ScanCodes newCodes, int count) {
      return new Chunk(vectors, norms, firstRow, newCodes, count);
    }

    /// Returns the non-null dense vectors for scoring with `metric`.
    public VectorRows toRows(MetricType metric) {
      return VectorRows.of(vectors.vectors(), metric, metric == MetricType.COSINE ? norms : null);
    }
  }
}
