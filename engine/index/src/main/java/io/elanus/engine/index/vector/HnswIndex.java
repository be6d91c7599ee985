package io.elanus.engine.index.vector;

import io.elanus.base.column.Column;
import io.elanus.base.schema.MetricType;
import java.lang.foreign.MemorySegment;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// Layered proximity graph (Malkov and Yashunin, 2016) over dense vectors, searched in place.
///
/// Without a filter a search is a best-first walk of width `ef`, by vectors; when the graph carries
/// [NeighbourCodes] by codes, with the vectors deciding among the `ef` best; or by [CodedRows],
/// with the vectors scoring as many as the search refines. With a filter, [FilterPlanner] picks an
/// exact scan of the set, a walk through passing rows only, or a walk through all that keeps
/// passing rows, by neighbours' codes where there are some. A range search walks until it has left
/// the range; by inner product it scans, because short rows can't be reached through the graph. A
/// walk that runs away ends in a scan too.
///
/// Thread-safe: immutable.
public final class HnswIndex implements VectorIndex {
  /// `ef` when the caller gives none, unless `k` is larger.
  private static final int MIN_DEFAULT_EF = 16;

  private final VectorRows rows;
  private final HnswGraph graph;
  private final @Nullable NeighbourCodes codes;
  private final @Nullable CodedRows coded;

  /// Where the vectors of a walk by [CodedRows] are read.
  private final VectorRows near;

  HnswIndex(VectorRows rows, HnswGraph graph) {
    this(rows, graph, null, null, rows);
  }

  /// The graph's links of level 0 must be those of the blocks.
  HnswIndex(VectorRows rows, HnswGraph graph, NeighbourCodes codes) {
    this(rows, graph, codes, null, rows);
  }

  /// With codes in the order of the rows.
  HnswIndex(VectorRows rows, HnswGraph graph, CodedRows coded) {
    this(rows, graph, null, coded, rows);
  }

  /// The same with links and vectors in blocks.
  HnswIndex(VectorRows rows, HnswGraph graph, CodedRows coded, NodeBlocks blocks) {
    this(rows, blocks.linked(graph), null, coded, blocks.placed(rows));
  }

  private HnswIndex(
      VectorRows rows,
      HnswGraph graph,
      @Nullable NeighbourCodes codes,
      @Nullable CodedRows coded,
      VectorRows near) {
    this.rows = rows;
    this.graph = graph;
    this.codes = codes;
    this.coded = coded;
    this.near = near;
  }

  /// HNSW, AUTOINDEX when the graph carries codes, or a kind that is walked by codes.
  @Override
  public IndexType type() {
    if (coded != null) {
      return coded.type;
    }
    return codes == null ? IndexType.HNSW : IndexType.AUTOINDEX;
  }

  @Nullable CodedRows coded() {
    return coded;
  }

  @Nullable NeighbourCodes codes() {
    return codes;
  }

  @Override
  public MetricType metric() {
    return rows.metric();
  }

  @Override
  public int dim() {
    return rows.dim();
  }

  @Override
  public int rows() {
    return rows.count();
  }

  @Override
  public Column vectors() {
    return rows.column();
  }

  @Override
  public long sizeBytes() {
    MemorySegment norms = rows.norms();
    long codebooks = codes == null ? 0 : codes.codebooks.byteSize();
    long beside = coded == null ? codebooks : coded.sizeBytes();
    return graph.sizeBytes() + beside + (norms == null ? 0 : norms.byteSize());
  }

  VectorRows vectorRows() {
    return rows;
  }

  HnswGraph graph() {
    return graph;
  }

