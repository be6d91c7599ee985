package io.elanus.role.proxy.task;

import io.elanus.base.column.Column;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.error.DbException;
import io.elanus.base.id.FieldId;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.time.HybridTs;
import io.elanus.common.ingest.NamedColumn;
import io.elanus.role.proxy.api.FunctionScore;
import io.elanus.role.proxy.api.SearchReply;
import io.elanus.role.proxy.api.SearchRequest;
import io.elanus.role.proxy.cache.CachedCollection;
import io.elanus.role.proxy.plan.OutputPlan;
import io.elanus.role.proxy.reduce.Fusion;
import io.elanus.role.proxy.reduce.Ranked;
import io.elanus.role.proxy.reduce.SearchReduce;
import io.elanus.wire.service.CallContext;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/// One vector search: plan, guarantee, shards, reduce.
///
/// Thread-safe.
final class SearchTask {

  private final ProxyDeps parts;
  private final ShardReads reads;
  private final SearchPlanner plans;
  private final SearchExecutor executor;
  private final BucketedReads bucketed;
  private final SearchByPrimaryKey stored;
  private final ModelScores modelReranker;

  SearchTask(ProxyDeps parts, ShardReads reads, SearchPlanner plans) {
    this.parts = parts;
    this.reads = reads;
    this.plans = plans;
    this.stored = new SearchByPrimaryKey(parts, reads);
    this.executor = new SearchExecutor(reads);
    this.bucketed = new BucketedReads(executor, reads.steps());
    this.modelReranker = new ModelScores(parts.models().ranking(), reads.steps());
  }

  CompletableFuture<SearchReply> run(CallContext context, SearchRequest request) {
    return parts
        .collection(context, request.target().database(), request.target().collection())
        .thenCompose(collection -> {
          PrimaryKeys keys = request.keys();
          return keys == null
              ? planned(context, collection, request)
              : stored
                  .fill(context, collection, request, keys)
                  .thenCompose(filled ->
                      filled.isEmpty()
                          ? CompletableFuture.completedFuture(filled.nothing(collection))
                          : planned(context, collection, filled.request())
                              .thenApply(filled::spread));
        });
  }

  private CompletableFuture<SearchReply> planned(
      CallContext context, CachedCollection collection, SearchRequest request) {
    return TextQueries.embedded(parts, collection, request, context.deadline())
        .thenCompose(ready ->
            parts.onFittingThread(context, collection, 0, () -> run(context, collection, ready)));
  }

  private CompletableFuture<SearchReply> run(
      CallContext context, CachedCollection collection, SearchRequest request) {
    if (request.buckets() != null) {
      return inBuckets(context, collection, request);
    }
    OutputPlan outputs = SearchPlanner.outputs(collection, request.target());
    FunctionScore functions = request.functionScore();
    List<String> filters = Boosts.filters(functions);
    filters.add(request.target().filter());
    record Planned(Highlights highlights, SearchPlan plan) {}
    return reads
        .steps()
        .plan(
            context,
            collection,
            filters,
            () ->
                new Planned(
                    Highlights.read(collection, request),
                    plans
                        .make(collection, request)
                        .boosted(Boosts.read(functions, collection, request.target().templates()))))
        .thenCompose(planned ->
            execute(context, collection, request, outputs, planned.highlights(), planned.plan()));
  }

  private CompletableFuture<SearchReply> execute(
      CallContext context,
      CachedCollection collection,
      SearchRequest request,
      OutputPlan outputs,
      Highlights highlights,
      SearchPlan plan) {
    Fusion.Scorer scorer = Rerankers.ofFunctions(request.functionScore(), collection.schema(), 1);
    if (scorer != null && plan.options().iterating()) {
      throw DbException.invalid("rerank functions are not supported in a search iterator");
    }
    SearchOrder order = SearchOrder.read(request.params(), collection.schema());
    GroupPlan grouping = plan.grouping();
    if (order != null && grouping != null && !grouping.key().others().isEmpty()) {
      throw DbException.invalid(
          "order_by_fields is not supported with multi-field group_by_fields");
    }
    if (order != null && plan.options().iterating()) {
      throw DbException.invalid("order_by is not supported when using search iterator");
    }
    List<FieldId> fields = outputs.fieldIds();
    highlights.addFields(fields);
    var counts =
        new Requery.Counts(
            plan.hits(plan.window().depth()) * collection.meta().vchannels().size(),
            plan.hits(plan.window().topK()));
    return reads
        .guarantee(context, collection, request.consistency(), plan.options().iterating())
        .thenCompose(guarantee ->
            new Requery(reads, context, collection, plan.options().partitions(), guarantee)
                .run(
                    counts,
                    rankingFields(scorer, order),
                    fields,
                    fetched ->
                        scorer == null && order == null
                            ? executor.page(context, collection, plan, fetched, guarantee)
                            : executor
                                .search(context, collection, plan.unranked(), fetched, guarantee)
                                .thenCompose(
                                    all -> rank(context, collection, plan, scorer, order, all))))
        .thenCompose(merged ->
            reads
                .steps()
                .respond(
                    context,
                    collection,
                    "search",
                    merged.hits(),
                    outputs,
                    () -> reply(collection, plan, outputs, request, merged, highlights)));
  }

