package io.elanus.engine.index.vector.ivf;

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
import io.elanus.engine.index.vector.util.LongHeap;
import io.elanus.engine.index.vector.util.ReservoirTopK;
import io.elanus.engine.index.vector.util.ScoredId;
import java.lang.foreign.MemorySegment;
import java.lang.ref.Reference;
import java.util.Arrays;
import java.util.function.IntUnaryOperator;
import org.jspecify.annotations.Nullable;

/// An inverted file index: a search scores the rows of the `nprobe` lists whose centroids are
/// nearest to the query. See Jégou, Douze and Schmid, "Product Quantization for Nearest Neighbor
/// Search" (2011).
///
/// Further lists are probed until they hold `k` and at least [#MIN_PROBED_ROWS] accepted rows, so a
/// selective filter does not shorten the result. A filter that accepts no more rows than `nprobe`
/// average lists hold is scanned instead. A range search continues until two consecutive lists have
/// no row within the radius.
///
/// With [QuantizedVectors], the codes rank the rows and [StableRescorer] rescores the best
/// candidates with the original vectors. A range search always reads the original vectors.
///
/// A search with a recall target uses these lists only if the vectors have no clustered codes. It
/// then raises `nprobe`, continues while the lists [yield hits][#yieldsHits], and also reads the
/// original vectors.
///
/// Immutable.
public final class IvfIndex implements DenseIndex {
  public static final int DEFAULT_NPROBE = 8;

  /// The minimum average list size. Milvus uses the same value.
  private static final int MIN_ROWS_PER_LIST = 39;

  /// The default recall target needs at least this many times the square root of `nlist` lists.
  private static final int PROBES_PER_ROOT = 6;

  private static final int MAX_LISTS_OUT_OF_RANGE = 2;

  /// Searches for up to this many hits probe the same lists, however short, so that their results
  /// are prefixes of each other.
  private static final int MIN_PROBED_ROWS = 256;

  /// The number of list positions that are scored per kernel call.
  static final int BATCH_SIZE = 256;

  /// The maximum number of queries that share one pass over the lists.
  private static final int QUERY_BATCH_SIZE = 64;

  /// Bounds `queries × nprobe`, the length of the array that [#probeBatch] sorts.
  private static final int MAX_PROBES_PER_BATCH = 1 << 16;

  private final VectorRows rows;
  private final IvfLists lists;
  private final @Nullable QuantizedVectors codes;

  IvfIndex(VectorRows rows, IvfLists lists, @Nullable QuantizedVectors codes) {
    this.rows = rows;
    this.lists = lists;
    this.codes = codes;
  }

  @Nullable QuantizedVectors codes() {
    return codes;
  }

  @Override
  public IndexType type() {
    return codes == null ? IndexType.IVF_FLAT : codes.type;
  }

  @Override
  public long sizeBytes() {
    MemorySegment norms = rows.norms();
    long quantized = codes == null ? 0 : codes.sizeBytes();
    return lists.sizeBytes() + quantized + (norms == null ? 0 : norms.byteSize());
  }

  @Override
  public VectorRows vectorRows() {
    return rows;
  }

  @Override
  public VectorIndex exhaustive() {
    return new FlatIndex(rows);
  }

  IvfLists lists() {
    return lists;
  }

  @Override
  public void search(
      Column queries, int query, int k, SearchParams params, @Nullable RowSet filter, TopK out) {
    RowSet accepted = filter == null || filter.isFull() ? null : filter;
    rows.checkFilter(filter);
    SearchScratch scratch = SearchScratch.POOL.acquire();
    out.reset(k, rows.metric());
    scratch.queries.set(rows, queries, query, out);
    int nprobe = nprobe(params);
    try {
      if (scratch.queries.isExtreme(0) || isScanCheaper(accepted, nprobe, k)) {
        ExactScan.scan(rows, params, accepted, scratch);
      } else {
        if (codes != null && !params.isRange() && !params.hasTarget()) {
          probeQuantized(scratch, codes, params, accepted, nprobe, out);
        } else {
          probe(scratch, params, accepted, nprobe, out);
        }
        rows.outliers().offer(rows, params, accepted, scratch);
      }
    } finally {
      rows.keepAlive();
      Reference.reachabilityFence(lists);
      Reference.reachabilityFence(codes);
    }
    out.finish();
    scratch.queries.clear();
    SearchScratch.POOL.release(scratch);
  }

