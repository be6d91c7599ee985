package io.elanus.engine.index.vector.cluster;

import io.elanus.base.schema.MetricType;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.index.vector.RowSet;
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
import java.util.Objects;
import java.util.function.IntUnaryOperator;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/// Scores and scans the lists of one index under one filter, for one query at a time.
///
/// Not thread-safe.
final class ListScanner {
  private static final int GROUP = RaBitQKernels.GROUP;

  /// A filter that accepts at most one in this many rows is translated to the order of the first
  /// copies, so that lists and groups without an accepted row are skipped. Other filters are
  /// checked only for the few rows whose bounds are competitive.
  private static final int SELECTIVE_RATIO = 8;

  /// The codes of a group take as much memory as one float32 row, and longer to process. If a
  /// filter accepts at most one in this many rows, it is therefore cheaper to score them all.
  private static final int SPARSE_RATIO = GROUP / 2;

  /// The distance between the estimate of a priority and its bound, in standard deviations. A
  /// failed bound only delays a list. Margins from 0.5 to 2 gave the same recall.
  private static final float RANKING_MARGIN = 1;

  /// The centroid of a smaller list resembles its rows by chance.
  private static final int MIN_TYPICAL_ROWS = 16;

  /// A query is like the rows if its cosine with some centroid exceeds what the best of as many
  /// random directions reaches, and this share of [ClusteredIndex#ownCosine]. Of the queries that
  /// came from the distribution of a large segment, 0.2% stayed below it. Of those that lacked the
  /// title by which the rows clustered, two thirds did, and the [StopRule] covered the others.
  private static final float MIN_OWN_SHARE = 0.55f;

  /// The number of centroids that are scored together.
  private static final int BATCH = 64;

  private final ClusteredIndex index;
  private final Centroids centroids;
  private final CodeLists firstCopies;

  /// Null if the index has none, or if this search does not use them.
  private final @Nullable CodeLists secondCopies;

  private final boolean isCold;
  private final @Nullable RowSet filter;

  /// The filter if its rows are scored without the lists, and otherwise null.
  private final @Nullable RowSet scoredRows;

  /// The ids of the index's first row and first list among those of all scanners.
  private final int firstId;

  private final int firstList;

  /// The accepted lanes of each group of first copies if the filter is selective.
  private final int @Nullable [] acceptedLanes;

  /// Like [ClusteredIndex#sizes], but without the rows that a selective filter rejects.
  private final int[] sizes;

  private final Buffers buffers;
  private final RaBitQQuery query;
  private final BitSet scanned = new BitSet();
  private int batchSize;

  /// False if all rows that the lists could yield have become candidates without them.
  private boolean usesLists;

  /// What the query adds to all priorities, which makes them comparable with those of other parts.
  private float basePriority;

  /// The share of the current margin that makes one standard deviation, by which the [StopRule]
  /// gets lower estimates. Distant lists have larger errors, which would pass for a yield and
  /// prolong searches of short vectors by a sixth. Under IP it is 0, because the hits have the
  /// largest errors. So it is below the ceiling of a range, where many estimates are almost equal,
  /// and the sample would consist of those with the smallest errors, from the nearest lists.
  private float discount;

  /// The largest projection of the query's point on the direction of a scored centroid.
  private float bestProjection;

  /// The memory that the scanners of a search share, and that later searches reuse.
  static final class Buffers {
    private final int[] batch = new int[BATCH];
    private final float[] batchDots = new float[BATCH];
    private final float[] bounds = new float[GROUP];
    private MemorySegment point = MemorySegment.NULL;

    /// By list id, the dot product of the points of the query and of a scored centroid.
    private float[] dots = {};

    /// Receives the results of [CodeLists#touch], so that the compiler keeps its loads.
    @SuppressWarnings("UnusedVariable")
    private int sink;

    void ensureCapacity(int dim, int listIds) {
      if (point.byteSize() < (long) Float.BYTES * dim) {
        point = NativeMemory.allocate((long) Float.BYTES * dim);
      }
      if (dots.length < listIds) {
        dots = new float[listIds];
      }
    }

