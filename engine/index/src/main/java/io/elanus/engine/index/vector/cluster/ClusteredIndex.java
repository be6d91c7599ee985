package io.elanus.engine.index.vector.cluster;

import io.elanus.base.column.Column;
import io.elanus.base.memory.IntArray;
import io.elanus.base.schema.MetricType;
import io.elanus.engine.index.vector.IndexType;
import io.elanus.engine.index.vector.RowSet;
import io.elanus.engine.index.vector.SearchParams;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.index.vector.VectorIndex;
import io.elanus.engine.index.vector.dense.CodeBounds;
import io.elanus.engine.index.vector.dense.DenseIndex;
import io.elanus.engine.index.vector.dense.VectorRows;
import io.elanus.engine.index.vector.flat.FlatIndex;
import io.elanus.engine.index.vector.ivf.IvfIndex;
import io.elanus.engine.index.vector.rabitq.RaBitQSpace;
import java.util.Arrays;
import java.util.List;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/// The inverted lists of one segment. Each row has a RaBitQ code in the list of its nearest
/// centroid, which is its *first copy*. If that makes searches cheaper, most rows also have a
/// *second copy* in another list. The outliers of the vectors are in no list.
///
/// The codes also accompany the graph or the lists of every other approximate type, which is then
/// their [#literal] index, and whose type they report.
///
/// Immutable.
public final class ClusteredIndex implements DenseIndex {
  /// The row of a position that pads a list, and the position of an outlier.
  static final int NONE = -1;

  /// Under IP, the best rows of a list exceed its centroid by about this many times the product of
  /// the radius and the length of the query.
  private static final float IP_OPTIMISM = 0.3f;

  /// Under L2 and COSINE, this share of the squared radius counts toward a list's distance. The
  /// centroid of a wide list lies near the middle of the data, and so closer to most queries than
  /// its rows do.
  private static final float RADIUS_PENALTY = 0.5f;

  private final IndexType type;
  private final VectorRows rows;
  private final RaBitQSpace space;
  private final Centroids centroids;
  private final Copies copies;
  private final @Nullable DenseIndex literal;
  private final int[] sizes;
  private final int[] tightLists;
  private final CentroidCodes centroidCodes;
  private final float ownCosine;

  /// The codes of the rows.
  ///
  /// @param positions the position of each row among the first copies
  record Copies(CodeLists first, IntArray positions, @Nullable CodeLists second) {}

  /// Creates an index. The row ids of the first copies must be readable.
  ClusteredIndex(
      IndexType type, VectorRows rows, RaBitQSpace space, Centroids centroids, Copies copies) {
    this.type = type;
    this.rows = rows;
    this.space = space;
    this.centroids = centroids;
    this.copies = copies;
    literal = null;
    sizes = new int[centroids.count()];
    Arrays.setAll(sizes, copies.first::sizeOf);
    tightLists = IntStream.range(0, sizes.length).filter(centroids::isTight).toArray();
    float central = distanceOfCentralLists();
    float[] biases = new float[sizes.length];
    for (int list = 0; list < biases.length; list++) {
      biases[list] = sizes[list] == 0 ? Float.NEGATIVE_INFINITY : biasOf(list, central);
    }
    centroidCodes = new CentroidCodes(centroids, biases);
    ownCosine = averageOwnCosine();
  }

  private ClusteredIndex(ClusteredIndex other, Copies copies, @Nullable DenseIndex literal) {
    this.copies = copies;
    this.literal = literal;
    type = literal == null ? other.type : literal.type();
    rows = other.rows;
    space = other.space;
    centroids = other.centroids;
    sizes = other.sizes;
    tightLists = other.tightLists;
    centroidCodes = other.centroidCodes;
    ownCosine = other.ownCosine;
  }

