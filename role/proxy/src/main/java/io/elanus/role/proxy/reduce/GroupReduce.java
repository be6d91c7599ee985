package io.elanus.role.proxy.reduce;

import io.elanus.base.merge.HitMerge;
import io.elanus.base.merge.RowPartitions;
import io.elanus.base.schema.MetricType;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.expr.eval.GroupKey;
import io.elanus.wire.service.ReadResponse;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/// Merges the shard responses of a grouping search. Groups are ordered by their best hit, and the
/// hits of a group are contiguous, best first.
public final class GroupReduce {
  /// Estimated heap per hit for the duplicate check and its place in a group.
  private static final long HIT_BYTES = 144;

  private GroupReduce() {}

  /// Selects `limit` groups of up to `size` hits, after skipping `offset` groups.
  public record Page(int size, int offset, int limit) {}

  /// Merges the responses, each of which must have `nq` sorted hit lists and include the fields of
  /// `key`.
  public static RankedRows merge(
      List<ReadResponse.Hits> shards, MetricType metric, int nq, GroupKey key, Page page) {
    List<ShardHits> inputs = ShardHits.of(shards, nq, key);
    long total = SearchReduce.count(shards);
    RowReferences references =
        new RowReferences((int) Math.min((long) nq * page.limit * page.size, total));
    int maxGroups = page.offset + page.limit;
    int depth = (int) Math.min((long) maxGroups * page.size, total);
    WorkScope.reserve(RowReferences.REFERENCE_BYTES * depth);
    int[] sources = new int[depth];
    int[] rows = new int[depth];
    HitMerge merge =
        new HitMerge(inputs, RowPartitions.NONE, metric.isLargerBetter(), sources, rows);
    int[] counts = new int[nq];
    for (int query = 0; query < nq; query++) {
      long queryBytes = HIT_BYTES * HitMerge.available(inputs, query);
      WorkScope.reserve(queryBytes);
      int count = merge.merge(query, maxGroups, page.size, /* from= */ 0);
      int skipped = 0;
      for (List<Integer> group : byGroup(merge, count)) {
        if (skipped++ >= page.offset) {
          group.forEach(hit -> references.add(sources[hit], rows[hit]));
          counts[query] += group.size();
        }
      }
      WorkScope.release(queryBytes);
    }
    WorkScope.release(RowReferences.REFERENCE_BYTES * depth);
    return SearchReduce.toRankedRows(shards, counts, references);
  }

  /// Returns the output indexes of the `count` merged hits by group, in the order of the best hits.
  private static Iterable<List<Integer>> byGroup(HitMerge merge, int count) {
    Map<Object, List<Integer>> groups = new LinkedHashMap<>();
    for (int hit = 0; hit < count; hit++) {
      groups.computeIfAbsent(merge.groupAt(hit), _ -> new ArrayList<>()).add(hit);
    }
    return groups.values();
  }
}