    long sizeBytes() {
      return (long) Float.BYTES * dots.length;
    }
  }

  /// Creates a scanner.
  ///
  /// @param acceptsFew whether the filters of all parts together accept so few rows that a search
  ///   considers every one of them
  ListScanner(
      ClusteredSearcher.Part part,
      int firstId,
      int firstList,
      RaBitQQuery query,
      Buffers buffers,
      boolean acceptsFew) {
    index = part.index();
    centroids = index.centroids();
    firstCopies = index.firstCopies();
    RowSet rows = part.filter();
    index.vectorRows().checkFilter(rows);
    filter = rows == null || rows.isFull() ? null : rows;
    this.firstId = firstId;
    this.firstList = firstList;
    this.query = query;
    this.buffers = buffers;
    // On a disk or in an object store, the codes save most reads of the vectors.
    boolean isScored =
        acceptsFew
            && filter != null
            && filter.cardinality() <= index.rows() / SPARSE_RATIO
            && index.vectorRows().isWarm();
    scoredRows = isScored ? filter : null;
    acceptedLanes = !isScored && isSelective(index, filter) ? lanesOf(index, filter) : null;
    sizes = acceptedLanes == null ? index.sizes() : countAccepted(acceptedLanes);
    // A search that waits for its vectors gains little from the second copies, and they would take
    // memory from the first ones.
    isCold = index.vectorRows().isCold();
    secondCopies = isCold || acceptedLanes != null ? null : index.secondCopies();
  }

  /// Returns the heap that a scanner, its query and the ranking of its lists need.
  static long sizeBytes(ClusteredSearcher.Part part) {
    ClusteredIndex index = part.index();
    long lists = index.centroidCodes().paddedCount();
    long lanes = isSelective(index, part.filter()) ? index.firstCopies().groups() + lists : 0;
    return 512 + 4 * lanes + ListRanking.LIST_BYTES * lists + 8L * index.space().dim();
  }

  private static boolean isSelective(ClusteredIndex index, @Nullable RowSet filter) {
    return filter != null && filter.cardinality() <= index.rows() / SELECTIVE_RATIO;
  }

  private static int[] lanesOf(ClusteredIndex index, @Nullable RowSet filter) {
    int[] lanes = new int[index.firstCopies().groups()];
    long[] words = Objects.requireNonNull(filter).words();
    long positions = NativeMemory.addressOf(index.positions().memory());
    for (int w = 0; w < words.length; w++) {
      for (long bits = words[w]; bits != 0; bits &= bits - 1) {
        int row = w * Long.SIZE + Long.numberOfTrailingZeros(bits);
        int position = NativeMemory.intAt(positions + (long) Integer.BYTES * row);
        if (position != ClusteredIndex.NONE) {
          lanes[position / GROUP] |= 1 << position;
        }
      }
    }
    return lanes;
  }

  private int[] countAccepted(int[] lanes) {
    int[] counts = new int[centroids.count()];
    for (int list = 0; list < counts.length; list++) {
      for (int group = firstCopies.firstGroup(list); group < firstCopies.endGroup(list); group++) {
        counts[list] += Integer.bitCount(lanes[group]);
      }
    }
    return counts;
  }

  VectorRows rows() {
    return index.vectorRows();
  }

  int lists() {
    return centroids.count();
  }

  /// Returns whether the list with this id belongs to this index.
  boolean owns(int listId) {
    return listId >= firstList && listId < firstList + centroids.count();
  }

  boolean usesSecondCopies() {
    return secondCopies != null;
  }

