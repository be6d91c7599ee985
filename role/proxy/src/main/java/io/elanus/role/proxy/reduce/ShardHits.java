package io.elanus.role.proxy.reduce;

import io.elanus.base.column.Column;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.error.Invariant;
import io.elanus.base.merge.HitSource;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.expr.eval.GroupKey;
import io.elanus.wire.service.ReadResponse;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// A shard's search response as the input of a merge. A hit's position is its row in the response.
final class ShardHits implements HitSource {
  private static final Object[] NO_GROUPS = {};

  private final ReadResponse.Hits hits;
  private final int[] firsts;
  private final @Nullable Column elements;
  private final Object[] groups;

  private ShardHits(ReadResponse.Hits hits, @Nullable GroupKey key) {
    this.hits = hits;
    this.firsts = new int[hits.counts().length];
    for (int query = 1; query < firsts.length; query++) {
      firsts[query] = firsts[query - 1] + hits.counts()[query - 1];
    }
    this.elements = hits.fields().column(CollectionSchema.ELEMENT.id());
    this.groups = key == null || hits.scores().length == 0 ? NO_GROUPS : boxGroups(hits, key);
  }

  /// Wraps responses with `nq` hit lists each. `key` is null unless the search is grouped.
  static List<ShardHits> of(List<ReadResponse.Hits> shards, int nq, @Nullable GroupKey key) {
    List<ShardHits> sources = new ArrayList<>(shards.size());
    for (ReadResponse.Hits hits : shards) {
      Invariant.check(
          hits.counts().length == nq, "expected hits for %s queries from every shard", nq);
      sources.add(new ShardHits(hits, key));
    }
    return sources;
  }

  private static Object[] boxGroups(ReadResponse.Hits hits, GroupKey key) {
    Column values = key.valuesOf(field -> Objects.requireNonNull(hits.fields().column(field.id())));
    WorkScope.reserve(GroupKey.boxedBytes(values));
    Object[] groups = new Object[hits.scores().length];
    for (int i = 0; i < groups.length; i++) {
      groups[i] = GroupKey.valueAt(values, i);
    }
    return groups;
  }

  @Override
  public int count(int query) {
    return hits.counts()[query];
  }

  @Override
  public int first(int query) {
    return firsts[query];
  }

  @Override
  public boolean isDistinct() {
    return true;
  }

  @Override
  public float scoreAt(int query, int position) {
    return hits.scores()[position];
  }

  @Override
  public PrimaryKeys keysOf(int query) {
    return hits.keys();
  }

  @Override
  public Object[] groupsOf(int query) {
    return groups;
  }

  @Override
  public int elementAt(int query, int position) {
    return elements == null ? -1 : (int) elements.integerAt(position);
  }

  @Override
  public long rowTsAt(int query, int position) {
    return 0;
  }

  @Override
  public int rowAt(int query, int position) {
    return position;
  }
}