  private int nprobe(SearchParams params) {
    if (params.hasTarget() && ExactScan.isCheap(rows)) {
      return lists.nlist;
    }
    long needed = Math.round(PROBES_PER_ROOT * Math.sqrt(params.effort() * lists.nlist));
    return Math.clamp(
        Math.max(needed, params.nprobe() > 0 ? params.nprobe() : DEFAULT_NPROBE), 1, lists.nlist);
  }

  public int nlist() {
    return lists.nlist;
  }

  @Override
  public String describeEffort(int k, SearchParams params) {
    return "nprobe=" + nprobe(params);
  }

  private boolean isScanCheaper(@Nullable RowSet accepted, int nprobe, int k) {
    return acceptedCount(accepted)
        <= Math.max((long) rows.count() * nprobe / lists.nlist, minProbedRows(k));
  }

  private int acceptedCount(@Nullable RowSet accepted) {
    return accepted == null ? rows.count() : accepted.cardinality();
  }

  /// Returns `nlist`, reduced if there are too few rows to train that many centroids.
  public static int effectiveNlist(int nlist, int rows) {
    return Math.clamp(rows / MIN_ROWS_PER_LIST, 1, nlist);
  }

  /// Returns the number of accepted rows that the probed lists must hold.
  public static int minProbedRows(int k) {
    return Math.max(k, MIN_PROBED_ROWS);
  }

  /// Reads each list of an unquantized index once for all queries that probe it.
  @Override
  public void searchAll(
      Column queries,
      int from,
      int to,
      int k,
      SearchParams params,
      @Nullable RowSet filter,
      TopK[] outs) {
    RowSet accepted = filter == null || filter.isFull() ? null : filter;
    int nprobe = nprobe(params);
    boolean mayProbeFurther =
        (long) acceptedCount(accepted) * nprobe / lists.nlist < 2L * minProbedRows(k);
    if (codes != null
        || params.isRange()
        || params.hasTarget()
        || mayProbeFurther
        || isScanCheaper(accepted, nprobe, k)) {
      DenseIndex.super.searchAll(queries, from, to, k, params, filter, outs);
      return;
    }
    rows.checkFilter(filter);
    SearchScratch scratch = SearchScratch.POOL.acquire();
    int batchSize = Math.clamp(MAX_PROBES_PER_BATCH / nprobe, 1, QUERY_BATCH_SIZE);
    for (int q = from; q < to; q += batchSize) {
      int end = Math.min(q + batchSize, to);
      for (int i = q; i < end; i++) {
        outs[i].reset(k, rows.metric());
      }
      scratch.queries.set(rows, queries, q, end - q, outs);
      try {
        int[] probedRows = probeBatch(scratch, params, accepted, nprobe);
        rows.outliers().offer(rows, params, accepted, scratch);
        for (int i = q; i < end; i++) {
          if (probedRows[i - q] < minProbedRows(k) || scratch.queries.isExtreme(i - q)) {
            outs[i].reset(k, rows.metric());
          }
        }
      } finally {
        rows.keepAlive();
        Reference.reachabilityFence(lists);
      }
      scratch.queries.clear();
    }
    SearchScratch.POOL.release(scratch);
    for (int q = from; q < to; q++) {
      if (outs[q].isFull()) {
        outs[q].finish();
      } else {
        // The hits were discarded: repeat as a single search, which probes further or scans.
        search(queries, q, k, params, filter, outs[q]);
      }
    }
  }

