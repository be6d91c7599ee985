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
import java.util.Arrays;
import java.util.Objects;
import java.util.function.IntPredicate;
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

  /// Under IP, the best rows of a list exceed its centroid by about this many times the product of
  /// the radius and the length of the query.
  private static final float IP_OPTIMISM = 0.3f;

  /// Under L2 and COSINE, this share of the squared radius counts toward a list's distance. The
  /// centroid of a wide list lies near the middle of the data, and so closer to most queries than
  /// its rows do.
  private static final float RADIUS_PENALTY = 0.25f;

  private final ClusteredIndex index;
  private final Centroids centroids;
  private final long codes;
  private final long rowIds;
  private final @Nullable RowSet filter;

  /// The id of the index's first row among the rows of all scanners.
  private final int firstId;

  /// The accepted lanes of each group if the filter is selective.
  private final int @Nullable [] acceptedLanes;

  /// The lists that may have an accepted row. A *slot* is an index into this array.
  private final int[] lists;

  private final int listCount;

  /// The dot product of the query's point with the centroid of each slot.
  private final float[] dots;

  private final boolean[] isScanned;
  private final float[] bounds = new float[GROUP];
  private final RaBitQQuery query;
  private boolean canEstimate;

  ListScanner(ClusteredSearcher.Part part, int firstId, RaBitQQuery query) {
    index = part.index();
    centroids = index.centroids();
    codes = NativeMemory.addressOf(index.codes().unverified());
    rowIds = NativeMemory.addressOf(index.rowIds().memory());
    RowSet rows = part.filter();
    index.vectorRows().checkFilter(rows);
    filter = rows == null || rows.isFull() ? null : rows;
    this.firstId = firstId;
    this.query = query;
    acceptedLanes = isSelective(index, filter) ? lanesOf(index, filter) : null;
    lists = new int[centroids.count()];
    dots = new float[lists.length + 3];
    isScanned = new boolean[lists.length];
    int count = 0;
    for (int list = 0; list < lists.length; list++) {
      lists[count] = list;
      count += hasAcceptedRows(list) ? 1 : 0;
    }
    listCount = count;
  }

  /// Returns the heap that a scanner and its query need.
  static long sizeBytes(ClusteredSearcher.Part part) {
    ClusteredIndex index = part.index();
    long lanes = isSelective(index, part.filter()) ? index.rowIds().length() / GROUP : 0;
    // Per list, the arrays of this class and the searcher's queue.
    return 512 + 24L * index.centroids().count() + 4 * lanes + 8L * index.space().dim();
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

  private boolean hasAcceptedRows(int list) {
    int end = centroids.endGroup(list);
    for (int group = centroids.firstGroup(list); group < end; group++) {
      if (acceptedLanes == null || acceptedLanes[group] != 0) {
        return true;
      }
    }
    return false;
  }

  VectorRows rows() {
    return index.vectorRows();
  }

  /// Returns the number of slots, which is 0 if the current query cannot be estimated.
  int slots() {
    return canEstimate ? listCount : 0;
  }

  /// Prepares a query, and adds the rows that no list covers to `candidates`.
  ///
  /// @param buffer room for the query's point
  void start(QueryBatch queries, MemorySegment buffer, Candidates candidates) {
    canEstimate = query.prepare(index.space(), rows(), queries.address(0), queries.factor(0));
    if (!canEstimate) {
      for (int row = 0; row < index.rows(); row++) {
        addUnbounded(row, candidates);
      }
      return;
    }
    Arrays.fill(isScanned, false);
    for (int i = 0; i < rows().outliers().count(); i++) {
      addUnbounded(rows().outliers().rowAt(i), candidates);
    }
    query.copyPoint(buffer);
    centroids.dots(buffer, lists, listCount, dots);
  }

  private void addUnbounded(int row, Candidates candidates) {
    if (filter == null || filter.contains(row)) {
      candidates.add(firstId + row, Float.POSITIVE_INFINITY);
    }
  }

  /// Returns how promising a list is. The values of different scanners are comparable.
  float priority(int slot) {
    int list = lists[slot];
    float squaredNorm = centroids.squaredNorm(list);
    float radius = centroids.radius(list);
    if (rows().metric() != MetricType.IP) {
      return -query.squaredDistanceTo(dots[slot], squaredNorm) - RADIUS_PENALTY * radius * radius;
    }
    float similarity = query.similarityTo(dots[slot], squaredNorm, centroids.dotCenter(list));
    return query.toSimilarity(similarity + IP_OPTIMISM * query.length() * radius);
  }

  /// Returns how far a typical row of a list must lean toward the query to reach `similarity`: the
  /// cosine between its residual and the direction of the query, limited to `[0, 1]`.
  float requiredCosine(int slot, float similarity) {
    int list = lists[slot];
    float squaredNorm = centroids.squaredNorm(list);
    float radius = centroids.radius(list);
    float mean = query.similarityTo(dots[slot], squaredNorm, centroids.dotCenter(list));
    float lever =
        rows().metric() == MetricType.IP
            ? query.length()
            : Math.max(radius, (float) Math.sqrt(query.squaredDistanceTo(dots[slot], squaredNorm)));
    float gap = query.toEstimate(similarity) - mean;
    float cosine = (rows().isL2() ? (gap + radius * radius) / 2 : gap) / (lever * radius);
    return cosine > 0 ? Math.min(cosine, 1) : 0;
  }

  /// Returns whether a list is [blurred][Centroids#isBlurred], and a row within twice its radius
  /// could reach `similarity`.
  boolean isBlurredAndInReach(int slot, float similarity) {
    int list = lists[slot];
    if (!centroids.isBlurred(list)) {
      return false;
    }
    float mean =
        query.similarityTo(dots[slot], centroids.squaredNorm(list), centroids.dotCenter(list));
    float lever = rows().isL2() ? 2 * (float) Math.sqrt(-mean) : query.length();
    return mean + 2 * centroids.radius(list) * lever >= query.toEstimate(similarity);
  }

  /// Counts the accepted rows of a list.
  int acceptedRows(int slot) {
    int count = 0;
    int end = GROUP * centroids.endGroup(lists[slot]);
    for (int position = GROUP * centroids.firstGroup(lists[slot]); position < end; position++) {
      int row = index.rowIds().get(position);
      count += row != ClusteredIndex.NONE && (filter == null || filter.contains(row)) ? 1 : 0;
    }
    return count;
  }

  boolean isScanned(int slot) {
    return isScanned[slot];
  }

  /// Returns whether a scan of the list would start a request to the object store.
  boolean needsFetch(int slot) {
    return index.codes().needsFetch(startOf(slot), endOf(slot) - startOf(slot));
  }

  /// Starts reading the codes of the lists that have not been scanned and satisfy `isWanted`.
  void prefetch(IntPredicate isWanted) {
    int[] wanted =
        IntStream.range(0, slots()).filter(s -> !isScanned[s] && isWanted.test(s)).toArray();
    index.codes().prefetch(wanted.length, i -> startOf(wanted[i]), i -> endOf(wanted[i]));
  }

  private long startOf(int slot) {
    return (long) centroids.firstGroup(lists[slot]) * index.space().groupBytes();
  }

  private long endOf(int slot) {
    return (long) centroids.endGroup(lists[slot]) * index.space().groupBytes();
  }

  /// Offers the competitive rows of a list to `candidates` and to `cutoff`.
  ///
  /// @param margin see [RaBitQQuery#setAnchor]
  void scan(int slot, float margin, Candidates candidates, ProbeCutoff cutoff) {
    int list = lists[slot];
    // The rows of a blurred list have similar codes, so a narrow margin would fail for all at once.
    float used = centroids.isBlurred(list) ? RaBitQQuery.SAFE_MARGIN : margin;
    query.setAnchor(dots[slot], centroids.squaredNorm(list), centroids.dotCenter(list), used);
    isScanned[slot] = true;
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
      boolean isTracked = estimate < ceiling && query.toSimilarity(estimate) > cutoff.floor();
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
        cutoff.offer(query.toSimilarity(estimate), RaBitQQuery.signatureOf(address, lane));
      } else if (estimate >= ceiling && query.lowerBoundOf(address, lane, bounds[lane]) > ceiling) {
        continue;
      }
      candidates.add(firstId + row, bound);
    }
  }
}
