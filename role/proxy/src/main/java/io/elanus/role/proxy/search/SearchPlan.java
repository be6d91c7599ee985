package io.elanus.role.proxy.search;

import io.elanus.base.column.Column;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.PartitionId;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.role.proxy.plan.FilterPlan;
import io.elanus.wire.service.ReadRequest;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// A search after all checks that need no index: what to ask of every shard, and how to merge.
///
/// Immutable.
record SearchPlan(
    FieldSchema field,
    Column queries,
    FilterPlan filter,
    Window window,
    Options options,
    @Nullable SearchIterator iterator,
    @Nullable GroupPlan grouping) {

  /// Names one of several analyzers for the texts of a query.
  static final String ANALYZER_NAME = "analyzer_name";

  /// `topK` hits (or groups of hits) behind the first `offset`, scores rounded to `roundDigits`
  /// (-1: not).
  record Window(int topK, int offset, int roundDigits) {
    int depth() {
      return topK + offset;
    }
  }

  /// `metric` is what the client claims, empty when nothing; `params` go to the index.
  record Options(
      List<PartitionId> partitions,
      boolean ignoreGrowing,
      boolean iterating,
      String metric,
      Map<String, String> params,
      ReadRequest.@Nullable Boosting boosting) {}

  /// The same with boosts of scores, null for none.
  SearchPlan withBoosting(ReadRequest.@Nullable Boosting boosting) {
    if (boosting == null) {
      return this;
    }
    if (isElementLevel()) {
      throw DbException.of(
          ErrorCode.UNIMPLEMENTED, "boosts of single elements of structs are not supported yet");
    }
    if (grouping != null || options.iterating) {
      throw DbException.of(
          ErrorCode.QUERY_PLAN,
          "don't support use segment scorer with group_by or search_iterator");
    }
    return new SearchPlan(
        field,
        queries,
        filter,
        window,
        new Options(
            options.partitions,
            options.ignoreGrowing,
            false,
            options.metric,
            options.params,
            boosting),
        iterator,
        grouping);
  }

  /// The same without an offset and unrounded, for a ranking that is still to come.
  SearchPlan forReranking() {
    Window whole = new Window(window.depth(), 0, -1);
    return new SearchPlan(field, queries, filter, whole, options, iterator, grouping);
  }

  /// The same for the best `topK` hits of an iterator's read.
  SearchPlan forPage(SearchIterator pageIterator, int topK) {
    Window page = new Window(topK, 0, window.roundDigits);
    return new SearchPlan(field, queries, filter, page, options, pageIterator, grouping);
  }

  /// The same with the queries of a BM25 search weighed, and the average length of all rows.
  SearchPlan withBm25Weights(Column weights, double averageLength) {
    Map<String, String> params = new TreeMap<>(options.params);
    params.put("bm25_avgdl", Double.toString(averageLength));
    return new SearchPlan(
        field,
        weights,
        filter,
        window,
        new Options(
            options.partitions,
            options.ignoreGrowing,
            options.iterating,
            options.metric,
            params,
            options.boosting),
        iterator,
        grouping);
  }

  int nq() {
    return queries.rows();
  }

  /// Returns how many hits there are at most if each query has `count` hits, or groups of hits.
  long maxHits(int count) {
    return (long) nq() * count * (grouping == null ? 1 : grouping.size());
  }

  /// Whether the hits are elements of structs, not rows.
  boolean isElementLevel() {
    return field.type() == DataType.ARRAY_OF_VECTOR && queries.type() != field.type();
  }
}
