package io.elanus.engine.index.vector.hnsw;

import io.elanus.base.column.Column;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.index.vector.IndexType;
import io.elanus.engine.index.vector.RowSet;
import io.elanus.engine.index.vector.SearchParams;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.index.vector.VectorIndex;
import io.elanus.engine.index.vector.dense.DenseIndex;
import io.elanus.engine.index.vector.dense.ExactScan;
import io.elanus.engine.index.vector.dense.QuantizedVectors;
import io.elanus.engine.index.vector.dense.QueryBatch;
import io.elanus.engine.index.vector.dense.SearchScratch;
import io.elanus.engine.index.vector.dense.VectorRows;
import io.elanus.engine.index.vector.flat.FlatIndex;
import io.elanus.engine.index.vector.graph.NearDuplicates;
import io.elanus.engine.index.vector.util.CandidatePool;
import io.elanus.engine.index.vector.util.ScoredId;
import java.lang.foreign.MemorySegment;
import java.lang.ref.Reference;
import org.jspecify.annotations.Nullable;

/// A graph index over dense vectors. See Malkov and Yashunin, "Efficient and Robust Approximate
/// Nearest Neighbor Search Using Hierarchical Navigable Small World Graphs" (2016).
///
/// An unfiltered search is a best-first traversal with `ef` candidates. It ranks them by the
/// original vectors or by [QuantizedVectors]. Candidates ranked by codes are rescored, so the
/// returned scores are always exact. The followers of [NearDuplicates] are scored last.
///
/// For a filtered search, [FilterPlanner] chooses a scan, a two-hop search or a traversal that
/// collects the accepted rows. A range search traverses until it leaves the range; under IP it
/// scans, because the graph does not reach short vectors. A traversal that exceeds its visit limit
/// or finds too few hits falls back to a scan.
///
/// A search with a recall target uses the graph only if the vectors have no clustered codes. It
/// then raises `ef`, and ranks by the original vectors, because no `ef` makes up for coarse
/// quantization.
///
/// Immutable.
public final class HnswIndex implements DenseIndex {
  /// The default `ef`, unless `k` is larger.
  private static final int DEFAULT_EF = 16;

  /// The `ef` with which a graph like that of AUTOINDEX meets the default recall target.
  private static final int AUTO_DEFAULT_EF = 128;

  /// A search with a target has at least this many candidates per hit.
  private static final int CANDIDATES_PER_HIT = 3;

  /// A graph that was built with fewer neighbors or candidates needs a larger `ef`.
  private static final int ADEQUATE_M = 16;

  private static final int ADEQUATE_EF_CONSTRUCTION = 100;

  /// Must not exceed the initial batch capacity of [SearchScratch].
  private static final int RESCORE_BATCH = 64;

  /// A [distant query][#isDistantQuery] is repeated with this `ef`.
  private static final int DISTANT_EF = 512;

  private static final float DISTANT_RATIO = 1.01f;
  private static final int MIN_COMPARED_CANDIDATES = 32;

  private final VectorRows rows;
  private final HnswGraph graph;
  private final NearDuplicates duplicates;
  private final @Nullable QuantizedVectors quantized;
  private final boolean isAuto;

  /// The vectors that rescore quantized candidates. For DISKANN, they are the copies in the node
  /// blocks.
  private final VectorRows rerankRows;

  /// Creates an index without codes; `isAuto` tells whether it was built for AUTOINDEX.
  HnswIndex(VectorRows rows, HnswGraph graph, NearDuplicates duplicates, boolean isAuto) {
    this.rows = rows;
    this.graph = graph;
    this.duplicates = duplicates;
    this.quantized = null;
    this.isAuto = isAuto;
    this.rerankRows = rows;
  }

