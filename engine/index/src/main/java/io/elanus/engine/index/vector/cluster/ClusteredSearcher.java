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
import io.elanus.engine.index.vector.rabitq.RaBitQQuery;
import io.elanus.engine.index.vector.util.ScratchPool;
import java.lang.ref.Reference;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/// Searches the [ClusteredIndex]es of several segments as if they were one: their lists are probed
/// in one [order][ListRanking] until a [rule][StopRule] ends the search, and their candidates
/// compete for one result and are rescored together. A list that several indexes share is ranked
/// once, and scanned in all of them.
///
/// Indexes with second copies yield their hits in far fewer lists than the others do, which would
/// end a common search too soon. Each of the two kinds therefore has its own order and its own end.
///
/// The rows of the indexes are numbered consecutively. Hits carry these *ids*, which [#partOf] and
/// [#firstId] resolve.
///
/// Not thread-safe.
public final class ClusteredSearcher implements AutoCloseable {
  /// Up to this many rows are all scanned.
  private static final int MAX_SCANNED_ROWS = ExactScan.MAX_CHEAP_CODES;

  /// A few of a shard's segments are not scanned whole if they have fewer rows than this in an
  /// average list, because the centroids would then cost more than the codes.
  private static final int MIN_SCANNED_LIST_ROWS = 64;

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

  /// A scan of all lists starts with this many of the best, which raise the floor for the others.
  static final int LEADING_LISTS = 16;

  /// Fewer shared lists get the budget of this many. No [trial][SecondCopyTrial] has shown that
  /// their second copies are worth a whole list each, and 700 lists of sentences missed 2.5% of the
  /// hits.
  private static final int MIN_BUDGETED_LISTS = 2048;

  /// A list has at least about this many rows in a whole shard.
  private static final int MIN_FULL_LIST_ROWS = 180;

  /// The lists in the first batch of reads. Each further batch doubles their number.
  private static final int MIN_FETCHED_LISTS = 64;

  /// The resemblance that a query needs for the lists to guide it grows with this power of the
  /// effort.
  private static final double STRICTNESS_EXPONENT = 1 / 16.0;

  /// The effort of a search that scans all codes.
  private static final float MAX_EFFORT = 1024;

  /// A request to a remote store costs about as much as the transfer of this many bytes.
  private static final int REQUEST_COST_BYTES = 512 << 10;

  private static final ScratchPool<Scratch> SCRATCH =
      new ScratchPool<>(Scratch::new, Scratch::sizeBytes);

  private final List<Part> parts;
  private final Scratch scratch;
  private final ListScanner[] scanners;

  /// The parts whose accepted rows are scored without their codes.
  private final List<PartScanner> scoredParts = new ArrayList<>(0);

  /// The scanners that use second copies and those that do not, as far as there are any.
  private final List<ListScanner[]> groups = new ArrayList<>(2);

  private final int[] firstIds;

  /// The id of the first list of each scanner, followed by the number of ids.
  private final int[] firstLists;

  private final int listCount;
  private final long reservedBytes;
  private final long acceptedRows;
  private final boolean acceptsFew;
  private final boolean isSelective;
  private final boolean isSmall;
  private final boolean isCheapToScan;
  private boolean hasFetchedAll;

  // The state of the current query.
  private float margin;
  private boolean usesSecondCopies;

  /// The scanners whose lists are being ranked, and the number of these lists.
  private ListScanner[] ranked = {};

  private int rankedLists;

  /// The numbers of the best lists that have been probed, and whose reads have been started.
  private int probed;

  private int prefetched;

  /// An index and its accepted rows, or null for all.
  public record Part(ClusteredIndex index, @Nullable RowSet filter) {}

  private static final class Scratch {
    final Candidates candidates = new Candidates();
    final StopRule stop = new StopRule();
    final ListRanking ranking = new ListRanking();
    final ListScanner.Buffers buffers = new ListScanner.Buffers();
    final List<RaBitQQuery> queries = new ArrayList<>();

