package io.elanus.role.proxy.task;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.FieldId;
import io.elanus.base.id.PartitionId;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.time.HybridTs;
import io.elanus.role.proxy.api.HybridSearchRequest;
import io.elanus.role.proxy.api.ReadTarget;
import io.elanus.role.proxy.api.SearchReply;
import io.elanus.role.proxy.api.SearchRequest;
import io.elanus.role.proxy.cache.CachedCollection;
import io.elanus.role.proxy.check.RequestParams;
import io.elanus.role.proxy.plan.OutputPlan;
import io.elanus.role.proxy.reduce.Fusion;
import io.elanus.role.proxy.reduce.Ranked;
import io.elanus.role.proxy.reduce.SearchReduce;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.ReadReply;
import io.elanus.wire.service.ReadRequest;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/// Several searches over one collection, read at the same guarantee, fused into one ranking.
///
/// Thread-safe.
final class HybridTask {
  private static final int MAX_SEARCHES = 1024;

  private final ProxyDeps parts;
  private final ShardReads reads;
  private final SearchExecutor executor;
  private final ModelScores modelReranker;
  private final SearchPlanner plans;

  HybridTask(ProxyDeps parts, ShardReads reads, SearchPlanner plans) {
    this.parts = parts;
    this.reads = reads;
    this.executor = new SearchExecutor(reads);
    this.modelReranker = new ModelScores(parts.models().ranking(), reads.steps());
    this.plans = plans;
  }

  private record Rank(
      int limit,
      int offset,
      int roundDigits,
      Fusion.Scorer scorer,
      @Nullable GroupPlan grouping,
      Fusion.ScoreMode groupScore,
      @Nullable SearchOrder order) {
    Ranked fuse(List<Fusion.Searched> searched, int nq) {
      Fusion.Grouped grouped =
          grouping == null ? null : new Fusion.Grouped(grouping.key(), grouping.size(), groupScore);
      if (order == null) {
        return Fusion.fuse(searched, scorer, nq, new Fusion.Page(offset, limit, grouped));
      }
      Fusion.Page whole = new Fusion.Page(0, offset + limit, grouped);
      return order.page(Fusion.fuse(searched, scorer, nq, whole), grouping, offset, limit);
    }
  }

  CompletableFuture<SearchReply> run(CallContext context, HybridSearchRequest request) {
    return parts
        .collection(context, request.target().database(), request.target().collection())
        .thenCompose(collection ->
            TextQueries.embedded(parts, collection, request.searches(), context.deadline())
                .thenApply(request::withSearches)
                .thenCompose(ready ->
                    parts.onFittingThread(
                        context, collection, 0, () -> run(context, collection, ready))));
  }

  private CompletableFuture<SearchReply> run(
      CallContext context, CachedCollection collection, HybridSearchRequest request) {
    OutputPlan outputs = SearchPlanner.outputs(collection, request.target());
    Rank rank = rank(collection, request);
    List<String> filters = Boosts.filters(request.functionScore());
    request.searches().forEach(one -> filters.add(one.target().filter()));
    return reads
        .steps()
        .plan(context, collection, filters, () -> plans(collection, request, rank))
        .thenCompose(searches -> read(context, collection, request, outputs, rank, searches));
  }

  private CompletableFuture<SearchReply> read(
      CallContext context,
      CachedCollection collection,
      HybridSearchRequest request,
      OutputPlan outputs,
      Rank rank,
      List<SearchPlan> searches) {
    List<FieldId> ranking = SearchTask.rankingFields(rank.scorer(), rank.order());
    long perShard = searches.stream().mapToLong(plan -> plan.hits(plan.window().depth())).sum();
    var counts =
        new Requery.Counts(
            perShard * collection.meta().vchannels().size(),
            searches.getFirst().hits(rank.limit()));
    TimeView times = TimeView.of(collection, request.rankParams());
    return reads
        .guarantee(context, collection, request.consistency(), false)
        .thenCompose(guarantee ->
            new Requery(reads, context, collection, partitions(searches), guarantee)
                .run(
                    counts,
                    ranking,
                    outputs.fieldIds(),
                    fields ->
                        searchAll(context, collection, searches, fields, guarantee)
                            .thenCompose(all -> fuse(context, collection, searches, rank, all))))
        .thenCompose(fused ->
            reads
                .steps()
                .respond(
                    context,
                    collection,
                    "search",
                    fused.rows(),
                    outputs,
                    () -> reply(collection, searches, outputs, rank, times, fused)));
  }

