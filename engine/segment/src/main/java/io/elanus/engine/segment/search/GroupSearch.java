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

/// Runs one phase of a grouping search on a segment. [#topGroups] finds the best `k` groups; once
/// those are known, [#topHitsPerGroup] fills them.
///
/// The nearest rows may all belong to one group. The search is therefore repeated with twice the
/// limit and without the rows of full groups, until all groups are full or no rows remain. On an
/// exact index, the result equals that of ranking every row.
///
/// Immutable.
public final class GroupSearch {
  /// The minimum *depth*, which is the number of hits retrieved in one round.
  private static final int MIN_DEPTH = 64;

  /// The heap size of a collected hit, including its entries in the key and group sets.
  private static final long HIT_BYTES = 160;

  private final GroupKey key;
  private final int size;

  /// The groups to fill for each query, or null in the phase that finds the best groups.
  private final @Nullable List<Set<Object>> targetGroups;

  private GroupSearch(GroupKey key, int size, @Nullable List<Set<Object>> targetGroups) {
    this.key = key;
    this.size = size;
    this.targetGroups = targetGroups;
  }

  /// Returns a search for the best hit of each of the best `k` groups.
  public static GroupSearch topGroups(GroupKey key) {
    return new GroupSearch(key, 1, null);
  }

  /// Returns a search for the best `size` hits of each target group.
  ///
  /// @param targetGroups one set per query, of values as returned by [GroupKey#valueAt]
  public static GroupSearch topHitsPerGroup(
      GroupKey key, int size, List<Set<Object>> targetGroups) {
    return new GroupSearch(key, size, List.copyOf(targetGroups));
  }

  public GroupKey key() {
    return key;
  }

  /// Returns the maximum number of hits per group.
  public int size() {
    return size;
  }

  /// Returns the group value of each row, as defined by [GroupKey#valueAt].
  public Object[] groupsOf(Segment segment, int[] rows) {
    return GroupOrdinals.valuesOf(segment, key, rows);
  }

  /// Like [Segment#search], but collects hits by group.
  public void search(
      Segment segment,
      SearchSpec spec,
      Selection selection,
      int fromQuery,
      int toQuery,
      TopK[] outs) {
    // Obtained once, because the ordinals may not fit into the cache.
    GroupOrdinals ordinals = segment.groupOrdinals(key);
    if (targetGroups == null) {
      int depth = depth(spec.k());
      segment.search(spec.withK(depth), selection, fromQuery, toQuery, outs);
      for (int q = fromQuery; q < toQuery; q++) {
        try (var _ = WorkScope.temporary()) {
          new Query(segment, spec, outs, q, spec.k()).run(ordinals, selection, depth);
        }
      }
      return;
    }
    for (int q = fromQuery; q < toQuery; q++) {
      Set<Object> groups = targetGroups.get(q);
      try (var _ = WorkScope.temporary()) {
        Selection members = ordinals.narrow(selection, groups, /* exclude= */ false);
        int depth = depth(groups.size());
        segment.search(spec.withK(depth), members, q, q + 1, outs);
        new Query(segment, spec, outs, q, groups.size()).run(ordinals, members, depth);
      }
      WorkScope.reserve(outs[q].sizeBytes());
    }
  }

  /// Returns whether this is the phase that finds the best groups.
  public boolean findsGroups() {
    return targetGroups == null;
  }

  /// Reduces `outs[query]` to the best hit of each of its best `k` groups, and returns these
  /// groups.
  Set<Object> keepBestOfGroups(Segment segment, SearchSpec spec, TopK[] outs, int query) {
    Query groups = new Query(segment, spec, outs, query, spec.k());
    groups.collect(outs[query]);
    groups.finish();
    return groups.fullGroups;
  }

  /// Returns the hits to retrieve in the first round: twice as many as would fill the groups.
  int depth(int groups) {
    return Math.clamp(2L * groups * size, MIN_DEPTH, Integer.MAX_VALUE);
  }

  private record Hit(int row, float score) {}

  /// Completes the search for one query, starting from its first round of hits.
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

    /// Returns whether a larger limit could yield more hits. In an element-level search a row can
    /// yield several hits, so only a short result proves that none remain.
    private boolean mayFindMore(Selection remaining, int depth) {
      return mapping.areElements()
          ? outs[query].size() == depth && !remaining.isEmpty()
          : depth < remaining.cardinality();
    }

    void run(GroupOrdinals ordinals, Selection selection, int firstDepth) {
      Selection remaining = selection;
      int depth = firstDepth;
      collect(outs[query]);
      while (fullGroups.size() < groups && mayFindMore(remaining, depth)) {
        remaining = ordinals.narrow(remaining, fullGroups, /* exclude= */ true);
        depth = (int) Math.min(2L * depth, Integer.MAX_VALUE);
        segment.search(spec.withK(depth), remaining, query, query + 1, outs);
        collect(outs[query]);
      }
      finish();
    }

    /// Replaces the last round's hits with the collected ones.
    void finish() {
      TopK out = outs[query];
      out.reset(collected.size(), spec.metric());
      for (Hit hit : collected) {
        out.offer(hit.row, hit.score);
      }
      out.finish();
      HitTieBreaker.breakTies(segment, mapping, out);
      out.trim();
    }

    /// Adds one round's hits in rank order, skipping full groups and keys that were already
    /// collected.
    private void collect(TopK hits) {
      int[] rows = new int[hits.size()];
      for (int i = 0; i < rows.length; i++) {
        rows[i] = hits.rowAt(i);
      }
      // An estimate for the boxed key of each hit.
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
