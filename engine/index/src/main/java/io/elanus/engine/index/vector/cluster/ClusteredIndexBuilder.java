package io.elanus.engine.index.vector.cluster;

import io.elanus.base.memory.IntArray;
import io.elanus.base.memory.PagedMemory;
import io.elanus.base.memory.Workspace;
import io.elanus.engine.index.vector.BuildContext;
import io.elanus.engine.index.vector.BuildParams;
import io.elanus.engine.index.vector.dense.KMeans;
import io.elanus.engine.index.vector.dense.VectorRows;
import io.elanus.engine.index.vector.ivf.IvfIndex;
import io.elanus.engine.index.vector.kernel.RaBitQKernels;
import io.elanus.engine.index.vector.rabitq.RaBitQEncoder;
import io.elanus.engine.index.vector.rabitq.RaBitQSpace;
import io.elanus.engine.index.vector.util.ParallelRows;
import java.lang.foreign.MemorySegment;

/// Builds a [ClusteredIndex]. After the training it makes two sequential passes over the vectors:
/// one assigns them to lists, and one encodes them.
final class ClusteredIndexBuilder {
  private static final int GROUP = RaBitQKernels.GROUP;

  /// Keeps the padding of the last group of each list, and the centroids, small beside the codes.
  private static final int MIN_ROWS_PER_LIST = 128;

  private static final KMeans.Options TRAINING =
      new KMeans.Options(
          /* iterations= */ 6,
          /* sampleRowsPerList= */ 64,
          /* isSpherical= */ false,
          /* splitsLargest= */ false);

  private final VectorRows rows;
  private final BuildParams params;
  private final RaBitQSpace space;
  private final BuildContext context;

  private ClusteredIndexBuilder(VectorRows rows, BuildParams params, BuildContext context) {
    this.rows = rows;
    this.params = params;
    this.space = RaBitQSpace.of(rows);
    this.context = context;
  }

  /// Builds the index of `rows`, of which at least one is not an outlier.
  static ClusteredIndex build(VectorRows rows, BuildParams params, BuildContext context) {
    try (Workspace temporary = context.workspace().phase()) {
      return new ClusteredIndexBuilder(rows, params, context).build(temporary);
    } finally {
      rows.keepAlive();
    }
  }

  private ClusteredIndex build(Workspace temporary) {
    KMeans means =
        new KMeans(
            rows,
            () -> new RaBitQEncoder(space, rows)::readPoint,
            space.dim(),
            listCount(),
            context,
            temporary);
    float[][] points = means.train(TRAINING);
    int count = points.length;
    IntArray lists = means.assign();
    for (int i = 0; i < rows.outliers().count(); i++) {
      lists.set(rows.outliers().rowAt(i), ClusteredIndex.NONE);
    }
    Centroids centroids = Centroids.allocate(count, space.dim(), context);
    RaBitQEncoder encoder = new RaBitQEncoder(space, rows);
    for (int list = 0; list < count; list++) {
      centroids.setPoint(list, points[list], encoder);
    }
    ClusteredIndex index = layOut(centroids, lists, encoder);
    encode(index, points, lists, temporary);
    return index;
  }

  /// Returns `nlist`, or else the square root of the row count, which balances the centroids that a
  /// search scores against the codes that it scans.
  private int listCount() {
    int ordinary = rows.count() - rows.outliers().count();
    return params.nlist() > 0
        ? IvfIndex.effectiveNlist(params.nlist(), ordinary)
        : Math.clamp(ordinary / MIN_ROWS_PER_LIST, 1, (int) Math.sqrt(ordinary));
  }

  /// Gives each row a position, with a counting sort by list. Each list starts with a new group.
  private ClusteredIndex layOut(Centroids centroids, IntArray lists, RaBitQEncoder encoder) {
    int[] next = sizesOf(lists, centroids.count());
    int groups = 0;
    for (int list = 0; list < next.length; list++) {
      int size = next[list];
      next[list] = groups * GROUP;
      groups += Math.ceilDiv(size, GROUP);
      centroids.setEndGroup(list, groups);
    }
    MemorySegment codes = context.allocate((long) groups * space.groupBytes());
    IntArray rowIds = IntArray.allocate(context.workspace(), groups * GROUP);
    IntArray positions = IntArray.allocate(context.workspace(), rows.count());
    for (int row = 0; row < rows.count(); row++) {
      int list = lists.get(row);
      if (list == ClusteredIndex.NONE) {
        positions.set(row, ClusteredIndex.NONE);
      } else {
        positions.set(row, next[list]);
        rowIds.set(next[list]++, row);
      }
    }
    for (int end : next) {
      for (int position = end; position % GROUP != 0; position++) {
        rowIds.set(position, ClusteredIndex.NONE);
        encoder.encodeEmpty(codes, position);
      }
    }
    return new ClusteredIndex(
        params.type(), rows, space, centroids, PagedMemory.of(codes), rowIds, positions);
  }

  private static int[] sizesOf(IntArray lists, int count) {
    int[] sizes = new int[count];
    for (int row = 0; row < lists.length(); row++) {
      if (lists.get(row) != ClusteredIndex.NONE) {
        sizes[lists.get(row)]++;
      }
    }
    return sizes;
  }

  /// Writes the codes and the radius of each list.
  private void encode(ClusteredIndex index, float[][] points, IntArray lists, Workspace temporary) {
    MemorySegment codes = index.codes().unverified();
    // Float bits, kept per row so that the threads share no sums.
    IntArray squaredDistances = IntArray.allocate(temporary, rows.count());
    ParallelRows.run(
        0,
        rows.count(),
        context,
        () -> {
          RaBitQEncoder encoder = new RaBitQEncoder(space, rows);
          return row -> {
            int position = index.positions().get(row);
            if (position != ClusteredIndex.NONE) {
              float squared = encoder.encode(row, points[lists.get(row)], codes, position);
              squaredDistances.set(row, Float.floatToRawIntBits(squared));
            }
          };
        });
    int[] sizes = sizesOf(lists, points.length);
    double[] sums = new double[points.length];
    for (int row = 0; row < rows.count(); row++) {
      if (lists.get(row) != ClusteredIndex.NONE) {
        sums[lists.get(row)] += Float.intBitsToFloat(squaredDistances.get(row));
      }
    }
    for (int list = 0; list < points.length; list++) {
      index.centroids().setRadius(list, (float) Math.sqrt(sums[list] / Math.max(1, sizes[list])));
    }
  }
}