    long sizeBytes() {
      long bytes =
          candidates.sizeBytes() + stop.sizeBytes() + ranking.sizeBytes() + buffers.sizeBytes();
      for (RaBitQQuery query : queries) {
        bytes += query.sizeBytes();
      }
      return bytes;
    }
  }

  private ClusteredSearcher(List<Part> parts, long reservedBytes, Scratch scratch) {
    this.parts = parts;
    this.reservedBytes = reservedBytes;
    this.scratch = scratch;
    firstIds = new int[parts.size() + 1];
    long accepted = 0;
    boolean isShared = false;
    List<VectorRows> rows = new ArrayList<>(parts.size());
    for (int i = 0; i < parts.size(); i++) {
      Part part = parts.get(i);
      accepted += part.filter() == null ? part.index().rows() : part.filter().cardinality();
      firstIds[i + 1] = Math.addExact(firstIds[i], part.index().rows());
      isShared |= part.index().lists().isShared();
      rows.add(part.index().vectorRows());
    }
    acceptedRows = accepted;
    acceptsFew = accepted <= MAX_FEW_ROWS;
    List<List<PartScanner>> sets = partsByCodebook();
    scanners = new ListScanner[sets.size()];
    firstLists = new int[sets.size() + 1];
    int lists = 0;
    for (int i = 0; i < scanners.length; i++) {
      if (scratch.queries.size() == i) {
        scratch.queries.add(new RaBitQQuery());
      }
      scanners[i] =
          new ListScanner(sets.get(i), firstLists[i], scratch.queries.get(i), scratch.buffers);
      firstLists[i + 1] = scanners[i].endListId();
      lists += scanners[i].lists();
    }
    listCount = lists;
    addGroup(/* hasSecondCopies= */ true);
    addGroup(/* hasSecondCopies= */ false);
    scratch.buffers.ensureCapacity(
        parts.getFirst().index().lists().space().dim(), firstLists[scanners.length]);
    isSelective = acceptsFew && accepted < rowCount();
    isSmall = acceptsFew || rowCount() <= MAX_SMALL_ROWS;
    isCheapToScan =
        rowCount() <= MAX_SCANNED_ROWS
            && (!isShared || rowCount() / MIN_SCANNED_LIST_ROWS >= lists);
    scratch.candidates.setParts(rows, firstIds);
  }

  private int rowCount() {
    return firstIds[parts.size()];
  }

  /// Returns the parts of each scanner, and fills [#scoredParts] with the others.
  private List<List<PartScanner>> partsByCodebook() {
    List<List<PartScanner>> sets = new ArrayList<>();
    List<List<PartScanner>> shared = new ArrayList<>();
    for (int i = 0; i < parts.size(); i++) {
      WorkScope.checkCancelled();
      PartScanner part = new PartScanner(parts.get(i), firstIds[i], acceptsFew);
      List<PartScanner> set = part.usesLists() ? setOf(part, shared) : scoredParts;
      if (set == null) {
        set = new ArrayList<>();
        sets.add(set);
        if (part.index.lists().isShared()) {
          shared.add(set);
        }
      }
      set.add(part);
    }
    return sets;
  }

  private static @Nullable List<PartScanner> setOf(
      PartScanner part, List<List<PartScanner>> shared) {
    for (List<PartScanner> set : shared) {
      PartScanner other = set.getFirst();
      if (other.index.lists().fingerprint() == part.index.lists().fingerprint()
          && (other.secondCopies() == null) == (part.secondCopies() == null)) {
        return set;
      }
    }
    return null;
  }

  private void addGroup(boolean hasSecondCopies) {
    ListScanner[] group =
        Arrays.stream(scanners)
            .filter(scanner -> scanner.usesSecondCopies() == hasSecondCopies)
            .toArray(ListScanner[]::new);
    if (group.length > 0) {
      groups.add(group);
    }
  }

