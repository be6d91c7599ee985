package io.elanus.engine.index.vector;

import io.elanus.base.column.Column;
import io.elanus.base.schema.MetricType;
import io.elanus.base.work.WorkScope;
import java.lang.foreign.MemorySegment;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/// Inverted lists: a search scores the rows of the `nprobe` lists whose centroids are nearest.
///
/// It goes on to further lists when those gave fewer than `k` hits, so a selective filter still
/// gets its rows; when the filter leaves fewer rows than `nprobe` lists hold, it is scanned
/// exactly. A range search goes on until two lists in a row gave nothing.
///
/// Lists may hold codes instead of vectors ([CodedRows]). Those rank the rows, and the stored
/// vectors score as many as the search refines; a range search reads the vectors.
///
/// Several queries at once read a list of vectors once for all that probe it.
///
/// Thread-safe: immutable.
public final class IvfIndex implements VectorIndex {
  /// `nprobe` when the caller gives none.
  private static final int DEFAULT_NPROBE = 8;

  private static final int LISTS_BEYOND_END_RANGE = 2;

  /// Positions of a list that are scored at once.
  static final int BATCH = 256;

  /// Queries that pass through the lists together, and lists that they may want altogether.
  private static final int QUERIES_AT_ONCE = 64;

  private static final int VISITS_AT_ONCE = 1 << 16;

  private final VectorRows rows;
  private final IvfLists lists;
  private final @Nullable CodedRows codes;

  IvfIndex(VectorRows rows, IvfLists lists, @Nullable CodedRows codes) {
    this.rows = rows;
    this.lists = lists;
    this.codes = codes;
  }

  @Nullable CodedRows codes() {
    return codes;
  }

  @Override
  public IndexType type() {
    return codes == null ? IndexType.IVF_FLAT : codes.type;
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
    long coded = codes == null ? 0 : codes.sizeBytes();
    return lists.sizeBytes() + coded + (norms == null ? 0 : norms.byteSize());
  }

  VectorRows vectorRows() {
    return rows;
  }

  IvfLists lists() {
    return lists;
  }

  @Override
  public void search(
      Column queries, int query, int k, SearchParams params, @Nullable RowSet filter, TopK out) {
    RowSet set = filter == null || filter.isFull() ? null : filter;
    rows.checkFilter(filter);
    Scratch scratch = Scratch.POOL.take();
    out.reset(k, rows.metric());
    scratch.queries.set(rows, queries, query, out);
    int nprobe = nprobe(params);
    try {
      if (isScanCheaper(set, nprobe, k)) {
        ExactScan.scan(rows, params, set, scratch);
      } else if (codes != null && !params.isRange()) {
        probeCodes(scratch, codes, params, set, nprobe, out);
      } else {
        probe(scratch, params, set, nprobe, out);
      }
    } finally {
      rows.keepAlive();
      java.lang.ref.Reference.reachabilityFence(lists);
      java.lang.ref.Reference.reachabilityFence(codes);
    }
    out.finish();
    scratch.queries.clear();
    Scratch.POOL.give(scratch);
  }

  private int nprobe(SearchParams params) {
    return Math.min(params.nprobe() > 0 ? params.nprobe() : DEFAULT_NPROBE, lists.nlist);
  }

  private boolean isScanCheaper(@Nullable RowSet set, int nprobe, int k) {
    int matching = set == null ? rows.count() : set.cardinality();
    return matching <= Math.max((long) rows.count() * nprobe / lists.nlist, k);
  }

  /// A list is read once for all queries that probe it.
  @Override
  public void searchAll(
      Column queries,
      int from,
      int to,
      int k,
      SearchParams params,
      @Nullable RowSet filter,
      TopK[] outs) {
    RowSet set = filter == null || filter.isFull() ? null : filter;
    int nprobe = nprobe(params);
    if (codes != null || params.isRange() || isScanCheaper(set, nprobe, k)) {
      VectorIndex.super.searchAll(queries, from, to, k, params, filter, outs);
      return;
    }
    rows.checkFilter(filter);
    Scratch scratch = Scratch.POOL.take();
    int together = Math.clamp(VISITS_AT_ONCE / nprobe, 1, QUERIES_AT_ONCE);
    for (int q = from; q < to; q += together) {
      int end = Math.min(q + together, to);
      for (int i = q; i < end; i++) {
        outs[i].reset(k, rows.metric());
      }
      scratch.queries.set(rows, queries, q, end - q, outs);
      try {
        probeTogether(scratch, params, set, nprobe);
      } finally {
        rows.keepAlive();
        java.lang.ref.Reference.reachabilityFence(lists);
      }
      scratch.queries.clear();
    }
    Scratch.POOL.give(scratch);
    for (int q = from; q < to; q++) {
      if (outs[q].isFull()) {
        outs[q].finish();
      } else {
        search(queries, q, k, params, filter, outs[q]);
      }
    }
  }

  private void probeTogether(
      Scratch scratch, SearchParams params, @Nullable RowSet set, int nprobe) {
    QueryBatch queries = scratch.queries;
    long[] visits = new long[queries.count() * nprobe]; // The list above the query.
    for (int q = 0; q < queries.count(); q++) {
      LongHeap order = order(scratch, q);
      for (int i = 0; i < nprobe; i++) {
        visits[q * nprobe + i] = (long) HnswSearcher.nodeOf(order.pop()) << 32 | q;
      }
    }
    Arrays.sort(visits);
    int next = 0;
    while (next < visits.length) {
      int first = next;
      int list = (int) (visits[first] >> 32);
      while (next < visits.length && visits[next] >> 32 == list) {
        next++;
      }
      int end = lists.start(list + 1);
      for (int from = lists.start(list); from < end; from += BATCH) {
        int n = positions(scratch, set, from, Math.min(end, from + BATCH));
        for (int i = first; i < next; i++) {
          int q = (int) visits[i];
          score(scratch, q, set, from, n);
          ExactScan.offerGathered(
              rows, 0, params, scratch.ids, scratch.similarities, n, queries.out(q));
        }
      }
    }
  }

