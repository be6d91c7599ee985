package io.elanus.engine.index.vector.cluster;

import io.elanus.base.work.WorkScope;
import io.elanus.engine.index.vector.dense.CodeBounds;
import io.elanus.engine.index.vector.dense.Outliers;
import io.elanus.engine.index.vector.dense.QueryBatch;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import io.elanus.engine.index.vector.kernel.RaBitQKernels;
import io.elanus.engine.index.vector.rabitq.RaBitQQuery;
import io.elanus.engine.index.vector.rabitq.RaBitQSpace;
import java.lang.foreign.MemorySegment;
import java.util.Arrays;
import java.util.stream.IntStream;

/// Implements [CodeBounds] with the first copies of a [ClusteredIndex].
final class ListBounds implements CodeBounds {
  private static final int GROUP = RaBitQKernels.GROUP;
  private static final int SAMPLE_CODES = 128;
  private static final int MIN_LIST_ROWS = 8;

  private final ClusteredIndex index;
  private final RaBitQSpace space;
  private final Centroids centroids;
  private final CodeLists copies;
  private final RaBitQQuery query = new RaBitQQuery();
  private final float[] bounds = new float[GROUP];
  private final MemorySegment point;
  private final float[] centroid;
  private final int[] lists;

  /// The dot product of the query's point with each centroid.
  private final float[] dots;

  ListBounds(ClusteredIndex index) {
    this.index = index;
    centroids = index.lists().codebook().centroids();
    copies = index.lists().first();
    space = index.lists().space();
    WorkScope.reserve(16L * (centroids.count() + space.dim()));
    centroid = new float[space.dim()];
    point = NativeMemory.allocate((long) Float.BYTES * centroid.length);
    lists = IntStream.range(0, centroids.count()).toArray();
    dots = new float[lists.length + 3];
  }

  /// Returns whether bounds cost less than scoring the rows. They do not if each list needs a pass
  /// over its centroid, and the segment has only a few rows in it.
  static boolean pay(ClusteredIndex index) {
    InvertedLists lists = index.lists();
    return !lists.isShared()
        || !hasPeaks(lists.space())
        || index.rows() / MIN_LIST_ROWS >= lists.count();
  }

  /// The rotation mixes all of a power of two of dimensions, so peaks are then random, and the
  /// margin covers them.
  private static boolean hasPeaks(RaBitQSpace space) {
    return Integer.bitCount(space.dim()) > 1;
  }

  @Override
  public boolean prepare(QueryBatch queries, int q) {
    if (!query.prepare(space, index.vectorRows(), queries.address(q), queries.factor(q))
        || !Float.isFinite(query.length())) {
      return false;
    }
    copies.codes().prefetch(1, _ -> 0, _ -> copies.codes().unverified().byteSize());
    query.copyPoint(point);
    centroids.dots(point, lists, lists.length, dots);
    return true;
  }

  @Override
  public void scan(float margin, float floor, Sink sink) {
    Outliers outliers = index.vectorRows().outliers();
    for (int i = 0; i < outliers.count(); i++) {
      sink.accept(outliers.rowAt(i), Float.POSITIVE_INFINITY);
    }
    for (int list : lists) {
      scanList(list, margin, floor, sink);
    }
  }

  @Override
  public float quantile(float margin, double share) {
    float[] sample = new float[SAMPLE_CODES];
    int list = 0;
    for (int i = 0; i < sample.length; i++) {
      int group = (int) ((long) copies.groups() * i / sample.length);
      int position = Math.min(GROUP * group + i % GROUP, copies.start(lists.length) - 1);
      while (copies.start(list + 1) <= position) {
        list++;
      }
      setAnchor(list, margin);
      query.upperBounds(load(group, group + 1), /* floor= */ 0, bounds, 0);
      sample[i] = bounds[position % GROUP];
    }
    Arrays.sort(sample);
    return query.toSimilarity(sample[(int) ((1 - share) * (sample.length - 1))]);
  }

  @Override
  public void scanNearest(float share, Sink sink) {
    float[] sorted = new float[lists.length];
    for (int list : lists) {
      sorted[list] = similarityTo(list);
    }
    Arrays.sort(sorted);
    for (int list : lists) {
      if (similarityTo(list) >= sorted[lists.length - 1 - (int) (share * (lists.length - 1))]) {
        scanList(list, /* margin= */ 0, Float.NEGATIVE_INFINITY, sink);
      }
    }
  }

  private float similarityTo(int list) {
    return query.similarityTo(dots[list], centroids.squaredNorm(list), centroids.dotCenter(list));
  }

  private void setAnchor(int list, float margin) {
    query.setAnchor(dots[list], centroids.squaredNorm(list), centroids.dotCenter(list), margin);
    if (margin >= STRICT_MARGIN) {
      if (hasPeaks(space)) {
        centroids.copyPoint(list, centroid);
      }
      query.widenBounds(hasPeaks(space) ? centroid : null, margin);
    }
  }

  /// Loads the groups `[first, end)`, and returns the address of the first.
  private long load(int first, int end) {
    long groupBytes = space.groupBytes();
    copies.codes().load(first * groupBytes, (end - first) * groupBytes);
    return copies.addressOf(first);
  }

  private void scanList(int list, float margin, float floor, Sink sink) {
    WorkScope.checkCancelled();
    if (copies.isEmpty(list)) {
      return;
    }
    setAnchor(list, margin);
    // Finite, so that the infinite bound of a row that cannot be estimated exceeds it.
    float limit = Math.min(query.toEstimate(floor), Float.MAX_VALUE);
    int first = copies.firstGroup(list);
    int end = copies.endGroup(list);
    long address = load(first, end);
    int rows = index.rows();
    for (int group = first; group < end; group++, address += space.groupBytes()) {
      for (int lanes = query.upperBounds(address, limit, bounds, 0) & copies.lanesOf(list, group);
          lanes != 0;
          lanes &= lanes - 1) {
        int lane = Integer.numberOfTrailingZeros(lanes);
        sink.accept(copies.rowAt(GROUP * group + lane, rows), query.toSimilarity(bounds[lane]));
      }
    }
    WorkScope.countScanned(copies.start(list + 1) - (long) copies.start(list));
  }
}
