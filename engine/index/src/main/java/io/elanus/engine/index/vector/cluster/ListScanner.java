package io.elanus.engine.index.vector.cluster;

import io.elanus.base.schema.MetricType;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.index.vector.RowSet;
import io.elanus.engine.index.vector.dense.QueryBatch;
import io.elanus.engine.index.vector.dense.VectorRows;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import io.elanus.engine.index.vector.kernel.RaBitQKernels;
import io.elanus.engine.index.vector.rabitq.RaBitQQuery;
import java.lang.foreign.MemorySegment;
import java.util.Objects;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/// Ranks and scans the lists of one index under one filter, for one query at a time.
///
/// Not thread-safe.
final class ListScanner {
  private static final int GROUP = RaBitQKernels.GROUP;

  /// A filter that accepts at most one in this many rows is translated to the order of the codes,
  /// so that lists and groups without an accepted row are skipped. Other filters are checked only
  /// for the few rows whose bounds are competitive.
  private static final int SELECTIVE_RATIO = 8;

  /// The codes of a group take as much memory as one float32 row, and longer to process. If a
  /// filter accepts at most one in this many rows, it is therefore cheaper to score them all.
  private static final int SPARSE_RATIO = GROUP / 2;

  /// Under IP, the best rows of a list exceed its centroid by about this many times the product of
  /// the radius and the length of the query.
  private static final float IP_OPTIMISM = 0.3f;

  /// Under L2 and COSINE, this share of the squared radius counts toward a list's distance. The
  /// centroid of a wide list lies near the middle of the data, and so closer to most queries than
  /// its rows do.
  private static final float RADIUS_PENALTY = 0.5f;

  /// The centroid of a smaller list resembles its rows by chance.
  private static final int MIN_TYPICAL_ROWS = 16;

  /// A query is like the rows if its cosine with some centroid exceeds what the best of as many
  /// random directions reaches, and this share of [ClusteredIndex#ownCosine].
  private static final float MIN_OWN_SHARE = 0.65f;

  /// The number of centroids that are scored together.
  private static final int BATCH = 64;

  private final ClusteredIndex index;
  private final Centroids centroids;
  private final long codes;
  private final long rowIds;
  private final @Nullable RowSet filter;

  /// The filter if its rows are scored without the lists, and otherwise null.
  private final @Nullable RowSet scoredRows;

  /// The ids of the index's first row and first list among those of all scanners.
  private final int firstId;

  private final int firstList;

  /// The accepted lanes of each group if the filter is selective.
  private final int @Nullable [] acceptedLanes;

  /// Like [ClusteredIndex#rowsBefore], but without the rows that a selective filter rejects.
  private final int[] rowsBefore;

  private final MemorySegment point;
  private final int[] batch = new int[BATCH];
  private final float[] dots = new float[BATCH];
  private final float[] bounds = new float[GROUP];
  private final RaBitQQuery query;

  /// The largest projection of the query's point on the direction of a scored centroid.
  private float bestProjection;

  /// Creates a scanner.
  ///
  /// @param acceptsFew whether the filters of all parts together accept so few rows that a search
  ///   considers every one of them
  ListScanner(
      ClusteredSearcher.Part part,
      int firstId,
      int firstList,
      RaBitQQuery query,
      MemorySegment point,
      boolean acceptsFew) {
    index = part.index();
    centroids = index.centroids();
    codes = NativeMemory.addressOf(index.codes().unverified());
    rowIds = NativeMemory.addressOf(index.rowIds().memory());
    RowSet rows = part.filter();
    index.vectorRows().checkFilter(rows);
    filter = rows == null || rows.isFull() ? null : rows;
    this.firstId = firstId;
    this.firstList = firstList;
    this.query = query;
    this.point = point;
    // On a disk or in an object store, the codes save most reads of the vectors.
    boolean isScored =
        acceptsFew
            && filter != null
            && filter.cardinality() <= index.rows() / SPARSE_RATIO
            && index.vectorRows().isWarm();
    scoredRows = isScored ? filter : null;
    acceptedLanes = !isScored && isSelective(index, filter) ? lanesOf(index, filter) : null;
    rowsBefore = acceptedLanes == null ? index.rowsBefore() : countAccepted(acceptedLanes);
  }

  /// Returns the heap that a scanner and its query need.
  static long sizeBytes(ClusteredSearcher.Part part) {
    ClusteredIndex index = part.index();
    long lanes = (long) index.rowIds().length() / GROUP + index.centroids().count();
    return 1024 + (isSelective(index, part.filter()) ? 4 * lanes : 0) + 8L * index.space().dim();
  }

  private static boolean isSelective(ClusteredIndex index, @Nullable RowSet filter) {
    return filter != null && filter.cardinality() <= index.rows() / SELECTIVE_RATIO;
  }

