package io.elanus.role.query.delegator;

import io.elanus.base.column.Column;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.id.FieldId;
import io.elanus.base.merge.HitSource;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.engine.expr.eval.GroupKey;
import io.elanus.wire.service.QueryNodeService.SegmentHits;
import java.util.Map;

/// Adapts a QueryNode's search response for merging. The row of a hit is its index in the response.
///
/// Not thread-safe.
final class RemoteHits implements HitSource {
  private final SegmentHits hits;

  /// The index of each query's first hit in the response, which concatenates all queries.
  private final int[] starts;

  RemoteHits(SegmentHits hits) {
    this.hits = hits;
    this.starts = new int[hits.counts().length + 1];
    for (int i = 0; i < hits.counts().length; i++) {
      starts[i + 1] = starts[i] + hits.counts()[i];
    }
  }

  @Override
  public int count(int query) {
    return hits.counts()[query];
  }

  @Override
  public float scoreAt(int query, int rank) {
    return hits.scores()[starts[query] + rank];
  }

  @Override
  public PrimaryKeys keysOf(int query) {
    int[] indexes = new int[count(query)];
    for (int i = 0; i < indexes.length; i++) {
      indexes[i] = starts[query] + i;
    }
    return hits.keys().take(indexes);
  }

  @Override
  public Object[] groupsOf(int query) {
    // The batch holds the group keys and, for element-level hits, a column of element offsets.
    FieldId elements = CollectionSchema.ELEMENT.id();
    Column values =
        hits.groups().columns().entrySet().stream()
            .filter(column -> !column.getKey().equals(elements))
            .map(Map.Entry::getValue)
            .findFirst()
            .orElseThrow();
    Object[] groups = new Object[count(query)];
    for (int i = 0; i < groups.length; i++) {
      groups[i] = GroupKey.valueAt(values, starts[query] + i);
    }
    return groups;
  }

  @Override
  public int elementAt(int query, int rank) {
    Column elements = hits.groups().column(CollectionSchema.ELEMENT.id());
    return elements == null ? -1 : (int) elements.integerAt(starts[query] + rank);
  }

  @Override
  public long rowTsAt(int query, int rank) {
    return hits.rowTs()[starts[query] + rank];
  }

  @Override
  public int rowAt(int query, int rank) {
    return starts[query] + rank;
  }
}
