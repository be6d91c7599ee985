package io.elanus.engine.index.vector.cluster;

import io.elanus.base.column.Column;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.index.vector.RowSet;
import io.elanus.engine.index.vector.SearchParams;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.index.vector.dense.ExactScan;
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
  /// Up to this many rows are all scanned.
  private static final int MAX_SCANNED_ROWS = ExactScan.MAX_CHEAP_CODES;

  /// Up to this many rows, such a scan is cheap enough for [#SMALL_MARGIN].
  private static final int MAX_SMALL_ROWS = MAX_SCANNED_ROWS / 2;

  /// Up to this many accepted rows, as a typical tenant has, are all scanned with a safe margin.
  private static final int MAX_FEW_ROWS = 4096;

  /// The `ef` that corresponds to the default effort, unless `k` is larger.
  private static final int DEFAULT_EF = 64;

  /// The distance between an estimate and its bound at the default effort, in standard deviations.
  /// A bound fails for 2% of the rows, which loses only hits that are barely among the best: about
  /// 0.3% of them.
  private static final float MARGIN = 2;

  /// The narrowest margin for a small shard. It loses fewer than one hit in a thousand.
  private static final float SMALL_MARGIN = 3;

  /// The margin if all lists are scanned and `nprobe` requests at least half of them. Such a client
  /// expects almost exact hits and pages that fit together, and only a bound could lose a hit. One
  /// of this width fails for one row in fifty million.
  private static final float THOROUGH_MARGIN = 5.5f;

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

  /// The resemblance that a query needs for the lists to guide it grows with this power of the
  /// effort.
  private static final double STRICTNESS_EXPONENT = 1 / 16.0;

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
    for (Part part : parts) {
      accepted += part.filter() == null ? part.index().rows() : part.filter().cardinality();
    }
    acceptsFew = accepted <= MAX_FEW_ROWS;
    List<VectorRows> rows = new ArrayList<>(parts.size());
    for (int i = 0; i < scanners.length; i++) {
      WorkScope.checkCancelled();
      ClusteredIndex index = parts.get(i).index();
      if (scratch.queries.size() == i) {
        scratch.queries.add(new RaBitQQuery());
      }
      scanners[i] =
          new ListScanner(
              parts.get(i),
              firstIds[i],
              firstLists[i],
              scratch.queries.get(i),
              scratch.point,
              acceptsFew);
      firstIds[i + 1] = Math.addExact(firstIds[i], index.rows());
      firstLists[i + 1] = firstLists[i] + index.centroids().count();
      rows.add(index.vectorRows());
    }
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
  /// More [effort][#effort] probes more lists, and rescores with a wider margin. `nprobe` sets the
  /// share of the lists that is probed in any case. Without a target, IVF_RABITQ probes no others.
  public void search(Column queries, int query, int k, SearchParams params, TopK out) {
    boolean isFixed = parts.getFirst().index().hasFixedProbes(params);
    TopK firstPage = isFixed ? null : firstPage(queries, query, k, params);
    out.reset(k, parts.getFirst().index().metric());
    try {
      QueryBatch prepared = scratch.candidates.start(queries, query, params, out);
      if (firstPage != null) {
        scratch.candidates.continueAfter(firstPage);
      }
      start(prepared);
      if (isFixed) {
        probeFixed(k, params);
      } else {
        probe(k, params);
      }
      // The rank of a tight list says too little about its rows.
      probeInReach(scratch.lists.waitingTight(), RaBitQQuery.SAFE_MARGIN);
      scratch.candidates.rescoreAll();
    } finally {
      Reference.reachabilityFence(this);
    }
    out.finish();
  }

  /// Repeats the search for the first page, or returns null unless a later one is requested. The
  /// first page has no offset to reveal that others follow, so it has probed fewer lists than they
  /// do.
  private @Nullable TopK firstPage(Column queries, int query, int k, SearchParams params) {
    if (params.pageSize() == 0 || k % params.pageSize() != 0 || acceptsFew) {
      return null;
    }
    TopK page = new TopK();
    search(queries, query, params.pageSize(), params.withPageSize(0), page);
    return page.isFull() ? page : null;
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

  /// Returns the effort of a search: that of its target, but at least the ratio of `ef` to the
  /// larger of 64 and the limit.
  static float effort(int k, SearchParams params) {
    int limit = params.pageSize() == 0 ? k : params.pageSize();
    float effort = params.hasTarget() ? params.effort() : 1;
    if (params.ef() > 0) {
      float ratio = (float) Math.max(params.ef(), limit) / Math.max(DEFAULT_EF, limit);
      // Even without a target, a small `ef` counts less, because many applications pass `k`.
      effort = Math.max(ratio, params.hasTarget() ? effort : (float) Math.sqrt(ratio));
    }
    return Math.clamp(effort, 1 / MAX_EFFORT, MAX_EFFORT);
  }

  private void probe(int k, SearchParams params) {
    int requested = 0;
    for (Part part : parts) {
      requested += part.index().requestedLists(params);
    }
    float effort = requested == firstLists[scanners.length] ? MAX_EFFORT : effort(k, params);
    boolean scansAll =
        acceptsFew || firstIds[scanners.length] <= MAX_SCANNED_ROWS || effort == MAX_EFFORT;
    boolean requestsMost = 2L * requested >= firstLists[scanners.length];
    float margin = scansAll && requestsMost ? THOROUGH_MARGIN : margin(k, params, effort);
    int tracked = trackedHits(k, params.pageSize());
    scratch.cutoff.reset(tracked, scratch.candidates.floor());
    scratch.cutoff.setEffort(effort * tailEffort(tracked));
    if (scansAll) {
      scratch.cutoff.disable();
    }
    int[] first = nextLists(Math.max(MIN_FETCHED_LISTS, requested));
    for (int i = 0; i < Math.min(Math.max(MIN_LISTS, requested), first.length); i++) {
      scan(first, i, margin);
    }
    probeUntilCutoff(margin);
    if (!scansAll && (probeUnguidedParts(effort, margin) || !hasUnprobedLists())) {
      WorkScope.countUnguidedQuery();
    }
  }

  /// Returns the distance between an estimate and its bound that suits `effort`.
  private float margin(int k, SearchParams params, float effort) {
    // A hit that one page loses and the next one finds would shift a row across their boundary.
    if (acceptsFew || params.pageSize() > 0) {
      return RaBitQQuery.SAFE_MARGIN;
    }
    // Hits near the last one are lost most often, and they are a larger share of a short result.
    float wanted = MARGIN + (float) Math.log(effort) / 4 + 0.7f / k;
    return Math.clamp(wanted, isSmall ? SMALL_MARGIN : 1, RaBitQQuery.SAFE_MARGIN);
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

  /// Scans the rest of each part whose centroids the query does not resemble. If its rows cluster
  /// by something that the query lacks, its hits can be in any list, and the rows that the search
  /// has seen give no sign of them. The centroids of other parts are no evidence about this one.
  ///
  /// @return whether such parts hold most of the rows
  private boolean probeUnguidedParts(float effort, float margin) {
    double strictness = Math.pow(effort, STRICTNESS_EXPONENT);
    int unguidedRows = 0;
    ListQueue lists = scratch.lists;
    ListQueue parents = scratch.parents;
    scratch.cutoff.disable();
    for (ListScanner scanner : scanners) {
      // The parts share the budget for centroids, so the best one may not have been scored yet.
      for (int i = 0; i < parentOrder.length && !scanner.isGuided(strictness); i++) {
        if (!parents.isTaken(parentOrder[i]) && scanner.owns(parents.id(parentOrder[i]))) {
          WorkScope.checkCancelled();
          parents.take(parentOrder[i]);
          scanner.expand(parents.id(parentOrder[i]), lists);
        }
      }
      if (!scanner.isGuided(strictness)) {
        probeInReach(waitingLists().filter(entry -> scanner.owns(lists.id(entry))), margin);
        unguidedRows += scanner.rows().count();
      }
    }
    return unguidedRows > firstIds[scanners.length] / 2;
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

  /// Probes those of the waiting `entries` that could hold a hit, whatever their rank.
  private void probeInReach(IntStream entries, float margin) {
    int[] reachable = entries.filter(this::isInReach).toArray();
    for (int i = 0; i < reachable.length; i++) {
      if (isInReach(reachable[i])) {
        scan(reachable, i, margin);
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
