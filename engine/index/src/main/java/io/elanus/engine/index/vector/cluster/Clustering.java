package io.elanus.engine.index.vector.cluster;

import io.elanus.base.memory.IntArray;
import io.elanus.base.memory.Workspace;
import io.elanus.base.schema.MetricType;
import io.elanus.engine.index.vector.BuildContext;
import io.elanus.engine.index.vector.dense.KMeans;
import io.elanus.engine.index.vector.dense.VectorRows;
import io.elanus.engine.index.vector.kernel.ArrayKernels;
import io.elanus.engine.index.vector.rabitq.RaBitQEncoder;
import io.elanus.engine.index.vector.rabitq.RaBitQSpace;
import java.util.Arrays;
import java.util.function.IntFunction;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// The outcome of k-means.
///
/// @param centroids returns the point of a list
/// @param lists the list of each row, or [ClusteredIndex#NONE] for an outlier
record Clustering(int count, IntFunction<float[]> centroids, IntArray lists) {
  private static final int LISTS_PER_PARENT = 40;

  /// The kernels take dimensions in multiples of this.
  private static final int PADDING = 32;

  private static final KMeans.Options TRAINING =
      new KMeans.Options(
          /* iterations= */ 6,
          ListTrainer.SAMPLE_ROWS_PER_LIST,
          /* isSpherical= */ false,
          /* splitsLargest= */ false);

  /// Divides `rows` into at most `count` lists. The result is in `workspace`.
  ///
  /// @param hasParents whether to use a [ListTrainer], which suits hundreds of lists or more
  static Clustering train(
      VectorRows rows,
      RaBitQSpace space,
      int count,
      boolean hasParents,
      BuildContext context,
      Workspace workspace) {
    Supplier<KMeans.PointReader> readers = () -> newReader(rows, space);
    KMeans means =
        new KMeans(
            rows,
            readers,
            space.dim() + (addsLength(rows) ? PADDING : 0),
            hasParents ? Math.max(1, count / LISTS_PER_PARENT) : count,
            context,
            workspace);
    float[][] points = means.train(TRAINING);
    if (hasParents) {
      return new ListTrainer(rows, readers, points, count, context, workspace).train();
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
  private static boolean addsLength(VectorRows rows) {
    return rows.metric() == MetricType.IP;
  }

  private static KMeans.PointReader newReader(VectorRows rows, RaBitQSpace space) {
    RaBitQEncoder encoder = new RaBitQEncoder(space, rows);
    if (!addsLength(rows)) {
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

  /// Returns the centroids of the lists `kept` in their stored precision, still without radii.
  Centroids round(int[] kept, VectorRows rows, RaBitQSpace space, BuildContext context) {
    Centroids rounded = Centroids.allocate(kept.length, space.dim(), context);
    RaBitQEncoder encoder = new RaBitQEncoder(space, rows);
    for (int i = 0; i < kept.length; i++) {
      rounded.setPoint(i, Arrays.copyOf(centroids.apply(kept[i]), space.dim()), encoder);
    }
    return rounded;
  }

  /// Returns the mean length of the points of the lists `kept`, or null if it was not trained.
  float @Nullable [] lengthsOf(int[] kept, VectorRows rows, RaBitQSpace space) {
    if (!addsLength(rows)) {
      return null;
    }
    float[] lengths = new float[kept.length];
    for (int i = 0; i < kept.length; i++) {
      lengths[i] = centroids.apply(kept[i])[space.dim()];
    }
    return lengths;
  }
}
