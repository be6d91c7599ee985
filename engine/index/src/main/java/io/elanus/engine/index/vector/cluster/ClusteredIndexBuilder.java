package io.elanus.engine.index.vector.cluster;

import io.elanus.base.memory.IntArray;
import io.elanus.base.memory.PagedMemory;
import io.elanus.base.memory.Workspace;
import io.elanus.engine.index.vector.BuildContext;
import io.elanus.engine.index.vector.BuildParams;
import io.elanus.engine.index.vector.dense.ExactScan;
import io.elanus.engine.index.vector.dense.VectorRows;
import io.elanus.engine.index.vector.ivf.IvfIndex;
import io.elanus.engine.index.vector.kernel.RaBitQKernels;
import io.elanus.engine.index.vector.rabitq.RaBitQEncoder;
import io.elanus.engine.index.vector.rabitq.RaBitQSpace;
import io.elanus.engine.index.vector.util.ParallelRows;
import java.lang.foreign.MemorySegment;
import java.util.Arrays;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/// Builds a [ClusteredIndex], in [shared lists][SharedLists] or else in its own. After the training
/// of its own, which assigns every row to a list, a large segment gets a [better
/// assignment][ListAssigner] with second copies, which it keeps if they pass a
/// [trial][SecondCopyTrial]. The assignments and the encoding read the vectors sequentially.
final class ClusteredIndexBuilder {
  private static final int GROUP = RaBitQKernels.GROUP;

  /// Keeps the padding of the last group of each list, and the centroids, small beside the codes.
  private static final int MIN_ROWS_PER_LIST = 128;

  /// The size of the lists of a large segment. Halving it would spare a search a sixth of the
  /// codes, and double the centroids.
  private static final int ROWS_PER_LIST = 256;

  private final VectorRows rows;
  private final ClusteredIndex.Named named;
  private final RaBitQSpace space;
  private final BuildContext context;
  private final Workspace temporary;

  private ClusteredIndexBuilder(
      VectorRows rows,
      BuildParams params,
      RaBitQSpace space,
      BuildContext context,
      Workspace temporary) {
    this.rows = rows;
    this.named = new ClusteredIndex.Named(params.type(), /* nlist= */ 0, /* isBuilt= */ true);
    this.space = space;
    this.context = context;
    this.temporary = temporary;
  }

  /// Builds the index of `rows`, of which at least one is not an outlier.
  static ClusteredIndex build(
      VectorRows rows, BuildParams params, @Nullable SharedLists shared, BuildContext context) {
    try (Workspace temporary = context.workspace().phase()) {
      ClusteredIndex index =
          shared == null
              ? null
              : new ClusteredIndexBuilder(
                      rows, params, shared.codebook().space(), context, temporary)
                  .buildIn(shared);
      return index != null
          ? index
          : new ClusteredIndexBuilder(rows, params, RaBitQSpace.of(rows), context, temporary)
              .buildOwn(params.nlist());
    } finally {
      rows.keepAlive();
    }
  }

  /// Returns null if the lists do not suit the rows.
  private @Nullable ClusteredIndex buildIn(SharedLists shared) {
    Codebook codebook = shared.codebook();
    IntArray firstLists = unassigned();
    IntArray secondLists = unassigned();
    MergedAssignments.copy(shared, rows, firstLists, secondLists, temporary);
    new ListAssigner(rows, space, codebook.centroids(), codebook.lengths())
        .assign(firstLists, secondLists, context);
    Layout first = layOut(firstLists, codebook.count(), /* alignment= */ 1, context.workspace());
    Layout second = layOut(secondLists, codebook.count(), /* alignment= */ 1, temporary);
    double[] squaredDistances = encode(codebook.centroids(), first, second);
    if (!shared.suits(first.copies, Arrays.stream(squaredDistances).sum())) {
      return null;
    }
    InvertedLists.Copies copies =
        new InvertedLists.Copies(
            first.copies, first.positions, second.copies.groups() == 0 ? null : second.copies);
    return new ClusteredIndex(
        named, rows, new InvertedLists(shared.fingerprint(), space, () -> codebook, copies));
  }

