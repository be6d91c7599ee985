package io.elanus.engine.index.vector.qg;

import io.elanus.base.column.Column;
import io.elanus.engine.index.vector.IndexType;
import io.elanus.engine.index.vector.RowSet;
import io.elanus.engine.index.vector.SearchParams;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.index.vector.VectorIndex;
import io.elanus.engine.index.vector.dense.DenseIndex;
import io.elanus.engine.index.vector.dense.ExactScan;
import io.elanus.engine.index.vector.dense.QueryBatch;
import io.elanus.engine.index.vector.dense.SearchScratch;
import io.elanus.engine.index.vector.dense.VectorRows;
import io.elanus.engine.index.vector.flat.FlatIndex;
import io.elanus.engine.index.vector.graph.NearDuplicates;
import io.elanus.engine.index.vector.rabitq.ScanCodes;
import io.elanus.engine.index.vector.util.ScoredId;
import io.elanus.engine.index.vector.util.ScratchPool;
import java.lang.foreign.MemorySegment;
import java.lang.ref.Reference;
import org.jspecify.annotations.Nullable;

/// The AUTOINDEX of numeric dense vectors. Each search takes the cheaper of two paths: a scan of
/// the [ScanCodes], or a traversal of the [QuantizedGraph], which only large segments have.
///
/// A traversal passes through rows that the filter or the range excludes, until it has enough
/// others. Once it has cost as much as a scan, the search scans instead. This covers selective
/// filters, filters that exclude the query's surroundings, mass deletes, and queries to which many
/// rows are about equally near.
///
/// Immutable.
public final class QuantizedGraphIndex implements DenseIndex {
  /// A search with an explicit `ef` returns its hits after this many expansions per `ef`.
  private static final int EXPANSIONS_PER_EF = 12;

  private static final ScratchPool<QuantizedGraphSearcher> SEARCHERS =
      new ScratchPool<>(QuantizedGraphSearcher::new, QuantizedGraphSearcher::sizeBytes);

  private final VectorRows rows;
  private final ScanCodes codes;
  private final @Nullable QuantizedGraph graph;
  private final int defaultEf;

  /// Creates an index; `defaultEf` is the `ef` for [SearchEffort#K] hits, or 0 without a graph.
  QuantizedGraphIndex(
      VectorRows rows, ScanCodes codes, @Nullable QuantizedGraph graph, int defaultEf) {
    this.rows = rows;
    this.codes = codes;
    this.graph = graph;
    this.defaultEf = defaultEf;
  }

  @Override
  public IndexType type() {
    return IndexType.AUTOINDEX;
  }

  @Override
  public VectorRows vectorRows() {
    return rows;
  }

  ScanCodes codes() {
    return codes;
  }

  @Nullable QuantizedGraph graph() {
    return graph;
  }

  int defaultEf() {
    return defaultEf;
  }

  @Override
  public long sizeBytes() {
    MemorySegment norms = rows.norms();
    return codes.groups().byteSize()
        + (graph == null ? 0 : graph.sizeBytes())
        + (norms == null ? 0 : norms.byteSize());
  }

  @Override
  public VectorIndex exhaustive() {
    return new FlatIndex(rows);
  }

  @Override
  public void search(
      Column queries, int query, int k, SearchParams params, @Nullable RowSet filter, TopK out) {
    rows.checkFilter(filter);
    RowSet accepted = filter == null || filter.isFull() ? null : filter;
    SearchScratch scratch = SearchScratch.POOL.acquire();
    out.reset(k, rows.metric());
    scratch.queries.set(rows, queries, query, out);
    try {
      if (graph == null || !traverse(graph, params, accepted, scratch)) {
        out.reset(k, rows.metric());
        codes.scan(rows, rows.count(), /* firstRow= */ 0, params, accepted, scratch);
      }
    } finally {
      rows.keepAlive();
      Reference.reachabilityFence(graph);
    }
    out.finish();
    scratch.queries.clear();
    SearchScratch.POOL.release(scratch);
  }

  /// Returns false if the search needs a scan instead.
  private boolean traverse(
      QuantizedGraph graph, SearchParams params, @Nullable RowSet filter, SearchScratch scratch) {
    QueryBatch queries = scratch.queries;
    int hits = Math.max(SearchEffort.K, queries.out(0).k());
    boolean isDefault = params.ef() == 0;
    int ef = isDefault ? defaultEf : params.ef();
    int matching = filter == null ? rows.count() : filter.cardinality();
    long expected = Math.max(ef, 2L * hits) * rows.count() / Math.max(1, matching);
    // A scan of few rows reads their vectors instead of all codes.
    int budget =
        SearchEffort.expansionsPerScan(
            Math.min(rows.count(), (long) ScanCodes.MIN_SAVING * matching));
    if (expected > budget) {
      return false;
    }
    long cutOff = isDefault ? budget : Math.min(budget, EXPANSIONS_PER_EF * expected);
    float slack = SearchEffort.slack(ef, isDefault ? SearchEffort.K : hits);
    var limits = new QuantizedGraphSearcher.Limits(hits, slack, (int) cutOff);
    float inner = rows.metric().isLargerBetter() ? params.rangeFilter() : -params.rangeFilter();
    var acceptance =
        new QuantizedGraphSearcher.Acceptance(
            filter == null ? null : graph.duplicates().acceptedNodes(filter), inner);
    int none = QuantizedGraphSearcher.NO_ROW;
    QuantizedGraphSearcher searcher = SEARCHERS.acquire();
    // With a filter or a range, a search that is cut off may not have come near its hits yet.
    boolean mayStopEarly = cutOff < budget && filter == null && !params.isRange();
    boolean isComplete =
        searcher.setQuery(graph, rows, queries.address(0), queries.factor(0))
            && (searcher.search(graph, rows, limits, acceptance, none, none) || mayStopEarly);
    if (isComplete) {
      collect(searcher, graph.duplicates(), params, filter, scratch);
      rows.outliers().offer(rows, params, filter, scratch);
    }
    SEARCHERS.release(searcher);
    return isComplete && (params.isRange() || queries.out(0).isFull());
  }

  private void collect(
      QuantizedGraphSearcher searcher,
      NearDuplicates duplicates,
      SearchParams params,
      @Nullable RowSet filter,
      SearchScratch scratch) {
    scratch.ensureBatch(searcher.visitedCount());
    int n = 0;
    for (int i = 0; i < searcher.visitedCount(); i++) {
      scratch.ids[n] = ScoredId.id(searcher.visitedAt(i));
      scratch.similarities[n] = ScoredId.similarity(searcher.visitedAt(i));
      n += filter == null || filter.contains(scratch.ids[n]) ? 1 : 0;
    }
    TopK out = scratch.queries.out(0);
    ExactScan.offerGathered(rows, 0, params, scratch.ids, scratch.similarities, n, out);
    for (int i = 0; i < searcher.visitedCount() && !duplicates.isEmpty(); i++) {
      long key = searcher.visitedAt(i);
      duplicates.offerFollowers(
          ScoredId.id(key), ScoredId.similarity(key), params, filter, scratch);
    }
  }
}
