package io.elanus.engine.index.vector.cluster;

import io.elanus.base.column.Column;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.index.vector.IndexType;
import io.elanus.engine.index.vector.RowSet;
import io.elanus.engine.index.vector.SearchParams;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.index.vector.dense.QueryBatch;
import io.elanus.engine.index.vector.dense.VectorRows;
import io.elanus.engine.index.vector.ivf.IvfIndex;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import io.elanus.engine.index.vector.rabitq.RaBitQQuery;
import io.elanus.engine.index.vector.util.ScratchPool;
import java.lang.foreign.MemorySegment;
import java.lang.ref.Reference;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/// Searches the [ClusteredIndex]es of several segments as if they were one: their lists are probed
/// from one queue, and their candidates compete for one result and are rescored together.
///
/// The rows of the indexes are numbered consecutively. Hits carry these *ids*, which [#partOf] and
/// [#firstId] resolve.
///
/// Not thread-safe.
public final class ClusteredSearcher implements AutoCloseable {
  /// Up to this many rows are all scanned, which takes about a tenth of a millisecond.
  private static final int MAX_SMALL_ROWS = 32_768;

  /// Up to this many accepted rows, as a typical tenant has, are all scanned with a safe margin.
  private static final int MAX_FEW_ROWS = 4096;

  /// The `ef` that corresponds to the default effort, unless `k` is larger.
  private static final int DEFAULT_EF = 64;

  /// The distance between an estimate and its bound at the default effort, in standard deviations.
  /// A bound fails for 2% of the rows, which loses only hits that are barely among the best: about
  /// 0.3% of them.
  private static final float MARGIN = 2;

  /// The narrowest margin if all rows are scanned. It loses fewer than one hit in a thousand.
  private static final float SMALL_MARGIN = 3;

  /// Offset pages up to this one probe the same lists, and so do those up to its square.
  private static final int STABLE_PAGES = 20;

  /// Bounds the sample that pages share.
  private static final int MAX_TRACKED = 1 << 16;

  /// The order of the first few lists says too little to extrapolate from.
  private static final int MIN_LISTS = 16;

  /// The lists in the first batch of requests to a remote store.
  private static final int MIN_FETCHED_LISTS = 64;

  /// A search scores at least this many children of parents, and this many per list that it may
  /// probe next.
  private static final int MIN_SCORED_LISTS = 1024;

  private static final int SCORED_PER_PROBED = 24;

  /// A query is like the rows if its cosine with some centroid exceeds this many times what the
  /// best of as many random directions reaches, and this share of the cosine of a typical row with
  /// its own centroid.
  private static final float CHANCE_FACTOR = 1.1f;

  private static final float MIN_OWN_SHARE = 0.65f;

  /// The effort for other queries grows with this power of their shortfall.
  private static final int SHORTFALL_EXPONENT = 6;

  /// If a query needs this many times the effort, the lists say nothing about its hits.
  private static final float MAX_EXTRA_EFFORT = 4;

  /// If the lengths of the rows differ, the hits are the longest ones under IP and the shortest
  /// ones under L2. Their tail is heavier than that of a sample.
  private static final float UNEQUAL_LENGTHS_EFFORT = 1.6f;

  /// The tail overrates the distant lists less, the more hits there are. The effort therefore grows
  /// with this power of the hits beyond ten, up to a hundred.
  private static final float HITS_EXPONENT = 0.2f;

  /// The effort of a search that scans all codes.
  private static final float MAX_EFFORT = 1024;

  /// A request to a remote store costs about as much as the transfer of this many bytes.
  private static final int REQUEST_COST_BYTES = 512 << 10;

  private static final ScratchPool<Scratch> SCRATCH =
      new ScratchPool<>(Scratch::new, Scratch::sizeBytes);

  private final List<Part> parts;
  private final Scratch scratch = SCRATCH.acquire();
  private final ListScanner[] scanners;
  private final int[] firstIds;

  /// The number of the first list of each scanner among the lists of all.
  private final int[] firstLists;

  private final long reservedBytes;
  private final boolean acceptsFew;
  private final boolean isSelective;
  private final boolean isSmall;
  private boolean hasFetchedAll;

  /// The parents in the order of their expansion, and the number of lists that they have added.
  private int[] parentOrder = {};

  private int scoredChildren;

  /// An index and its accepted rows, or null for all.
  public record Part(ClusteredIndex index, @Nullable RowSet filter) {}

