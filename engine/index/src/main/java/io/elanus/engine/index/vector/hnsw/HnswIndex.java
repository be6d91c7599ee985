package io.elanus.engine.index.vector.hnsw;

import io.elanus.base.column.Column;
import io.elanus.engine.index.vector.IndexType;
import io.elanus.engine.index.vector.RowSet;
import io.elanus.engine.index.vector.SearchParams;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.index.vector.VectorIndex;
import io.elanus.engine.index.vector.dense.DenseIndex;
import io.elanus.engine.index.vector.dense.ExactScan;
import io.elanus.engine.index.vector.dense.QuantizedVectors;
import io.elanus.engine.index.vector.dense.SearchScratch;
import io.elanus.engine.index.vector.dense.VectorRows;
import io.elanus.engine.index.vector.flat.FlatIndex;
import io.elanus.engine.index.vector.util.ScoredId;
import java.lang.foreign.MemorySegment;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// Layered proximity graph (Malkov and Yashunin, 2016) over dense vectors, searched in place.
///
/// Without a filter a search is a best-first walk of width `ef`, by vectors; when the graph carries
/// [NeighbourCodes] by codes, with the vectors deciding among the `ef` best; or by
/// [io.elanus.engine.index.vector.dense.QuantizedVectors], with the vectors scoring as many as the
/// search refines. With a filter, [FilterPlanner] picks an exact scan of the set, a walk through
/// passing rows only, or a walk through all that keeps passing rows, by neighbours' codes where
/// there are some. A range search walks until it has left the range; by inner product it scans,
/// because short rows can't be reached through the graph. A walk that runs away ends in a scan too.
///
/// Thread-safe: immutable.
public final class HnswIndex implements DenseIndex {
  /// `ef` when the caller gives none, unless `k` is larger.
  static final int MIN_DEFAULT_EF = 16;

  private final VectorRows rows;
  private final HnswGraph graph;
  private final @Nullable NeighbourCodes neighbourCodes;
  private final @Nullable QuantizedVectors quantized;

  /// Where the vectors of a walk by [io.elanus.engine.index.vector.dense.QuantizedVectors] are
  /// read.
  private final VectorRows rerankRows;

  HnswIndex(VectorRows rows, HnswGraph graph) {
    this(rows, graph, null, null, rows);
  }

  /// The graph's links of level 0 must be those of the blocks.
  HnswIndex(VectorRows rows, HnswGraph graph, NeighbourCodes neighbourCodes) {
    this(rows, graph, neighbourCodes, null, rows);
  }

  /// With codes in the order of the rows.
  HnswIndex(VectorRows rows, HnswGraph graph, QuantizedVectors quantized) {
    this(rows, graph, null, quantized, rows);
  }

  /// The same with links and vectors in blocks.
  HnswIndex(VectorRows rows, HnswGraph graph, QuantizedVectors quantized, DiskNodeBlocks blocks) {
    this(rows, blocks.graphView(graph), null, quantized, blocks.vectorView(rows));
  }

  private HnswIndex(
      VectorRows rows,
      HnswGraph graph,
      @Nullable NeighbourCodes neighbourCodes,
      @Nullable QuantizedVectors quantized,
      VectorRows rerankRows) {
    this.rows = rows;
    this.graph = graph;
    this.neighbourCodes = neighbourCodes;
    this.quantized = quantized;
    this.rerankRows = rerankRows;
  }

  /// HNSW, AUTOINDEX when the graph carries codes, or a kind that is walked by codes.
  @Override
  public IndexType type() {
    if (quantized != null) {
      return quantized.type;
    }
    return neighbourCodes == null ? IndexType.HNSW : IndexType.AUTOINDEX;
  }

  @Nullable QuantizedVectors quantized() {
    return quantized;
  }

  @Nullable NeighbourCodes neighbourCodes() {
    return neighbourCodes;
  }

  @Override
  public long sizeBytes() {
    MemorySegment norms = rows.norms();
    long codebooks = neighbourCodes == null ? 0 : neighbourCodes.codebooks.byteSize();
    long codeBytes = quantized == null ? codebooks : quantized.sizeBytes();
    return graph.sizeBytes() + codeBytes + (norms == null ? 0 : norms.byteSize());
  }

  @Override
  public VectorRows vectorRows() {
    return rows;
  }

  @Override
  public VectorIndex exhaustive() {
    return new FlatIndex(rows);
  }

  HnswGraph graph() {
    return graph;
  }

  @Override
  public void search(
      Column queries, int query, int k, SearchParams params, @Nullable RowSet filter, TopK out) {
    RowSet accepted = filter == null || filter.isFull() ? null : filter;
    rows.checkFilter(filter);
    SearchScratch scratch = SearchScratch.POOL.acquire();
    out.reset(k, rows.metric());
    scratch.queries.set(rows, queries, query, out);
    int reranked = quantized == null ? k : rerankCount(quantized, k, k, params);
    int ef = Math.max(k, params.ef() > 0 ? params.ef() : MIN_DEFAULT_EF);
    try {
      runStrategy(scratch, params, accepted, Math.max(ef, reranked), out);
      if (hasTooFewHits(k, params, accepted, out)) {
        // The passing rows don't hang together in the graph.
        out.reset(k, rows.metric());
        ExactScan.scan(rows, params, accepted, scratch);
      }
    } finally {
      rows.keepAlive();
      java.lang.ref.Reference.reachabilityFence(graph);
      java.lang.ref.Reference.reachabilityFence(quantized);
    }
    out.finish();
    scratch.queries.clear();
    SearchScratch.POOL.release(scratch);
  }