  /// Sorts the (list, query) pairs by list and scores each list for all of its queries. Returns the
  /// number of rows that were scored for each query.
  private int[] probeBatch(
      SearchScratch scratch, SearchParams params, @Nullable RowSet accepted, int nprobe) {
    QueryBatch queries = scratch.queries;
    int[] probedRows = new int[queries.count()];
    long[] probes = new long[queries.count() * nprobe]; // List id << 32 | query.
    for (int q = 0; q < queries.count(); q++) {
      LongHeap order = rankLists(scratch, q);
      for (int i = 0; i < nprobe; i++) {
        probes[q * nprobe + i] = (long) ScoredId.id(order.pop()) << 32 | q;
      }
    }
    Arrays.sort(probes);
    if (accepted == null) {
      loadLists(probes.length, i -> (int) (probes[i] >> 32));
    }
    int next = 0;
    while (next < probes.length) {
      int first = next;
      int list = (int) (probes[first] >> 32);
      while (next < probes.length && probes[next] >> 32 == list) {
        next++;
      }
      int end = lists.start(list + 1);
      for (int from = lists.start(list); from < end; from += BATCH_SIZE) {
        int n = collectPositions(scratch, accepted, from, Math.min(end, from + BATCH_SIZE));
        for (int i = first; i < next; i++) {
          int q = (int) probes[i];
          probedRows[q] += n;
          score(scratch, q, accepted, from, n);
          ExactScan.offerGathered(
              rows,
              /* firstRow= */ 0,
              params,
              scratch.ids,
              scratch.similarities,
              n,
              queries.out(q));
        }
      }
    }
    return probedRows;
  }

  private void probe(
      SearchScratch scratch, SearchParams params, @Nullable RowSet accepted, int nprobe, TopK out) {
    LongHeap order = rankLists(scratch, 0);
    if (codes == null && accepted == null) { // Otherwise rows are gathered a batch at a time.
      loadNearest(order, nprobe);
    }
    // Ignore range_filter here: lists that are too near, such as those that earlier pages of an
    // iterator consumed, must not end the search.
    SearchParams radius = params.withRange(params.radius(), Float.NaN);
    int consecutiveMisses = 0;
    int missingRows = minProbedRows(out.k());
    int[] hitsBefore = new int[lists.nlist + 1];
    for (int probed = 0; !order.isEmpty(); probed++) {
      if (probed >= nprobe
          && (params.isRange() ? consecutiveMisses >= MAX_LISTS_OUT_OF_RANGE : missingRows <= 0)
          && !yieldsHits(hitsBefore[probed] - hitsBefore[probed / 2], params, out)) {
        break;
      }
      hitsBefore[probed + 1] = hitsBefore[probed];
      int list = ScoredId.id(order.pop());
      float nearest = Float.NEGATIVE_INFINITY;
      int end = lists.start(list + 1);
      for (int from = lists.start(list); from < end; from += BATCH_SIZE) {
        int n = collectPositions(scratch, accepted, from, Math.min(end, from + BATCH_SIZE));
        missingRows -= n;
        score(scratch, 0, accepted, from, n);
        hitsBefore[probed + 1] +=
            ExactScan.offerGathered(
                rows, /* firstRow= */ 0, params, scratch.ids, scratch.similarities, n, out);
        for (int i = 0; i < n; i++) {
          nearest = Math.max(nearest, scratch.similarities[i]);
        }
      }
      if (nearest > Float.NEGATIVE_INFINITY) {
        consecutiveMisses =
            radius.inRange(rows.toScore(nearest), rows.metric()) ? 0 : consecutiveMisses + 1;
      }
    }
  }

  /// Returns whether the later half of the probed lists had more hits than the target allows to
  /// miss. The remaining lists are assumed to hold no more than that half.
  private static boolean yieldsHits(int recentHits, SearchParams params, TopK out) {
    float tolerated = SearchParams.DEFAULT_MISS_RATE * out.size();
    return params.hasTarget() && recentHits * params.effort() > tolerated;
  }