  private static final class Scratch {
    final Candidates candidates = new Candidates();
    final ProbeCutoff cutoff = new ProbeCutoff();
    final ListQueue lists = new ListQueue();
    final ListQueue parents = new ListQueue();
    final List<RaBitQQuery> queries = new ArrayList<>();
    MemorySegment point = MemorySegment.NULL;

    long sizeBytes() {
      long bytes =
          candidates.sizeBytes() + cutoff.sizeBytes() + lists.sizeBytes() + parents.sizeBytes();
      for (RaBitQQuery query : queries) {
        bytes += query.sizeBytes();
      }
      return bytes;
    }
  }

  private ClusteredSearcher(List<Part> parts, long reservedBytes) {
    this.parts = parts;
    this.reservedBytes = reservedBytes;
    scanners = new ListScanner[parts.size()];
    firstIds = new int[parts.size() + 1];
    firstLists = new int[parts.size() + 1];
    long pointBytes = (long) Float.BYTES * parts.getFirst().index().space().dim();
    if (scratch.point.byteSize() < pointBytes) {
      scratch.point = NativeMemory.allocate(pointBytes);
    }
    long accepted = 0;
    List<VectorRows> rows = new ArrayList<>(parts.size());
    for (int i = 0; i < scanners.length; i++) {
      WorkScope.checkCancelled();
      ClusteredIndex index = parts.get(i).index();
      if (scratch.queries.size() == i) {
        scratch.queries.add(new RaBitQQuery());
      }
      scanners[i] =
          new ListScanner(
              parts.get(i), firstIds[i], firstLists[i], scratch.queries.get(i), scratch.point);
      firstIds[i + 1] = Math.addExact(firstIds[i], index.rows());
      firstLists[i + 1] = firstLists[i] + index.centroids().count();
      rows.add(index.vectorRows());
      RowSet filter = parts.get(i).filter();
      accepted += filter == null ? index.rows() : filter.cardinality();
    }
    acceptsFew = accepted <= MAX_FEW_ROWS;
    isSelective = acceptsFew && accepted < firstIds[scanners.length];
    isSmall = acceptsFew || firstIds[scanners.length] <= MAX_SMALL_ROWS;
    scratch.candidates.setParts(rows, firstIds);
  }

  /// Opens a searcher, and reserves its memory in the current [WorkScope].
  ///
  /// @param parts at least one; all with the same vector type, dimension and metric, and with fewer
  ///   than 2^31 rows in total
  public static ClusteredSearcher open(List<Part> parts) {
    long bytes = 0;
    for (Part part : parts) {
      bytes += ListScanner.sizeBytes(part);
    }
    WorkScope.reserve(bytes);
    return new ClusteredSearcher(parts, bytes);
  }

  /// Returns the index in the list of parts that has the row with this id.
  public int partOf(int id) {
    return Candidates.partOf(firstIds, id);
  }

  /// Returns the id of row 0 of a part.
  public int firstId(int part) {
    return firstIds[part];
  }

  /// Like [ClusteredIndex#search], over all parts.
  ///
  /// For AUTOINDEX, `ef` scales the [effort][SearchParams#effort] by its ratio to the larger of 64
  /// and `k`. More effort probes more lists, and rescores with a wider margin. IVF_RABITQ probes
  /// `nprobe` lists per part.
  public void search(Column queries, int query, int k, SearchParams params, TopK out) {
    out.reset(k, parts.getFirst().index().metric());
    try {
      start(scratch.candidates.start(queries, query, params, out));
      if (parts.getFirst().index().type() == IndexType.IVF_RABITQ) {
        probeFixed(k, params);
      } else {
        probe(k, params);
      }
      probeBlurredLists();
      scratch.candidates.rescoreAll();
    } finally {
      Reference.reachabilityFence(this);
    }
    out.finish();
  }

  private void start(QueryBatch query) {
    scratch.lists.clear();
    scratch.parents.clear();
    for (ListScanner scanner : scanners) {
      WorkScope.checkCancelled();
      scanner.start(query, scratch.candidates, scratch.parents, scratch.lists);
    }
    parentOrder = scratch.parents.peek(scratch.parents.size());
    scoredChildren = 0;
  }

  private ListScanner scannerOf(int listId) {
    return scanners[Candidates.partOf(firstLists, listId)];
  }

  /// Returns the entries of the next `count` lists, or of all that remain.
  private int[] nextLists(int count) {
    expandFor(count);
    return scratch.lists.peek(count);
  }

