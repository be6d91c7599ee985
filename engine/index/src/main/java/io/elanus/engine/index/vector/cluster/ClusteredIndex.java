package io.elanus.engine.index.vector.cluster;

import io.elanus.base.column.Column;
import io.elanus.base.memory.IntArray;
import io.elanus.base.memory.PagedMemory;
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
import io.elanus.engine.index.vector.kernel.RaBitQKernels;
import io.elanus.engine.index.vector.rabitq.RaBitQSpace;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// The inverted lists of one segment. A list is a range of groups of RaBitQ codes, relative to its
/// centroid. The outliers of the vectors are in no list.
///
/// The codes also accompany the graph or the lists of every other approximate type, which is then
/// their [#literal] index, and whose type they report.
///
/// Immutable.
public final class ClusteredIndex implements DenseIndex {
  /// The row of a position that pads a list, and the position of an outlier.
  static final int NONE = -1;

  /// Rows have equal lengths if the standard deviation of their square among the lists is at most
  /// this share of the mean squared radius.
  private static final double MAX_LENGTH_DEVIATION = 0.05;

  private final IndexType type;
  private final VectorRows rows;
  private final RaBitQSpace space;
  private final Centroids centroids;
  private final Centroids parents;
  private final PagedMemory codes;
  private final IntArray rowIds;
  private final IntArray positions;

  /// The number of rows in the lists before each one, and in all of them.
  private final int[] rowsBefore;

  private final boolean hasUnequalLengths;
  private final float ownCosine;
  private final @Nullable DenseIndex literal;

  /// The centroids of the lists, and those of their parents, of which small indexes have none.
  record Levels(Centroids lists, Centroids parents) {}

  /// The row at each position, and its inverse.
  record Order(IntArray rowIds, IntArray positions) {}

  ClusteredIndex(
      IndexType type,
      VectorRows rows,
      RaBitQSpace space,
      Levels levels,
      PagedMemory codes,
      Order order,
      @Nullable DenseIndex literal) {
    this.type = type;
    this.rows = rows;
    this.space = space;
    this.centroids = levels.lists;
    this.parents = levels.parents;
    this.codes = codes;
    this.rowIds = order.rowIds;
    this.positions = order.positions;
    this.literal = literal;
    rowsBefore = new int[centroids.count() + 1];
    for (int list = 0; list < centroids.count(); list++) {
      int start = RaBitQKernels.GROUP * centroids.firstGroup(list);
      int end = RaBitQKernels.GROUP * centroids.endGroup(list);
      while (end > start && rowIds.get(end - 1) == NONE) {
        end--;
      }
      rowsBefore[list + 1] = rowsBefore[list] + end - start;
    }
    hasUnequalLengths = compareLengths();
    ownCosine = averageOwnCosine();
  }

  private float averageOwnCosine() {
    double sum = 0;
    for (int list = 0; list < centroids.count(); list++) {
      double squaredNorm = centroids.squaredNorm(list) + Float.MIN_NORMAL;
      double cosine = Math.sqrt(squaredNorm / (squaredNorm + Math.pow(centroids.radius(list), 2)));
      sum += cosine * (rowsBefore[list + 1] - rowsBefore[list]);
    }
    return (float) (sum / rows.count());
  }

  /// Returns the cosine between the points of a typical row and of its own centroid.
  float ownCosine() {
    return ownCosine;
  }

  private boolean compareLengths() {
    double sum = 0;
    double squares = 0;
    double squaredRadii = 0;
    for (int list = 0; list < centroids.count(); list++) {
      double share = (double) (rowsBefore[list + 1] - rowsBefore[list]) / rows.count();
      double length = centroids.squaredRowLength(list) - centroids.squaredRowLength(0);
      sum += share * length;
      squares += share * length * length;
      squaredRadii += share * Math.pow(centroids.radius(list), 2);
    }
    return Math.sqrt(squares - sum * sum) > MAX_LENGTH_DEVIATION * squaredRadii;
  }

  /// Returns whether the lengths of the rows differ enough to affect their ranks.
  boolean hasUnequalLengths() {
    return hasUnequalLengths;
  }

  /// Returns this index with what derives from the radii, which its builder sets last.
  ClusteredIndex withRadii() {
    Levels levels = new Levels(centroids, parents);
    return new ClusteredIndex(
        type, rows, space, levels, codes, new Order(rowIds, positions), literal);
  }

  /// Returns these codes as the companion of `other`, an index of the same vectors and metric.
  public ClusteredIndex withLiteral(DenseIndex other) {
    Levels levels = new Levels(centroids, parents);
    return new ClusteredIndex(
        other.type(), rows, space, levels, codes, new Order(rowIds, positions), other);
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

  Centroids parents() {
    return parents;
  }

  /// Returns the number of rows in the lists before each one, followed by their total. The caller
  /// must not modify it.
  int[] rowsBefore() {
    return rowsBefore;
  }

  PagedMemory codes() {
    return codes;
  }

  /// Returns the row at each position.
  IntArray rowIds() {
    return rowIds;
  }

  /// Returns the position of each row. Only searches with a selective filter read it.
  IntArray positions() {
    return positions;
  }

  @Override
  public long sizeBytes() {
    return centroids.sizeBytes()
        + parents.sizeBytes()
        + (long) Integer.BYTES * rowsBefore.length
        + codes.unverified().byteSize()
        + rowIds.memory().byteSize()
        + positions.memory().byteSize()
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
