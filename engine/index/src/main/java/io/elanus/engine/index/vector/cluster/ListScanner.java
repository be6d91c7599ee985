package io.elanus.engine.index.vector.cluster;

import io.elanus.base.schema.MetricType;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.index.vector.SearchParams;
import io.elanus.engine.index.vector.dense.QueryBatch;
import io.elanus.engine.index.vector.dense.VectorRows;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import io.elanus.engine.index.vector.kernel.RaBitQKernels;
import io.elanus.engine.index.vector.rabitq.RaBitQQuery;
import io.elanus.engine.index.vector.util.LongHeap;
import io.elanus.engine.index.vector.util.ScoredId;
import java.lang.foreign.MemorySegment;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.function.IntUnaryOperator;
import java.util.stream.IntStream;

/// Scores and scans the lists of one [Codebook] in the indexes that share it, for one query at a
/// time. The query is prepared and each centroid is scored once for all of them.
///
/// Not thread-safe.
final class ListScanner {
  private static final int GROUP = RaBitQKernels.GROUP;

  /// The distance between the estimate of a priority and its bound, in standard deviations. A
  /// failed bound only delays a list. Margins from 0.5 to 2 gave the same recall.
  private static final float RANKING_MARGIN = 1;

  /// A query is like the rows if its cosine with some centroid exceeds what the best of as many
  /// random directions reaches, and this share of [Codebook#ownCosine]. Of the queries that came
  /// from the distribution of a large segment, 0.2% stayed below it. Of those that lacked the title
  /// by which the rows clustered, two thirds did, and the [StopRule] covered the others.
  private static final float MIN_OWN_SHARE = 0.55f;

  /// A scan reads this many lists ahead, so that a small cache does not evict them before their
  /// turn.
  private static final int SCAN_BATCH_LISTS = 1024;

  /// The number of centroids that are scored together.
  private static final int BATCH = 64;

  private final PartScanner[] parts;
  private final Codebook codebook;
  private final Centroids centroids;
  private final boolean isShared;
  private final boolean isCold;
  private final boolean isRemote;

  /// The id of the first list among those of all scanners.
  private final int firstList;

  private final Buffers buffers;
  private final RaBitQQuery query;
  private final BitSet scanned = new BitSet();
  private final BitSet isScored = new BitSet();
  private int batchSize;

  /// False if all rows have become candidates, because the codes cannot bound this query.
  private boolean usesLists;

  /// What the query adds to all priorities, which makes them comparable with those of other
  /// scanners.
  private float basePriority;

  /// The share of the current margin that makes one standard deviation, by which the [StopRule]
  /// gets lower estimates. Distant lists have larger errors, which would pass for a yield and
  /// prolong searches of short vectors by a sixth. Under IP it is 0, because the hits have the
  /// largest errors. So it is below the ceiling of a range, where many estimates are almost equal,
  /// and the sample would consist of those with the smallest errors, from the nearest lists.
  private float discount;

  /// The number of lists whose centroids have been scored; see [Buffers#scored].
  private int scoredCount;

  /// The memory that the scanners of a search share, and that later searches reuse.
  static final class Buffers {
    private final int[] batch = new int[BATCH];
    private final float[] batchDots = new float[BATCH];
    private final float[] bounds = new float[GROUP];
    private MemorySegment point = MemorySegment.NULL;

    /// By list id, the dot product of the points of the query and of a scored centroid.
    private float[] dots = {};

    /// From each scanner's first list id on, the lists that it has scored, about the best first.
    private int[] scored = {};

    /// Receives the results of [CodeLists#touch], so that the compiler keeps its loads.
    @SuppressWarnings("UnusedVariable")
    private int sink;

    void ensureCapacity(int dim, int listIds) {
      if (point.byteSize() < (long) Float.BYTES * dim) {
        point = NativeMemory.allocate((long) Float.BYTES * dim);
      }
      if (dots.length < listIds) {
        dots = new float[listIds];
        scored = new int[listIds];
      }
    }

    long sizeBytes() {
      return (long) (Float.BYTES + Integer.BYTES) * dots.length;
    }
  }

