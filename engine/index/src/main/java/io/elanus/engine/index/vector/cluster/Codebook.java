package io.elanus.engine.index.vector.cluster;

import io.elanus.base.schema.MetricType;
import io.elanus.engine.index.vector.rabitq.RaBitQSpace;
import java.util.Arrays;
import java.util.function.IntUnaryOperator;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/// The outcome of a training: the centroids that define a set of lists, and all that ranks them for
/// a query or a row. It belongs to one segment, or is *shared* by the segments of a shard.
///
/// Immutable.
public final class Codebook {
  /// Under IP, the best rows of a list exceed its centroid by about this many times the product of
  /// the radius and the length of the query.
  private static final float IP_OPTIMISM = 0.3f;

  /// Under L2 and COSINE, this share of the squared radius counts toward a list's distance. The
  /// centroid of a wide list lies near the middle of the data, and so closer to most queries than
  /// its rows do.
  private static final float RADIUS_PENALTY = 0.5f;

  private final MetricType metric;
  private final RaBitQSpace space;
  private final Centroids centroids;
  private final int[] trainedRows;
  private final int allTrainedRows;
  private final float @Nullable [] lengths;
  private final int[] tightLists;
  private final CentroidCodes codes;

  /// Creates a codebook whose centroids have their radii.
  ///
  /// @param trainedRows the number of rows of the training in each list
  /// @param lengths see [#lengths]
  Codebook(
      MetricType metric,
      RaBitQSpace space,
      Centroids centroids,
      int[] trainedRows,
      float @Nullable [] lengths) {
    this.metric = metric;
    this.space = space;
    this.centroids = centroids;
    this.trainedRows = trainedRows;
    this.lengths = lengths;
    allTrainedRows = IntStream.of(trainedRows).sum();
    tightLists = IntStream.range(0, count()).filter(centroids::isTight).toArray();
    float central = distanceOfCentralLists();
    float[] biases = new float[count()];
    for (int list = 0; list < biases.length; list++) {
      biases[list] = trainedRows[list] == 0 ? Float.NEGATIVE_INFINITY : biasOf(list, central);
    }
    codes = new CentroidCodes(centroids, biases);
  }

  /// Returns the part of a list's [priority][CentroidCodes] that does not depend on the query.
  ///
  /// @param central see [#distanceOfCentralLists]
  private float biasOf(int list, float central) {
    float radius = centroids.radius(list);
    if (metric == MetricType.IP) {
      return 2 * (centroids.dotCenter(list) + IP_OPTIMISM * space.typicalNorm() * radius);
    }
    // Where some rows lie much nearer to the center than these, the full penalty would put the list
    // behind all of theirs, even in a search for one of its own rows.
    float limit = centroids.squaredNorm(list) + central;
    return -centroids.squaredNorm(list) - RADIUS_PENALTY * Math.min(radius * radius, limit);
  }

  /// Returns a mean squared distance between the center and the rows of a list that only [a
  /// few][ClusteredSearcher#LEADING_LISTS] lists stay below.
  private float distanceOfCentralLists() {
    float[] distances = new float[count()];
    for (int list = 0; list < distances.length; list++) {
      distances[list] =
          centroids.squaredNorm(list) + centroids.radius(list) * centroids.radius(list);
    }
    Arrays.sort(distances);
    return distances[Math.min(ClusteredSearcher.LEADING_LISTS, distances.length - 1)];
  }

  /// Returns the cosine between the points of a typical row and of its own centroid.
  ///
  /// @param sizes returns how many of the `rows` are in a list
  float ownCosine(IntUnaryOperator sizes, int rows) {
    double sum = 0;
    for (int list = 0; list < count(); list++) {
      double squaredNorm = centroids.squaredNorm(list) + Float.MIN_NORMAL;
      double cosine = Math.sqrt(squaredNorm / (squaredNorm + Math.pow(centroids.radius(list), 2)));
      sum += cosine * sizes.applyAsInt(list);
    }
    return (float) (sum / rows);
  }

  /// Returns the number of lists.
  public int count() {
    return centroids.count();
  }

  MetricType metric() {
    return metric;
  }

  RaBitQSpace space() {
    return space;
  }

  Centroids centroids() {
    return centroids;
  }

  CentroidCodes codes() {
    return codes;
  }

  int trainedRows(int list) {
    return trainedRows[list];
  }

  /// Returns the share of the training's rows that are in a list.
  double trainedShare(int list) {
    return (double) trainedRows[list] / allTrainedRows;
  }

  /// Returns the mean length of each list's points if rows are assigned by it, and otherwise null.
  /// The caller must not modify it.
  float @Nullable [] lengths() {
    return lengths;
  }

  /// Returns the [tight][Centroids#isTight] lists. The caller must not modify them.
  int[] tightLists() {
    return tightLists;
  }

  /// Returns about the memory that a codebook of `lists` lists takes.
  static long sizeBytes(int lists, int dim) {
    return lists * (dim + dim / Byte.SIZE + Centroids.ENTRY_BYTES + 4L * Integer.BYTES);
  }
}