  /// Scores enough lists that the next `count` are probably among them.
  private void expandFor(int count) {
    ListQueue lists = scratch.lists;
    ListQueue parents = scratch.parents;
    long wanted = Math.max(MIN_SCORED_LISTS, SCORED_PER_PROBED * ((long) lists.taken() + count));
    while (scoredChildren < wanted && parents.taken() < parents.size()) {
      WorkScope.checkCancelled();
      int parent = parentOrder[parents.taken()];
      parents.take(parent);
      scoredChildren -= lists.size();
      scannerOf(parents.id(parent)).expand(parents.id(parent), lists);
      scoredChildren += lists.size();
    }
  }

  /// Scans the list `entries[next]`. If it is remote, fetches it together with the following ones.
  private void scan(int[] entries, int next, float margin) {
    WorkScope.checkCancelled();
    ListQueue lists = scratch.lists;
    int entry = entries[next];
    ListScanner scanner = scannerOf(lists.id(entry));
    if (scanner.needsFetch(lists.id(entry))) {
      prefetch(Arrays.stream(entries, next, entries.length));
    }
    lists.take(entry);
    scratch.cutoff.startList(lists, entry);
    scanner.scan(lists.id(entry), lists.dot(entry), margin, scratch.candidates, scratch.cutoff);
  }

  /// Once the probed lists have cost as much as all codes would in large requests, fetches all.
  private void prefetch(IntStream entries) {
    ListQueue lists = scratch.lists;
    long codeBytes = parts.stream().mapToLong(p -> p.index().codes().unverified().byteSize()).sum();
    // Only once, because a small cache may evict the lists before they are scanned.
    boolean fetchesAll =
        !hasFetchedAll
            && lists.taken() >= MIN_FETCHED_LISTS
            && (long) lists.taken() * REQUEST_COST_BYTES >= codeBytes;
    hasFetchedAll |= fetchesAll;
    int[] ids = (fetchesAll ? waitingLists() : entries).map(lists::id).sorted().toArray();
    for (ListScanner scanner : scanners) {
      scanner.prefetch(ids);
    }
  }

  private IntStream waitingLists() {
    return IntStream.range(0, scratch.lists.size()).filter(entry -> !scratch.lists.isTaken(entry));
  }

  /// Probes lists by the rules of [IvfIndex]. They hardly depend on `k`, and the margin is safe, so
  /// that a result is a prefix of a longer one.
  private void probeFixed(int k, SearchParams params) {
    ListQueue lists = scratch.lists;
    long wanted =
        (long) parts.size() * (params.nprobe() > 0 ? params.nprobe() : IvfIndex.DEFAULT_NPROBE);
    int missingRows = IvfIndex.minProbedRows(k);
    scratch.cutoff.reset(k, scratch.candidates.floor());
    if (!params.isRange()) {
      scratch.cutoff.disable();
    }
    while (wanted > 0 || missingRows > 0 || isSelective) {
      int[] next =
          nextLists(Math.clamp(wanted, Math.max(MIN_LISTS, lists.taken()), Integer.MAX_VALUE));
      if (next.length == 0) {
        return;
      }
      for (int i = 0; i < next.length && (wanted-- > 0 || missingRows > 0 || isSelective); i++) {
        scan(next, i, RaBitQQuery.SAFE_MARGIN);
        int id = lists.id(next[i]);
        missingRows -= missingRows > 0 ? scannerOf(id).acceptedRows(id) : 0;
      }
    }
    if (params.isRange()) {
      probeUntilCutoff(RaBitQQuery.SAFE_MARGIN);
    }
  }

  /// Returns the number of hits whose recall decides when a search ends. Neighboring offset pages
  /// get the same number, so that they probe the same lists and do not repeat each other's hits.
  private static int trackedHits(int k, int pageSize) {
    long tracked = pageSize == 0 ? k : (long) pageSize * STABLE_PAGES;
    while (tracked < k) {
      tracked *= STABLE_PAGES;
    }
    return (int) Math.min(tracked, Math.max(k, MAX_TRACKED));
  }