  private static int[] lanesOf(ClusteredIndex index, @Nullable RowSet filter) {
    int[] lanes = new int[index.rowIds().length() / GROUP];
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
    int[] before = new int[centroids.count() + 1];
    int accepted = 0;
    for (int list = 0; list < centroids.count(); list++) {
      for (int group = centroids.firstGroup(list); group < centroids.endGroup(list); group++) {
        accepted += Integer.bitCount(lanes[group]);
      }
      before[list + 1] = accepted;
    }
    return before;
  }

  VectorRows rows() {
    return index.vectorRows();
  }

  /// Prepares a query, and adds the rows that no list covers to `candidates`. Adds the parents to
  /// their queue, or else all lists to theirs. Both are numbered from the index's first list.
  void start(QueryBatch queries, Candidates candidates, ListQueue parents, ListQueue lists) {
    bestProjection = 0;
    if (scoredRows != null) {
      candidates.scoreAll(scoredRows, firstId);
      return;
    }
    if (!query.prepare(index.space(), rows(), queries.address(0), queries.factor(0))) {
      for (int row = 0; row < index.rows(); row++) {
        addUnbounded(row, candidates);
      }
      return;
    }
    for (int i = 0; i < rows().outliers().count(); i++) {
      addUnbounded(rows().outliers().rowAt(i), candidates);
    }
    if (index.parents().count() > 0) {
      enqueue(/* areParents= */ true, 0, index.parents().count(), parents);
    } else {
      enqueue(/* areParents= */ false, 0, centroids.count(), lists);
    }
  }

  /// Adds the children of a parent to `lists`.
  void expand(int parentId, ListQueue lists) {
    int parent = parentId - firstList;
    Centroids parents = index.parents();
    enqueue(/* areParents= */ false, parents.firstGroup(parent), parents.endGroup(parent), lists);
  }

  private void enqueue(boolean areParents, int from, int to, ListQueue queue) {
    Centroids level = areParents ? index.parents() : centroids;
    query.copyPoint(point);
    int next = from;
    while (next < to) {
      int count = 0;
      for (; next < to && count < BATCH; next++) {
        batch[count] = next;
        count += rowsOf(areParents, next) > 0 ? 1 : 0;
      }
      level.dots(point, batch, count, dots);
      for (int i = 0; i < count; i++) {
        int rowCount = rowsOf(areParents, batch[i]);
        add(level, batch[i], rowCount, dots[i], queue);
        if (!areParents) {
          if (centroids.isTight(batch[i])) {
            queue.markTight();
          }
          if (rowCount >= (acceptedLanes == null ? MIN_TYPICAL_ROWS : 1)) {
            float norm = (float) Math.sqrt(centroids.squaredNorm(batch[i]) + Float.MIN_NORMAL);
            if (dots[i] > bestProjection * norm) {
              bestProjection = dots[i] / norm;
            }
          }
        }
      }
    }
  }

  private int rowsOf(boolean isParent, int number) {
    return isParent
        ? rowsBefore[index.parents().endGroup(number)]
            - rowsBefore[index.parents().firstGroup(number)]
        : rowsBefore[number + 1] - rowsBefore[number];
  }

  /// Adds an entry, whose values are comparable with those of other scanners.
  private void add(Centroids level, int number, int rowCount, float dot, ListQueue queue) {
    float squaredNorm = level.squaredNorm(number);
    float radius = level.radius(number);
    float mean = query.similarityTo(dot, squaredNorm, level.dotCenter(number));
    float spread;
    float priority;
    if (rows().metric() == MetricType.IP) {
      spread = query.toSimilarity(query.length() * radius);
      mean = query.toSimilarity(mean);
      priority = mean + IP_OPTIMISM * spread;
    } else {
      float squaredDistance = query.squaredDistanceTo(dot, squaredNorm);
      spread = Math.max(radius, (float) Math.sqrt(squaredDistance)) * radius;
      priority = -squaredDistance - RADIUS_PENALTY * radius * radius;
      if (rows().isL2()) {
        spread *= 2;
        mean = priority;
      }
    }
    queue.add(firstList + number, rowCount, dot, mean, spread + Float.MIN_NORMAL, priority);
  }

  /// Returns whether the query resembles one of the scored centroids as the rows do.
  ///
  /// @param strictness scales the cosine that this takes
  boolean isGuided(double strictness) {
    double chance = Math.sqrt(2 * Math.log(centroids.count()) / index.space().dim());
    double minCosine = strictness * Math.max(chance, MIN_OWN_SHARE * index.ownCosine());
    return bestProjection >= minCosine * Math.sqrt(query.squaredDistanceTo(0, 0));
  }