  /// Opens a searcher, and reserves its memory in the current [WorkScope]. May wait for the file of
  /// an index, or find it corrupt.
  ///
  /// @param parts at least one; all with the same vector type, dimension and metric, and with fewer
  ///   than 2^31 rows in total
  public static ClusteredSearcher open(List<Part> parts) {
    long bytes = 0;
    long previous = InvertedLists.OWN;
    for (Part part : parts) {
      InvertedLists lists = part.index().lists();
      boolean isCounted = lists.isShared() && lists.fingerprint() == previous;
      // Those that share a codebook have at most two scanners.
      int count = isCounted ? 0 : lists.isShared() ? 2 : 1;
      bytes += PartScanner.sizeBytes(part) + count * ListScanner.sizeBytes(lists);
      previous = lists.isShared() ? lists.fingerprint() : previous;
    }
    WorkScope.reserve(bytes);
    return new ClusteredSearcher(parts, bytes, SCRATCH.acquire());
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
    boolean isFixed = true;
    for (Part part : parts) {
      isFixed &= part.index().hasFixedProbes(params);
    }
    out.reset(k, parts.getFirst().index().metric());
    try {
      QueryBatch prepared = scratch.candidates.start(queries, query, params, out);
      start(prepared);
      if (isFixed) {
        probeFixed(k, params);
      } else {
        probe(k, params);
      }
      // The rank of a tight list says too little about its rows.
      for (ListScanner scanner : scanners) {
        scanFirstCopies(
            scanner,
            scanner.keepInReach(scanner.scoreRemainingTight(), scratch.candidates.floor()));
      }
      scratch.candidates.rescoreAll();
    } finally {
      Reference.reachabilityFence(this);
    }
    out.finish();
  }

  private void start(QueryBatch query) {
    for (PartScanner part : scoredParts) {
      WorkScope.checkCancelled();
      part.start(/* canEstimate= */ false, scratch.candidates);
    }
    for (ListScanner scanner : scanners) {
      scanner.start(query, scratch.candidates);
    }
  }

  /// Starts probing the lists of `group`, which is in the order of the scanners.
  private void startRanking(ListScanner[] group) {
    ranked = group;
    rankedLists = 0;
    for (ListScanner scanner : group) {
      rankedLists += scanner.lists();
    }
    scratch.ranking.start(group, firstLists[scanners.length]);
    probed = 0;
    prefetched = 0;
  }

  private ListScanner scannerOf(int listId) {
    return scanners[Candidates.partOf(firstLists, listId)];
  }

  /// Scans the best list that has not been probed, and returns its id, or -1 if there is none.
  private int probeNext() {
    WorkScope.checkCancelled();
    int id = scratch.ranking.listAt(probed);
    if (id < 0) {
      return id;
    }
    ListScanner scanner = scannerOf(id);
    boolean needsFetch = scanner.needsFetch(id, usesSecondCopies);
    if (needsFetch || (probed >= prefetched && scanner.isCold())) {
      prefetchNext(needsFetch);
    }
    probed++;
    scratch.stop.startList(usesSecondCopies && scanner.usesSecondCopies() ? 2 : 1);
    scanner.scan(id, margin, usesSecondCopies, scratch.candidates, scratch.stop);
    return id;
  }

  /// Starts reading the next batch of lists. Once the requests to a remote store have cost as much
  /// as all codes would in large requests, fetches all.
  private void prefetchNext(boolean isRemote) {
    long codeBytes = 0;
    for (Part part : parts) {
      codeBytes += part.index().lists().first().codes().unverified().byteSize();
    }
    // A shared list takes a request for each of its parts, which the first batch anticipates.
    int pieces = 1;
    for (ListScanner scanner : ranked) {
      pieces = Math.max(pieces, scanner.parts().length);
    }
    long requests = (long) pieces * (pieces > 1 ? Math.max(MIN_FETCHED_LISTS, probed) : probed);
    // Only once, because a small cache may evict the lists before they are scanned.
    boolean fetchesAll =
        isRemote
            && !hasFetchedAll
            && requests >= MIN_FETCHED_LISTS
            && requests * REQUEST_COST_BYTES >= codeBytes;
    hasFetchedAll |= fetchesAll;
    prefetched = fetchesAll ? listCount : Math.max(MIN_FETCHED_LISTS, 2 * probed);
    int[] ids =
        IntStream.range(probed, prefetched)
            .map(scratch.ranking::listAt)
            .takeWhile(id -> id >= 0)
            .sorted()
            .toArray();
    for (ListScanner scanner : scanners) {
      scanner.prefetch(ids, usesSecondCopies);
    }
  }

