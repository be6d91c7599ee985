package io.elanus.role.proxy.search;

import io.elanus.base.error.DbException;
import io.elanus.base.id.FieldId;
import io.elanus.base.id.PartitionId;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.LoopThread;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.PropertyKeys;
import io.elanus.base.time.HybridTs;
import io.elanus.role.proxy.api.HybridSearchRequest;
import io.elanus.role.proxy.api.ReadTarget;
import io.elanus.role.proxy.api.SearchRequest;
import io.elanus.role.proxy.api.SearchResponse;
import io.elanus.role.proxy.api.TemplateArgument;
import io.elanus.role.proxy.cache.CachedCollection;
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
import io.elanus.wire.service.ReadResponse;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Runs the sub-searches of a hybrid search concurrently with the same guarantee timestamp, and
/// fuses their hits into one ranking.
///
/// Thread-safe.
public final class HybridSearchTask {
  private static final String ORDER_BY = "order_by_fields";
  private static final int MAX_BOOSTS = 16_384;

  /// Each sub-search sends a request to each shard.
  private static final int MAX_SEARCHES_ON_LOOP = 8;

  private final ProxyDeps deps;
  private final ShardReader shardReader;
  private final ReadStepRunner steps;
  private final SearchExecutor executor;
  private final ChainRunner chains;
  private final SearchPlanner planner;
  private final RecallSampler sampler;

  public HybridSearchTask(
      ProxyDeps deps, ShardReader shardReader, SearchPlanner planner, RecallSampler sampler) {
    this.sampler = sampler;
    this.deps = deps;
    this.shardReader = shardReader;
    this.steps = shardReader.steps();
    this.executor = new SearchExecutor(shardReader);
    this.chains = new ChainRunner(deps.models().reranker(), steps);
    this.planner = planner;
  }

  /// The validated rank parameters.
  ///
  /// @param window the requested page
  /// @param candidates the value of `elanus.candidates`, or 0
  /// @param roundDigits -1 for no rounding
  private record RerankPlan(
      Ranking.Range window,
      int candidates,
      int roundDigits,
      @Nullable GroupPlan grouping,
      Ranking ranking) {
    Chain chain() {
      return Objects.requireNonNull(ranking.chain());
    }

    /// Returns the number of fused hits per query that enter the steps of the chain.
    int fusedDepth() {
      if (grouping != null) {
        return Integer.MAX_VALUE; // The best groups can have hits anywhere.
      }
      if (candidates > 0) {
        return candidates;
      }
      return chain().onlyMerges() ? window.end() : Integer.MAX_VALUE;
    }
  }

  /// Makes one attempt at [io.elanus.role.proxy.api.DataApi#hybridSearch].
  public CompletableFuture<SearchResponse> run(CallContext context, HybridSearchRequest request) {
    return deps.resolveRows(
            context,
            request.target().database(),
            request.target().collection(),
            RowPolicy.Action.HYBRID_SEARCH)
        .thenCompose(collection -> search(context, collection, request));
  }

  /// Embeds query strings if necessary. Planning then moves to a pool if an analyzer could block.
  private CompletableFuture<SearchResponse> search(
      CallContext context, CachedCollection collection, HybridSearchRequest request) {
    return QueryEmbedder.embed(deps, collection, request.searches(), context)
        .thenApply(request::withSearches)
        .thenCompose(embedded ->
            deps.runInlineOrOnPool(
                context,
                collection,
                /* bytes= */ 0,
                () -> planAndExecute(context, collection, embedded)));
  }