  private CompletableFuture<MergedHits> rank(
      CallContext context,
      CachedCollection collection,
      SearchPlan plan,
      Fusion.@Nullable Scorer scorer,
      @Nullable SearchOrder order,
      MergedHits all) {
    return modelReranker
        .rescore(context, collection, scorer, List.of(all))
        .thenCompose(scored ->
            reads
                .steps()
                .rank(
                    context,
                    collection,
                    List.of(all.hits()),
                    () -> ranked(plan, scorer, order, scored.getFirst())));
  }

  private CompletableFuture<SearchReply> inBuckets(
      CallContext context, CachedCollection collection, SearchRequest request) {
    int nq = request.queries().values().size();
    BucketPlan buckets = Objects.requireNonNull(BucketPlan.read(request, collection.schema(), nq));
    return reads
        .steps()
        .plan(
            context,
            collection,
            List.of(request.target().filter()),
            () -> plans.make(collection, request))
        .thenCompose(plan ->
            reads
                .guarantee(context, collection, request.consistency(), false)
                .thenCompose(guarantee ->
                    bucketed.run(context, collection, request, plan, buckets, guarantee)));
  }

  /// The page of `plan` out of all its hits, by another score or in another order.
  private static MergedHits ranked(
      SearchPlan plan,
      Fusion.@Nullable Scorer scorer,
      @Nullable SearchOrder order,
      MergedHits merged) {
    if (order == null) {
      return scorer == null ? merged : reranked(plan, scorer, merged);
    }
    MergedHits whole = scorer == null ? merged : reranked(plan.unranked(), scorer, merged);
    SearchPlan.Window window = plan.window();
    Ranked hits = order.page(whole.hits(), plan.grouping(), window.offset(), window.topK());
    return new MergedHits(hits, whole.metric(), whole.effort(), whole.readTs());
  }

  /// Returns the fields that a scorer or an order looks at.
  static List<FieldId> rankingFields(Fusion.@Nullable Scorer scorer, @Nullable SearchOrder order) {
    List<FieldId> fields = new ArrayList<>();
    FieldSchema scored = scorer == null ? null : scorer.field();
    if (scored != null) {
      fields.add(scored.id());
    }
    if (order != null) {
      order.addFields(fields);
    }
    return fields;
  }

  private static MergedHits reranked(SearchPlan plan, Fusion.Scorer scorer, MergedHits merged) {
    GroupPlan grouping = plan.grouping();
    Fusion.Grouped grouped =
        grouping == null
            ? null
            : new Fusion.Grouped(grouping.key(), grouping.size(), Fusion.ScoreMode.MAX);
    Ranked hits =
        Fusion.fuse(
            List.of(Fusion.Searched.of(merged.hits(), merged.metric(), plan.isOfElements())),
            scorer,
            plan.nq(),
            new Fusion.Page(plan.window().offset(), plan.window().topK(), grouped));
    return new MergedHits(hits, merged.metric(), merged.effort(), merged.readTs());
  }

  private static SearchReply reply(
      CachedCollection collection,
      SearchPlan plan,
      OutputPlan outputs,
      SearchRequest request,
      MergedHits merged,
      Highlights highlights) {
    Ranked hits = merged.hits();
    TimeView times = TimeView.of(collection, request.params());
    SearchIterator iterator = plan.iterator();
    float bound = iterator == null ? 0 : iterator.boundAfter(hits.scores(), merged.metric());
    SearchReduce.round(hits.scores(), plan.window().roundDigits());
    boolean firstPage =
        plan.options().iterating()
            && Long.compareUnsigned(request.consistency().guaranteeTimestamp(), 2) <= 0;
    return new SearchReply(
        collection.meta().name(),
        hits.counts(),
        hits.keys(),
        hits.scores(),
        new SearchReply.Fields(
            OutputColumns.columns(collection, outputs, times, hits),
            outputs.names(),
            collection.primaryKey().name(),
            maxOf(hits.counts()),
            groups(plan.grouping(), times, hits),
            plan.isOfElements() ? hits.column(CollectionSchema.ELEMENT) : null,
            highlights.of(hits),
            List.of()),
        merged.effort(),
        new SearchReply.Paging(
            firstPage ? merged.readTs() : HybridTs.ZERO,
            iterator == null ? null : iterator.token(),
            bound));
  }

  /// The values of each hit that made its group, a column for each field; none without groups.
  static List<NamedColumn> groups(@Nullable GroupPlan grouping, TimeView times, Ranked hits) {
    if (grouping == null) {
      return List.of();
    }
    FieldSchema first = grouping.key().field();
    if (first.type() == DataType.JSON) {
      Column values = grouping.key().valuesOf(hits::column);
      return List.of(new NamedColumn(first.name(), false, values));
    }
    return grouping.key().fields().stream()
        .map(field -> times.shown(field, hits.column(field)))
        .toList();
  }

  static int maxOf(int[] counts) {
    int max = 0;
    for (int count : counts) {
      max = Math.max(max, count);
    }
    return max;
  }
}
