package io.elanus.role.query.search;

import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.merge.HitSource;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.segment.HitIdMapping;
import io.elanus.engine.segment.SearchSpec;
import io.elanus.engine.segment.Segment;

/// Adapts the per-query top-k results of a local segment for merging.
///
/// Not thread-safe.
final class LocalHits implements HitSource {
  private final Segment segment;
  private final TopK[] topKs;
  private final SearchStrategy strategy;

  /// Resolves the ids in `topKs`, which are vector ordinals instead of rows in an element-level
  /// search.
  private final HitIdMapping hitIds;

  LocalHits(Segment segment, SearchSpec spec, TopK[] topKs, SearchStrategy strategy) {
    this.segment = segment;
    this.topKs = topKs;
    this.strategy = strategy;
    this.hitIds = segment.hitMapping(spec);
  }

  @Override
  public int count(int query) {
    return topKs[query].size();
  }

  @Override
  public float scoreAt(int query, int rank) {
    return topKs[query].scoreAt(rank);
  }

  @Override
  public PrimaryKeys keysOf(int query) {
    return segment.keysAt(rowsOf(query));
  }

  private int[] rowsOf(int query) {
    TopK out = topKs[query];
    int[] rows = new int[out.size()];
    for (int i = 0; i < rows.length; i++) {
      rows[i] = hitIds.rowOf(out.rowAt(i));
    }
    return rows;
  }

  @Override
  public Object[] groupsOf(int query) {
    return strategy.groupsOf(segment, rowsOf(query));
  }

  @Override
  public long rowTsAt(int query, int rank) {
    return segment.rowTsAt(rowAt(query, rank));
  }

  @Override
  public int rowAt(int query, int rank) {
    return hitIds.rowOf(topKs[query].rowAt(rank));
  }

  @Override
  public int elementAt(int query, int rank) {
    return hitIds.elementOf(topKs[query].rowAt(rank));
  }
}
