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
import java.lang.ref.Reference;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// A graph index over dense vectors. See Malkov and Yashunin, "Efficient and Robust Approximate
/// Nearest Neighbor Search Using Hierarchical Navigable Small World Graphs" (2016).
///
/// An unfiltered search is a best-first traversal with `ef` candidates. It ranks them by the
/// original vectors, by [NeighborCodes] or by [QuantizedVectors]. Candidates ranked by codes are
/// rescored, so the returned scores are always exact.
///
/// For a filtered search, [FilterPlanner] chooses a scan, a two-hop search or a traversal that
/// collects the accepted rows. A range search traverses until it leaves the range; under IP it
/// scans, because the graph does not reach short vectors. A traversal that exceeds its visit limit
/// or finds too few hits falls back to a scan.
///
/// Immutable.
public final class HnswIndex implements DenseIndex {
  /// The default `ef`, unless `k` is larger.
  static final int MIN_DEFAULT_EF = 16;

  private final VectorRows rows;
  private final HnswGraph graph;
  private final @Nullable NeighborCodes neighborCodes;
  private final @Nullable QuantizedVectors quantized;

  /// The vectors that rescore quantized candidates. For DISKANN, they are the copies in the node
  /// blocks.
  private final VectorRows rerankRows;

  HnswIndex(VectorRows rows, HnswGraph graph) {
    this(rows, graph, null, null, rows);
  }

  /// Creates an AUTOINDEX graph. `graph` must read its level 0 lists from `neighborCodes`.
  HnswIndex(VectorRows rows, HnswGraph graph, NeighborCodes neighborCodes) {
    this(rows, graph, neighborCodes, null, rows);
  }

  /// Creates a quantized index whose codes are in row order.
  HnswIndex(VectorRows rows, HnswGraph graph, QuantizedVectors quantized) {
    this(rows, graph, null, quantized, rows);
  }

  /// Creates a DISKANN index, which reads neighbor lists and vectors from `blocks`.
  HnswIndex(VectorRows rows, HnswGraph graph, QuantizedVectors quantized, DiskNodeBlocks blocks) {
    this(rows, blocks.graphView(graph), null, quantized, blocks.vectorView(rows));
  }

  private HnswIndex(
      VectorRows rows,
      HnswGraph graph,
      @Nullable NeighborCodes neighborCodes,
      @Nullable QuantizedVectors quantized,
      VectorRows rerankRows) {
    this.rows = rows;
    this.graph = graph;
    this.neighborCodes = neighborCodes;
    this.quantized = quantized;
    this.rerankRows = rerankRows;
  }

  /// Returns the quantized type if there is one, AUTOINDEX with neighbor codes, and otherwise HNSW.
  @Override
  public IndexType type() {
    if (quantized != null) {
      return quantized.type;
    }
    return neighborCodes == null ? IndexType.HNSW : IndexType.AUTOINDEX;
  }

  @Nullable QuantizedVectors quantized() {
    return quantized;
  }

  @Nullable NeighborCodes neighborCodes() {
    return neighborCodes;
  }

  @Override
  public long sizeBytes() {
    MemorySegment norms = rows.norms();
    long codebooks = neighborCodes == null ? 0 : neighborCodes.codebooks.byteSize();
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
        // Too few accepted rows are reachable in the graph.
        out.reset(k, rows.metric());
        ExactScan.scan(rows, params, accepted, scratch);
      }
    } finally {
      rows.keepAlive();
      Reference.reachabilityFence(graph);
      Reference.reachabilityFence(quantized);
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
        graph, neighborCodes != null, rows.metric(), params, accepted, ef)) {
      case EXACT -> ExactScan.scan(rows, params, accepted, scratch);
      case TWO_HOP -> searchTwoHop(scratch, Objects.requireNonNull(accepted), ef, out);
      case TRAVERSE -> traverse(scratch, params, accepted, ef, out);
    }
  }

  /// Returns a searcher that has descended to level 0. With `approximation`, it reads no original
  /// vectors.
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

  /// Runs the traversal that suits the codes, filter and range. A filtered or range traversal that
  /// exceeds its visit limit is replaced by a scan.
  private void traverse(
      SearchScratch scratch, SearchParams params, @Nullable RowSet accepted, int ef, TopK out) {
    boolean isUnfiltered = accepted == null && !params.isRange();
    HnswSearcher searcher = enterLevel0(scratch, isUnfiltered ? quantized : null);
    if (isUnfiltered && neighborCodes != null) {
      new QuantizedHnswSearcher(neighborCodes, rows, scratch).search(searcher.entryRow(), ef, out);
    } else if (isUnfiltered && quantized != null) {
      searcher.searchLevel0(ef);
      int reranked = rerankCount(quantized, out.k(), ef, params);
      ExactScan.rescore(
          rerankRows, scratch, Math.min(reranked, scratch.pool.size), /* filter= */ null, out);
    } else if (isUnfiltered) {
      searcher.searchLevel0(ef);
      collect(scratch, null, out);
    } else if (accepted != null && !params.isRange() && neighborCodes != null) {
      int visitLimit = FilterPlanner.visitLimit(graph, accepted);
      if (!new QuantizedHnswSearcher(neighborCodes, rows, scratch)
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

  /// Returns whether the filter accepts far fewer rows near the query than overall. A plain
  /// traversal would then visit many nodes before it had enough hits.
  private static boolean isNegativelyCorrelated(HnswSearcher searcher, RowSet accepted) {
    return searcher.selectivityNearEntry(accepted)
        < FilterPlanner.NEGATIVE_CORRELATION_THRESHOLD * accepted.cardinality() / accepted.rows();
  }

  /// Offers the accepted candidates that a search has left in the pool.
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