  /// Returns the partitions that any of the searches reads; empty for all.
  private static List<PartitionId> partitions(List<SearchPlan> searches) {
    return searches.stream().anyMatch(plan -> plan.options().partitions().isEmpty())
        ? List.of()
        : searches.stream()
            .flatMap(plan -> plan.options().partitions().stream())
            .distinct()
            .toList();
  }

  private List<SearchPlan> plans(
      CachedCollection collection, HybridSearchRequest request, Rank rank) {
    List<SearchPlan> searches = new ArrayList<>();
    ReadRequest.Boosting boosting = Boosts.read(request.functionScore(), collection, Map.of());
    for (SearchRequest sub : request.searches()) {
      SearchPlan plan =
          plans
              .make(
                  collection,
                  inPartitions(sub, request.target().partitions()),
                  (long) rank.limit() + rank.offset(),
                  rank.grouping())
              .boosted(boosting);
      if (plan.iterator() != null) {
        throw DbException.invalid("search iterator is not supported in hybrid search");
      }
      if (!searches.isEmpty() && searches.get(0).nq() != plan.nq()) {
        throw DbException.invalid(
            "sub search requests should have the same nq", searches.get(0).nq(), plan.nq());
      }
      searches.add(plan);
    }
    return searches;
  }

  /// Partitions named for the whole search count for every part that names none.
  private static SearchRequest inPartitions(SearchRequest sub, List<String> partitions) {
    ReadTarget target = sub.target();
    if (partitions.isEmpty() || !target.partitions().isEmpty()) {
      return sub;
    }
    return new SearchRequest(
        new ReadTarget(
            target.database(),
            target.collection(),
            partitions,
            target.filter(),
            target.templates(),
            target.outputFields()),
        sub.queries(),
        sub.params(),
        sub.consistency());
  }

  private CompletableFuture<List<MergedHits>> searchAll(
      CallContext context,
      CachedCollection collection,
      List<SearchPlan> searches,
      List<FieldId> fields,
      ReadRequest.Guarantee guarantee) {
    List<CompletableFuture<MergedHits>> running = new ArrayList<>();
    for (SearchPlan plan : searches) {
      running.add(executor.search(context, collection, plan, fields, guarantee));
    }
    return CompletableFuture.allOf(running.toArray(CompletableFuture[]::new))
        .thenApply(done -> {
          List<MergedHits> merged = new ArrayList<>();
          for (CompletableFuture<MergedHits> each : running) {
            merged.add(each.join());
          }
          return merged;
        });
  }

  private record Fused(Ranked rows, SearchReply.Effort effort) implements Requery.Result<Fused> {
    @Override
    public Fused withRows(Ranked others) {
      return new Fused(others, effort);
    }
  }

  private CompletableFuture<Fused> fuse(
      CallContext context,
      CachedCollection collection,
      List<SearchPlan> searches,
      Rank rank,
      List<MergedHits> all) {
    List<Ranked> inputs = all.stream().map(MergedHits::hits).toList();
    return modelReranker
        .rescore(context, collection, rank.scorer(), all)
        .thenCompose(scored ->
            reads
                .steps()
                .rank(
                    context, collection, inputs, () -> fused(collection, searches, rank, scored)));
  }