  /// Returns whether the list or the parent with this id belongs to this index.
  boolean owns(int id) {
    return id >= firstList && id < firstList + centroids.count();
  }

  private void addUnbounded(int row, Candidates candidates) {
    if (filter == null || filter.contains(row)) {
      candidates.add(firstId + row, Float.POSITIVE_INFINITY);
    }
  }

  /// Returns whether a row within twice the radius of a list could reach `similarity`.
  boolean isInReach(int listId, float dot, float similarity) {
    int list = listId - firstList;
    float mean = query.similarityTo(dot, centroids.squaredNorm(list), centroids.dotCenter(list));
    float lever = rows().isL2() ? 2 * (float) Math.sqrt(-mean) : query.length();
    return mean + 2 * centroids.radius(list) * lever >= query.toEstimate(similarity);
  }

  /// Counts the accepted rows of a list.
  int acceptedRows(int listId) {
    int count = 0;
    int list = listId - firstList;
    int end = GROUP * centroids.endGroup(list);
    for (int position = GROUP * centroids.firstGroup(list); position < end; position++) {
      int row = index.rowIds().get(position);
      count += row != ClusteredIndex.NONE && (filter == null || filter.contains(row)) ? 1 : 0;
    }
    return count;
  }

  /// Returns whether a scan of the list would start a request to the object store.
  boolean needsFetch(int listId) {
    return index.codes().needsFetch(startOf(listId), endOf(listId) - startOf(listId));
  }

  /// Starts reading the codes of those lists that belong to this index.
  ///
  /// @param listIds in ascending order
  void prefetch(int[] listIds) {
    int[] own = IntStream.of(listIds).filter(this::owns).toArray();
    index.codes().prefetch(own.length, i -> startOf(own[i]), i -> endOf(own[i]));
  }

  private long startOf(int listId) {
    return (long) centroids.firstGroup(listId - firstList) * index.space().groupBytes();
  }

  private long endOf(int listId) {
    return (long) centroids.endGroup(listId - firstList) * index.space().groupBytes();
  }

  /// Offers the competitive rows of a list to `candidates` and to `cutoff`.
  ///
  /// @param dot the dot product of the points of the query and the centroid
  /// @param margin see [RaBitQQuery#setAnchor]
  void scan(int listId, float dot, float margin, Candidates candidates, ProbeCutoff cutoff) {
    int list = listId - firstList;
    // The rows of a tight list have similar codes, so a narrow margin would fail for all at once.
    float used = centroids.isTight(list) ? Math.max(margin, RaBitQQuery.SAFE_MARGIN) : margin;
    query.setAnchor(dot, centroids.squaredNorm(list), centroids.dotCenter(list), used);
    int groupBytes = index.space().groupBytes();
    int first = centroids.firstGroup(list);
    int end = centroids.endGroup(list);
    index.codes().verify((long) first * groupBytes, (long) (end - first) * groupBytes);
    int scanned = 0;
    for (int group = first; group < end; group++) {
      int lanes = acceptedLanes == null ? -1 : acceptedLanes[group];
      if (lanes != 0) {
        long address = codes + (long) group * groupBytes;
        float floor = query.toEstimate(Math.min(candidates.floor(), cutoff.floor()));
        scanned += Integer.bitCount(lanes);
        lanes &= query.upperBounds(address, floor, bounds, 0);
        if (lanes != 0) {
          offer(group, address, lanes, candidates, cutoff);
        }
      }
    }
    WorkScope.countScanned(scanned);
  }

  private void offer(int group, long address, int mask, Candidates candidates, ProbeCutoff cutoff) {
    float ceiling = query.toEstimate(candidates.ceiling());
    for (int lanes = mask; lanes != 0; lanes &= lanes - 1) {
      int lane = Integer.numberOfTrailingZeros(lanes);
      float bound = query.toSimilarity(bounds[lane]);
      float estimate = query.estimateOf(address, lane, bounds[lane]);
      boolean isTracked = query.toSimilarity(estimate) > cutoff.floor();
      if (!isTracked && bound < candidates.floor()) {
        continue;
      }
      int row =
          NativeMemory.indexAt(
              rowIds + Integer.BYTES * ((long) GROUP * group + lane), index.positions().length());
      if (filter != null && !filter.contains(row)) {
        continue;
      }
      if (isTracked) {
        cutoff.offer(
            query.toSimilarity(estimate),
            estimate >= ceiling,
            RaBitQQuery.signatureOf(address, lane));
      }
      if (estimate >= ceiling && query.lowerBoundOf(address, lane, bounds[lane]) > ceiling) {
        continue;
      }
      candidates.add(firstId + row, bound);
    }
  }
}