  private CompletableFuture<SearchResponse> planAndExecute(
      CallContext context, CachedCollection collection, HybridSearchRequest request) {
    OutputPlan outputs = SearchPlanner.outputs(collection, request.target());
    RerankPlan rerank = planRerank(collection, request);
    List<String> filters = new ArrayList<>();
    // Each sub-search parses the boosts with its own options, so they count once for each.
    List<String> boosts = BoostParser.filters(request.functionScore());
    if ((long) boosts.size() * request.searches().size() > MAX_BOOSTS) {
      throw DbException.invalid(
          "the number of functions times the number of search requests should be at most "
              + MAX_BOOSTS);
    }
    for (SearchRequest subSearch : request.searches()) {
      filters.add(subSearch.target().filter());
      filters.addAll(boosts);
    }
    CompletableFuture<HighlightPlan> analyzed =
        request.searches().stream().allMatch(search -> search.highlighter() == null)
            ? CompletableFuture.completedFuture(HighlightPlan.NONE)
            : steps.analyze(context, collection, () -> HighlightPlan.parse(collection, request));
    return analyzed
        .thenCompose(highlights ->
            steps.plan(
                context,
                collection,
                filters,
                () -> new PlannedSearch(context, collection, request, outputs, highlights, rerank)))
        .thenCompose(PlannedSearch::execute);
  }

  /// A validated hybrid search, and the steps that execute it.
  private final class PlannedSearch {
    private final CallContext context;
    private final CachedCollection collection;
    private final HybridSearchRequest request;
    private final OutputPlan outputs;
    private final HighlightPlan highlights;
    private final RerankPlan rerank;
    private final List<SearchPlan> searches;
    private final TimestampOptions timeOptions;

    PlannedSearch(
        CallContext context,
        CachedCollection collection,
        HybridSearchRequest request,
        OutputPlan outputs,
        HighlightPlan highlights,
        RerankPlan rerank) {
      this.context = context;
      this.collection = collection;
      this.request = request;
      this.outputs = outputs;
      this.highlights = highlights;
      this.rerank = rerank;
      this.searches = planSearches(collection, request, rerank);
      this.timeOptions = TimestampOptions.of(collection, request.rankParams());
    }

    CompletableFuture<SearchResponse> execute() {
      return shardReader
          .timestampedGuarantee(
              context, collection, request.consistency(), AsOf.of(request), /* iterating= */ false)
          .thenComposeAsync(
              this::read,
              searches.size() > MAX_SEARCHES_ON_LOOP ? LoopThread::offload : Runnable::run)
          .thenCompose(this::respond);
    }

    /// Returns the final hits. [Requery] decides whether the output fields are read with all
    /// candidates, or afterwards for the final hits only.
    private CompletableFuture<Fused> read(ReadRequest.Guarantee guarantee) {

      long perShard =
          searches.stream().mapToLong(plan -> plan.maxHits(plan.window().depth())).sum();
      var counts =
          new Requery.Counts(
              perShard * collection.meta().vchannels().size(),
              searches.getFirst().maxHits(rerank.window().limit()));
      List<FieldId> wanted = outputs.fieldIds();
      highlights.addFields(wanted);
      var requery = new Requery(shardReader, context, collection, partitions(searches), guarantee);
      Requery.Fields fields = requery.divide(counts, rerank.ranking().fields(), wanted);
      return searchAll(fields.first(), guarantee)
          .thenCompose(result -> requery.complete(result, fields))
          .thenCompose(complete ->
              complete
                  .map(CompletableFuture::completedFuture)
                  .orElseGet(() -> searchAll(fields.all(), guarantee)));
    }

    private CompletableFuture<Fused> searchAll(
        List<FieldId> fields, ReadRequest.Guarantee guarantee) {
      return Futures.allAsList(
              searches.stream().map(plan -> searchOne(plan, fields, guarantee)).toList())
          .thenCompose(this::rank);
    }

    private CompletableFuture<ReducedHits> searchOne(
        SearchPlan plan, List<FieldId> fields, ReadRequest.Guarantee guarantee) {
      SearchPlan tuned = sampler.withEffort(context, collection, plan);
      return executor
          .search(context, collection, tuned, fields, guarantee)
          .thenApply(result -> {
            sampler.onSearch(context, collection, tuned, result);
            return result;
          });
    }

