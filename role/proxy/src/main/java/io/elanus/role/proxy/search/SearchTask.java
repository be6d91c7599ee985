package io.elanus.role.proxy.search;

import io.elanus.base.column.Column;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.error.DbException;
import io.elanus.base.id.FieldId;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.PropertyKeys;
import io.elanus.base.time.HybridTs;
import io.elanus.common.ingest.NamedColumn;
import io.elanus.role.proxy.api.SearchRequest;
import io.elanus.role.proxy.api.SearchResponse;
import io.elanus.role.proxy.cache.CachedCollection;
import io.elanus.role.proxy.consistency.GuaranteeTs;
import io.elanus.role.proxy.context.ProxyDeps;
import io.elanus.role.proxy.plan.OutputPlan;
import io.elanus.role.proxy.read.AsOf;
import io.elanus.role.proxy.read.OutputColumns;
import io.elanus.role.proxy.read.ReadStepRunner;
import io.elanus.role.proxy.read.ReducedHits;
import io.elanus.role.proxy.read.Requery;
import io.elanus.role.proxy.read.ShardReader;
import io.elanus.role.proxy.read.TimestampOptions;
import io.elanus.role.proxy.reduce.Fusion;
import io.elanus.role.proxy.reduce.RankedRows;
import io.elanus.role.proxy.reduce.SearchReduce;
import io.elanus.role.proxy.rerank.BoostParser;
import io.elanus.role.proxy.rerank.Chain;
import io.elanus.role.proxy.rerank.ChainParser;
import io.elanus.role.proxy.rerank.ChainRunner;
import io.elanus.role.proxy.validation.RequestParams;
import io.elanus.role.proxy.validation.UnsupportedOptionValidator;
import io.elanus.wire.meta.RowPolicy;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.ReadRequest;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/// Runs a search: plans it, resolves the guarantee timestamp, executes it, reranks the hits and
/// builds the response.
///
/// Thread-safe.
public final class SearchTask {
  private final ProxyDeps deps;
  private final ShardReader shardReader;
  private final ReadStepRunner steps;
  private final SearchPlanner planner;
  private final SearchExecutor executor;
  private final BucketSearchExecutor bucketExecutor;
  private final SearchByPrimaryKey byPrimaryKey;
  private final ChainRunner chains;
  private final RecallSampler sampler;

  public SearchTask(
      ProxyDeps deps, ShardReader shardReader, SearchPlanner planner, RecallSampler sampler) {
    this.sampler = sampler;
    this.deps = deps;
    this.shardReader = shardReader;
    this.steps = shardReader.steps();
    this.planner = planner;
    this.byPrimaryKey = new SearchByPrimaryKey(deps, shardReader);
    this.executor = new SearchExecutor(shardReader);
    this.bucketExecutor = new BucketSearchExecutor(executor, steps, sampler);
    this.chains = new ChainRunner(deps.models().reranker(), steps);
  }

  /// Makes one attempt at [io.elanus.role.proxy.api.DataApi#search].
  public CompletableFuture<SearchResponse> run(CallContext context, SearchRequest request) {
    return deps.resolveRows(
            context,
            request.target().database(),
            request.target().collection(),
            RequestParams.getBoolean(request.params(), "iterator")
                ? RowPolicy.Action.SEARCH_ITERATOR
                : RowPolicy.Action.SEARCH)
        .thenCompose(collection ->
            request.keys() == null
                ? search(context, collection, request)
                : searchByKeys(context, collection, request));
  }

  /// Searches with the stored vectors of the request's primary keys.
  private CompletableFuture<SearchResponse> searchByKeys(
      CallContext context, CachedCollection collection, SearchRequest request) {
    PrimaryKeys keys = Objects.requireNonNull(request.keys());
    return byPrimaryKey
        .resolve(context, collection, request, keys)
        .thenCompose(resolved -> {
          SearchRequest probe = resolved.backfillProbe(collection);
          return probe == null
              ? CompletableFuture.completedFuture(resolved)
              : search(context, collection, probe)
                  .thenCompose(_ -> byPrimaryKey.resolve(context, collection, request, keys));
        })
        .thenCompose(resolved ->
            resolved.isEmpty()
                ? CompletableFuture.completedFuture(resolved.emptyResponse(collection))
                : search(context, collection, resolved.request())
                    .thenApply(resolved::alignWithKeys));
  }

  private CompletableFuture<SearchResponse> search(
      CallContext context, CachedCollection collection, SearchRequest request) {
    return QueryEmbedder.embed(deps, collection, request, context)
        .thenCompose(embedded -> dispatch(context, collection, embedded));
  }

  /// Continues on a pool if an analyzer could block during planning.
  private CompletableFuture<SearchResponse> dispatch(
      CallContext context, CachedCollection collection, SearchRequest request) {
    return deps.runInlineOrOnPool(
        context,
        collection,
        /* bytes= */ 0,
        () ->
            request.buckets() == null
                ? searchHits(context, collection, request)
                : searchBuckets(context, collection, request));
  }