  /// Scans the first copies in the lists with these ids, which are in ascending order.
  private void scanFirstCopies(ListScanner scanner, int[] ids) {
    for (int i = 0; ids.length > 0 && i < scanner.parts().length; i++) {
      scanFirstCopies(scanner, scanner.parts()[i], ids);
    }
    scanner.markScanned(ids);
  }

  private void scanFirstCopies(ListScanner scanner, PartScanner part, int[] ids) {
    scratch.stop.disable();
    scanner.scanFirstCopies(part, ids, margin, scratch.candidates, scratch.stop);
  }

  /// Scans the first copies in all lists that have not been probed.
  private void scanRemaining() {
    for (ListScanner scanner : ranked) {
      scanFirstCopies(scanner, scanner.scoreRemaining());
    }
  }

  /// Probes lists by the rules of [IvfIndex]. They hardly depend on `k`, and the margin is safe, so
  /// that a result is a prefix of a longer one.
  private void probeFixed(int k, SearchParams params) {
    margin = RaBitQQuery.SAFE_MARGIN;
    usesSecondCopies = false;
    startRanking(scanners);
    long wanted =
        (long) parts.size() * (params.nprobe() > 0 ? params.nprobe() : IvfIndex.DEFAULT_NPROBE);
    int missingRows = IvfIndex.minProbedRows(k);
    scratch.stop.reset(k, scratch.candidates.radius(), /* effort= */ 1, listCount);
    if (!params.isRange()) {
      scratch.stop.disable();
    }
    while (probed < wanted || missingRows > 0 || isSelective) {
      int id = probeNext();
      if (id < 0) {
        return;
      }
      missingRows -= missingRows > 0 ? scannerOf(id).acceptedRows(id) : 0;
    }
    if (params.isRange()) {
      probeUntilStop(/* minLists= */ 0);
    }
  }

  /// Returns the effort of a search: that of its target, but at least the ratio of `ef` to the
  /// larger of 64 and the limit.
  static float effort(int k, SearchParams params) {
    float effort = params.hasTarget() ? params.effort() : 1;
    if (params.ef() > 0) {
      float ratio = (float) Math.max(params.ef(), k) / Math.max(DEFAULT_EF, k);
      // Even without a target, a small `ef` counts less, because many applications pass `k`.
      effort = Math.max(ratio, params.hasTarget() ? effort : (float) Math.sqrt(ratio));
    }
    return Math.clamp(effort, 1 / MAX_EFFORT, MAX_EFFORT);
  }

  private void probe(int k, SearchParams params) {
    int requested = 0;
    for (ListScanner scanner : scanners) {
      requested += scanner.requestedLists(params);
    }
    float effort = requested == listCount ? MAX_EFFORT : effort(k, params);
    boolean scansAll = acceptsFew || isCheapToScan || effort == MAX_EFFORT;
    boolean requestsMost = 2L * requested >= listCount;
    margin = scansAll && requestsMost ? THOROUGH_MARGIN : margin(k, effort);
    usesSecondCopies = !scansAll;
    if (scansAll) {
      startRanking(scanners);
      scratch.stop.disable();
      for (int i = 0; i < LEADING_LISTS; i++) {
        probeNext();
      }
      scanRemaining();
      return;
    }
    int unguidedRows = 0;
    for (ListScanner[] group : groups) {
      startRanking(group);
      startStopRule(k, params.isRange(), effort);
      boolean hasStopped = probeUntilStop((int) ((long) requested * rankedLists / listCount));
      unguidedRows += hasStopped ? scanUnguidedParts(effort) : rowsOf(group);
    }
    if (unguidedRows > rowCount() / 2) {
      WorkScope.countUnguidedQuery();
    }
  }

