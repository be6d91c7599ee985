package io.elanus.role.query.search;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.error.DbException;
import io.elanus.engine.expr.eval.GroupKey;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.segment.SearchSpec;
import io.elanus.engine.segment.Segment;
import io.elanus.engine.segment.SegmentFilter;
import io.elanus.engine.segment.Selection;
import io.elanus.engine.segment.search.DistinctSearch;
import io.elanus.engine.segment.search.GroupSearch;
import io.elanus.engine.segment.search.HitWindowCache;
import io.elanus.engine.segment.search.JointSearch;
import io.elanus.engine.segment.search.ScoreBooster;
import io.elanus.role.query.reduce.MergedHits;
import io.elanus.wire.service.OutputLimit;
import io.elanus.wire.service.ReadRequest;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// Selects the hits of a search within one segment, by plain top-k or by grouping, and applies
/// score boosts.
///
/// Immutable.
public final class SearchStrategy {
  /// The memory that a hit occupies until the response is sent.
  private static final int HIT_BYTES = 32;

  private final @Nullable GroupSearch groups;
  private final @Nullable ScoreBooster boosting;
  private final OutputLimit limit;
  private final HitWindowCache windows;

  SearchStrategy(
      @Nullable GroupSearch groups,
      @Nullable ScoreBooster boosting,
      OutputLimit limit,
      HitWindowCache windows) {
    this.groups = groups;
    this.boosting = boosting;
    this.limit = limit;
    this.windows = windows;
  }

  /// Creates the strategy for a request.
  ///
  /// @param filters compiles the filter of a boost; returns null if it matches all rows
  public static SearchStrategy of(
      ReadRequest.Search search,
      Function<String, @Nullable SegmentFilter> filters,
      HitWindowCache windows) {
    // Windows rely on the codes of an index, and a measurement of its recall must not.
    boolean measuresRecall = search.target().options().slice() != null;
    return new SearchStrategy(
        groups(search.grouping()),
        boosting(search.boosting(), filters),
        search.outputLimit(),
        measuresRecall ? HitWindowCache.NONE : windows);
  }

  /// Converts a request to the specification that segments and indexes search with.
  public static SearchSpec spec(ReadRequest.Search search) {
    ReadRequest.Search.Target target = search.target();
    SearchSpec spec =
        new SearchSpec(
            target.field(), target.metric(), target.queries(), target.k(), target.params());
    ReadRequest.Search.InternalOptions options = target.options();
    if (options.exhaustive()) {
      spec = spec.exhaustive();
    }
    return spec.withEffortFactor((float) options.effort());
  }

  private static @Nullable ScoreBooster boosting(
      ReadRequest.@Nullable Boosting requested, Function<String, @Nullable SegmentFilter> filters) {
    if (requested == null) {
      return null;
    }
    List<ScoreBooster.Boost> boosts = new ArrayList<>();
    for (ReadRequest.Boost boost : requested.boosts()) {
      ReadRequest.RandomScore random = boost.random();
      boosts.add(
          new ScoreBooster.Boost(
              filters.apply(boost.filter()),
              boost.weight(),
              random == null ? null : new ScoreBooster.RandomScore(random.seed(), random.field())));
    }
    return new ScoreBooster(boosts, requested.sumScores(), requested.sumFunctions());
  }

  /// Returns the phase of a grouping search, or null without grouping. The first phase finds the
  /// best groups, and the second fills the selected ones.
  private static @Nullable GroupSearch groups(ReadRequest.@Nullable Grouping grouping) {
    if (grouping == null) {
      return null;
    }
    GroupKey key =
        new GroupKey(
            grouping.field(),
            grouping.path(),
            grouping.jsonType(),
            grouping.strict(),
            grouping.additionalFields());
    ReadRequest.Groups requested = grouping.selectedGroups();
    return requested == null
        ? GroupSearch.topGroups(key)
        : GroupSearch.topHitsPerGroup(key, grouping.size(), groupsPerQuery(key, requested));
  }