  @Override
  public void search(
      Column queries, int query, int k, SearchParams params, @Nullable RowSet filter, TopK out) {
    RowSet set = filter == null || filter.isFull() ? null : filter;
    rows.checkFilter(filter);
    Scratch scratch = Scratch.POOL.take();
    out.reset(k, rows.metric());
    scratch.queries.set(rows, queries, query, out);
    int reranked = coded == null ? k : coded.reranked(k, k, params);
    int ef = Math.max(k, params.ef() > 0 ? params.ef() : MIN_DEFAULT_EF);
    try {
      find(scratch, params, set, Math.max(ef, reranked), out);
      if (isShort(k, params, set, out)) {
        // The passing rows don't hang together in the graph.
        out.reset(k, rows.metric());
        ExactScan.scan(rows, params, set, scratch);
      }
    } finally {
      rows.keepAlive();
      java.lang.ref.Reference.reachabilityFence(graph);
      java.lang.ref.Reference.reachabilityFence(coded);
    }
    out.finish();
    scratch.queries.clear();
    Scratch.POOL.give(scratch);
  }

  private boolean isShort(int k, SearchParams params, @Nullable RowSet set, TopK out) {
    return !params.isRange() && out.size() < Math.min(k, set == null ? rows() : set.cardinality());
  }

  private void find(Scratch scratch, SearchParams params, @Nullable RowSet set, int ef, TopK out) {
    switch (FilterPlanner.choose(graph, codes != null, rows.metric(), params, set, ef)) {
      case EXACT -> ExactScan.scan(rows, params, set, scratch);
      case TWO_HOP -> twoHop(scratch, Objects.requireNonNull(set), ef, out);
      case WALK -> walk(scratch, params, set, ef, out);
    }
  }

  /// At the entry to level 0; by `codes` all the way when there are some, so that no vector is read
  /// on it.
  private HnswSearcher aimed(Scratch scratch, @Nullable CodedRows codes) {
    HnswSearcher walk = new HnswSearcher(graph, rows, scratch);
    walk.aim(scratch.queries.address(0), scratch.queries.factor(0));
    if (codes != null) {
      walk.readCodes(codes);
    }
    walk.descend(0);
    return walk;
  }

  private void twoHop(Scratch scratch, RowSet set, int ef, TopK out) {
    HnswSearcher walk = aimed(scratch, null);
    walk.walkTwoHop(set, FilterPlanner.widened(ef));
    emit(scratch, set, out);
  }

  private void walk(Scratch scratch, SearchParams params, @Nullable RowSet set, int ef, TopK out) {
    boolean isPlain = set == null && !params.isRange();
    HnswSearcher walk = aimed(scratch, isPlain ? coded : null);
    if (isPlain && codes != null) {
      new QuantizedHnswSearcher(codes, rows, scratch).search(walk.entryRow(), ef, out);
    } else if (isPlain && coded != null) {
      walk.walkLevel0(ef);
      int reranked = coded.reranked(out.limit(), ef, params);
      ExactScan.rescore(near, scratch, Math.min(reranked, scratch.pool.size), null, out);
    } else if (isPlain) {
      walk.walkLevel0(ef);
      emit(scratch, null, out);
    } else if (set != null && !params.isRange() && codes != null) {
      int budget = FilterPlanner.budget(graph, set);
      if (!new QuantizedHnswSearcher(codes, rows, scratch)
          .search(walk.entryRow(), ef, set, budget, out)) {
        ExactScan.scan(rows, params, set, scratch);
      }
    } else if (set != null && !params.isRange() && isAgainst(walk, set)) {
      twoHop(scratch, set, ef, out);
    } else if (walk.walkKeeping(set, params, ef, FilterPlanner.budget(graph, set))) {
      TopK found = scratch.found;
      for (int i = 0; i < found.size(); i++) {
        out.offer(found.rowAt(i), found.scoreAt(i));
      }
    } else {
      ExactScan.scan(rows, params, set, scratch);
    }
  }

  /// Whether the rows near the query pass much less often than others: a walk through all rows
  /// would go a long way before it has enough of those that do.
  private static boolean isAgainst(HnswSearcher walk, RowSet set) {
    return walk.passingNearEntry(set) < FilterPlanner.AGAINST * set.cardinality() / set.rows();
  }

  private void emit(Scratch scratch, @Nullable RowSet set, TopK out) {
    for (int i = 0; i < scratch.pool.size; i++) {
      long key = scratch.pool.keys[i];
      int row = HnswSearcher.nodeOf(key);
      if (set == null || set.contains(row)) {
        out.offer(row, rows.score(HnswSearcher.similarityOf(key)));
      }
    }
  }
}
