package io.elanus.role.proxy.task;

import io.elanus.base.column.Column;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.error.Invariant;
import io.elanus.base.id.FieldId;
import io.elanus.base.id.VChannel;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.MetricType;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.text.function.Bm25Function;
import io.elanus.role.proxy.api.FunctionScore;
import io.elanus.role.proxy.api.SearchReply;
import io.elanus.role.proxy.api.SearchRequest;
import io.elanus.role.proxy.cache.CachedCollection;
import io.elanus.role.proxy.cache.Route;
import io.elanus.role.proxy.plan.OutputPlan;
import io.elanus.role.proxy.reduce.DynamicKeys;
import io.elanus.role.proxy.reduce.Fusion;
import io.elanus.role.proxy.reduce.Ranked;
import io.elanus.role.proxy.reduce.SearchReduce;
import io.elanus.wire.meta.IndexMeta;
import io.elanus.wire.rows.NamedColumn;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.OutputLimit;
import io.elanus.wire.service.ReadReply;
import io.elanus.wire.service.ReadRequest;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/// One vector search: plan, guarantee, shards, reduce.
///
/// Thread-safe.
final class SearchTask {
  /// Parameters of an index that change scores, so that segments without one need them too.
  private static final Map<MetricType, List<String>> SCORED_BY =
      Map.of(
          MetricType.BM25, List.of("bm25_k1", "bm25_b"),
          MetricType.MHJACCARD, List.of("mh_lsh_band", "mh_element_bit_width"));

  private static final int FIRST_TIES = 16_384;

  private final ProxyDeps parts;
  private final ShardReads reads;
  private final SearchPlan.Maker plans;
  private final GroupedReads grouped = new GroupedReads(this);
  private final BucketedReads bucketed = new BucketedReads(this);
  private final SearchByPrimaryKey stored;
  private final TermWeights weights;

  SearchTask(ProxyDeps parts, ShardReads reads, SearchPlan.Maker plans) {
    this.parts = parts;
    this.reads = reads;
    this.plans = plans;
    this.stored = new SearchByPrimaryKey(parts, reads);
    this.weights = new TermWeights(reads);
  }

  ReadSteps steps() {
    return reads.steps();
  }