  /// Prepares a query, and adds the rows that no list covers to `candidates`.
  void start(QueryBatch queries, Candidates candidates) {
    scanned.clear();
    bestProjection = 0;
    usesLists =
        scoredRows == null
            && query.prepare(index.space(), rows(), queries.address(0), queries.factor(0));
    if (scoredRows != null) {
      candidates.scoreAll(scoredRows, firstId);
    } else if (usesLists) {
      for (int i = 0; i < rows().outliers().count(); i++) {
        addUnbounded(rows().outliers().rowAt(i), candidates);
      }
    } else {
      for (int row = 0; row < index.rows(); row++) {
        addUnbounded(row, candidates);
      }
    }
  }

  private void addUnbounded(int row, Candidates candidates) {
    if (filter == null || filter.contains(row)) {
      candidates.add(firstId + row, Float.POSITIVE_INFINITY);
    }
  }

  /// Stores an upper bound of each list's priority at its id.
  void boundPriorities(float[] bounds) {
    CentroidCodes codes = index.centroidCodes();
    int end = firstList + codes.paddedCount();
    if (!usesLists) {
      Arrays.fill(bounds, firstList, end, Float.NEGATIVE_INFINITY);
      return;
    }
    boolean isInnerProduct = rows().metric() == MetricType.IP;
    basePriority =
        isInnerProduct ? 2 * query.similarityTo(0, 0, 0) : -query.squaredDistanceTo(0, 0);
    query.setAnchor(/* dot= */ 0, /* squaredNorm= */ 0, /* dotCenter= */ 0, RANKING_MARGIN);
    codes.estimate(query.table(), basePriority, bounds, firstList);
    if (isInnerProduct) {
      // Each part scales the query to the length of its own rows.
      for (int id = firstList; id < end; id++) {
        bounds[id] = query.toSimilarity(bounds[id]);
      }
    }
  }

  /// Adds a list to `queue` with its exact priority, at the latest in [#flush]. Ignores a list
  /// without an accepted row.
  void enqueue(int listId, LongHeap queue) {
    if (sizes[listId - firstList] > 0) {
      buffers.batch[batchSize++] = listId - firstList;
      if (batchSize == BATCH) {
        flush(queue);
      }
    }
  }