    private CompletableFuture<Fused> rank(List<ReducedHits> all) {
      var stats =
          new SearchResponse.Stats(
              all.stream().mapToLong(result -> result.stats().searchedRows()).sum(),
              ReadResponse.Wait.longest(
                  all.stream().map(result -> result.stats().longestWait()).toList()));
      Ranking ranking = rerank.ranking();
      // As in Milvus, a chain with a limit of its own selects the page.
      return steps
          .rank(
              context, collection, all.stream().map(ReducedHits::hits).toList(), () -> inputs(all))
          .thenCompose(inputs ->
              chains.run(context, collection, rerank.chain(), inputs, rerank.fusedDepth()))
          .thenCompose(hits ->
              rerank.chain().hasLimit()
                  ? CompletableFuture.completedFuture(hits)
                  : ranking.page(steps, context, collection, hits, ranking.candidates()))
          .thenApply(hits -> new Fused(hits, stats));
    }

    private List<Fusion.Input> inputs(List<ReducedHits> merged) {
      List<Fusion.Input> inputs = new ArrayList<>();
      boolean elementLevel = isElementLevel(collection, searches);
      for (int i = 0; i < merged.size(); i++) {
        ReducedHits result = merged.get(i);
        boolean areElements = searches.get(i).isElementLevel();
        RankedRows hits =
            areElements && !elementLevel ? result.hits().distinctByKey() : result.hits();
        inputs.add(Fusion.Input.of(hits, result.metric(), elementLevel));
      }
      return inputs;
    }

    private CompletableFuture<SearchResponse> respond(Fused fused) {
      return highlights
          .highlight(steps, context, collection, fused.rows())
          .thenCompose(fragments ->
              steps.respond(
                  context,
                  collection,
                  "search",
                  fused.rows(),
                  outputs,
                  () -> buildResponse(fused, fragments)));
    }

    private SearchResponse buildResponse(Fused result, List<SearchResponse.Highlight> fragments) {
      RankedRows fused = result.rows();
      boolean elementLevel = isElementLevel(collection, searches);
      SearchReduce.round(fused.scores(), rerank.roundDigits());
      return new SearchResponse(
          collection.meta().name(),
          fused.counts(),
          fused.keys(),
          fused.scores(),
          new SearchResponse.Fields(
              OutputColumns.build(collection, outputs, timeOptions, fused),
              outputs.names(),
              collection.primaryKey().name(),
              Arrays.stream(fused.counts()).max().orElse(0),
              SearchTask.groupColumns(rerank.grouping(), timeOptions, fused),
              elementLevel ? fused.column(CollectionSchema.ELEMENT) : null,
              fragments,
              List.of()),
          result.stats(),
          new SearchResponse.Paging(HybridTs.ZERO, /* token= */ null, /* lastBound= */ 0));
    }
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

  private List<SearchPlan> planSearches(
      CachedCollection collection, HybridSearchRequest request, RerankPlan rerank) {
    List<SearchPlan> searches = new ArrayList<>();

    for (SearchRequest subSearch : request.searches()) {
      SearchPlan plan =
          planner
              .plan(
                  collection,
                  inherit(subSearch, request),
                  rerank.candidates() > 0 ? rerank.candidates() : rerank.window().end(),
                  rerank.grouping())
              .rejectingRecall();
      if (plan.iterator() != null) {
        throw DbException.invalid("search iterator is not supported in hybrid search");
      }
      if (!searches.isEmpty() && searches.get(0).nq() != plan.nq()) {
        throw DbException.invalid(
            "sub search requests should have the same nq", searches.get(0).nq(), plan.nq());
      }
      searches.add(
          rerank.candidates() > plan.window().topK() ? plan.forTier(rerank.candidates()) : plan);
    }
    return searches;
  }

