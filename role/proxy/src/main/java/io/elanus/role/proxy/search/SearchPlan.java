package io.elanus.role.proxy.search;

import io.elanus.base.column.Column;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.PartitionId;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.MetricType;
import io.elanus.base.schema.PropertyKeys;
import io.elanus.role.proxy.plan.FilterPlan;
import io.elanus.role.proxy.reduce.PageReduce;
import io.elanus.role.proxy.validation.UnsupportedOptionValidator;
import io.elanus.wire.service.ReadRequest;
import io.elanus.wire.service.ReadRequest.Search.InternalOptions;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// A search that has passed every check that does not depend on the index. It defines the request
/// for each shard and how to merge the responses.
///
/// @param queries one row per query
/// @param iterator null unless the search is a page of a v2 iterator
/// @param grouping null unless the hits are grouped
record SearchPlan(
    FieldSchema field,
    Column queries,
    FilterPlan filter,
    Window window,
    Options options,
    @Nullable SearchIterator iterator,
    @Nullable GroupPlan grouping) {

  /// The parameter that selects the query analyzer of a multi-analyzer field.
  static final String ANALYZER_NAME = "analyzer_name";

  /// Selects `topK` hits or groups after skipping `offset`. Scores are rounded to `roundDigits`
  /// decimals unless that is -1.
  record Window(int topK, int offset, int roundDigits) {
    /// Returns the number of hits or groups that each shard must return per query.
    int depth() {
      return topK + offset;
    }
  }

  /// The options sent to the shards. `metric` is the client's `metric_type` and may be empty;
  /// `params` are passed to the index. `fuzzy` is null unless BM25 queries have words that match
  /// other terms than themselves.
  record Options(
      List<PartitionId> partitions,
      boolean ignoreGrowing,
      boolean iterating,
      String metric,
      Map<String, String> params,
      InternalOptions internal,
      RecallTarget recall,
      ReadRequest.@Nullable Boosting boosting,
      @Nullable FuzzyQueries fuzzy) {
    Options withBoosting(ReadRequest.@Nullable Boosting other) {
      return new Options(
          partitions, ignoreGrowing, iterating, metric, params, internal, recall, other, fuzzy);
    }
  }

  /// Returns a copy with `boosting`, or this plan if it is null.
  SearchPlan withBoosting(ReadRequest.@Nullable Boosting boosting) {
    if (boosting == null) {
      return this;
    }
    if (isElementLevel()) {
      throw DbException.withMessagePrefix(
          ErrorCode.UNIMPLEMENTED, "boosts are not supported yet in element-level search");
    }
    if (grouping != null || options.iterating) {
      throw DbException.withMessagePrefix(
          ErrorCode.QUERY_PLAN,
          "don't support use segment scorer with group_by or search_iterator");
    }
    return new SearchPlan(
        field, queries, filter, window, options.withBoosting(boosting), iterator, grouping);
  }

  /// Returns a copy that keeps the skipped hits and does not round.
  SearchPlan withSkippedHits() {
    Window whole = new Window(window.depth(), /* offset= */ 0, /* roundDigits= */ -1);
    return new SearchPlan(field, queries, filter, whole, options, iterator, grouping);
  }

  /// Returns whether the page is cut from several [tiers][PageReduce]. One search suffices for
  /// sparse vectors, whose ranking is exact unless boosts reorder the hits of each segment.
  boolean hasTiers() {
    return window.offset > 0
        && (field.type() != DataType.SPARSE_FLOAT_VECTOR || options.boosting != null);
  }

  /// Returns a copy for the best `depth` hits or groups.
  SearchPlan forTier(int depth) {
    Window tier = new Window(depth, /* offset= */ 0, window.roundDigits);
    return new SearchPlan(field, queries, filter, tier, options, iterator, grouping);
  }

  /// Returns the number of hits or groups per query that the deepest search retrieves.
  int searchedDepth() {
    return hasTiers()
        ? PageReduce.tiers(window.offset, window.topK).getLast().depth()
        : window.depth();
  }

  /// Returns a copy that retrieves `topK` hits for an iterator page.
  SearchPlan forPage(SearchIterator pageIterator, int topK) {
    Window page = new Window(topK, /* offset= */ 0, window.roundDigits);
    return new SearchPlan(field, queries, filter, page, options, pageIterator, grouping);
  }

  /// Returns a copy with IDF-weighted queries and the global average document length.
  SearchPlan withBm25Weights(Column weights, double averageLength) {
    return withQueries(weights).withParam("bm25_avgdl", Double.toString(averageLength));
  }

  SearchPlan withQueries(Column newQueries) {
    return new SearchPlan(field, newQueries, filter, window, options, iterator, grouping);
  }

  /// Returns a copy for all hits as the index ranks them, whose filter may outlive the request.
  SearchPlan forSampling() {
    Options unboosted = options.withBoosting(null);
    return new SearchPlan(field, queries, filter.textOnly(), window, unboosted, iterator, grouping)
        .withSkippedHits();
  }

  /// Returns whether the hits are the nearest rows, and an exact search can find the true ones.
  boolean hasRecall(MetricType metric) {
    return grouping == null
        && !options.iterating
        && options.boosting == null
        && !isElementLevel()
        && metric != MetricType.MHJACCARD;
  }

  /// Returns a copy that finds the true best hits, including skipped ones, in slice `index` of
  /// `count` disjoint slices of the rows.
  SearchPlan forExactSlice(int index, int count) {
    Map<String, String> params = new TreeMap<>(options.params);
    params.remove("drop_ratio_search");
    return withSkippedHits().with(params, options.internal.asExhaustive().withSlice(index, count));
  }

  /// Like [#forExactSlice] for all rows, but scans any clustered codes instead of the vectors. That
  /// misses about one hit in 5,000 at worst.
  SearchPlan forFullScan() {
    Map<String, String> params = new TreeMap<>(options.params);
    params.remove("ef");
    params.put(PropertyKeys.SEARCH_RECALL, "1.0");
    return withSkippedHits()
        .with(params, InternalOptions.DEFAULT.withSlice(/* index= */ 0, /* count= */ 1));
  }

  /// Returns the factor by which the shards are to exceed their estimate of the necessary work.
  double effort() {
    return options.internal.effort();
  }

  SearchPlan withEffort(double effort) {
    return effort == effort() ? this : with(options.params, options.internal.withEffort(effort));
  }

  boolean calculatesRecall() {
    return options.params.containsKey(UnsupportedOptionValidator.CALCULATE_RECALL);
  }

  /// Returns this plan, or throws if it asks for its recall.
  SearchPlan rejectingRecall() {
    if (calculatesRecall()) {
      throw UnsupportedOptionValidator.recallRejection();
    }
    return this;
  }

  /// Returns a copy in which a parameter of the index is set, or removed if `value` is null.
  SearchPlan withParam(String key, @Nullable String value) {
    if (Objects.equals(options.params.get(key), value)) {
      return this;
    }
    Map<String, String> params = new TreeMap<>(options.params);
    params.compute(key, (_, _) -> value);
    return with(params, options.internal);
  }

  private SearchPlan with(Map<String, String> params, InternalOptions internal) {
    return new SearchPlan(
        field,
        queries,
        filter,
        window,
        new Options(
            options.partitions,
            options.ignoreGrowing,
            options.iterating,
            options.metric,
            params,
            internal,
            options.recall,
            options.boosting,
            options.fuzzy),
        iterator,
        grouping);
  }

  int nq() {
    return queries.rows();
  }

  /// Returns the maximum total number of hits if each query yields `count` hits or groups.
  long maxHits(int count) {
    return (long) nq() * count * (grouping == null ? 1 : grouping.size());
  }

  /// Returns the maximum number of hits of one query, including those that the offset skips.
  long maxHitsPerQuery() {
    return (long) window.depth() * (grouping == null ? 1 : grouping.size());
  }

  /// Returns whether the hits are elements of a struct array rather than rows.
  boolean isElementLevel() {
    return field.type() == DataType.ARRAY_OF_VECTOR && queries.type() != field.type();
  }
}