  /// Splits the concatenated group values into one set per query.
  private static List<Set<Object>> groupsPerQuery(GroupKey key, ReadRequest.Groups requested) {
    Column values = requested.values().column(key.field().id());
    List<Set<Object>> groupsPerQuery = new ArrayList<>(requested.counts().length);
    int offset = 0;
    for (int count : requested.counts()) {
      Set<Object> set = new HashSet<>();
      for (int i = 0; i < count; i++) {
        set.add(GroupKey.valueAt(Objects.requireNonNull(values), offset++));
      }
      groupsPerQuery.add(set);
    }
    return groupsPerQuery;
  }

  /// Returns the maximum number of hits per group, or 0 for an ungrouped search.
  public int groupSize() {
    return groups == null ? 0 : groups.size();
  }

  /// Returns whether only the best hits of all segments together matter. Boosts and the filling of
  /// groups need the best hits of each segment.
  boolean canSearchJointly() {
    return boosting == null && (groups == null || groups.findsGroups());
  }

  /// Returns whether a hit is useless once any segment has `k` with better scores.
  boolean isPlainTopK() {
    return boosting == null && groups == null;
  }

  /// See [JointSearch#search].
  float[] searchJointly(
      List<JointSearch.Member> members, SearchSpec spec, int fromQuery, int toQuery) {
    return JointSearch.search(members, spec, groups, fromQuery, toQuery);
  }

  /// Throws `PARAMETER_INVALID` if the possible hits in `targets` exceed the output limit.
  void checkResultSize(SearchSpec spec, List<SegmentTarget> targets) {
    long depth = (long) spec.k() * Math.max(1, groupSize());
    if (spec.nq() * depth * HIT_BYTES <= limit.bytes()) {
      return; // Avoids inspecting the segments, which may have to load the field.
    }
    long available = 0;
    for (SegmentTarget target : targets) {
      Segment segment = target.segment();
      available += segment.hitMapping(spec).areElements() ? depth : segment.rows();
    }
    long hits = spec.nq() * Math.min(depth, available);
    if (hits * HIT_BYTES > limit.bytes()) {
      throw DbException.invalid(
          "number of result entries is too large: "
              + spec.nq()
              + " vectors with up to "
              + hits / spec.nq()
              + " hits each, at most "
              + limit.bytes() / HIT_BYTES
              + " hits fit the maxOutputSize Limit "
              + limit.bytes());
    }
  }

  void search(
      Segment segment,
      SearchSpec spec,
      Selection selection,
      int fromQuery,
      int toQuery,
      TopK[] topKs) {
    if (groups == null) {
      DistinctSearch.search(segment, spec, selection, fromQuery, toQuery, topKs, windows);
    } else {
      groups.search(segment, spec, selection, fromQuery, toQuery, topKs);
    }
    if (boosting != null) {
      for (int q = fromQuery; q < toQuery; q++) {
        boosting.apply(segment, spec.metric(), topKs[q]);
      }
    }
  }

  Object[] groupsOf(Segment segment, int[] rows) {
    return Objects.requireNonNull(groups).groupsOf(segment, rows);
  }

  /// Returns the group key of each merged hit as a single column for a remote delegator. The batch
  /// is empty for an ungrouped search.
  public ColumnBatch groupsOf(MergedHits hits, List<SegmentTarget> targets) {
    if (groups == null) {
      return ColumnBatch.EMPTY;
    }
    GroupKey key = groups.key();
    List<OutputMaterializer.RowSource> rowSources = new ArrayList<>(targets.size());
    for (SegmentTarget target : targets) {
      rowSources.add(OutputMaterializer.RowSource.of(target.segment()));
    }
    ColumnBatch fetched =
        new OutputMaterializer(
                key.fields(), hits.sources(), hits.rows(), rowSources, OutputLimit.LARGEST)
            .fetch();
    Column values = key.valuesOf(field -> Objects.requireNonNull(fetched.column(field.id())));
    return new ColumnBatch(hits.size(), Map.of(key.field().id(), values));
  }
}