  private boolean hasTooFewHits(int k, SearchParams params, @Nullable RowSet accepted, TopK out) {
    return !params.isRange()
        && out.size() < Math.min(k, accepted == null ? rows() : accepted.cardinality());
  }

  private void runStrategy(
      SearchScratch scratch, SearchParams params, @Nullable RowSet accepted, int ef, TopK out) {
    switch (FilterPlanner.choose(
        graph, neighbourCodes != null, rows.metric(), params, accepted, ef)) {
      case EXACT -> ExactScan.scan(rows, params, accepted, scratch);
      case TWO_HOP -> searchTwoHop(scratch, Objects.requireNonNull(accepted), ef, out);
      case TRAVERSE -> traverse(scratch, params, accepted, ef, out);
    }
  }

  /// At the entry to level 0; by `approximation` all the way when there are some, so that no vector
  /// is read on it.
  private HnswSearcher enterLevel0(
      SearchScratch scratch, @Nullable QuantizedVectors approximation) {
    HnswSearcher searcher = new HnswSearcher(graph, rows, scratch);
    searcher.setQuery(scratch.queries.address(0), scratch.queries.factor(0));
    if (approximation != null) {
      searcher.useQuantized(approximation);
    }
    searcher.descend(0);
    return searcher;
  }

  private void searchTwoHop(SearchScratch scratch, RowSet accepted, int ef, TopK out) {
    HnswSearcher searcher = enterLevel0(scratch, null);
    searcher.searchTwoHop(accepted, FilterPlanner.twoHopEf(ef));
    collect(scratch, accepted, out);
  }

  private void traverse(
      SearchScratch scratch, SearchParams params, @Nullable RowSet accepted, int ef, TopK out) {
    boolean isUnfiltered = accepted == null && !params.isRange();
    HnswSearcher searcher = enterLevel0(scratch, isUnfiltered ? quantized : null);
    if (isUnfiltered && neighbourCodes != null) {
      new QuantizedHnswSearcher(neighbourCodes, rows, scratch).search(searcher.entryRow(), ef, out);
    } else if (isUnfiltered && quantized != null) {
      searcher.searchLevel0(ef);
      int reranked = rerankCount(quantized, out.k(), ef, params);
      ExactScan.rescore(rerankRows, scratch, Math.min(reranked, scratch.pool.size), null, out);
    } else if (isUnfiltered) {
      searcher.searchLevel0(ef);
      collect(scratch, null, out);
    } else if (accepted != null && !params.isRange() && neighbourCodes != null) {
      int visitLimit = FilterPlanner.visitLimit(graph, accepted);
      if (!new QuantizedHnswSearcher(neighbourCodes, rows, scratch)
          .search(searcher.entryRow(), ef, accepted, visitLimit, out)) {
        ExactScan.scan(rows, params, accepted, scratch);
      }
    } else if (accepted != null
        && !params.isRange()
        && isNegativelyCorrelated(searcher, accepted)) {
      searchTwoHop(scratch, accepted, ef, out);
    } else if (searcher.searchFiltered(
        accepted, params, ef, FilterPlanner.visitLimit(graph, accepted))) {
      TopK found = scratch.results;
      for (int i = 0; i < found.size(); i++) {
        out.offer(found.rowAt(i), found.scoreAt(i));
      }
    } else {
      ExactScan.scan(rows, params, accepted, scratch);
    }
  }

  /// Whether the rows near the query pass much less often than others: a walk through all rows
  /// would go a long way before it has enough of those that do.
  private static boolean isNegativelyCorrelated(HnswSearcher searcher, RowSet accepted) {
    return searcher.selectivityNearEntry(accepted)
        < FilterPlanner.NEGATIVE_CORRELATION_THRESHOLD * accepted.cardinality() / accepted.rows();
  }

  private void collect(SearchScratch scratch, @Nullable RowSet accepted, TopK out) {
    for (int i = 0; i < scratch.pool.size; i++) {
      long key = scratch.pool.keys[i];
      int row = ScoredId.id(key);
      if (accepted == null || accepted.contains(row)) {
        out.offer(row, rows.toScore(ScoredId.similarity(key)));
      }
    }
  }

  /// Returns the number of candidates to rescore. DISKANN rescores all `ef` of them, because the
  /// traversal has already read the blocks that hold their vectors.
  private static int rerankCount(QuantizedVectors codes, int k, int ef, SearchParams params) {
    return codes.type == IndexType.DISKANN ? Math.max(k, ef) : codes.rerankCount(k, params);
  }
}