  /// Completes a sub-search with the boosts of the hybrid search, and with its partitions, template
  /// arguments and options unless the sub-search has its own.
  private static SearchRequest inherit(SearchRequest subSearch, HybridSearchRequest request) {
    ReadTarget target = subSearch.target();
    Map<String, TemplateArgument> templates = new TreeMap<>(request.target().templates());
    templates.putAll(target.templates());
    Map<String, String> params = new TreeMap<>(subSearch.params());
    if (TimestampOptions.zoneName(params).isEmpty()) {
      params.put(PropertyKeys.TIMEZONE, TimestampOptions.zoneName(request.rankParams()));
    }
    // SDKs send `false` with every sub-search, so that does not count as a choice.
    if (RequestParams.ignoresGrowing(request.rankParams())) {
      params.put(RequestParams.IGNORE_GROWING, "true");
    }
    params.putIfAbsent(
        SearchPlan.ANALYZER_NAME,
        RequestParams.getString(request.rankParams(), SearchPlan.ANALYZER_NAME));
    return new SearchRequest(
        new ReadTarget(
            target.database(),
            target.collection(),
            target.partitions().isEmpty() ? request.target().partitions() : target.partitions(),
            target.filter(),
            templates,
            target.outputFields()),
        subSearch.queries(),
        params,
        subSearch.consistency(),
        request.functionScore(),
        /* keys= */ null,
        /* highlighter= */ null,
        /* buckets= */ null);
  }

  private record Fused(RankedRows rows, SearchResponse.Stats stats)
      implements Requery.Result<Fused> {
    @Override
    public Fused withRows(RankedRows newRows) {
      return new Fused(newRows, stats);
    }
  }

  /// Returns whether all sub-searches target elements of the same struct array. If so, elements are
  /// ranked; otherwise rows are, each represented by its best element.
  private static boolean isElementLevel(CachedCollection collection, List<SearchPlan> searches) {
    return searches.stream().allMatch(SearchPlan::isElementLevel)
        && searches.stream()
                .map(plan -> collection.schema().structOf(plan.field()))
                .distinct()
                .count()
            == 1;
  }

  private RerankPlan planRerank(CachedCollection collection, HybridSearchRequest request) {
    int count = request.searches().size();
    HybridSearchRequest.checkSearchCount(count);
    if (count == 0) {
      throw HybridSearchRequest.invalidSearchCount(count);
    }
    Map<String, String> params = request.rankParams();
    UnsupportedOptionValidator.checkRead(params);
    if (params.containsKey(PropertyKeys.SEARCH_RECALL)) {
      throw DbException.invalid(PropertyKeys.SEARCH_RECALL + " must be set on a sub-search");
    }
    String limitText = params.get("limit");
    if (limitText == null) {
      throw DbException.missing("limit not found in rank_params");
    }
    Long limit = RequestParams.getLong(params, "limit");
    Long offset = RequestParams.getLong(params, "offset");
    long from = offset == null ? 0 : offset;
    long size = limit == null ? 0 : limit;
    deps.config().limits(collection).checkWindow(from, size);
    var window = new Ranking.Range((int) from, (int) size);
    Chain chain = ChainParser.forHybridSearch(request, collection.schema());
    int roundDigits = SearchPlanner.roundDigits(params);
    GroupPlan grouping =
        GroupPlan.parse(params, collection.schema(), deps.config().requests().maxGroupSize());
    String order = sharedOption(request, ORDER_BY, each -> RequestParams.getString(each, ORDER_BY));
    int candidates =
        Ranking.parseCandidates(
            sharedOption(request, PropertyKeys.CANDIDATES, Ranking::candidatesIn),
            deps.config().limits(collection));
    return new RerankPlan(
        window,
        candidates,
        roundDigits,
        grouping,
        Ranking.of(
            chain,
            SearchOrder.parse(Map.of(ORDER_BY, order), collection.schema()),
            grouping,
            groupScore(params),
            window,
            candidates));
  }

  /// Returns an option of the whole search, or an empty string. Sub-searches may set it too,
  /// because pymilvus sends the arguments of `hybrid_search` only there.
  private static String sharedOption(
      HybridSearchRequest request, String key, Function<Map<String, String>, String> reader) {
    List<String> values =
        Stream.concat(
                Stream.of(request.rankParams()),
                request.searches().stream().map(SearchRequest::params))
            .map(reader)
            .filter(value -> !value.isEmpty())
            .distinct()
            .toList();
    if (values.size() > 1) {
      throw DbException.invalid(
          key + " applies to the whole hybrid search, so it must be the same wherever it is set");
    }
    return values.isEmpty() ? "" : values.getFirst();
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