  void flush(LongHeap queue) {
    int count = scoreBatch();
    for (int i = 0; i < count; i++) {
      int list = buffers.batch[i];
      float priority = basePriority + index.centroidCodes().priority(list, buffers.batchDots[i]);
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
      float dot = buffers.batchDots[i];
      buffers.dots[firstList + list] = dot;
      if (sizes[list] >= (acceptedLanes == null ? MIN_TYPICAL_ROWS : 1)) {
        float norm = (float) Math.sqrt(centroids.squaredNorm(list) + Float.MIN_NORMAL);
        if (dot > bestProjection * norm) {
          bestProjection = dot / norm;
        }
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
    int[] tight = index.tightLists();
    return scoreRemaining(tight.length, i -> tight[i]);
  }

  private int[] scoreRemaining(int lists, IntUnaryOperator listAt) {
    int[] ids = new int[usesLists ? lists : 0];
    int count = 0;
    for (int i = 0; i < ids.length; i++) {
      int list = listAt.applyAsInt(i);
      if (sizes[list] > 0 && !scanned.get(list)) {
        ids[count++] = firstList + list;
        buffers.batch[batchSize++] = list;
        if (batchSize == BATCH) {
          scoreBatch();
        }
      }
    }
    scoreBatch();
    return Arrays.copyOf(ids, count);
  }

  /// Returns whether the query resembles one of the scored centroids as the rows do.
  ///
  /// @param strictness scales the cosine that this takes
  boolean isGuided(double strictness) {
    double chance = Math.sqrt(2 * Math.log(centroids.count()) / index.space().dim());
    double minCosine = strictness * Math.max(chance, MIN_OWN_SHARE * index.ownCosine());
    return bestProjection >= minCosine * Math.sqrt(query.squaredDistanceTo(0, 0));
  }

  /// Returns those of the scored lists in which a row within twice the radius could reach
  /// `similarity`.
  int[] keepInReach(int[] listIds, float similarity) {
    return listIds.length == 0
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

  /// Counts the accepted first copies in a list that has been scanned.
  int acceptedRows(int listId) {
    int list = listId - firstList;
    if (filter == null || acceptedLanes != null) {
      return sizes[list];
    }
    int count = 0;
    for (int i = 0; i < sizes[list]; i++) {
      int row = firstCopies.rowAt(GROUP * firstCopies.firstGroup(list) + i, index.rows());
      count += filter.contains(row) ? 1 : 0;
    }
    return count;
  }

  /// Returns whether the lists are probably not in memory, so that they should be read in batches.
  boolean isCold() {
    return isCold;
  }

  /// Returns whether a scan of the list would start a request to the object store.
  boolean needsFetch(int listId, boolean withSecondCopies) {
    int list = listId - firstList;
    return firstCopies.needsFetch(list)
        || (withSecondCopies && secondCopies != null && secondCopies.needsFetch(list));
  }

  /// Starts reading those of the lists that belong to this index.
  ///
  /// @param listIds in ascending order
  void prefetch(int[] listIds, boolean withSecondCopies) {
    int[] own = IntStream.of(listIds).filter(this::owns).map(id -> id - firstList).toArray();
    firstCopies.prefetch(own);
    if (withSecondCopies && secondCopies != null) {
      secondCopies.prefetch(own);
    }
  }

  /// Offers the competitive rows of a scored list to `candidates` and to `stop`.
  ///
  /// @param margin see [RaBitQQuery#setAnchor]
  void scan(
      int listId, float margin, boolean withSecondCopies, Candidates candidates, StopRule stop) {
    int list = listId - firstList;
    scanned.set(list);
    // The rows of a tight list have similar codes, so a narrow margin would fail for all at once.
    float used = centroids.isTight(list) ? Math.max(margin, RaBitQQuery.SAFE_MARGIN) : margin;
    query.setAnchor(
        buffers.dots[listId], centroids.squaredNorm(list), centroids.dotCenter(list), used);
    boolean hasCeiling = candidates.ceiling() < Float.POSITIVE_INFINITY;
    discount = rows().metric() == MetricType.IP || hasCeiling ? 0 : 1 / used;
    CodeLists second = withSecondCopies ? secondCopies : null;
    firstCopies.verify(list);
    if (acceptedLanes == null) {
      buffers.sink += firstCopies.touch(list);
    }
    if (second != null) {
      second.verify(list);
      buffers.sink += second.touch(list);
    }
    scan(firstCopies, list, candidates, stop);
    if (second != null) {
      scan(second, list, candidates, stop);
    }
  }

  private void scan(CodeLists copies, int list, Candidates candidates, StopRule stop) {
    int count = 0;
    float floor = query.toEstimate(Math.min(candidates.floor(), stop.floor()));
    for (int group = copies.firstGroup(list); group < copies.endGroup(list); group++) {
      int lanes = acceptedLanes == null ? -1 : acceptedLanes[group];
      if (lanes != 0) {
        count += Integer.bitCount(lanes);
        lanes &= query.upperBounds(copies.addressOf(group), floor, buffers.bounds, 0);
        if (lanes != 0) {
          offer(copies, group, lanes, candidates, stop);
          floor = query.toEstimate(Math.min(candidates.floor(), stop.floor()));
        }
      }
    }
    WorkScope.countScanned(count);
  }

  private void offer(CodeLists copies, int group, int mask, Candidates candidates, StopRule stop) {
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
      int row = copies.rowAt(GROUP * group + lane, index.rows());
      if (filter != null && !filter.contains(row)) {
        continue;
      }
      if (isSampled) {
        stop.offer(firstId + row, sampled, RaBitQQuery.signatureOf(address, lane));
      }
      if (estimate >= ceiling && query.lowerBoundOf(address, lane, bounds[lane]) > ceiling) {
        continue;
      }
      if (secondCopies == null) {
        candidates.add(firstId + row, bound);
      } else {
        candidates.addOnce(firstId + row, bound);
      }
    }
  }
}