  private CompletableFuture<SearchResponse> searchBuckets(
      CallContext context, CachedCollection collection, SearchRequest request) {
    int nq = request.queries().values().size();
    BucketPlan buckets = Objects.requireNonNull(BucketPlan.parse(request, collection.schema(), nq));
    List<String> filters = List.of(request.target().filter());
    return steps
        .plan(
            context, collection, filters, () -> planner.plan(collection, request).rejectingRecall())
        .thenCompose(plan -> readBuckets(context, collection, request, plan, buckets));
  }

  private CompletableFuture<SearchResponse> readBuckets(
      CallContext context,
      CachedCollection collection,
      SearchRequest request,
      SearchPlan plan,
      BucketPlan buckets) {
    return shardReader
        .guarantee(
            context, collection, request.consistency(), AsOf.of(request), /* iterating= */ false)
        .thenCompose(guarantee ->
            bucketExecutor.run(context, collection, request, plan, buckets, guarantee));
  }

  private CompletableFuture<SearchResponse> searchHits(
      CallContext context, CachedCollection collection, SearchRequest request) {
    OutputPlan outputs = SearchPlanner.outputs(collection, request.target());
    List<String> filters = BoostParser.filters(request.functionScore());
    filters.add(request.target().filter());
    CompletableFuture<HighlightPlan> analyzed =
        request.highlighter() == null
            ? CompletableFuture.completedFuture(HighlightPlan.NONE)
            : steps.analyze(context, collection, () -> HighlightPlan.parse(collection, request));
    return analyzed
        .thenCompose(highlights ->
            steps.plan(
                context,
                collection,
                filters,
                () -> new PlannedSearch(context, collection, request, outputs, highlights)))
        .thenCompose(PlannedSearch::execute);
  }

  /// A validated search for hits, and the steps that execute it.
  private final class PlannedSearch {
    private final CallContext context;
    private final CachedCollection collection;
    private final SearchRequest request;
    private final OutputPlan outputs;
    private final HighlightPlan highlights;
    private final Ranking ranking;

    /// The search for the candidates of the ranking.
    private final SearchPlan plan;

    PlannedSearch(
        CallContext context,
        CachedCollection collection,
        SearchRequest request,
        OutputPlan outputs,
        HighlightPlan highlights) {
      this.context = context;
      this.collection = collection;
      this.request = request;
      this.outputs = outputs;
      this.highlights = highlights;
      SearchPlan planned = planner.plan(collection, request);
      this.ranking = planRanking(collection, request, planned);
      this.plan =
          sampler.withEffort(
              context,
              collection,
              ranking.isOfPage() ? planned : planned.forTier(ranking.candidates().limit()));
    }

    CompletableFuture<SearchResponse> execute() {
      return shardReader
          .guaranteeFor(
              context,
              collection,
              plan.options().partitions(),
              request.consistency(),
              AsOf.of(request),
              plan.options().iterating())
          .thenCompose(this::read)
          .thenCompose(this::measureRecall)
          .thenCompose(this::respond);
    }

    /// Returns the final hits. [Requery] decides whether the output fields are read with all
    /// candidates, or afterwards for the final hits only.
    private CompletableFuture<ReducedHits> read(ReadRequest.Guarantee guarantee) {
      List<FieldId> wanted = outputs.fieldIds();
      highlights.addFields(wanted);
      var counts =
          new Requery.Counts(
              plan.maxHits(plan.searchedDepth()) * collection.meta().vchannels().size(),
              plan.maxHits(Math.min(plan.window().topK(), ranking.page().limit())));
      var requery =
          new Requery(shardReader, context, collection, plan.options().partitions(), guarantee);
      Requery.Fields fields = requery.divide(counts, ranking.fields(), wanted);
      return searchShards(fields.first(), guarantee)
          .thenCompose(result -> requery.complete(result, fields))
          .thenCompose(complete ->
              complete
                  .map(CompletableFuture::completedFuture)
                  .orElseGet(() -> searchShards(fields.all(), guarantee)));
    }

    private CompletableFuture<ReducedHits> searchShards(
        List<FieldId> fields, ReadRequest.Guarantee guarantee) {
      CompletableFuture<ReducedHits> found =
          executor.searchPage(context, collection, plan, fields, guarantee);
      return ranking.isIdentity() ? found : found.thenCompose(this::rank);
    }

    private CompletableFuture<ReducedHits> rank(ReducedHits found) {
      Chain chain = ranking.chain();
      var input = Fusion.Input.of(found.hits(), found.metric(), plan.isElementLevel());
      CompletableFuture<RankedRows> reranked =
          chain == null
              ? CompletableFuture.completedFuture(found.hits())
              : chains.run(context, collection, chain, List.of(input), Integer.MAX_VALUE);
      return reranked
          .thenCompose(hits -> ranking.page(steps, context, collection, hits, Ranking.Range.ALL))
          .thenApply(found::withRows);
    }

