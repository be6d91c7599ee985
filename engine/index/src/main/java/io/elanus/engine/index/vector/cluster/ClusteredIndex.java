package io.elanus.engine.index.vector.cluster;

import io.elanus.base.column.Column;
import io.elanus.engine.index.vector.BuildParams;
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
import java.util.List;
import org.jspecify.annotations.Nullable;

/// The inverted lists of one segment. Each row has a RaBitQ code in the list of its nearest
/// centroid, which is its *first copy*. If that makes searches cheaper, most rows also have a
/// *second copy* in another list. The outliers of the vectors are in no list.
///
/// The codes also stand in for every other approximate type, which they then report. Its graph or
/// lists, if they have been built, are their [#literal] index.
///
/// Immutable.
public final class ClusteredIndex implements DenseIndex {
  /// The row of a position that pads a list, and the position of an outlier.
  static final int NONE = -1;

  private final Named named;
  private final VectorRows rows;
  private final InvertedLists lists;
  private final @Nullable DenseIndex literal;

  /// The index that the user has asked for.
  ///
  /// @param nlist the number of lists to which `nprobe` refers, or 0 for that of the codes
  /// @param isBuilt false if the codes stand in for a structure that does not exist
  record Named(IndexType type, int nlist, boolean isBuilt) {}

  ClusteredIndex(Named named, VectorRows rows, InvertedLists lists) {
    this(named, rows, lists, /* literal= */ null);
  }

  private ClusteredIndex(
      Named named, VectorRows rows, InvertedLists lists, @Nullable DenseIndex literal) {
    this.named = named;
    this.rows = rows;
    this.lists = lists;
    this.literal = literal;
  }

  /// Returns the number of lists that a typical row is in: 1 or 2.
  public int copiesPerRow() {
    return lists.second() == null ? 1 : 2;
  }

  ClusteredIndex withoutSecondCopies() {
    return new ClusteredIndex(named, rows, lists.withoutSecondCopies(), literal);
  }

  /// Returns these codes as the companion of `other`, an index of the same vectors and metric.
  public ClusteredIndex withLiteral(DenseIndex other) {
    int nlist = other instanceof IvfIndex ivf ? ivf.nlist() : 0;
    return new ClusteredIndex(
        new Named(other.type(), nlist, /* isBuilt= */ true), rows, lists, other);
  }

  /// Returns these codes in the place of the index that `params` describe.
  public ClusteredIndex standingInFor(BuildParams params) {
    if (params.type() == IndexType.AUTOINDEX) {
      return this;
    }
    int nlist = params.nlist() > 0 ? IvfIndex.effectiveNlist(params.nlist(), rows()) : 0;
    return new ClusteredIndex(new Named(params.type(), nlist, /* isBuilt= */ false), rows, lists);
  }

  @Override
  public @Nullable DenseIndex literal() {
    return literal;
  }

  /// Returns whether the graph or the lists of the index's type have not been built.
  public boolean lacksNamedStructure() {
    return !named.isBuilt;
  }

  /// Returns the number of lists that hold the same share of the rows as the `nprobe` requested
  /// ones.
  int requestedLists(SearchParams params) {
    int count = lists.count();
    int nlist = named.nlist > 0 ? named.nlist : count;
    return Math.clamp(Math.ceilDiv((long) params.nprobe() * count, nlist), 0, count);
  }

  /// Returns whether a search probes a fixed number of lists instead of deciding when to stop.
  boolean hasFixedProbes(SearchParams params) {
    return named.type == IndexType.IVF_RABITQ && named.isBuilt && !params.hasTarget();
  }

  @Override
  public String describeEffort(int k, SearchParams params) {
    return hasFixedProbes(params)
        ? "nprobe=" + requestedLists(params)
        : "codes, effort=" + Math.round(100 * ClusteredSearcher.effort(k, params)) / 100.0;
  }

  @Override
  public IndexType type() {
    return named.type;
  }

  @Override
  public VectorRows vectorRows() {
    return rows;
  }

  Named named() {
    return named;
  }

  public InvertedLists lists() {
    return lists;
  }

  @Override
  public long sizeBytes() {
    return lists.sizeBytes()
        + exhaustive().sizeBytes()
        + (literal == null ? 0 : literal.sizeBytes());
  }

  @Override
  public VectorIndex exhaustive() {
    return new FlatIndex(rows);
  }

  @Override
  public @Nullable CodeBounds openCodeBounds() {
    return ListBounds.pay(this) ? new ListBounds(this) : null;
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