  /// Creates a scanner. May wait for the codebook, or find it corrupt.
  ///
  /// @param parts those that have the same codebook, and that all use second copies or do not
  ListScanner(List<PartScanner> parts, int firstList, RaBitQQuery query, Buffers buffers) {
    this.parts = parts.toArray(PartScanner[]::new);
    // The largest index is replaced least often, so its copy of the codebook stays in memory.
    PartScanner largest = this.parts[0];
    boolean cold = false;
    boolean remote = false;
    for (PartScanner part : this.parts) {
      largest = part.index.rows() > largest.index.rows() ? part : largest;
      cold |= part.isCold();
      remote |= part.firstCopies().codes().isRemote();
      remote |= part.secondCopies() != null && part.secondCopies().codes().isRemote();
    }
    codebook = largest.index.lists().codebook();
    centroids = codebook.centroids();
    isShared = largest.index.lists().isShared();
    isCold = cold;
    isRemote = remote;
    this.firstList = firstList;
    this.query = query;
    this.buffers = buffers;
  }

  /// Returns the heap that a scanner, its query and the ranking of its lists need.
  static long sizeBytes(InvertedLists lists) {
    return 256
        + ListRanking.LIST_BYTES * (lists.count() + (long) GROUP)
        + 12L * lists.space().dim();
  }

  private VectorRows rows() {
    return parts[0].rows();
  }

  /// Returns the parts. The caller must not modify them.
  PartScanner[] parts() {
    return parts;
  }

  int lists() {
    return centroids.count();
  }

  /// Returns the id after those of this scanner's lists and their padding.
  int endListId() {
    return firstList + codebook.codes().paddedCount();
  }

  /// Returns whether the list with this id belongs to this scanner.
  boolean owns(int listId) {
    return listId >= firstList && listId < firstList + centroids.count();
  }

  boolean isShared() {
    return isShared;
  }

  boolean usesSecondCopies() {
    return parts[0].secondCopies() != null;
  }

  /// Returns the number of lists that `nprobe` requests.
  int requestedLists(SearchParams params) {
    int requested = 0;
    for (PartScanner part : parts) {
      requested = Math.max(requested, part.index.requestedLists(params));
    }
    return requested;
  }

  /// Prepares a query, and adds the rows that no list covers to `candidates`.
  void start(QueryBatch queries, Candidates candidates) {
    scanned.clear();
    isScored.clear();
    scoredCount = 0;
    usesLists = query.prepare(codebook.space(), rows(), queries.address(0), queries.factor(0));
    for (PartScanner part : parts) {
      WorkScope.checkCancelled();
      part.start(usesLists, candidates);
    }
  }

  /// Stores an upper bound of each list's priority at its id.
  void boundPriorities(float[] bounds) {
    int end = endListId();
    if (!usesLists) {
      Arrays.fill(bounds, firstList, end, Float.NEGATIVE_INFINITY);
      return;
    }
    boolean isInnerProduct = rows().metric() == MetricType.IP;
    basePriority =
        isInnerProduct ? 2 * query.similarityTo(0, 0, 0) : -query.squaredDistanceTo(0, 0);
    query.setAnchor(/* dot= */ 0, /* squaredNorm= */ 0, /* dotCenter= */ 0, RANKING_MARGIN);
    codebook.codes().estimate(query.table(), basePriority, bounds, firstList);
    if (isInnerProduct) {
      // Each codebook scales the query to the length of its own rows.
      for (int id = firstList; id < end; id++) {
        bounds[id] = query.toSimilarity(bounds[id]);
      }
    }
  }

  /// Adds a list to `queue` with its exact priority, at the latest in [#flush]. Ignores a list
  /// without an accepted row.
  void enqueue(int listId, LongHeap queue) {
    if (hasRows(listId - firstList, /* withSecondCopies= */ true)) {
      buffers.batch[batchSize++] = listId - firstList;
      if (batchSize == BATCH) {
        flush(queue);
      }
    }
  }

  private boolean hasRows(int list, boolean withSecondCopies) {
    for (PartScanner part : parts) {
      if (part.hasRows(list, withSecondCopies)) {
        return true;
      }
    }
    return false;
  }

  void flush(LongHeap queue) {
    int count = scoreBatch();
    for (int i = 0; i < count; i++) {
      int list = buffers.batch[i];
      float priority = basePriority + codebook.codes().priority(list, buffers.batchDots[i]);
      queue.push(ScoredId.pack(query.toSimilarity(priority), firstList + list));
    }
  }

  /// Computes the dot products for the lists in the batch, empties it, and returns their number.
  private int scoreBatch() {
    int count = batchSize;
    batchSize = 0;
    if (count > 0) {
      query.copyPoint(buffers.point);
      centroids.dots(buffers.point, buffers.batch, count, buffers.batchDots);
    }
    for (int i = 0; i < count; i++) {
      int list = buffers.batch[i];
      buffers.dots[firstList + list] = buffers.batchDots[i];
      if (!isScored.get(list)) {
        isScored.set(list);
        buffers.scored[firstList + scoredCount++] = list;
      }
    }
    return count;
  }

