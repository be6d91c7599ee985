package io.elanus.engine.index.vector.cluster;

import io.elanus.base.memory.IntArray;
import io.elanus.base.memory.PagedMemory;
import io.elanus.base.memory.Workspace;
import io.elanus.base.schema.MetricType;
import io.elanus.engine.index.vector.BuildContext;
import io.elanus.engine.index.vector.BuildParams;
import io.elanus.engine.index.vector.dense.ExactScan;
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
import org.jspecify.annotations.Nullable;

/// Builds a [ClusteredIndex]. After the training, which assigns every row to a list, a large
/// segment gets a [better assignment][ListAssigner] with second copies, which it keeps if they pass
/// a [trial][SecondCopyTrial]. The assignments and the encoding read the vectors sequentially.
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
    IntArray firstLists = clustering.lists();
    IntArray secondLists = null;
    // A smaller segment is scanned whole, unless it is searched together with others.
    if (rows.count() > ExactScan.MAX_CHEAP_CODES && !context.isShortLived()) {
      secondLists = IntArray.allocate(temporary, rows.count());
      new ListAssigner(rows, space, centroids, lengthsOf(clustering))
          .assign(firstLists, secondLists, context);
    }
    Layout first = layOut(firstLists, centroids.count(), context.workspace());
    Layout second = secondLists == null ? null : layOut(secondLists, centroids.count(), temporary);
    encode(centroids, first, second, temporary);
    ClusteredIndex index =
        new ClusteredIndex(
            params.type(),
            rows,
            space,
            centroids,
            new ClusteredIndex.Copies(
                first.copies, first.positions, second == null ? null : second.copies));
    return second == null || SecondCopyTrial.pays(index, firstLists, second.lists, context)
        ? index
        : index.withoutSecondCopies();
  }

  /// Returns the mean length of each list's points if the training has used it, and otherwise null.
  private float @Nullable [] lengthsOf(Clustering clustering) {
    if (rows.metric() != MetricType.IP) {
      return null;
    }
    float[] lengths = new float[clustering.count()];
    for (int list = 0; list < lengths.length; list++) {
      lengths[list] = clustering.centroids().apply(list)[space.dim()];
    }
    return lengths;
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
    return new Clustering(points.length, list -> points[list], lists);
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

  /// One copy of the rows, with the list and the position of each row, or [ClusteredIndex#NONE].
  private record Layout(CodeLists copies, IntArray lists, IntArray positions) {}

  /// Gives each row a position, with a counting sort by list.
  ///
  /// @param workspace holds the positions
  private Layout layOut(IntArray lists, int listCount, Workspace workspace) {
    int[] next = sizesOf(lists, listCount);
    int[] firstGroups = new int[listCount + 1];
    for (int list = 0; list < listCount; list++) {
      firstGroups[list + 1] = firstGroups[list] + Math.ceilDiv(next[list], GROUP);
      next[list] = firstGroups[list] * GROUP;
    }
    int groups = firstGroups[listCount];
    MemorySegment codes = context.allocate((long) groups * space.groupBytes());
    IntArray rowIds = IntArray.allocate(context.workspace(), groups * GROUP);
    IntArray positions = IntArray.allocate(workspace, rows.count());
    for (int row = 0; row < rows.count(); row++) {
      int list = lists.get(row);
      if (list == ClusteredIndex.NONE) {
        positions.set(row, ClusteredIndex.NONE);
      } else {
        positions.set(row, next[list]);
        rowIds.set(next[list]++, row);
      }
    }
    RaBitQEncoder encoder = new RaBitQEncoder(space, rows);
    for (int end : next) {
      for (int position = end; position % GROUP != 0; position++) {
        rowIds.set(position, ClusteredIndex.NONE);
        encoder.encodeEmpty(codes, position);
      }
    }
    CodeLists copies =
        new CodeLists(
            firstGroups,
            space.groupBytes(),
            PagedMemory.of(codes),
            PagedMemory.of(rowIds.memory()));
    return new Layout(copies, lists, positions);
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

  /// Writes the codes of both copies, and completes the table of the centroids.
  private void encode(
      Centroids centroids, Layout first, @Nullable Layout second, Workspace temporary) {
    // Float bits, kept per row so that the threads share no sums.
    IntArray squaredDistances = IntArray.allocate(temporary, rows.count());
    ParallelRows.run(
        0,
        rows.count(),
        context,
        () -> {
          RowEncoder encoder = new RowEncoder(centroids);
          return row -> {
            if (first.lists.get(row) != ClusteredIndex.NONE) {
              encoder.read(row);
              squaredDistances.set(row, Float.floatToRawIntBits(encoder.encode(row, first)));
              if (second != null && second.lists.get(row) != ClusteredIndex.NONE) {
                encoder.encode(row, second);
              }
            }
          };
        });
    double[] sums = new double[centroids.count()];
    for (int row = 0; row < rows.count(); row++) {
      if (first.lists.get(row) != ClusteredIndex.NONE) {
        sums[first.lists.get(row)] += Float.intBitsToFloat(squaredDistances.get(row));
      }
    }
    for (int list = 0; list < sums.length; list++) {
      double mean = sums[list] / Math.max(1, first.copies.sizeOf(list));
      centroids.setRadius(list, (float) Math.sqrt(mean));
      centroids.setEndGroup(list, first.copies.endGroup(list));
    }
  }

  /// Encodes rows on one thread.
  private final class RowEncoder {
    private final Centroids centroids;
    private final RaBitQEncoder encoder = new RaBitQEncoder(space, rows);
    private final float[] point = new float[space.dim()];
    private final float[] centroid = new float[space.dim()];

    RowEncoder(Centroids centroids) {
      this.centroids = centroids;
    }

    void read(int row) {
      encoder.readPoint(row, point);
    }

    /// Writes a copy of the row that was read last, and returns its squared distance to its
    /// centroid.
    float encode(int row, Layout layout) {
      centroids.copyPoint(layout.lists.get(row), centroid);
      return encoder.encode(
          point, centroid, layout.copies.codes().unverified(), layout.positions.get(row));
    }
  }
}
