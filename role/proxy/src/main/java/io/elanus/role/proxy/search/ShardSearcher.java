package io.elanus.role.proxy.search;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.FieldId;
import io.elanus.base.id.VChannel;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.IndexParamKeys;
import io.elanus.base.schema.MetricType;
import io.elanus.base.work.WorkCounts;
import io.elanus.engine.index.IndexFamilies;
import io.elanus.engine.index.vector.IndexType;
import io.elanus.role.proxy.api.SearchResponse;
import io.elanus.role.proxy.cache.CachedCollection;
import io.elanus.role.proxy.cache.CollectionRoute;
import io.elanus.role.proxy.read.ReducedHits;
import io.elanus.role.proxy.read.ShardReader;
import io.elanus.role.proxy.reduce.RankedRows;
import io.elanus.wire.meta.IndexMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.OutputLimit;
import io.elanus.wire.service.ReadRequest;
import io.elanus.wire.service.ReadResponse;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// Sends one round of a planned search to every shard. The request is completed here with the
/// metric and the scoring parameters of the field's index, which are known only once the collection
/// is routed.
///
/// Thread-safe.
final class ShardSearcher {
  /// Index parameters that affect scores, and that unindexed segments therefore need too.
  private static final Map<MetricType, List<String>> SCORING_PARAMS =
      Map.of(
          MetricType.BM25, List.of("bm25_k1", "bm25_b"),
          MetricType.MHJACCARD, List.of("mh_lsh_band", "mh_element_bit_width"));

  private final ShardReader shardReader;

  ShardSearcher(ShardReader shardReader) {
    this.shardReader = shardReader;
  }

  /// The responses of all shards.
  record Responses(List<ReadResponse.Hits> hits, IndexMeta index, MetricType metric) {
    static Responses of(SearchPlan plan, ShardReader.Routed read) {
      IndexMeta index = indexOf(plan, read.route());
      return new Responses(
          ShardReader.expect(ReadResponse.Hits.class, read.responses()),
          index,
          IndexParamKeys.metricType(index.buildParams()));
    }

    ReducedHits toReducedHits(RankedRows ranked) {
      long searched = 0;
      WorkCounts work = WorkCounts.NONE;
      for (ReadResponse.Hits shard : hits) {
        searched += shard.searchedRows();
        work = work.plus(shard.cost().work());
      }
      return new ReducedHits(
          ranked,
          index,
          metric,
          new SearchResponse.Stats(searched, ShardReader.longestWait(hits), work, List.of()),
          ShardReader.latestReadTs(hits));
    }
  }

  /// Searches every shard with the guarantee that `guarantee` returns for it.
  CompletableFuture<Responses> search(
      CallContext context,
      CachedCollection collection,
      SearchPlan plan,
      List<FieldId> outputs,
      Function<VChannel, ReadRequest.Guarantee> guarantee,
      ReadRequest.@Nullable Grouping grouping) {
    return shardReader
        .readAllRouted(
            context,
            collection,
            plan.options().partitions(),
            (route, shard) ->
                new ReadRequest.Search(
                    new ReadRequest.Scope(
                        shard.vchannel(),
                        collection.id(),
                        plan.options().partitions(),
                        plan.options().ignoreGrowing()),
                    guarantee.apply(shard.vchannel()),
                    plan.filter().text(),
                    target(context, plan, indexOf(plan, route)),
                    outputs,
                    grouping,
                    plan.options().boosting(),
                    new OutputLimit("search", shardReader.maxOutputBytes())))
        .thenApply(read -> Responses.of(plan, read));
  }

  /// Checks `plan` against the index, and returns what the shards are to search for.
  private static ReadRequest.Search.Target target(
      CallContext context, SearchPlan plan, IndexMeta index) {
    MetricType metric = metric(plan, index.buildParams());
    if (plan.grouping() != null) {
      checkGroupingSupported(index.buildParams());
    }
    return target(
        RecallTarget.apply(plan, index, metric, context.span()), metric, index.buildParams());
  }

  private static ReadRequest.Search.Target target(
      SearchPlan plan, MetricType metric, Map<String, String> index) {
    SearchIterator iterator = plan.iterator();
    Map<String, String> params = plan.options().params();
    if (metric == MetricType.MHJACCARD && plan.options().iterating()) {
      throw DbException.withExactMessage(ErrorCode.UNEXPECTED, "minhash does not support iterator")
          .asInput();
    }
    ReadRequest.Search.InternalOptions options = plan.options().internal();
    if (plan.options().iterating()) {
      // Pages are delimited by score, so a row missed by an approximate search would never be
      // returned.
      options = options.asExhaustive();
    }
    List<String> scoringKeys = SCORING_PARAMS.getOrDefault(metric, List.of());
    if (!scoringKeys.isEmpty()) {
      params = new TreeMap<>(params);
      for (String key : scoringKeys) {
        params.put(key, index.getOrDefault(key, ""));
      }
    }
    return new ReadRequest.Search.Target(
        plan.field().id(),
        metric,
        plan.queries(),
        plan.window().depth(),
        iterator == null ? params : iterator.pageParams(params, metric),
        options);
  }

  private static IndexMeta indexOf(SearchPlan plan, CollectionRoute route) {
    IndexMeta index = route.index(plan.field().id());
    if (index == null) {
      throw DbException.withExactMessage(
              ErrorCode.SEGCORE,
              "field index of the field: "
                  + plan.field().name()
                  + " is not loaded, please reload the collection")
          .asInput();
    }
    return index;
  }

  /// Returns the metric of the index. Throws PARAMETER_INVALID if it differs from the requested one
  /// or does not suit the query type.
  private static MetricType metric(SearchPlan plan, Map<String, String> index) {
    MetricType metric = IndexParamKeys.metricType(index);
    String requested = plan.options().metric();
    boolean isEmbeddingList =
        plan.field().type() == DataType.ARRAY_OF_VECTOR && !plan.isElementLevel();
    boolean differs = !requested.isEmpty() && !requested.equalsIgnoreCase(metric.name());
    if (differs || isEmbeddingList != metric.isMaxSim()) {
      throw DbException.invalid("fail to search: metric type not match", metric.name(), requested);
    }
    return metric;
  }

  /// Rejects grouping on the index types for which Milvus rejects it, such as IVF_PQ.
  private static void checkGroupingSupported(Map<String, String> index) {
    IndexType type = IndexType.ofName(IndexParamKeys.indexType(index));
    if (type != null && !IndexFamilies.of(type).supportsGroupBy(type)) {
      throw DbException.withExactMessage(
              ErrorCode.SEGCORE, "Failed to group_by, current index:" + type + " doesn't support")
          .asInput();
    }
  }
}