  /// Returns the ids of the lists with an accepted row that have not been scanned, in ascending
  /// order, and scores their centroids.
  int[] scoreRemaining() {
    return scoreRemaining(centroids.count(), list -> list);
  }

  /// Like [#scoreRemaining()], but only for the tight lists.
  int[] scoreRemainingTight() {
    int[] tight = codebook.tightLists();
    return scoreRemaining(tight.length, i -> tight[i]);
  }

  private int[] scoreRemaining(int lists, IntUnaryOperator listAt) {
    int[] ids = new int[usesLists ? lists : 0];
    int count = 0;
    for (int i = 0; i < ids.length; i++) {
      int list = listAt.applyAsInt(i);
      if (!scanned.get(list) && hasRows(list, /* withSecondCopies= */ false)) {
        ids[count++] = firstList + list;
        buffers.batch[batchSize] = list;
        if (!isScored.get(list) && ++batchSize == BATCH) {
          scoreBatch();
        }
      }
    }
    scoreBatch();
    return Arrays.copyOf(ids, count);
  }

  /// Returns whether the query resembles a scored centroid of the rows of `part` as these do.
  ///
  /// @param strictness scales the cosine that this takes
  boolean isGuided(PartScanner part, double strictness) {
    double chance = Math.sqrt(2 * Math.log(centroids.count()) / centroids.dim());
    float ownCosine = part.index.lists().ownCosine(codebook);
    double minCosine = strictness * Math.max(chance, MIN_OWN_SHARE * ownCosine);
    double minProjection = minCosine * Math.sqrt(query.squaredDistanceTo(0, 0));
    for (int i = 0; i < scoredCount; i++) {
      int list = buffers.scored[firstList + i];
      double norm = Math.sqrt(centroids.squaredNorm(list) + Float.MIN_NORMAL);
      if (buffers.dots[firstList + list] >= minProjection * norm
          && part.isTypical(list, codebook)) {
        return true;
      }
    }
    return false;
  }

  /// Returns those of the scored lists in which a row within twice the radius could reach
  /// `similarity`. That is any shared list, because its radius says nothing about later rows.
  int[] keepInReach(int[] listIds, float similarity) {
    return listIds.length == 0 || isShared
        ? listIds
        : IntStream.of(listIds).filter(id -> isInReach(id, similarity)).toArray();
  }

  private boolean isInReach(int listId, float similarity) {
    int list = listId - firstList;
    float mean =
        query.similarityTo(
            buffers.dots[listId], centroids.squaredNorm(list), centroids.dotCenter(list));
    float lever = rows().isL2() ? 2 * (float) Math.sqrt(-mean) : query.length();
    return mean + 2 * centroids.radius(list) * lever >= query.toEstimate(similarity);
  }

  /// Counts the accepted first copies in a list.
  int acceptedRows(int listId) {
    int count = 0;
    for (PartScanner part : parts) {
      count += part.acceptedRows(listId - firstList);
    }
    return count;
  }

  /// Returns whether the lists are probably not in memory, so that they should be read in batches.
  boolean isCold() {
    return isCold;
  }

  /// Returns whether a scan of the list would start a request to the object store.
  boolean needsFetch(int listId, boolean withSecondCopies) {
    for (int i = 0; isRemote && i < parts.length; i++) {
      if (parts[i].needsFetch(listId - firstList, withSecondCopies)) {
        return true;
      }
    }
    return false;
  }

  /// Starts reading those of the lists that belong to this scanner.
  ///
  /// @param listIds in ascending order
  void prefetch(int[] listIds, boolean withSecondCopies) {
    int[] own = IntStream.of(listIds).filter(this::owns).map(id -> id - firstList).toArray();
    for (PartScanner part : parts) {
      part.prefetch(own, withSecondCopies);
    }
  }

  /// Offers the competitive rows of a scored list to `candidates` and to `stop`.
  ///
  /// @param margin see [RaBitQQuery#setAnchor]
  void scan(
      int listId, float margin, boolean withSecondCopies, Candidates candidates, StopRule stop) {
    int list = listId - firstList;
    scanned.set(list);
    setAnchor(list, margin, candidates);
    for (PartScanner part : parts) {
      CodeLists second = withSecondCopies ? part.secondCopies() : null;
      buffers.sink += part.load(part.firstCopies(), list);
      buffers.sink += second == null ? 0 : part.load(second, list);
    }
    int count = 0;
    for (PartScanner part : parts) {
      CodeLists second = withSecondCopies ? part.secondCopies() : null;
      count += scan(part, part.firstCopies(), list, candidates, stop);
      count += second == null ? 0 : scan(part, second, list, candidates, stop);
    }
    WorkScope.countScanned(count);
  }