  /// Ranks the rows of the nearest lists by their codes, then rescores the best ones exactly.
  private void probeQuantized(
      SearchScratch scratch,
      QuantizedVectors quantized,
      SearchParams params,
      @Nullable RowSet accepted,
      int nprobe,
      TopK out) {
    LongHeap order = rankLists(scratch, 0);
    loadNearest(order, nprobe);
    StableRescorer rescorer = StableRescorer.of(quantized.isRefined(), params);
    scratch.reservoir.reset(rescorer.candidateCount(out.k()));
    int missingRows = minProbedRows(out.k());
    quantized.prepareQuery(scratch.queries.address(0), scratch.quantizedQuery);
    for (int probed = 0; !order.isEmpty() && (probed < nprobe || missingRows > 0); probed++) {
      long next = order.pop();
      int list = ScoredId.id(next);
      float base = ScoredId.similarity(next);
      int end = lists.start(list + 1);
      quantized.verify(lists.start(list), end);
      for (int from = lists.start(list); from < end; from += BATCH_SIZE) {
        int n = collectPositions(scratch, accepted, from, Math.min(end, from + BATCH_SIZE));
        missingRows -= n;
        int[] positions = accepted == null ? null : scratch.auxIds;
        WorkScope.countScanned(n);
        quantized.estimate(scratch.quantizedQuery, base, positions, from, n, scratch.similarities);
        offer(scratch, n);
      }
    }
    if (!rescorer.rescore(rows, scratch)) {
      // The caller needs all copies of a vector to choose among them by primary key and age.
      out.reset(out.k(), rows.metric());
      probe(scratch, params, accepted, nprobe, out);
    }
  }

  private static void offer(SearchScratch scratch, int n) {
    ReservoirTopK best = scratch.reservoir;
    float floor = ScoredId.similarity(best.worst());
    for (int i = 0; i < n; i++) {
      // The negation also admits every row while there is no threshold and floor is NaN.
      if (!(scratch.similarities[i] < floor)) {
        best.offer(ScoredId.pack(scratch.similarities[i], scratch.ids[i]));
      }
    }
  }

  /// Collects the accepted rows at positions `[from, to)` in `scratch.ids` and their positions in
  /// `scratch.auxIds`, and returns their number.
  private int collectPositions(SearchScratch scratch, @Nullable RowSet accepted, int from, int to) {
    WorkScope.checkCancelled();
    int n = 0;
    for (int position = from; position < to; position++) {
      int row = lists.rowIdAt(position);
      scratch.auxIds[n] = position;
      scratch.ids[n] = row;
      n += accepted == null || accepted.contains(row) ? 1 : 0;
    }
    return n;
  }

  private void scoreVectors(SearchScratch scratch, int n) {
    WorkScope.checkCancelled();
    QueryBatch queries = scratch.queries;
    rows.scoreRows(queries.address(0), queries.factor(0), scratch.ids, n, scratch.similarities);
  }

  /// Reads the first `nprobe` lists of `order` in one batch.
  private void loadNearest(LongHeap order, int nprobe) {
    long[] nearest = new long[nprobe];
    Arrays.setAll(nearest, _ -> order.pop());
    for (long key : nearest) {
      order.push(key);
    }
    loadLists(nprobe, i -> ScoredId.id(nearest[i]));
  }

  private void loadLists(int count, IntUnaryOperator listAt) {
    IntUnaryOperator from = i -> lists.start(listAt.applyAsInt(i));
    IntUnaryOperator to = i -> lists.start(listAt.applyAsInt(i) + 1);
    if (codes == null) {
      lists.load(count, from, to);
    } else {
      codes.load(count, from, to);
    }
  }

  /// Returns a heap of all lists, with the one nearest to the query on top.
  private LongHeap rankLists(SearchScratch scratch, int query) {
    WorkScope.checkCancelled();
    scratch.ensureBatch(Math.max(BATCH_SIZE, lists.nlist));
    lists.scoreCentroids(scratch.queries.address(query), scratch.similarities);
    LongHeap order = scratch.candidates;
    order.clear();
    for (int i = 0; i < lists.nlist; i++) {
      order.push(ScoredId.pack(scratch.similarities[i], i));
    }
    return order;
  }

  /// Scores the `n` rows that [#collectPositions] collected.
  private void score(SearchScratch scratch, int query, @Nullable RowSet accepted, int from, int n) {
    long address = scratch.queries.address(query);
    float factor = scratch.queries.factor(query);
    WorkScope.countScanned(n);
    if (codes != null) {
      scoreVectors(scratch, n);
      return;
    }
    WorkScope.countRescored(n);
    if (accepted == null) {
      lists.scoreRange(address, factor, from, n, scratch.similarities);
    } else {
      lists.scorePositions(address, factor, scratch.auxIds, n, scratch.similarities);
    }
  }
}