  private void probe(
      Scratch scratch, SearchParams params, @Nullable RowSet set, int nprobe, TopK out) {
    LongHeap order = order(scratch, 0);
    // What is nearer than a range, as all that earlier pages of an iterator gave, ends no search.
    SearchParams radius = params.withRange(params.radius(), Float.NaN);
    int beyondInARow = 0;
    for (int probed = 0; !order.isEmpty(); probed++) {
      if (probed >= nprobe
          && (params.isRange() ? beyondInARow >= LISTS_BEYOND_END_RANGE : out.isFull())) {
        break;
      }
      float nearest = scan(scratch, params, set, HnswSearcher.nodeOf(order.pop()), out);
      if (nearest > Float.NEGATIVE_INFINITY) {
        beyondInARow = radius.inRange(rows.score(nearest), rows.metric()) ? 0 : beyondInARow + 1;
      }
    }
  }

  private void probeCodes(
      Scratch scratch,
      CodedRows coded,
      SearchParams params,
      @Nullable RowSet set,
      int nprobe,
      TopK out) {
    LongHeap order = order(scratch, 0);
    BestKeys best = scratch.best;
    best.reset(coded.reranked(out.limit(), 0, params));
    coded.aim(scratch.queries.address(0), scratch.aimed);
    for (int probed = 0; !order.isEmpty() && (probed < nprobe || !best.isFull()); probed++) {
      long next = order.pop();
      int list = HnswSearcher.nodeOf(next);
      float base = HnswSearcher.similarityOf(next);
      int end = lists.start(list + 1);
      for (int from = lists.start(list); from < end; from += BATCH) {
        int n = positions(scratch, set, from, Math.min(end, from + BATCH));
        int[] positions = set == null ? null : scratch.moreIds;
        coded.estimate(scratch.aimed, base, positions, from, n, scratch.similarities);
        offer(scratch, n);
      }
    }
    int found = best.finish();
    for (int from = 0; from < found; from += BATCH) {
      int n = Math.min(BATCH, found - from);
      for (int i = 0; i < n; i++) {
        scratch.ids[i] = HnswSearcher.nodeOf(best.key(from + i));
      }
      scoreVectors(scratch, n);
      ExactScan.offerGathered(rows, 0, params, scratch.ids, scratch.similarities, n, out);
    }
  }

  private static void offer(Scratch scratch, int n) {
    BestKeys best = scratch.best;
    float floor = HnswSearcher.similarityOf(best.worst());
    for (int i = 0; i < n; i++) {
      // Also true without a floor, which is no number then.
      if (!(scratch.similarities[i] < floor)) {
        best.offer(HnswSearcher.key(scratch.similarities[i], scratch.ids[i]));
      }
    }
  }

  /// The rows of the set at the positions `from .. to`, and where those are.
  private int positions(Scratch scratch, @Nullable RowSet set, int from, int to) {
    WorkScope.checkCancelled();
    int n = 0;
    for (int at = from; at < to; at++) {
      int row = lists.rowIdAt(at);
      scratch.moreIds[n] = at;
      scratch.ids[n] = row;
      n += set == null || set.contains(row) ? 1 : 0;
    }
    return n;
  }

  private void scoreVectors(Scratch scratch, int n) {
    WorkScope.checkCancelled();
    QueryBatch queries = scratch.queries;
    rows.gather(queries.address(0), queries.factor(0), scratch.ids, n, scratch.similarities);
  }

  /// The lists, those nearest to a query first.
  private LongHeap order(Scratch scratch, int query) {
    WorkScope.checkCancelled();
    scratch.ensureBatch(Math.max(BATCH, lists.nlist));
    lists.rank(scratch.queries.address(query), scratch.similarities);
    LongHeap order = scratch.candidates;
    order.clear();
    for (int i = 0; i < lists.nlist; i++) {
      order.push(HnswSearcher.key(scratch.similarities[i], i));
    }
    return order;
  }

  /// Scores one list; the greatest similarity of its rows, negative infinity when it has none.
  private float scan(
      Scratch scratch, SearchParams params, @Nullable RowSet set, int list, TopK out) {
    int end = lists.start(list + 1);
    float nearest = Float.NEGATIVE_INFINITY;
    for (int from = lists.start(list); from < end; from += BATCH) {
      int n = positions(scratch, set, from, Math.min(end, from + BATCH));
      score(scratch, 0, set, from, n);
      ExactScan.offerGathered(rows, 0, params, scratch.ids, scratch.similarities, n, out);
      for (int i = 0; i < n; i++) {
        nearest = Math.max(nearest, scratch.similarities[i]);
      }
    }
    return nearest;
  }

  /// Scores the `n` rows that [#positions] found from `from` on.
  private void score(Scratch scratch, int query, @Nullable RowSet set, int from, int n) {
    long address = scratch.queries.address(query);
    float factor = scratch.queries.factor(query);
    if (codes != null) {
      scoreVectors(scratch, n);
    } else if (set == null) {
      lists.block(address, factor, from, n, scratch.similarities);
    } else {
      lists.gather(address, factor, scratch.moreIds, n, scratch.similarities);
    }
  }
}
