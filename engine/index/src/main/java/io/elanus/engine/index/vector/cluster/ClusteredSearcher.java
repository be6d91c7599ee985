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
import io.elanus.engine.index.vector.util.LongHeap;
import io.elanus.engine.index.vector.util.ScoredId;
import io.elanus.engine.index.vector.util.ScratchPool;
import java.lang.foreign.MemorySegment;
import java.lang.ref.Reference;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.function.BiPredicate;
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

  /// The pages up to this one probe the lists of the second.
  private static final int FIRST_PAGES = 8;

  /// The lists in the first batch of requests to a remote store.
  private static final int MIN_FETCHED_LISTS = 64;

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

  /// An index and its accepted rows, or null for all.
  public record Part(ClusteredIndex index, @Nullable RowSet filter) {}

  private static final class Scratch {
    final Candidates candidates = new Candidates();
    final ProbeCutoff cutoff = new ProbeCutoff();
    final LongHeap lists = new LongHeap();
    final List<RaBitQQuery> queries = new ArrayList<>();
    MemorySegment point = MemorySegment.NULL;

    long sizeBytes() {
      long bytes = candidates.sizeBytes() + cutoff.sizeBytes() + lists.sizeBytes();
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
    long accepted = 0;
    List<VectorRows> rows = new ArrayList<>(parts.size());
    for (int i = 0; i < scanners.length; i++) {
      WorkScope.checkCancelled();
      ClusteredIndex index = parts.get(i).index();
      if (scratch.queries.size() == i) {
        scratch.queries.add(new RaBitQQuery());
      }
      scanners[i] = new ListScanner(parts.get(i), firstIds[i], scratch.queries.get(i));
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
    long pointBytes = (long) Float.BYTES * parts.getFirst().index().space().dim();
    if (scratch.point.byteSize() < pointBytes) {
      scratch.point = NativeMemory.allocate(pointBytes);
    }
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
  /// For AUTOINDEX, `ef` scales the effort by its ratio to the larger of 64 and `k`. More effort
  /// probes more lists, and rescores with a wider margin. IVF_RABITQ probes `nprobe` lists per
  /// part.
  public void search(Column queries, int query, int k, SearchParams params, TopK out) {
    out.reset(k, parts.getFirst().index().metric());
    try {
      rankLists(scratch.candidates.start(queries, query, params, out));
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

  private void rankLists(QueryBatch query) {
    scratch.lists.clear();
    for (int i = 0; i < scanners.length; i++) {
      WorkScope.checkCancelled();
      scanners[i].start(query, scratch.point, scratch.candidates);
      for (int slot = 0; slot < scanners[i].slots(); slot++) {
        scratch.lists.push(ScoredId.pack(scanners[i].priority(slot), firstLists[i] + slot));
      }
    }
  }

  /// If the list that has just left the queue is remote, fetches it together with the next ones, at
  /// least as many as have been probed. Once the probed lists have cost as much as all codes would
  /// in large requests, fetches the rest.
  private void prefetchFrom(int part, int slot) {
    if (!scanners[part].needsFetch(slot)) {
      return;
    }
    LongHeap queue = scratch.lists;
    int probed = firstLists[scanners.length] - queue.size();
    long codeBytes = parts.stream().mapToLong(p -> p.index().codes().unverified().byteSize()).sum();
    // Only once, because a small cache may evict the lists before they are scanned.
    if (!hasFetchedAll
        && probed > MIN_FETCHED_LISTS
        && (long) probed * REQUEST_COST_BYTES >= codeBytes) {
      hasFetchedAll = true;
      prefetchWith(scanners[part], slot, (_, _) -> true);
      return;
    }
    long[] next = new long[Math.min(queue.size(), Math.max(MIN_FETCHED_LISTS, probed))];
    BitSet wanted = new BitSet();
    wanted.set(firstLists[part] + slot);
    Arrays.setAll(next, _ -> queue.pop());
    for (long list : next) {
      wanted.set(ScoredId.id(list));
      queue.push(list);
    }
    for (int i = 0; i < scanners.length; i++) {
      int first = firstLists[i];
      scanners[i].prefetch(other -> wanted.get(first + other));
    }
  }

  /// If a list is remote, fetches all lists that satisfy `isWanted`.
  private void prefetchWith(
      ListScanner scanner, int slot, BiPredicate<ListScanner, Integer> isWanted) {
    if (scanner.needsFetch(slot)) {
      for (ListScanner other : scanners) {
        other.prefetch(otherSlot -> isWanted.test(other, otherSlot));
      }
    }
  }

  /// Probes lists by the rules of [IvfIndex]. They hardly depend on `k`, and the margin is safe, so
  /// that a result is a prefix of a longer one.
  private void probeFixed(int k, SearchParams params) {
    long lists =
        (long) parts.size() * (params.nprobe() > 0 ? params.nprobe() : IvfIndex.DEFAULT_NPROBE);
    int missingRows = IvfIndex.minProbedRows(k);
    boolean isRangeCovered = !params.isRange();
    scratch.cutoff.reset(k, scratch.lists.size(), scratch.candidates.floor(), /* newEffort= */ 1);
    while (!scratch.lists.isEmpty()
        && (lists-- > 0 || missingRows > 0 || !isRangeCovered || isSelective)) {
      WorkScope.checkCancelled();
      int list = ScoredId.id(scratch.lists.pop());
      int part = Candidates.partOf(firstLists, list);
      int slot = list - firstLists[part];
      prefetchFrom(part, slot);
      scanners[part].scan(slot, RaBitQQuery.SAFE_MARGIN, scratch.candidates, scratch.cutoff);
      missingRows -= missingRows > 0 ? scanners[part].acceptedRows(slot) : 0;
      isRangeCovered |= scratch.cutoff.endList();
    }
  }

  /// Returns the number of hits whose recall decides when a search ends. Neighboring offset pages
  /// get the same number, so that they probe the same lists and do not repeat each other's hits.
  private static int trackedHits(int k, int pageSize) {
    if (pageSize == 0) {
      return k;
    }
    int pages = Math.ceilDiv(k, pageSize);
    return pageSize * (pages <= FIRST_PAGES ? 2 : Integer.highestOneBit(pages - 1));
  }

  private void probe(int k, SearchParams params) {
    int tracked = trackedHits(k, params.pageSize());
    float ratio = params.ef() == 0 ? 1 : (float) params.ef() / Math.max(DEFAULT_EF, tracked);
    // Applications that were written for HNSW often pass an `ef` as small as `k`.
    float effort = Math.max(ratio, (float) Math.sqrt(ratio));
    // A hit that one page loses and the next one finds shifts a row across their boundary.
    float wanted = MARGIN + (float) Math.log(effort) / 2 + (params.pageSize() == 0 ? 0 : 0.5f);
    float widest = RaBitQQuery.SAFE_MARGIN;
    float margin = acceptsFew ? widest : Math.clamp(wanted, isSmall ? SMALL_MARGIN : 1, widest);
    scratch.cutoff.reset(tracked, scratch.lists.size(), scratch.candidates.floor(), effort);
    if (isSmall) {
      scratch.cutoff.disable();
    }
    while (!scratch.lists.isEmpty()) {
      WorkScope.checkCancelled();
      int list = ScoredId.id(scratch.lists.pop());
      int part = Candidates.partOf(firstLists, list);
      int slot = list - firstLists[part];
      prefetchFrom(part, slot);
      scanners[part].scan(slot, margin, scratch.candidates, scratch.cutoff);
      if (scratch.cutoff.endList() && scratch.candidates.canFillResult()) {
        probeWideLists(margin);
        return;
      }
    }
  }

  /// Probes the remaining lists that are as likely to hold a hit as the average probed one. The
  /// order of the lists assumes similar radii, so a list that is much wider than the probed ones
  /// can reach the query although its centroid ranks last.
  private void probeWideLists(float margin) {
    ProbeCutoff cutoff = scratch.cutoff;
    float sum = 0;
    int count = 0;
    for (ListScanner scanner : scanners) {
      for (int slot = 0; slot < scanner.slots(); slot++) {
        if (scanner.isScanned(slot)) {
          sum += scanner.requiredCosine(slot, cutoff.floor());
          count++;
        }
      }
    }
    float average = sum / count;
    for (ListScanner scanner : scanners) {
      WorkScope.checkCancelled();
      for (int slot = 0; slot < scanner.slots(); slot++) {
        if (!scanner.isScanned(slot) && scanner.requiredCosine(slot, cutoff.floor()) < average) {
          prefetchWith(scanner, slot, (s, i) -> s.requiredCosine(i, cutoff.floor()) < average);
          scanner.scan(slot, margin, scratch.candidates, cutoff);
        }
      }
    }
  }

  /// Probes the remaining [blurred][Centroids#isBlurred] lists that could hold a hit, because their
  /// rank says too little about their rows.
  private void probeBlurredLists() {
    Candidates candidates = scratch.candidates;
    for (ListScanner scanner : scanners) {
      WorkScope.checkCancelled();
      for (int slot = 0; slot < scanner.slots(); slot++) {
        if (scanner.isBlurredAndInReach(slot, candidates.floor()) && !scanner.isScanned(slot)) {
          prefetchWith(scanner, slot, (s, i) -> s.isBlurredAndInReach(i, candidates.floor()));
          scanner.scan(slot, RaBitQQuery.SAFE_MARGIN, candidates, scratch.cutoff);
        }
      }
    }
  }

  @Override
  public void close() {
    scratch.candidates.clear();
    SCRATCH.release(scratch);
    WorkScope.release(reservedBytes);
  }
}