  /// Creates a quantized index whose codes are in row order.
  ///
  /// @param blocks the neighbor lists and vectors of a DISKANN index, otherwise null
  HnswIndex(
      VectorRows rows,
      HnswGraph graph,
      NearDuplicates duplicates,
      QuantizedVectors quantized,
      @Nullable DiskNodeBlocks blocks) {
    this.rows = rows;
    this.graph = blocks == null ? graph : blocks.graphView(graph);
    this.duplicates = duplicates;
    this.quantized = quantized;
    this.isAuto = false;
    this.rerankRows = blocks == null ? rows : blocks.vectorView(rows);
  }

  /// Returns the quantized type if there is one, and otherwise HNSW.
  @Override
  public IndexType type() {
    return quantized == null ? IndexType.HNSW : quantized.type;
  }

  @Nullable QuantizedVectors quantized() {
    return quantized;
  }

  NearDuplicates duplicates() {
    return duplicates;
  }

  boolean isAuto() {
    return isAuto;
  }

  @Override
  public long sizeBytes() {
    MemorySegment norms = rows.norms();
    return graph.sizeBytes()
        + duplicates.sizeBytes()
        + (quantized == null ? 0 : quantized.sizeBytes())
        + (norms == null ? 0 : norms.byteSize());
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
    int ef = ef(k, params);
    try {
      boolean isDone = !scratch.queries.isExtreme(0) && searchGraph(scratch, params, accepted, ef);
      if (isDone && isDistantQuery(scratch.pool, ef)) {
        out.reset(k, rows.metric());
        isDone = searchGraph(scratch, params, accepted, Math.max(ef, DISTANT_EF));
      }
      if (!isDone || hasTooFewHits(k, params, accepted, out)) {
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

  /// Returns the number of candidates. One that reaches the number of rows selects a scan.
  private int ef(int k, SearchParams params) {
    int reranked = quantized == null ? k : rerankCount(quantized, k, k, params);
    int defaultEf = isAuto && !params.hasTarget() ? AUTO_DEFAULT_EF : DEFAULT_EF;
    int requested = Math.max(Math.max(k, reranked), params.ef() > 0 ? params.ef() : defaultEf);
    if (!params.hasTarget()) {
      return requested;
    }
    double quality =
        Math.min(1.0, (double) graph.m / ADEQUATE_M)
            * Math.min(1.0, (double) graph.efConstruction / ADEQUATE_EF_CONSTRUCTION);
    double adequate = Math.max(AUTO_DEFAULT_EF, (double) CANDIDATES_PER_HIT * k);
    long needed =
        ExactScan.isCheap(rows)
            ? rows()
            : Math.round(params.effort() * adequate / (quality * quality));
    return Math.max(requested, (int) Math.min(needed, rows()));
  }

  @Override
  public String describeEffort(int k, SearchParams params) {
    return "ef=" + ef(k, params);
  }

  /// Returns whether all `ef` candidates are almost equally far from the query. It then lies far
  /// outside the rows, where L2 ranks them as IP does and a narrow search ends in a local optimum.
  private boolean isDistantQuery(CandidatePool pool, int ef) {
    return rows.isL2()
        && ef < DISTANT_EF
        && pool.size >= MIN_COMPARED_CANDIDATES
        && ScoredId.similarity(pool.keys[pool.size - 1])
            > DISTANT_RATIO * ScoredId.similarity(pool.keys[0]);
  }

  private boolean hasTooFewHits(int k, SearchParams params, @Nullable RowSet accepted, TopK out) {
    return !params.isRange()
        && out.size() < Math.min(k, accepted == null ? rows() : accepted.cardinality());
  }

  /// Runs the traversal that suits the codes, filter and range. Returns false if a scan is cheaper.
  private boolean searchGraph(
      SearchScratch scratch, SearchParams params, @Nullable RowSet accepted, int ef) {
    FilterPlanner.Strategy strategy =
        FilterPlanner.choose(graph, rows.metric(), params, accepted, ef);
    if (strategy == FilterPlanner.Strategy.EXACT) {
      return false;
    }
    boolean isUnfiltered = accepted == null && !params.isRange();
    HnswSearcher searcher = new HnswSearcher(graph, rows, scratch);
    searcher.setQuery(scratch.queries.address(0), scratch.queries.factor(0));
    if (isUnfiltered && quantized != null && !params.hasTarget()) {
      searcher.useQuantized(quantized);
      searcher.descend(0);
      searcher.searchLevel0(ef);
      int count = rerankCount(quantized, scratch.queries.out(0).k(), ef, params);
      rescorePool(scratch, Math.min(count, scratch.pool.size));
    } else {
      searcher.descend(0);
      RowSet nodes = accepted == null ? null : duplicates.acceptedNodes(accepted);
      if (isUnfiltered) {
        searcher.searchLevel0(ef);
      } else if (nodes != null
          && !params.isRange()
          && (strategy == FilterPlanner.Strategy.TWO_HOP
              || isNegativelyCorrelated(searcher, nodes))) {
        searcher.searchTwoHop(nodes, FilterPlanner.twoHopEf(ef));
      } else if (!searcher.searchFiltered(
          nodes, params, ef, FilterPlanner.visitLimit(graph, accepted))) {
        WorkScope.countScanned(searcher.visitedNodes());
        return false;
      }
    }
    WorkScope.countScanned(searcher.visitedNodes());
    collect(scratch, params, accepted);
    rows.outliers().offer(rows, params, accepted, scratch);
    return true;
  }

  /// Keeps the first `count` candidates of the pool, with their exact similarities.
  private void rescorePool(SearchScratch scratch, int count) {
    long[] keys = scratch.pool.keys;
    QueryBatch queries = scratch.queries;
    for (int from = 0; from < count; from += RESCORE_BATCH) {
      WorkScope.checkCancelled();
      int n = Math.min(RESCORE_BATCH, count - from);
      for (int i = 0; i < n; i++) {
        scratch.ids[i] = ScoredId.id(keys[from + i]);
      }
      rerankRows.scoreRows(
          queries.address(0), queries.factor(0), scratch.ids, n, scratch.similarities);
      for (int i = 0; i < n; i++) {
        keys[from + i] = ScoredId.pack(scratch.similarities[i], scratch.ids[i]);
      }
    }
    scratch.pool.size = count;
  }

  /// Returns whether the filter accepts far fewer rows near the query than overall. A plain
  /// traversal would then visit many nodes before it had enough hits.
  private static boolean isNegativelyCorrelated(HnswSearcher searcher, RowSet accepted) {
    return searcher.selectivityNearEntry(accepted)
        < FilterPlanner.NEGATIVE_CORRELATION_THRESHOLD * accepted.cardinality() / accepted.rows();
  }

  /// Offers the accepted candidates that a search has left in the pool, and their followers.
  private void collect(SearchScratch scratch, SearchParams params, @Nullable RowSet accepted) {
    CandidatePool pool = scratch.pool;
    for (int i = 0; i < pool.size; i++) {
      int row = ScoredId.id(pool.keys[i]);
      float score = rows.toScore(ScoredId.similarity(pool.keys[i]));
      if ((accepted == null || accepted.contains(row)) && params.inRange(score, rows.metric())) {
        scratch.queries.out(0).offer(row, score);
      }
    }
    for (int i = 0; i < pool.size && !duplicates.isEmpty(); i++) {
      long key = pool.keys[i];
      duplicates.offerFollowers(
          ScoredId.id(key), ScoredId.similarity(key), params, accepted, scratch);
    }
  }

  /// Returns the number of candidates to rescore. DISKANN rescores all `ef` of them, because the
  /// traversal has already read the blocks that hold their vectors.
  private static int rerankCount(QuantizedVectors codes, int k, int ef, SearchParams params) {
    return codes.type == IndexType.DISKANN ? Math.max(k, ef) : codes.rerankCount(k, params);
  }
}