  /// Like [#scan], for the first copies that one part has in several lists.
  ///
  /// @param listIds lists that have not been scanned, in ascending order, and so in the order of
  ///   their memory
  void scanFirstCopies(
      PartScanner part, int[] listIds, float margin, Candidates candidates, StopRule stop) {
    CodeLists copies = part.firstCopies();
    int count = 0;
    for (int i = 0; i < listIds.length; i++) {
      // A shared list may have a single row here, and a segment's own a great many.
      if (!isShared || i % BATCH == 0) {
        WorkScope.checkCancelled();
      }
      int list = listIds[i] - firstList;
      if ((i % SCAN_BATCH_LISTS == 0 && part.isCold()) || copies.needsFetch(list)) {
        int end = Math.min(listIds.length, i + SCAN_BATCH_LISTS);
        copies.prefetch(Arrays.stream(listIds, i, end).map(id -> id - firstList).toArray());
      }
      if (!copies.isEmpty(list)) {
        setAnchor(list, margin, candidates);
        copies.verify(list);
        count += scan(part, copies, list, candidates, stop);
      }
    }
    WorkScope.countScanned(count);
  }

  /// Keeps [#scoreRemaining] from returning these lists again.
  void markScanned(int[] listIds) {
    for (int id : listIds) {
      scanned.set(id - firstList);
    }
  }

  private void setAnchor(int list, float margin, Candidates candidates) {
    // The rows of a tight list have similar codes, so a narrow margin would fail for all at once.
    float used = centroids.isTight(list) ? Math.max(margin, RaBitQQuery.SAFE_MARGIN) : margin;
    query.setAnchor(
        buffers.dots[firstList + list],
        centroids.squaredNorm(list),
        centroids.dotCenter(list),
        used);
    boolean hasCeiling = candidates.ceiling() < Float.POSITIVE_INFINITY;
    discount = codebook.metric() == MetricType.IP || hasCeiling ? 0 : 1 / used;
  }

  /// Returns the number of codes that it has scanned.
  private int scan(
      PartScanner part, CodeLists copies, int list, Candidates candidates, StopRule stop) {
    int count = 0;
    float floor = query.toEstimate(Math.min(candidates.floor(), stop.floor()));
    for (int group = copies.firstGroup(list), end = copies.endGroup(list); group < end; group++) {
      int lanes = part.lanesOf(copies, list, group);
      if (lanes != 0) {
        count += Integer.bitCount(lanes);
        long address = copies.addressOf(group);
        // The best lists have too many good rows for the heads of their codes to rule out a group.
        boolean isRuledOut = !stop.isSampling() && !query.mayExceed(address, floor);
        lanes &= isRuledOut ? 0 : query.upperBounds(address, floor, buffers.bounds, 0);
        if (lanes != 0) {
          offer(part, copies, group, lanes, candidates, stop);
          floor = query.toEstimate(Math.min(candidates.floor(), stop.floor()));
        }
      }
    }
    return count;
  }

  private void offer(
      PartScanner part,
      CodeLists copies,
      int group,
      int mask,
      Candidates candidates,
      StopRule stop) {
    long address = copies.addressOf(group);
    float[] bounds = buffers.bounds;
    float ceiling = query.toEstimate(candidates.ceiling());
    for (int lanes = mask; lanes != 0; lanes &= lanes - 1) {
      int lane = Integer.numberOfTrailingZeros(lanes);
      float bound = query.toSimilarity(bounds[lane]);
      float estimate = query.estimateOf(address, lane, bounds[lane]);
      float sampled = query.toSimilarity(estimate - discount * (bounds[lane] - estimate));
      boolean isSampled = sampled > stop.floor() && estimate < ceiling;
      if (!isSampled && bound < candidates.floor()) {
        continue;
      }
      int id = part.idAt(copies, GROUP * group + lane);
      if (id == ClusteredIndex.NONE) {
        continue;
      }
      if (isSampled) {
        stop.offer(id, sampled, RaBitQQuery.signatureOf(address, lane));
      }
      if (estimate >= ceiling && query.lowerBoundOf(address, lane, bounds[lane]) > ceiling) {
        continue;
      }
      if (part.secondCopies() == null) {
        candidates.add(id, bound);
      } else {
        candidates.addOnce(id, bound);
      }
    }
  }
}
