package io.elanus.role.proxy.reduce;

import io.elanus.base.column.Column;
import io.elanus.base.error.Invariant;
import io.elanus.base.schema.MetricType;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.expr.eval.GroupKey;
import io.elanus.wire.service.ReadResponse;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;

/// Merges the shard responses of a grouping search. Groups are ordered by their best hit, and the
/// hits of a group are contiguous, best first.
public final class GroupReduce {
  private GroupReduce() {}

  /// Selects `limit` groups of up to `size` hits, after skipping `offset` groups.
  public record Page(int size, int offset, int limit) {}

  private record Hit(int shard, int row) {}

  /// Merges the responses, each of which must have `nq` sorted hit lists and include the fields of
  /// `key`.
  public static RankedRows merge(
      List<ReadResponse.Hits> shards, MetricType metric, int nq, GroupKey key, Page page) {
    List<Object[]> groups = new ArrayList<>(shards.size());
    for (ReadResponse.Hits hits : shards) {
      Invariant.check(
          hits.counts().length == nq, "expected hits for %s queries from every shard", nq);
      groups.add(groupsOf(hits, key));
    }
    int[] counts = new int[nq];
    // The hits of the current query in shard s are the rows from next[s] to end[s], exclusive.
    int[] next = new int[shards.size()];
    RowReferences references =
        new RowReferences(
            (int) Math.min((long) nq * page.limit * page.size, SearchReduce.count(shards)));
    for (int query = 0; query < nq; query++) {
      int[] end = SearchReduce.ends(shards, next, query);
      int before = references.size();
      long queryBytes = 0;
      for (int shard = 0; shard < end.length; shard++) {
        // Per hit, one entry in the set of seen keys and about as much for its place in a group.
        queryBytes += 2 * SearchReduce.SET_ENTRY_BYTES * (end[shard] - next[shard]);
      }
      WorkScope.reserve(queryBytes);
      int skipped = 0;
      for (List<Hit> group : group(shards, metric, next, end, groups, page)) {
        if (skipped++ >= page.offset) {
          group.forEach(hit -> references.add(hit.shard, hit.row));
        }
      }
      WorkScope.release(queryBytes);
      counts[query] = references.size() - before;
      System.arraycopy(end, 0, next, 0, end.length);
    }
    return SearchReduce.toRankedRows(shards, counts, references);
  }

  /// Returns the boxed group-by value of each hit of one shard.
  private static Object[] groupsOf(ReadResponse.Hits hits, GroupKey key) {
    Object[] groups = new Object[hits.scores().length];
    if (groups.length > 0) {
      Column values =
          key.valuesOf(field -> Objects.requireNonNull(hits.fields().column(field.id())));
      WorkScope.reserve(GroupKey.boxedBytes(values));
      for (int i = 0; i < groups.length; i++) {
        groups[i] = GroupKey.valueAt(values, i);
      }
    }
    return groups;
  }

  /// Merges one query's hits, best first, into the first `offset + limit` groups. The group-by
  /// value of a hit is `groups.get(shard)[row]`.
  private static Iterable<List<Hit>> group(
      List<ReadResponse.Hits> shards,
      MetricType metric,
      int[] start,
      int[] end,
      List<Object[]> groups,
      Page page) {
    int[] cursors = start.clone();
    Set<Object> seen = new HashSet<>();
    Map<Object, List<Hit>> found = new LinkedHashMap<>();
    int best = SearchReduce.bestShard(shards, metric, cursors, end);
    while (best >= 0) {
      int row = cursors[best]++;
      Object group = groups.get(best)[row];
      List<Hit> hits = found.get(group);
      if (hits == null && found.size() < page.offset + page.limit) {
        hits = new ArrayList<>();
        found.put(group, hits);
      }
      if (hits != null
          && hits.size() < page.size
          && seen.add(SearchReduce.identity(shards.get(best), row))) {
        hits.add(new Hit(best, row));
      }
      best = SearchReduce.bestShard(shards, metric, cursors, end);
    }
    return found.values();
  }
}
