package io.elanus.engine.segment.search;

import io.elanus.base.column.Column;
import io.elanus.base.column.VectorOrdinals;
import io.elanus.base.schema.DataType;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.index.vector.RowSet;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.index.vector.cluster.ClusteredIndex;
import io.elanus.engine.index.vector.cluster.ClusteredSearcher;
import io.elanus.engine.segment.HitIdMapping;
import io.elanus.engine.segment.HitTieBreaker;
import io.elanus.engine.segment.SearchSpec;
import io.elanus.engine.segment.Segment;
import io.elanus.engine.segment.Selection;
import io.elanus.engine.segment.sealed.SealedSegment;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Searches the [ClusteredIndex]es of several sealed segments together, so that the effort depends
/// on the result of the shard rather than on that of each segment. Like [DistinctSearch], it finds
/// `k` distinct primary keys. Each segment receives only those of the `k` hits that it holds.
///
/// Not thread-safe.
public final class JointSearch {
  private final List<Member> members;
  private final SearchSpec spec;
  private final ClusteredSearcher searcher;
  private final TopK hits = new TopK();

  /// A segment of the search.
  ///
  /// @param index the result of [#indexOf]
  /// @param outs `outs[q]` receives the segment's hits of query `q`
  public record Member(
      SealedSegment segment, ClusteredIndex index, Selection selection, TopK[] outs) {}

  private JointSearch(List<Member> members, SearchSpec spec, ClusteredSearcher searcher) {
    this.members = members;
    this.spec = spec;
    this.searcher = searcher;
  }

  /// Returns the index through which a segment can take part in a joint search, or null. An index
  /// that is not open yet does not, so this method never blocks.
  public static @Nullable ClusteredIndex indexOf(Segment segment, SearchSpec spec) {
    return segment instanceof SealedSegment sealed
            && sealed.indexIfOpen(spec.field()) instanceof ClusteredIndex index
            && spec.searcher(index) instanceof ClusteredIndex
            && index.metric() == spec.metric()
            && columnOf(sealed, spec).type() != DataType.ARRAY_OF_VECTOR
        ? index
        : null;
  }

  private static Column columnOf(SealedSegment segment, SearchSpec spec) {
    return Objects.requireNonNull(segment.column(spec.field()));
  }

  /// Searches for the queries `[fromQuery, toQuery)`. Fails as [Segment#search] does.
  ///
  /// @param members at least one, with fewer than 2^31 rows in total
  /// @param groups a search that [finds groups][GroupSearch#findsGroups], or null for single hits
  /// @return for each query of the range, a score that `k` hits with distinct keys reach, or NaN
  public static float[] search(
      List<Member> members,
      SearchSpec spec,
      @Nullable GroupSearch groups,
      int fromQuery,
      int toQuery) {
    List<ClusteredSearcher.Part> parts = new ArrayList<>(members.size());
    for (Member member : members) {
      spec.checkQueries(member.index.vectors().type(), member.index.dim());
      RowSet filter = member.selection.asOrdinalsOf(columnOf(member.segment, spec));
      WorkScope.reserve(filter == null ? 0 : (long) Long.BYTES * filter.words().length);
      parts.add(new ClusteredSearcher.Part(member.index, filter));
    }
    try (ClusteredSearcher searcher = ClusteredSearcher.open(parts)) {
      JointSearch search = new JointSearch(members, spec, searcher);
      float[] worstScores = new float[toQuery - fromQuery];
      Arrays.fill(worstScores, Float.NaN);
      for (int q = fromQuery; q < toQuery; q++) {
        if (groups == null) {
          worstScores[q - fromQuery] = search.search(q);
        } else if (!search.findGroups(groups, q)) {
          for (Member member : members) {
            groups.search(member.segment, spec, member.selection, q, q + 1, member.outs);
          }
        }
      }
      return worstScores;
    }
  }

  /// Returns the score of the worst hit if there are `k` distinct keys, and otherwise NaN.
  private float search(int query) {
    int depth = spec.k();
    while (true) {
      int total = collect(query, depth);
      int distinct = total < 2 ? total : countKeys(query);
      if (distinct >= spec.k() || hits.size() < depth || depth == DistinctSearch.MAX_DEPTH) {
        if (distinct < total || depth > spec.k()) {
          for (Member member : members) {
            DistinctSearch.keepDistinct(
                member.segment, spec, HitIdMapping.ROWS, member.outs[query]);
          }
        }
        return distinct > 0 && distinct >= spec.k() ? hits.scoreAt(hits.size() - 1) : Float.NaN;
      }
      depth = (int) Math.min((long) DistinctSearch.GROWTH_FACTOR * depth, DistinctSearch.MAX_DEPTH);
    }
  }

  /// Looks for `k` groups among the nearest rows. Returns false if a few groups dominate them.
  private boolean findGroups(GroupSearch groups, int query) {
    int depth = groups.depth(spec.k());
    int total = collect(query, depth);
    if (total > 1 && countKeys(query) < total) {
      return false; // The merge drops duplicates of a key, and possibly a group with them.
    }
    try (var _ = WorkScope.temporary()) {
      Set<Object> found = new HashSet<>();
      for (Member member : members) {
        if (member.outs[query].size() > 0) {
          found.addAll(groups.keepBestOfGroups(member.segment, spec, member.outs, query));
        }
      }
      return found.size() >= spec.k() || hits.size() < depth;
    }
  }

  /// Finds `depth` hits and moves them, and the rows that tie with the last one, to the collectors
  /// of their segments. Returns the number of hits in these.
  private int collect(int query, int depth) {
    SearchSpec round = depth == spec.k() ? spec : spec.withK(depth);
    searcher.search(
        spec.queries(), query, depth, round.paramsFor(members.getFirst().index.type()), hits);
    for (Member member : members) {
      member.outs[query].reset(depth, spec.metric());
    }
    for (int rank = 0; rank < hits.size(); rank++) {
      offer(query, hits.rowAt(rank), hits.scoreAt(rank));
    }
    for (int id : hits.tied()) {
      offer(query, id, hits.scoreAt(hits.size() - 1));
    }
    int total = 0;
    for (Member member : members) {
      TopK out = member.outs[query];
      out.finish();
      VectorOrdinals ordinals = out.size() == 0 ? null : columnOf(member.segment, spec).ordinals();
      if (ordinals != null) {
        out.renumber(ordinals::rowAt);
      }
      HitTieBreaker.breakTies(member.segment, HitIdMapping.ROWS, out);
      total += out.size();
    }
    return total;
  }

  private void offer(int query, int id, float score) {
    int part = searcher.partOf(id);
    members.get(part).outs[query].offer(id - searcher.firstId(part), score);
  }

  /// Returns the number of distinct primary keys among the hits of all segments.
  private int countKeys(int query) {
    try (var _ = WorkScope.temporary()) {
      Set<Object> keys = new HashSet<>();
      for (Member member : members) {
        int[] rows = new int[member.outs[query].size()];
        if (rows.length > 0) {
          Arrays.setAll(rows, member.outs[query]::rowAt);
          WorkScope.reserve(DistinctSearch.ENTRY_BYTES * rows.length);
          Collections.addAll(
              keys, DistinctSearch.identities(member.segment, HitIdMapping.ROWS, rows));
        }
      }
      return keys.size();
    }
  }
}