  private void probe(int k, SearchParams params) {
    int tracked = trackedHits(k, params.pageSize());
    int limit = params.pageSize() == 0 ? k : params.pageSize();
    float ratio = params.ef() == 0 ? 1 : (float) params.ef() / Math.max(DEFAULT_EF, limit);
    // Applications that were written for HNSW often pass an `ef` as small as `k`.
    float effort =
        Math.clamp(
            params.effort() * Math.max(ratio, (float) Math.sqrt(ratio)),
            1 / MAX_EFFORT,
            MAX_EFFORT);
    // A hit that one page loses and the next one finds shifts a row across their boundary. Hits
    // near the last one are lost most often, and they are a larger share of a short result.
    float extraMargin = params.pageSize() > 0 ? 1 : 0.7f / k;
    float wanted = MARGIN + (float) Math.log(effort) / 4 + extraMargin;
    float widest = RaBitQQuery.SAFE_MARGIN;
    float margin = acceptsFew ? widest : Math.clamp(wanted, isSmall ? SMALL_MARGIN : 1, widest);
    scratch.cutoff.reset(tracked, scratch.candidates.floor());
    int[] first = nextLists(MIN_FETCHED_LISTS);
    float extraEffort = isSmall ? 1 : extraEffort();
    if (isSmall || effort == MAX_EFFORT || extraEffort > MAX_EXTRA_EFFORT) {
      scratch.cutoff.disable();
    }
    scratch.cutoff.setEffort(effort * extraEffort * tailEffort(tracked));
    for (int i = 0; i < Math.min(MIN_LISTS, first.length); i++) {
      scan(first, i, margin);
    }
    probeUntilCutoff(margin);
    if (!isSmall && effort < MAX_EFFORT && !hasUnprobedLists()) {
      WorkScope.countUnguidedQuery();
    }
  }

  private boolean hasUnprobedLists() {
    return scratch.lists.taken() < scratch.lists.size()
        || scratch.parents.taken() < scratch.parents.size();
  }

  /// Returns the factor that makes up for the known errors of the tail that [ProbeCutoff] fits.
  private float tailEffort(int hits) {
    float effort = (float) Math.pow(Math.clamp(hits / 10f, 1, 10), HITS_EXPONENT);
    for (Part part : parts) {
      if (part.index().hasUnequalLengths()) {
        return effort * UNEQUAL_LENGTHS_EFFORT;
      }
    }
    return effort;
  }

  /// Returns the factor by which a query that is unlike the rows raises the effort. If the rows
  /// cluster by something that the query lacks, its hits can be in any list, and the rows that the
  /// search has seen give no sign of them.
  private float extraEffort() {
    int dim = parts.getFirst().index().space().dim();
    float chance =
        CHANCE_FACTOR * (float) Math.sqrt(2 * Math.log(firstLists[scanners.length]) / dim);
    float resemblance = 0;
    for (ListScanner scanner : scanners) {
      resemblance = Math.max(resemblance, scanner.resemblance(chance, MIN_OWN_SHARE));
    }
    return resemblance < 1 ? (float) Math.pow(resemblance, -SHORTFALL_EXPONENT) : 1;
  }

  /// Probes in rounds, each of which at most doubles the lists, and ends early if it is expected to
  /// have found enough.
  private void probeUntilCutoff(float margin) {
    ListQueue lists = scratch.lists;
    while (hasUnprobedLists()) {
      int probed = Math.max(MIN_LISTS, lists.taken());
      expandFor(probed);
      float excess = scratch.cutoff.reassess(lists, scratch.parents);
      if (excess <= 0 && scratch.candidates.canFillResult()) {
        return;
      }
      int[] next = lists.peek(probed);
      for (int i = 0; i < next.length && (excess > 0 || i < probed / 8); i++) {
        excess -= lists.weight(next[i]);
        scan(next, i, margin);
      }
    }
  }

  /// Probes the remaining [blurred][Centroids#isBlurred] lists that could hold a hit, because their
  /// rank says too little about their rows.
  private void probeBlurredLists() {
    int[] blurred = scratch.lists.waitingBlurred().filter(this::isInReach).toArray();
    for (int i = 0; i < blurred.length; i++) {
      if (isInReach(blurred[i])) {
        scan(blurred, i, RaBitQQuery.SAFE_MARGIN);
      }
    }
  }

  private boolean isInReach(int entry) {
    int id = scratch.lists.id(entry);
    return scannerOf(id).isInReach(id, scratch.lists.dot(entry), scratch.candidates.floor());
  }

  @Override
  public void close() {
    scratch.candidates.clear();
    SCRATCH.release(scratch);
    WorkScope.release(reservedBytes);
  }
}