  /// The hits of a search merged over its shards, with what is needed to answer or to fuse them.
  record Merged(Ranked hits, MetricType metric, SearchReply.Effort effort, HybridTs readTs)
      implements Requery.Result<Merged> {
    @Override
    public Ranked rows() {
      return hits;
    }

    @Override
    public Merged withRows(Ranked rows) {
      return new Merged(rows, metric, effort, readTs);
    }

    private Merged first(int count) {
      int[] rows = IntStream.range(0, count).toArray();
      return new Merged(hits.take(rows), metric, effort, readTs);
    }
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
    OutputPlan outputs = SearchPlan.outputs(collection, request.target());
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
                            ? page(context, collection, plan, fetched, guarantee)
                            : search(context, collection, plan.unranked(), fetched, guarantee)
                                .thenCompose(
                                    all -> rank(context, collection, plan, scorer, order, all))))
        .thenCompose(merged ->
            steps()
                .respond(
                    context,
                    collection,
                    "search",
                    merged.hits(),
                    outputs,
                    () -> reply(collection, plan, outputs, request, merged, highlights)));
  }

  private CompletableFuture<Merged> rank(
      CallContext context,
      CachedCollection collection,
      SearchPlan plan,
      Fusion.@Nullable Scorer scorer,
      @Nullable SearchOrder order,
      Merged all) {
    return scored(context, collection, scorer, List.of(all))
        .thenCompose(scored ->
            steps()
                .rank(
                    context,
                    collection,
                    List.of(all.hits()),
                    () -> ranked(plan, scorer, order, scored.getFirst())));
  }

  /// Returns the hits with the scores of a model if `scorer` is one, and otherwise as they are.
  CompletableFuture<List<Merged>> scored(
      CallContext context,
      CachedCollection collection,
      Fusion.@Nullable Scorer scorer,
      List<Merged> searches) {
    if (!(scorer instanceof Fusion.Scorer.Model model)) {
      return CompletableFuture.completedFuture(searches);
    }
    return steps()
        .rank(
            context,
            collection,
            searches.stream().map(Merged::hits).toList(),
            () -> ModelScores.texts(model, searches))
        .thenCompose(
            texts -> ModelScores.scored(parts.models().ranking(), model, texts, searches, context));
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
  private static Merged ranked(
      SearchPlan plan, Fusion.@Nullable Scorer scorer, @Nullable SearchOrder order, Merged merged) {
    if (order == null) {
      return scorer == null ? merged : reranked(plan, scorer, merged);
    }
    Merged whole = scorer == null ? merged : reranked(plan.unranked(), scorer, merged);
    SearchPlan.Window window = plan.window();
    Ranked hits = order.page(whole.hits(), plan.grouping(), window.offset(), window.topK());
    return new Merged(hits, whole.metric(), whole.effort(), whole.readTs());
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

  private static Merged reranked(SearchPlan plan, Fusion.Scorer scorer, Merged merged) {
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
    return new Merged(hits, merged.metric(), merged.effort(), merged.readTs());
  }

  /// What all shards answered to a search.
  record Answers(List<ReadReply.Hits> hits, MetricType metric) {
    Merged merged(Ranked ranked) {
      long searched = 0;
      for (ReadReply.Hits shard : hits) {
        searched += shard.searchedRows();
      }
      return new Merged(
          ranked,
          metric,
          new SearchReply.Effort(searched, ShardReads.longestWait(hits)),
          ShardReads.latestRead(hits));
    }
  }

  /// The same as [#search], or the next page of an iterator.
  private CompletableFuture<Merged> page(
      CallContext context,
      CachedCollection collection,
      SearchPlan plan,
      List<FieldId> outputs,
      ReadRequest.Guarantee guarantee) {
    SearchIterator iterator = plan.iterator();
    if (iterator == null || plan.nq() != 1) {
      return search(context, collection, plan, outputs, guarantee);
    }
    SearchPlan deeper = plan.paged(iterator, iterator.batchSize() + 1);
    return search(context, collection, deeper, outputs, guarantee)
        .thenCompose(merged -> {
          float[] scores = merged.hits().scores();
          int end = iterator.pageEnd(scores);
          if (end > 0 || scores.length == 0) {
            return CompletableFuture.completedFuture(merged.first(end));
          }
          SearchPlan ties =
              plan.paged(iterator.allAt(scores[0]), Math.max(FIRST_TIES, 2 * scores.length));
          return allTies(context, collection, ties, outputs, guarantee);
        });
  }

  /// Reads deeper until the hits of one score are complete: the next page starts behind that score.
  private CompletableFuture<Merged> allTies(
      CallContext context,
      CachedCollection collection,
      SearchPlan ties,
      List<FieldId> outputs,
      ReadRequest.Guarantee guarantee) {
    int depth = ties.window().topK();
    return search(context, collection, ties, outputs, guarantee)
        .thenCompose(merged -> {
          if (merged.hits().scores().length < depth) {
            return CompletableFuture.completedFuture(merged);
          }
          context.memory().shrink(merged.hits().fetchedBytes());
          SearchPlan deeper =
              ties.paged(Objects.requireNonNull(ties.iterator()), Math.multiplyExact(4, depth));
          return allTies(context, collection, deeper, outputs, guarantee);
        });
  }

  /// Runs a planned search and merges its shards.
  CompletableFuture<Merged> search(
      CallContext context,
      CachedCollection collection,
      SearchPlan plan,
      List<FieldId> outputs,
      ReadRequest.Guarantee guarantee) {
    return collection.functions().of(plan.field()) instanceof Bm25Function
        ? weights
            .weigh(context, collection, plan, guarantee)
            .thenCompose(weighed -> searchVectors(context, collection, weighed, outputs, guarantee))
        : searchVectors(context, collection, plan, outputs, guarantee);
  }

  private CompletableFuture<Merged> searchVectors(
      CallContext context,
      CachedCollection collection,
      SearchPlan plan,
      List<FieldId> outputs,
      ReadRequest.Guarantee guarantee) {
    GroupPlan grouping = plan.grouping();
    if (grouping != null) {
      return grouped.run(context, collection, plan, grouping, outputs, guarantee);
    }
    return ask(context, collection, plan, outputs, shard -> guarantee, null)
        .thenCompose(answers ->
            steps()
                .merge(
                    context,
                    collection,
                    SearchReduce.count(answers.hits()),
                    () ->
                        answers.merged(
                            SearchReduce.merge(
                                answers.hits(),
                                answers.metric(),
                                plan.nq(),
                                plan.window().offset(),
                                plan.window().topK()))));
  }

  /// Asks all shards, each with a guarantee of its own.
  CompletableFuture<Answers> ask(
      CallContext context,
      CachedCollection collection,
      SearchPlan plan,
      List<FieldId> outputs,
      Function<VChannel, ReadRequest.Guarantee> guarantee,
      ReadRequest.@Nullable Grouping grouping) {
    MetricType[] metric = new MetricType[1];
    return reads
        .readAll(
            context,
            collection,
            plan.options().partitions(),
            (route, shard) -> {
              Map<String, String> index = indexParams(plan, route);
              metric[0] = metric(plan, index);
              if (grouping != null) {
                checkGroups(index);
              }
              return new ReadRequest.Search(
                  new ReadRequest.Scope(
                      shard.vchannel(),
                      collection.id(),
                      plan.options().partitions(),
                      plan.options().ignoreGrowing()),
                  guarantee.apply(shard.vchannel()),
                  plan.filter().text(),
                  target(plan, metric[0], index),
                  outputs,
                  grouping,
                  plan.options().boosting(),
                  new OutputLimit("search", reads.maxOutputBytes()));
            })
        .thenApply(replies -> new Answers(hits(replies), metric[0]));
  }

  private static ReadRequest.Search.Target target(
      SearchPlan plan, MetricType metric, Map<String, String> index) {
    SearchIterator iterator = plan.iterator();
    Map<String, String> params = plan.options().params();
    if (metric == MetricType.MHJACCARD && plan.options().iterating()) {
      throw DbException.verbatim(ErrorCode.UNEXPECTED, "minhash does not support iterator")
          .asInput();
    }
    if (plan.options().iterating()) {
      // Pages are cut by score, so a row that an approximate search misses would never come.
      params = new TreeMap<>(params);
      params.put(ReadRequest.Search.Target.EXHAUSTIVE, "true");
    }
    List<String> ofIndex = SCORED_BY.getOrDefault(metric, List.of());
    if (!ofIndex.isEmpty()) {
      params = new TreeMap<>(params);
      for (String key : ofIndex) {
        params.put(key, index.getOrDefault(key, ""));
      }
    }
    return new ReadRequest.Search.Target(
        plan.field().id(),
        metric,
        plan.queries(),
        plan.window().depth(),
        iterator == null ? params : iterator.bounded(params, metric, plan.window().depth()));
  }

  private static Map<String, String> indexParams(SearchPlan plan, Route route) {
    IndexMeta index = route.index(plan.field().id());
    if (index == null) {
      throw DbException.verbatim(
              ErrorCode.SEGCORE,
              "field index of the field: "
                  + plan.field().name()
                  + " is not loaded, please reload the collection")
          .asInput();
    }
    return index.buildParams();
  }

  /// The metric of the field's index; error 1100 when the client claims another one.
  private static MetricType metric(SearchPlan plan, Map<String, String> index) {
    MetricType metric = MetricType.ofName(index.getOrDefault("metric_type", ""));
    String claimed = plan.options().metric();
    boolean isOfLists = plan.field().type() == DataType.ARRAY_OF_VECTOR && !plan.isOfElements();
    boolean isOther = !claimed.isEmpty() && !claimed.equalsIgnoreCase(metric.name());
    if (isOther || isOfLists != metric.isOfLists()) {
      throw DbException.invalid("fail to search: metric type not match", metric.name(), claimed);
    }
    return metric;
  }

  /// The contract has no groups over this index: its codes give no order to go on in.
  private static void checkGroups(Map<String, String> index) {
    if ("IVF_PQ".equals(index.get("index_type"))) {
      throw DbException.verbatim(
              ErrorCode.SEGCORE, "Failed to group_by, current index:IVF_PQ doesn't support")
          .asInput();
    }
  }

  private static List<ReadReply.Hits> hits(List<ReadReply> replies) {
    List<ReadReply.Hits> hits = new ArrayList<>(replies.size());
    for (ReadReply reply : replies) {
      Invariant.check(reply instanceof ReadReply.Hits, "a search was answered by %s", reply);
      hits.add((ReadReply.Hits) reply);
    }
    return hits;
  }

  private static SearchReply reply(
      CachedCollection collection,
      SearchPlan plan,
      OutputPlan outputs,
      SearchRequest request,
      Merged merged,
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
            columns(collection, outputs, times, hits),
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

  /// The output columns of ranked rows; the primary key, when asked for, comes from the keys.
  static List<NamedColumn> columns(
      CachedCollection collection, OutputPlan outputs, TimeView times, Ranked rows) {
    List<NamedColumn> columns = new ArrayList<>(outputs.fields().size() + 1);
    if (outputs.primaryKey()) {
      columns.add(
          new NamedColumn(
              collection.primaryKey().name(),
              false,
              KeyColumns.of(collection.primaryKey(), rows.keys())));
    }
    for (FieldSchema field : outputs.fields()) {
      var column = rows.column(field);
      columns.add(
          times.shown(
              field, field.isDynamic() ? DynamicKeys.trim(column, outputs.dynamicKeys()) : column));
    }
    return columns;
  }
}
