package io.elanus.engine.index.vector.cluster;

import io.elanus.base.memory.IntArray;
import io.elanus.base.memory.PagedMemory;
import io.elanus.base.memory.Workspace;
import io.elanus.base.schema.MetricType;
import io.elanus.engine.index.vector.BuildContext;
import io.elanus.engine.index.vector.BuildParams;
import io.elanus.engine.index.vector.dense.KMeans;
import io.elanus.engine.index.vector.dense.VectorRows;
import io.elanus.engine.index.vector.ivf.IvfIndex;
import io.elanus.engine.index.vector.kernel.ArrayKernels;
import io.elanus.engine.index.vector.kernel.RaBitQKernels;
import io.elanus.engine.index.vector.rabitq.RaBitQEncoder;
import io.elanus.engine.index.vector.rabitq.RaBitQSpace;
import io.elanus.engine.index.vector.util.ParallelRows;
import java.lang.foreign.MemorySegment;
import java.util.Arrays;
import java.util.function.Supplier;

/// Builds a [ClusteredIndex]. After the training it makes two sequential passes over the vectors:
/// one assigns them to lists, and one encodes them.
final class ClusteredIndexBuilder {
  private static final int GROUP = RaBitQKernels.GROUP;

  /// Keeps the padding of the last group of each list, and the centroids, small beside the codes.
  private static final int MIN_ROWS_PER_LIST = 128;

  /// The size of the lists of a large segment. Halving it would spare a search a sixth of the
  /// codes, and double the centroids.
  private static final int ROWS_PER_LIST = 256;

  private static final int LISTS_PER_PARENT = 40;

  /// The kernels take dimensions in multiples of this.
  private static final int PADDING = 32;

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
    Clustering clustering = train(temporary);
    Centroids centroids = Centroids.allocate(clustering.count(), space.dim(), context);
    RaBitQEncoder encoder = new RaBitQEncoder(space, rows);
    for (int list = 0; list < clustering.count(); list++) {
      centroids.setPoint(list, trim(clustering.centroids().apply(list)), encoder);
    }
    Centroids parents = Centroids.allocate(clustering.parents().length, space.dim(), context);
    ClusteredIndex index =
        layOut(new ClusteredIndex.Levels(centroids, parents), clustering.lists(), encoder);
    encode(index, clustering.lists(), temporary);
    describeParents(index, clustering, encoder);
    return index.withRadii();
  }

  /// Trains `nlist` lists, or else lists of [#ROWS_PER_LIST] rows. A small segment gets more, up to
  /// the square root of its row count, which balances its centroids against the scanned codes.
  private Clustering train(Workspace temporary) {
    int ordinary = rows.count() - rows.outliers().count();
    int count =
        params.nlist() > 0
            ? IvfIndex.effectiveNlist(params.nlist(), ordinary)
            : Math.clamp(ordinary / MIN_ROWS_PER_LIST, 1, (int) Math.sqrt(ordinary));
    int fineCount = ordinary / ROWS_PER_LIST;
    boolean hasParents = params.nlist() == 0 && fineCount > count;
    boolean addsLength = rows.metric() == MetricType.IP;
    Supplier<KMeans.PointReader> readers = () -> newReader(addsLength);
    KMeans means =
        new KMeans(
            rows,
            readers,
            space.dim() + (addsLength ? PADDING : 0),
            hasParents ? fineCount / LISTS_PER_PARENT : count,
            context,
            temporary);
    float[][] points = means.train(TRAINING);
    if (hasParents) {
      return new ListTrainer(rows, readers, points, fineCount, context, temporary).train();
    }
    IntArray lists = means.assign();
    for (int i = 0; i < rows.outliers().count(); i++) {
      lists.set(rows.outliers().rowAt(i), ClusteredIndex.NONE);
    }
    return new Clustering(points.length, list -> points[list], lists, new float[0][], new int[0]);
  }

  /// Under IP the hits are long rows. One that is far from all centroids would join a list of short
  /// rows, whose radius gives no sign of it. With its length as a further coordinate, it joins
  /// other long rows instead.
  private KMeans.PointReader newReader(boolean addsLength) {
    RaBitQEncoder encoder = new RaBitQEncoder(space, rows);
    if (!addsLength) {
      return encoder::readPoint;
    }
    int dim = space.dim();
    float[] plain = new float[dim];
    return (row, point) -> {
      encoder.readPoint(row, plain);
      System.arraycopy(plain, 0, point, 0, dim);
      point[dim] = (float) Math.sqrt(ArrayKernels.BEST.dot(plain, plain, dim));
    };
  }

  /// Removes the coordinates that only the training uses.
  private float[] trim(float[] point) {
    return Arrays.copyOf(point, space.dim());
  }

  /// In the radius of a parent all children count equally, so that it covers small, distant ones.
  private void describeParents(ClusteredIndex index, Clustering clustering, RaBitQEncoder encoder) {
    Centroids parents = index.parents();
    float[] child = new float[space.dim()];
    for (int parent = 0; parent < parents.count(); parent++) {
      float[] point = trim(clustering.parents()[parent]);
      int count = clustering.childCounts()[parent];
      parents.setPoint(parent, point, encoder);
      parents.setEndGroup(parent, parents.firstGroup(parent) + count);
      double sum = 0;
      for (int list = parents.firstGroup(parent); list < parents.endGroup(parent); list++) {
        index.centroids().copyPoint(list, child);
        sum += Math.pow(index.centroids().radius(list), 2);
        for (int i = 0; i < child.length; i++) {
          sum += (double) (child[i] - point[i]) * (child[i] - point[i]);
        }
      }
      parents.setRadius(parent, (float) Math.sqrt(sum / Math.max(1, count)));
    }
  }

  /// Gives each row a position, with a counting sort by list. Each list starts with a new group.
  private ClusteredIndex layOut(
      ClusteredIndex.Levels levels, IntArray lists, RaBitQEncoder encoder) {
    Centroids centroids = levels.lists();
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
        params.type(),
        rows,
        space,
        levels,
        PagedMemory.of(codes),
        new ClusteredIndex.Order(rowIds, positions),
        /* literal= */ null);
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
  private void encode(ClusteredIndex index, IntArray lists, Workspace temporary) {
    MemorySegment codes = index.codes().unverified();
    // Float bits, kept per row so that the threads share no sums.
    IntArray squaredDistances = IntArray.allocate(temporary, rows.count());
    ParallelRows.run(
        0,
        rows.count(),
        context,
        () -> {
          RaBitQEncoder encoder = new RaBitQEncoder(space, rows);
          float[] centroid = new float[space.dim()];
          return row -> {
            int position = index.positions().get(row);
            if (position != ClusteredIndex.NONE) {
              index.centroids().copyPoint(lists.get(row), centroid);
              float squared = encoder.encode(row, centroid, codes, position);
              squaredDistances.set(row, Float.floatToRawIntBits(squared));
            }
          };
        });
    int[] rowsBefore = index.rowsBefore();
    double[] sums = new double[index.centroids().count()];
    for (int row = 0; row < rows.count(); row++) {
      if (lists.get(row) != ClusteredIndex.NONE) {
        sums[lists.get(row)] += Float.intBitsToFloat(squaredDistances.get(row));
      }
    }
    for (int list = 0; list < sums.length; list++) {
      double mean = sums[list] / Math.max(1, rowsBefore[list + 1] - rowsBefore[list]);
      index.centroids().setRadius(list, (float) Math.sqrt(mean));
    }
  }
}
