package io.elanus.engine.index.vector.cluster;

import io.elanus.base.column.Column;
import io.elanus.base.memory.Workspace;
import io.elanus.base.schema.MetricType;
import io.elanus.engine.index.vector.BuildContext;
import io.elanus.engine.index.vector.dense.VectorRows;
import io.elanus.engine.index.vector.kernel.ArrayKernels;
import io.elanus.engine.index.vector.rabitq.RaBitQEncoder;
import io.elanus.engine.index.vector.rabitq.RaBitQSpace;
import java.util.Arrays;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/// Trains the [Codebook] of a shard on a sample of its vectors.
///
/// The codebook outlives the rows that it was trained on, so no centroid may reveal one of them.
/// Only lists of several rows are kept, and only if none of these is almost equal to the centroid.
/// The rows of the other lists are later assigned to the nearest that remain.
public final class CodebookTrainer {
  /// The number of vectors per list that a sample should have.
  public static final int SAMPLE_ROWS_PER_LIST = ListTrainer.SAMPLE_ROWS_PER_LIST;

  /// A centroid is the mean of at least this many rows.
  private static final int MIN_ROWS = 8;

  /// Each of them is at least this share of the list's radius away from it.
  private static final float MIN_DISTANCE = 1 / 3f;

  /// If more of the rows lose their list, segments are better off with their own lists.
  private static final float MAX_LOST_ROWS = 0.25f;

  private final VectorRows rows;
  private final RaBitQSpace space;
  private final Clustering clustering;

  // By list: the number of its rows, and the sum and the minimum of their squared distances.
  private final int[] sizes;
  private final double[] sums;
  private final float[] minimums;

  private CodebookTrainer(VectorRows rows, RaBitQSpace space, Clustering clustering) {
    this.rows = rows;
    this.space = space;
    this.clustering = clustering;
    sizes = new int[clustering.count()];
    sums = new double[clustering.count()];
    minimums = new float[clustering.count()];
  }

  /// Trains up to `lists` lists. Blocks, and fails if the context's workspace is cancelled or
  /// cannot supply the memory.
  ///
  /// @param sample numeric vectors without nulls
  /// @return a codebook that is valid until the context's workspace is closed, or null if the
  ///   vectors are too few, or too many of them are near-duplicates
  public static @Nullable Codebook train(
      Column sample, MetricType metric, int lists, BuildContext context) {
    try (Workspace temporary = context.workspace().phase()) {
      VectorRows rows = VectorRows.forTraining(sample, metric, temporary);
      try {
        int ordinary = rows.count() - rows.outliers().count();
        int count = Math.min(lists, 2 * ordinary / SAMPLE_ROWS_PER_LIST);
        if (count == 0 || ordinary < rows.count() / 2) {
          return null;
        }
        RaBitQSpace space = RaBitQSpace.of(rows);
        Clustering clustering =
            Clustering.train(rows, space, count, /* hasParents= */ true, context, temporary);
        BuildContext scratch =
            new BuildContext(context.seed(), context.executor(), context.parallelism(), temporary);
        return new CodebookTrainer(rows, space, clustering).finish(context, scratch);
      } finally {
        rows.keepAlive();
      }
    }
  }

  private @Nullable Codebook finish(BuildContext context, BuildContext scratch) {
    int[] all = IntStream.range(0, clustering.count()).toArray();
    Centroids trained = clustering.round(all, rows, space, scratch);
    measure(trained, context);
    int[] kept = IntStream.of(all).filter(list -> isAnonymous(trained, list)).toArray();
    int[] keptSizes = IntStream.of(kept).map(list -> sizes[list]).toArray();
    if (IntStream.of(keptSizes).sum() < (1 - MAX_LOST_ROWS) * IntStream.of(sizes).sum()) {
      return null;
    }
    Centroids centroids = clustering.round(kept, rows, space, context);
    for (int i = 0; i < kept.length; i++) {
      centroids.setRadius(i, (float) Math.sqrt(sums[kept[i]] / keptSizes[i]));
    }
    return new Codebook(
        rows.metric(), space, centroids, keptSizes, clustering.lengthsOf(kept, rows, space));
  }

  private void measure(Centroids centroids, BuildContext context) {
    Arrays.fill(minimums, Float.POSITIVE_INFINITY);
    RaBitQEncoder reader = new RaBitQEncoder(space, rows);
    float[] point = new float[space.dim()];
    float[] residual = new float[space.dim()];
    for (int row = 0; row < rows.count(); row++) {
      context.checkCancelled();
      int list = clustering.lists().get(row);
      if (list != ClusteredIndex.NONE) {
        reader.readPoint(row, point);
        centroids.copyPoint(list, residual);
        for (int i = 0; i < point.length; i++) {
          residual[i] -= point[i];
        }
        float squaredDistance = ArrayKernels.BEST.dot(residual, residual, residual.length);
        sizes[list]++;
        sums[list] += squaredDistance;
        minimums[list] = Math.min(minimums[list], squaredDistance);
      }
    }
  }

  private boolean isAnonymous(Centroids centroids, int list) {
    double nearest = Math.sqrt(minimums[list]);
    return sizes[list] >= MIN_ROWS
        && nearest >= MIN_DISTANCE * Math.sqrt(sums[list] / sizes[list])
        && nearest >= centroids.maxTightRadius(list);
  }
}