  private void startStopRule(int hits, boolean isRange, float effort) {
    boolean hasSecondCopies = ranked[0].usesSecondCopies();
    // A few segments of a shard, as of one partition, fill only a share of its lists. Their hits
    // are spread over more lists, as under a filter, and each list costs less.
    double fill = Math.min(1, (double) rowCount() / MIN_FULL_LIST_ROWS / listCount);
    int lists = rankedLists;
    if (hasSecondCopies && Arrays.stream(ranked).anyMatch(ListScanner::isShared)) {
      lists = (int) (Math.max(MIN_BUDGETED_LISTS, lists) / Math.sqrt(fill));
    }
    scratch.stop.reset(hits, scratch.candidates.radius(), effort, lists);
    // With one copy, the hits that a limit would lose are too many.
    if (hasSecondCopies && !isRange) {
      scratch.stop.limit(effort, fill * acceptedRows / rowCount(), ranked.length);
    }
  }

  private static int rowsOf(ListScanner[] group) {
    int rows = 0;
    for (ListScanner scanner : group) {
      for (PartScanner part : scanner.parts()) {
        rows += part.index.rows();
      }
    }
    return rows;
  }

  /// Returns the distance between an estimate and its bound that suits `effort`.
  private float margin(int k, float effort) {
    if (acceptsFew) {
      return RaBitQQuery.SAFE_MARGIN;
    }
    // Hits near the last one are lost most often, and they are a larger share of a short result.
    float wanted = MARGIN + (float) Math.log(effort) / 4 + 0.7f / k;
    return Math.clamp(wanted, isSmall ? SMALL_MARGIN : 1, RaBitQQuery.SAFE_MARGIN);
  }

  /// Scans the rest of each part whose centroids the query does not resemble. If its rows cluster
  /// by something that the query lacks, its hits can be in any list, and the rows that the search
  /// has seen give no sign of them. The centroids of other parts' rows are no evidence about this
  /// one, even if the parts share their lists.
  ///
  /// @return the number of rows in such parts
  private int scanUnguidedParts(float effort) {
    double strictness = Math.pow(effort, STRICTNESS_EXPONENT);
    int unguidedRows = 0;
    for (ListScanner scanner : ranked) {
      int[] remaining = null;
      for (PartScanner part : scanner.parts()) {
        if (remaining == null && !scanner.isGuided(part, strictness)) {
          // The centroid with the best cosine may not have been scored yet.
          remaining = scanner.keepInReach(scanner.scoreRemaining(), scratch.candidates.floor());
        }
        if (remaining != null && !scanner.isGuided(part, strictness)) {
          scanFirstCopies(scanner, part, remaining);
          unguidedRows += part.index.rows();
          // Only a segment's own lists can be tight, and be scanned again for that reason.
          if (!part.index.lists().isShared()) {
            scanner.markScanned(remaining);
          }
        }
      }
    }
    return unguidedRows;
  }

  /// Probes lists until the [StopRule] is satisfied.
  ///
  /// @return false if it has scanned all rows
  private boolean probeUntilStop(int minLists) {
    while (true) {
      int missing = scratch.stop.remaining();
      if (missing <= 0 && probed >= minLists && scratch.candidates.canFillResult()) {
        return true;
      }
      // The first copies of all other lists may be fewer codes than the rule asks for.
      if ((probed >= LEADING_LISTS && missing >= rankedLists - probed) || probeNext() < 0) {
        scanRemaining();
        return false;
      }
    }
  }

  /// Returns, by list id, the number of lists that precede each one for the last query.
  int[] ranksOfLists() {
    int[] ranks = new int[firstLists[scanners.length]];
    Arrays.fill(ranks, listCount);
    for (int rank = 0; scratch.ranking.listAt(rank) >= 0; rank++) {
      ranks[scratch.ranking.listAt(rank)] = rank;
    }
    return ranks;
  }

  @Override
  public void close() {
    scratch.candidates.clear();
    scratch.ranking.clear();
    SCRATCH.release(scratch);
    WorkScope.release(reservedBytes);
  }
}