    /// Informs the sampler, and adds the recall of each query if the search asks for it. Recall is
    /// that of the vector search, before any reordering and including skipped hits.
    private CompletableFuture<ReducedHits> measureRecall(ReducedHits result) {
      sampler.onSearch(context, collection, plan, result);
      if (!plan.calculatesRecall()) {
        return CompletableFuture.completedFuture(result);
      }
      if (!plan.hasRecall(result.metric())) {
        throw UnsupportedOptionValidator.recallRejection();
      }
      // Each shard has read at its own timestamp.
      var snapshot = new ReadRequest.Guarantee(result.readTs(), result.readTs());
      CompletableFuture<ReducedHits> nearest =
          !ranking.isIdentity() || plan.window().offset() > 0 || collection.meta().shards() > 1
              ? executor.search(context, collection, plan.withSkippedHits(), List.of(), snapshot)
              : CompletableFuture.completedFuture(result);
      return nearest
          .thenCompose(found -> compareWithExact(found, snapshot))
          .thenApply(recalls ->
              new ReducedHits(
                  result.hits(),
                  result.index(),
                  result.metric(),
                  result.stats().withRecalls(recalls),
                  result.readTs()));
    }

    private CompletableFuture<List<Float>> compareWithExact(
        ReducedHits found, ReadRequest.Guarantee snapshot) {
      RecallCheck check = new RecallCheck(found, plan);
      return executor
          .search(context, collection, plan.forExactSlice(0, 1), List.of(), snapshot)
          .thenApply(ReducedHits::hits)
          .thenCompose(exact ->
              steps.merge(
                  context, collection, exact.keys().size(), () -> check.add(exact).recalls()));
    }

    private CompletableFuture<SearchResponse> respond(ReducedHits merged) {
      return highlights
          .highlight(steps, context, collection, merged.hits())
          .thenCompose(fragments ->
              steps.respond(
                  context,
                  collection,
                  "search",
                  merged.hits(),
                  outputs,
                  () -> buildResponse(merged, fragments)));
    }

    private SearchResponse buildResponse(
        ReducedHits merged, List<SearchResponse.Highlight> fragments) {
      RankedRows hits = merged.hits();
      TimestampOptions timeOptions = TimestampOptions.of(collection, request.params());
      SearchIterator iterator = plan.iterator();
      // Taken before rounding, because the next page must start after the exact score.
      float bound = iterator == null ? 0 : iterator.boundAfter(hits.scores(), merged.metric());
      SearchReduce.round(hits.scores(), plan.window().roundDigits());
      boolean firstPage =
          plan.options().iterating() && GuaranteeTs.isFirstPage(request.consistency());
      return new SearchResponse(
          collection.meta().name(),
          hits.counts(),
          hits.keys(),
          hits.scores(),
          new SearchResponse.Fields(
              OutputColumns.build(collection, outputs, timeOptions, hits),
              outputs.names(),
              collection.primaryKey().name(),
              Arrays.stream(hits.counts()).max().orElse(0),
              groupColumns(plan.grouping(), timeOptions, hits),
              plan.isElementLevel() ? hits.column(CollectionSchema.ELEMENT) : null,
              fragments,
              List.of()),
          merged.stats(),
          new SearchResponse.Paging(
              firstPage ? merged.readTs() : HybridTs.ZERO,
              iterator == null ? null : iterator.token(),
              bound));
    }
  }

  private Ranking planRanking(CachedCollection collection, SearchRequest request, SearchPlan plan) {
    Chain chain = ChainParser.forSearch(request.functionScore(), collection.schema(), plan.nq());
    boolean iterating = plan.options().iterating();
    if (chain != null && iterating) {
      throw DbException.invalid("rerank functions are not supported in a search iterator");
    }
    SearchOrder order = SearchOrder.parse(request.params(), collection.schema());
    GroupPlan grouping = plan.grouping();
    if (order != null && grouping != null && !grouping.key().others().isEmpty()) {
      throw DbException.invalid(
          "order_by_fields is not supported with multi-field group_by_fields");
    }
    if (order != null && iterating) {
      throw DbException.invalid("order_by is not supported when using search iterator");
    }
    int candidates =
        Ranking.parseCandidates(
            Ranking.candidatesIn(request.params()), deps.config().limits(collection));
    if (candidates > 0 && iterating) {
      throw DbException.invalid(PropertyKeys.CANDIDATES + " is not supported in a search iterator");
    }
    var window = new Ranking.Range(plan.window().offset(), plan.window().topK());
    return Ranking.of(chain, order, grouping, Fusion.ScoreMode.MAX, window, candidates);
  }

  /// Returns the group-by values of the hits, one column per field; empty without grouping.
  static List<NamedColumn> groupColumns(
      @Nullable GroupPlan grouping, TimestampOptions timeOptions, RankedRows hits) {
    if (grouping == null) {
      return List.of();
    }
    FieldSchema first = grouping.key().field();
    if (first.type() == DataType.JSON) {
      Column values = grouping.key().valuesOf(hits::column);
      return List.of(new NamedColumn(first.name(), /* dynamic= */ false, values));
    }
    return grouping.key().fields().stream()
        .map(field -> timeOptions.format(field, hits.column(field)))
        .toList();
  }
}
