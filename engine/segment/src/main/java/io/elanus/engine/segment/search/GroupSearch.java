package io.elanus.engine.segment.search;

import io.elanus.base.work.WorkScope;
import io.elanus.engine.expr.eval.GroupKey;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.segment.GroupOrdinals;
import io.elanus.engine.segment.HitIdMapping;
import io.elanus.engine.segment.HitTieBreaker;
import io.elanus.engine.segment.SearchSpec;
import io.elanus.engine.segment.Segment;
import io.elanus.engine.segment.Selection;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Finds the best hits of groups in a segment. Either the best hit of each of the best `k` groups;
/// or, when the groups are known already, the best `size` hits of each.
///
/// A search gives the nearest rows, and those may all be of one group. So it is repeated: without
/// the rows of groups that have their hits, and for twice as many rows. That ends when every group
/// has its hits or no row is left, and finds what looking at every row finds.
///
/// Immutable.
public final class GroupSearch {
  private static final int MIN_DEPTH = 64;

  /// A hit that was taken, with its entries in the sets of keys and groups.
  private static final long HIT_BYTES = 160;

  private final GroupKey key;
  private final int size;
  private final @Nullable List<Set<Object>> targetGroups;

  private GroupSearch(GroupKey key, int size, @Nullable List<Set<Object>> targetGroups) {
    this.key = key;
    this.size = size;
    this.targetGroups = targetGroups;
  }

  /// The best hit of each of the best groups, as many as the search's `k` says.
  public static GroupSearch topGroups(GroupKey key) {
    return new GroupSearch(key, 1, null);
  }

  /// The best `size` hits of each group in `targetGroups`, which has a set for every query; groups
  /// are as [io.elanus.engine.expr.eval.GroupKey#valueAt] has them.
  public static GroupSearch topHitsPerGroup(
      GroupKey key, int size, List<Set<Object>> targetGroups) {
    return new GroupSearch(key, size, List.copyOf(targetGroups));
  }

  public GroupKey key() {
    return key;
  }

  /// Most hits that a group may have.
  public int size() {
    return size;
  }

  /// The groups of rows, as [io.elanus.engine.expr.eval.GroupKey#valueAt] has them.
  public Object[] groupsOf(Segment segment, int[] rows) {
    return GroupOrdinals.valuesOf(segment, key, rows);
  }

  /// As [io.elanus.engine.segment.Segment#search], but with the hits of groups.
  public void search(
      Segment segment,
      SearchSpec spec,
      Selection selection,
      int fromQuery,
      int toQuery,
      TopK[] outs) {
    if (targetGroups == null) {
      int depth = depth(spec.k());
      segment.search(spec.withK(depth), selection, fromQuery, toQuery, outs);
      for (int q = fromQuery; q < toQuery; q++) {
        try (var _ = WorkScope.temporary()) {
          new Query(segment, spec, outs, q, spec.k()).run(selection, depth);
        }
      }
      return;
    }
    for (int q = fromQuery; q < toQuery; q++) {
      Set<Object> groups = targetGroups.get(q);
      try (var _ = WorkScope.temporary()) {
        Selection members = segment.groupOrdinals(key).narrow(selection, groups, false);
        int depth = depth(groups.size());
        segment.search(spec.withK(depth), members, q, q + 1, outs);
        new Query(segment, spec, outs, q, groups.size()).run(members, depth);
      }
      WorkScope.reserve(outs[q].sizeBytes());
    }
  }

  private int depth(int groups) {
    return Math.clamp(2L * groups * size, MIN_DEPTH, Integer.MAX_VALUE);
  }

  private record Hit(int row, float score) {}

  /// The search for one query, from its first hits on.
  private final class Query {
    private final Segment segment;
    private final SearchSpec spec;
    private final TopK[] outs;
    private final int query;
    private final int groups;
    private final Map<Object, Integer> counts = new HashMap<>();
    private final Set<Object> fullGroups = new HashSet<>();
    private final List<Hit> collected = new ArrayList<>();
    private final Set<Object> seen = new HashSet<>();
    private final HitIdMapping mapping;

    Query(Segment segment, SearchSpec spec, TopK[] outs, int query, int groups) {
      this.segment = segment;
      this.spec = spec;
      this.outs = outs;
      this.query = query;
      this.groups = groups;
      this.mapping = segment.hitMapping(spec);
    }

    /// Whether a search for more hits may find some. A row may be several hits: of elements it is
    /// only known when a search ends before its limit.
    private boolean mayFindMore(Selection remaining, int depth) {
      return mapping.areElements()
          ? outs[query].size() == depth && !remaining.isEmpty()
          : depth < remaining.cardinality();
    }

    void run(Selection selection, int firstDepth) {
      Selection remaining = selection;
      int depth = firstDepth;
      collect(outs[query]);
      while (fullGroups.size() < groups && mayFindMore(remaining, depth)) {
        remaining = segment.groupOrdinals(key).narrow(remaining, fullGroups, true);
        depth = (int) Math.min(2L * depth, Integer.MAX_VALUE);
        segment.search(spec.withK(depth), remaining, query, query + 1, outs);
        collect(outs[query]);
      }
      TopK out = outs[query];
      out.reset(collected.size(), spec.metric());
      for (Hit hit : collected) {
        out.offer(hit.row, hit.score);
      }
      out.finish();
      HitTieBreaker.breakTies(segment, mapping, out);
      out.trim();
    }

    private void collect(TopK hits) {
      int[] rows = new int[hits.size()];
      for (int i = 0; i < rows.length; i++) {
        rows[i] = hits.rowAt(i);
      }
      WorkScope.reserve(24L * rows.length);
      Object[] identities = DistinctSearch.identities(segment, mapping, rows);
      Object[] values = GroupOrdinals.valuesOf(segment, key, mapping.rowsOf(rows));
      for (int i = 0; i < rows.length && fullGroups.size() < groups; i++) {
        if (fullGroups.contains(values[i]) || !seen.add(identities[i])) {
          continue;
        }
        WorkScope.reserve(HIT_BYTES);
        collected.add(new Hit(rows[i], hits.scoreAt(i)));
        if (counts.merge(values[i], 1, Integer::sum) == size) {
          fullGroups.add(values[i]);
        }
      }
    }
  }
}
