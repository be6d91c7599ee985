package io.elanus.role.query.search;

import io.elanus.base.column.PrimaryKeys;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.segment.HitIdMapping;
import io.elanus.engine.segment.SearchSpec;
import io.elanus.engine.segment.Segment;
import io.elanus.role.query.reduce.HitSource;

/// Hits in one segment of this process.
///
/// Confined to the caller.
final class LocalHits implements HitSource {
  private final Segment segment;
  private final TopK[] outs;
  private final HitRules rules;
  private final HitIdMapping places;

  LocalHits(Segment segment, SearchSpec spec, TopK[] outs, HitRules rules) {
    this.segment = segment;
    this.outs = outs;
    this.rules = rules;
    this.places = segment.hitMapping(spec);
  }

  @Override
  public int count(int query) {
    return outs[query].size();
  }

  @Override
  public float scoreAt(int query, int rank) {
    return outs[query].scoreAt(rank);
  }

  @Override
  public PrimaryKeys keysOf(int query) {
    return segment.keysAt(rowsOf(query));
  }

  private int[] rowsOf(int query) {
    TopK out = outs[query];
    int[] rows = new int[out.size()];
    for (int i = 0; i < rows.length; i++) {
      rows[i] = places.rowOf(out.rowAt(i));
    }
    return rows;
  }

  @Override
  public Object[] groupsOf(int query) {
    return rules.groupsOf(segment, rowsOf(query));
  }

  @Override
  public long rowTsAt(int query, int rank) {
    return segment.rowTsAt(rowAt(query, rank));
  }

  @Override
  public int rowAt(int query, int rank) {
    return places.rowOf(outs[query].rowAt(rank));
  }

  @Override
  public int elementAt(int query, int rank) {
    return places.elementOf(outs[query].rowAt(rank));
  }
}