  /// Returns the part of a list's [priority][CentroidCodes] that does not depend on the query.
  ///
  /// @param central see [#distanceOfCentralLists]
  private float biasOf(int list, float central) {
    float radius = centroids.radius(list);
    if (rows.metric() == MetricType.IP) {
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
    float[] distances = new float[sizes.length];
    for (int list = 0; list < distances.length; list++) {
      distances[list] =
          centroids.squaredNorm(list) + centroids.radius(list) * centroids.radius(list);
    }
    Arrays.sort(distances);
    return distances[Math.min(ClusteredSearcher.LEADING_LISTS, distances.length - 1)];
  }

  private float averageOwnCosine() {
    double sum = 0;
    for (int list = 0; list < centroids.count(); list++) {
      double squaredNorm = centroids.squaredNorm(list) + Float.MIN_NORMAL;
      double cosine = Math.sqrt(squaredNorm / (squaredNorm + Math.pow(centroids.radius(list), 2)));
      sum += cosine * sizes[list];
    }
    return (float) (sum / rows.count());
  }

  /// Returns the cosine between the points of a typical row and of its own centroid.
  float ownCosine() {
    return ownCosine;
  }

  /// Returns the number of lists that a typical row is in: 1 or 2.
  public int copiesPerRow() {
    return copies.second == null ? 1 : 2;
  }

  ClusteredIndex withoutSecondCopies() {
    return new ClusteredIndex(
        this, new Copies(copies.first, copies.positions, /* second= */ null), literal);
  }

  /// Returns these codes as the companion of `other`, an index of the same vectors and metric.
  public ClusteredIndex withLiteral(DenseIndex other) {
    return new ClusteredIndex(this, copies, other);
  }

  @Override
  public @Nullable DenseIndex literal() {
    return literal;
  }

  /// Returns the number of lists that hold the same share of the rows as the `nprobe` requested
  /// ones.
  int requestedLists(SearchParams params) {
    int count = centroids.count();
    int nlist = literal instanceof IvfIndex lists ? lists.nlist() : count;
    return Math.clamp(Math.ceilDiv((long) params.nprobe() * count, nlist), 0, count);
  }

  /// Returns whether a search probes a fixed number of lists instead of deciding when to stop.
  boolean hasFixedProbes(SearchParams params) {
    return type == IndexType.IVF_RABITQ && !params.hasTarget();
  }

  @Override
  public String describeEffort(int k, SearchParams params) {
    return hasFixedProbes(params)
        ? "nprobe=" + requestedLists(params)
        : "codes, effort=" + Math.round(100 * ClusteredSearcher.effort(k, params)) / 100.0;
  }

  @Override
  public IndexType type() {
    return type;
  }

  @Override
  public VectorRows vectorRows() {
    return rows;
  }

  RaBitQSpace space() {
    return space;
  }

  Centroids centroids() {
    return centroids;
  }

  CentroidCodes centroidCodes() {
    return centroidCodes;
  }

  /// Returns the number of first copies in each list. The caller must not modify it.
  int[] sizes() {
    return sizes;
  }

  /// Returns the [tight][Centroids#isTight] lists. The caller must not modify them.
  int[] tightLists() {
    return tightLists;
  }

  CodeLists firstCopies() {
    return copies.first;
  }

  @Nullable CodeLists secondCopies() {
    return copies.second;
  }

  /// Returns the position of each row's first copy. Only searches with a selective filter read it.
  IntArray positions() {
    return copies.positions;
  }

  @Override
  public long sizeBytes() {
    return centroids.sizeBytes()
        + centroidCodes.sizeBytes()
        + (long) Integer.BYTES * (sizes.length + tightLists.length)
        + copies.first.sizeBytes()
        + copies.positions.memory().byteSize()
        + (copies.second == null ? 0 : copies.second.sizeBytes())
        + exhaustive().sizeBytes()
        + (literal == null ? 0 : literal.sizeBytes());
  }

  @Override
  public VectorIndex exhaustive() {
    return new FlatIndex(rows);
  }

  @Override
  public CodeBounds openCodeBounds() {
    return new ListBounds(this);
  }

  @Override
  public void search(
      Column queries, int query, int k, SearchParams params, @Nullable RowSet filter, TopK out) {
    try (var searcher = ClusteredSearcher.open(List.of(new ClusteredSearcher.Part(this, filter)))) {
      searcher.search(queries, query, k, params, out);
    }
  }

  @Override
  public void searchAll(
      Column queries,
      int from,
      int to,
      int k,
      SearchParams params,
      @Nullable RowSet filter,
      TopK[] outs) {
    try (var searcher = ClusteredSearcher.open(List.of(new ClusteredSearcher.Part(this, filter)))) {
      for (int q = from; q < to; q++) {
        searcher.search(queries, q, k, params, outs[q]);
      }
    }
  }
}