  private IntArray unassigned() {
    IntArray lists = IntArray.allocate(temporary, rows.count());
    for (int row = 0; row < rows.count(); row++) {
      lists.set(row, ListAssigner.UNASSIGNED);
    }
    for (int i = 0; i < rows.outliers().count(); i++) {
      lists.set(rows.outliers().rowAt(i), ClusteredIndex.NONE);
    }
    return lists;
  }

  /// Trains `nlist` lists, or else lists of [#ROWS_PER_LIST] rows. A small segment gets more, up to
  /// the square root of its row count, which balances its centroids against the scanned codes.
  private ClusteredIndex buildOwn(int nlist) {
    int ordinary = rows.count() - rows.outliers().count();
    int coarse =
        nlist > 0
            ? IvfIndex.effectiveNlist(nlist, ordinary)
            : Math.clamp(ordinary / MIN_ROWS_PER_LIST, 1, (int) Math.sqrt(ordinary));
    boolean isFine = nlist == 0 && ordinary / ROWS_PER_LIST > coarse;
    Clustering clustering =
        Clustering.train(
            rows, space, isFine ? ordinary / ROWS_PER_LIST : coarse, isFine, context, temporary);
    int[] all = IntStream.range(0, clustering.count()).toArray();
    Centroids centroids = clustering.round(all, rows, space, context);
    IntArray firstLists = clustering.lists();
    IntArray secondLists = null;
    // A smaller segment is scanned whole, unless it is searched together with others.
    if (rows.count() > ExactScan.MAX_CHEAP_CODES) {
      firstLists = unassigned();
      secondLists = unassigned();
      new ListAssigner(rows, space, centroids, clustering.lengthsOf(all, rows, space))
          .assign(firstLists, secondLists, context);
    }
    Layout first = layOut(firstLists, all.length, GROUP, context.workspace());
    Layout second = secondLists == null ? null : layOut(secondLists, all.length, GROUP, temporary);
    double[] squaredDistances = encode(centroids, first, second);
    int[] sizes = IntStream.of(all).map(first.copies::sizeOf).toArray();
    for (int list : all) {
      double mean = squaredDistances[list] / Math.max(1, sizes[list]);
      centroids.setRadius(list, (float) Math.sqrt(mean));
    }
    Codebook codebook = new Codebook(rows.metric(), space, centroids, sizes, /* lengths= */ null);
    InvertedLists.Copies copies =
        new InvertedLists.Copies(
            first.copies, first.positions, second == null ? null : second.copies);
    ClusteredIndex index =
        new ClusteredIndex(
            named, rows, new InvertedLists(InvertedLists.OWN, space, () -> codebook, copies));
    return second == null || SecondCopyTrial.pays(index, firstLists, second.lists, context)
        ? index
        : index.withoutSecondCopies();
  }

  /// One copy of the rows, with the list and the position of each row, or [ClusteredIndex#NONE].
  private record Layout(CodeLists copies, IntArray lists, IntArray positions) {}

  /// Gives each row a position, with a counting sort by list.
  ///
  /// @param alignment a list starts at a multiple of it
  /// @param workspace holds the positions
  private Layout layOut(IntArray lists, int listCount, int alignment, Workspace workspace) {
    int[] next = sizesOf(lists, listCount);
    int[] starts = new int[listCount + 1];
    for (int list = 0; list < listCount; list++) {
      starts[list + 1] = starts[list] + Math.ceilDiv(next[list], alignment) * alignment;
      next[list] = starts[list];
    }
    int groups = Math.ceilDiv(starts[listCount], GROUP);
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
    for (int list = 0; list < listCount; list++) {
      int end = list + 1 < listCount ? starts[list + 1] : groups * GROUP;
      for (int position = next[list]; position < end; position++) {
        rowIds.set(position, ClusteredIndex.NONE);
        encoder.encodeEmpty(codes, position);
      }
    }
    CodeLists copies =
        new CodeLists(
            starts, space.groupBytes(), PagedMemory.of(codes), PagedMemory.of(rowIds.memory()));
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

  /// Writes the codes of both copies, and returns for each list the sum of the squared distances of
  /// its first copies from its centroid.
  private double[] encode(Centroids centroids, Layout first, @Nullable Layout second) {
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
    return sums;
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