  private static Fused fused(
      CachedCollection collection, List<SearchPlan> searches, Rank rank, List<MergedHits> merged) {
    List<Fusion.Searched> searched = new ArrayList<>();
    List<ReadReply.Wait> waits = new ArrayList<>();
    long rows = 0;
    boolean isOfElements = isOfElements(collection, searches);
    for (int i = 0; i < merged.size(); i++) {
      MergedHits each = merged.get(i);
      boolean areElements = searches.get(i).isOfElements();
      Ranked hits = areElements && !isOfElements ? each.hits().firstOfKeys() : each.hits();
      searched.add(Fusion.Searched.of(hits, each.metric(), isOfElements));
      rows += each.effort().searchedRows();
      waits.add(each.effort().waited());
    }
    return new Fused(
        rank.fuse(searched, searches.get(0).nq()),
        new SearchReply.Effort(rows, ReadReply.Wait.longest(waits)));
  }

  private static SearchReply reply(
      CachedCollection collection,
      List<SearchPlan> searches,
      OutputPlan outputs,
      Rank rank,
      TimeView times,
      Fused result) {
    Ranked fused = result.rows();
    boolean isOfElements = isOfElements(collection, searches);
    SearchReduce.round(fused.scores(), rank.roundDigits());
    return new SearchReply(
        collection.meta().name(),
        fused.counts(),
        fused.keys(),
        fused.scores(),
        new SearchReply.Fields(
            OutputColumns.columns(collection, outputs, times, fused),
            outputs.names(),
            collection.primaryKey().name(),
            SearchTask.maxOf(fused.counts()),
            SearchTask.groups(rank.grouping(), times, fused),
            isOfElements ? fused.column(CollectionSchema.ELEMENT) : null,
            List.of(),
            List.of()),
        result.effort(),
        new SearchReply.Paging(HybridTs.ZERO, null, 0));
  }

  /// Whether all searches find elements of one struct: then these are ranked. Otherwise rows are,
  /// an element standing for its row.
  private static boolean isOfElements(CachedCollection collection, List<SearchPlan> searches) {
    return searches.stream().allMatch(SearchPlan::isOfElements)
        && searches.stream()
                .map(plan -> collection.schema().structOf(plan.field()))
                .distinct()
                .count()
            == 1;
  }

  private Rank rank(CachedCollection collection, HybridSearchRequest request) {
    int count = request.searches().size();
    if (count < 1 || count > MAX_SEARCHES) {
      throw DbException.invalid(
          "maximum of ann search requests is " + MAX_SEARCHES + ", but got " + count);
    }
    Map<String, String> params = request.rankParams();
    String limitText = params.get("limit");
    if (limitText == null) {
      throw DbException.of(ErrorCode.PARAMETER_MISSING, "limit not found in rank_params");
    }
    Long limit = RequestParams.number(params, "limit");
    Long offset = RequestParams.number(params, "offset");
    long from = offset == null ? 0 : offset;
    long size = limit == null ? 0 : limit;
    parts.config().limits(collection).checkWindow(from, size);
    Fusion.Scorer scorer =
        Rerankers.ofFunctions(request.functionScore(), collection.schema(), count);
    return new Rank(
        (int) size,
        (int) from,
        SearchPlanner.roundDigits(params),
        scorer == null ? Rerankers.ofStrategy(params, count) : scorer,
        GroupPlan.read(params, collection.schema(), parts.config().requests().maxGroupSize()),
        groupScore(params),
        SearchOrder.read(params, collection.schema()));
  }

  private static Fusion.ScoreMode groupScore(Map<String, String> params) {
    String name = params.getOrDefault("rank_group_scorer", "max");
    return switch (name) {
      case "max" -> Fusion.ScoreMode.MAX;
      case "sum" -> Fusion.ScoreMode.SUM;
      case "avg" -> Fusion.ScoreMode.AVG;
      default ->
          throw DbException.invalid("input group scorer type: " + name + " is not supported!");
    };
  }
}
