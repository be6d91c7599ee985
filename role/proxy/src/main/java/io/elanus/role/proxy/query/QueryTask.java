package io.elanus.role.proxy.query;

import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.error.DbException;
import io.elanus.base.id.FieldId;
import io.elanus.base.id.PartitionId;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.time.HybridTs;
import io.elanus.common.ingest.NamedColumn;
import io.elanus.role.proxy.api.QueryRequest;
import io.elanus.role.proxy.api.QueryResponse;
import io.elanus.role.proxy.cache.CachedCollection;
import io.elanus.role.proxy.consistency.GuaranteeTs;
import io.elanus.role.proxy.context.ProxyDeps;
import io.elanus.role.proxy.plan.FilterPlan;
import io.elanus.role.proxy.plan.OutputPlan;
import io.elanus.role.proxy.query.AggregationExecutor.RowResult;
import io.elanus.role.proxy.read.AsOf;
import io.elanus.role.proxy.read.OutputColumns;
import io.elanus.role.proxy.read.ReadScopes;
import io.elanus.role.proxy.read.ReadStepRunner;
import io.elanus.role.proxy.read.Requery;
import io.elanus.role.proxy.read.RequestFilters;
import io.elanus.role.proxy.read.ShardReader;
import io.elanus.role.proxy.read.TimestampOptions;
import io.elanus.role.proxy.validation.NameValidator;
import io.elanus.role.proxy.validation.RequestParams;
import io.elanus.role.proxy.validation.UnsupportedOptionValidator;
import io.elanus.wire.meta.ImportStatus;
import io.elanus.wire.meta.RowPolicy;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.QueryCoordService;
import io.elanus.wire.service.ReadRequest;
import io.elanus.wire.service.ReadResponse;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/// Plans and runs a query, which retrieves, counts or aggregates the rows that match a filter.
///
/// Thread-safe.
public final class QueryTask {
  private static final String COUNT = "count(*)";

  private final ProxyDeps deps;
  private final ShardReader shardReader;
  private final ReadStepRunner steps;
  private final AggregationExecutor aggregations;

  public QueryTask(ProxyDeps deps, ShardReader shardReader) {
    this.deps = deps;
    this.shardReader = shardReader;
    this.steps = shardReader.steps();
    this.aggregations = new AggregationExecutor(deps, shardReader);
  }

  /// A validated query. `page` counts rows; `elements` is null unless the results are elements.
  private record Plan(
      FilterPlan filter,
      OutputPlan outputs,
      List<PartitionId> partitions,
      Page page,
      TimestampOptions timeOptions,
      @Nullable AggregationPlan aggregation,
      @Nullable ElementPage elements) {
    /// Returns the fields to fetch for the final rows.
    List<FieldId> fieldIds() {
      List<FieldId> ids = outputs.fieldIds();
      if (elements != null) {
        elements.filter().fields().stream()
            .map(FieldSchema::id)
            .filter(id -> !ids.contains(id))
            .forEach(ids::add);
      }
      return ids;
    }

    /// Returns whether the only output is `count(*)`, which shards compute without returning rows.
    boolean countOnly() {
      return aggregation == null && outputs.names().isEmpty() && !outputs.primaryKey();
    }
  }

  /// The pagination options. `limit` is -1 for all rows.
  record Page(long offset, long limit, boolean iterating, boolean ignoreGrowing) {
    /// Returns the number of rows that each shard must return, or -1 for all.
    long depth() {
      return limit < 0 ? -1 : offset + limit;
    }
  }

  /// Makes one attempt at [io.elanus.role.proxy.api.DataApi#query].
  public CompletableFuture<QueryResponse> run(CallContext context, QueryRequest request) {
    NameValidator.checkCollection(request.target().collection());
    return deps.resolveRows(
            context,
            request.target().database(),
            request.target().collection(),
            RequestParams.getBoolean(request.params(), "iterator")
                ? RowPolicy.Action.QUERY_ITERATOR
                : RowPolicy.Action.QUERY)
        .thenCompose(collection ->
            RequestParams.getBoolean(request.params(), ImportStatus.REQUIRE_NO_JOBS)
                ? deps.requireNoJobs(context, collection)
                    .thenCompose(_ -> prepare(context, collection, request))
                : prepare(context, collection, request))
        .thenCompose(PlannedQuery::execute);
  }

  private CompletableFuture<PlannedQuery> prepare(
      CallContext context, CachedCollection collection, QueryRequest request) {
    List<String> filters = List.of(request.target().filter());
    return steps.plan(
        context, collection, filters, () -> new PlannedQuery(context, collection, request));
  }

  private Plan plan(CachedCollection collection, QueryRequest request) {
    List<PartitionId> partitions = ReadScopes.resolvePartitions(collection, request.target());
    Map<String, String> params = request.params();
    UnsupportedOptionValidator.checkRead(params);
    Page page = page(collection, params);
    ReadScopes.checkCollectionId(collection, params);
    List<String> requested = request.target().outputFields();
    TimestampOptions timeOptions = TimestampOptions.of(collection, params);
    AggregationPlan aggregation = AggregationPlan.parse(params, requested, collection.schema());
    boolean countOnly =
        requested.size() == 1
            && requested.get(0).strip().equalsIgnoreCase(COUNT)
            && (aggregation == null
                || (aggregation.groupBy().isEmpty() && aggregation.order().isEmpty()));
    FilterPlan filter =
        new RequestFilters(collection, params, request.target().templates())
            .forRead(request.target().filter());
    partitions = ReadScopes.prunePartitions(collection, filter, partitions);
    if (countOnly) {
      if (page.limit() >= 0) {
        throw DbException.invalid("count entities with pagination is not allowed");
      }
      OutputPlan none = OutputPlan.of(List.of(), collection.schema());
      return new Plan(
          filter,
          none,
          partitions,
          page,
          timeOptions,
          /* aggregation= */ null,
          /* elements= */ null);
    }
    if (aggregation != null) {
      checkAggregation(aggregation, page);
    }
    boolean hasAggregates = aggregation != null && !aggregation.aggregates().isEmpty();
    if (request.target().filter().isBlank() && page.limit() < 0 && !hasAggregates) {
      throw DbException.invalid("empty expression should be used with limit");
    }
    OutputPlan outputs =
        OutputPlan.of(
            aggregation != null && aggregation.isGrouped() ? List.of() : requested,
            collection.schema());
    // The primary key is returned even if it was not requested.
    OutputPlan withKey =
        new OutputPlan(
            outputs.fields(), outputs.names(), outputs.dynamicKeys(), /* primaryKey= */ true);
    ElementPage elements =
        aggregation != null && aggregation.isGrouped()
            ? null
            : ElementPage.of(filter, page, params, collection.primaryKey());
    return new Plan(
        filter,
        withKey,
        partitions,
        elements == null ? page : elements.rowPage(),
        timeOptions,
        aggregation,
        elements);
  }

  private static void checkAggregation(AggregationPlan aggregation, Page page) {
    if (page.iterating()) {
      throw DbException.invalid(
          (aggregation.order().isEmpty() ? "GROUP BY" : "ORDER BY")
              + " with iterator is not supported");
    }
    if (!aggregation.order().isEmpty() && page.limit() < 0) {
      throw DbException.invalid("ORDER BY requires explicit limit");
    }
  }

  private Page page(CachedCollection collection, Map<String, String> params) {
    RequestParams.getBoolean(params, "reduce_stop_for_best"); // Validated, but has no effect.
    boolean iterating = RequestParams.getBoolean(params, "iterator");
    boolean ignoreGrowing = RequestParams.ignoresGrowing(params);
    Long limit = RequestParams.getLong(params, "limit");
    Long offset = RequestParams.getLong(params, "offset");
    long from = offset == null ? 0 : offset;
    if (limit == null && from >= 0) {
      return new Page(from, /* limit= */ -1, iterating, ignoreGrowing);
    }
    // Without a limit, this rejects the negative offset.
    long rows = Objects.requireNonNullElse(limit, 1L);
    deps.config().limits(collection).checkWindow(from, rows);
    return new Page(from, rows, iterating, ignoreGrowing);
  }

  /// A validated query, and the steps that execute it.
  private final class PlannedQuery {
    private final CallContext context;
    private final CachedCollection collection;
    private final QueryRequest request;
    private final Plan plan;

    PlannedQuery(CallContext context, CachedCollection collection, QueryRequest request) {
      this.context = context;
      this.collection = collection;
      this.request = request;
      this.plan = plan(collection, request);
    }

    CompletableFuture<QueryResponse> execute() {
      return shardReader
          .guaranteeFor(
              context,
              collection,
              plan.partitions(),
              request.consistency(),
              AsOf.of(request.params(), request.target()),
              plan.page().iterating())
          .thenCompose(this::read);
    }

    private CompletableFuture<QueryResponse> read(ReadRequest.Guarantee guarantee) {
      AggregationPlan aggregation = plan.aggregation();
      if (aggregation != null) {
        return aggregate(aggregation, guarantee);
      }
      return plan.countOnly() ? count(guarantee) : retrieve(guarantee).thenCompose(this::respond);
    }

    private CompletableFuture<QueryResponse> aggregate(
        AggregationPlan aggregation, ReadRequest.Guarantee guarantee) {
      var source =
          new AggregationExecutor.Source(
              collection, plan.partitions(), guarantee, plan.filter(), plan.page());
      if (aggregation.isGrouped()) {
        List<String> outputs = request.target().outputFields();
        return aggregations
            .readGrouped(context, source, aggregation, outputs, plan.timeOptions())
            .thenApply(
                groups -> buildResponse(groups.columns(), outputs, groups.responses(), List.of()));
      }
      return aggregations
          .readOrdered(context, source, aggregation, plan.fieldIds())
          .thenCompose(this::respond);
    }

    private CompletableFuture<QueryResponse> count(ReadRequest.Guarantee guarantee) {
      return shardReader
          .readAll(
              context,
              collection,
              plan.partitions(),
              (_, shard) -> new ReadRequest.Count(scope(shard), guarantee, plan.filter().text()))
          .thenApply(this::sumCounts);
    }

    private QueryResponse sumCounts(List<ReadResponse> responses) {
      long total =
          ShardReader.expect(ReadResponse.Counted.class, responses).stream()
              .mapToLong(ReadResponse.Counted::rows)
              .sum();
      ColumnBuilder column = new ColumnBuilder(DataType.INT64, /* dim= */ 0, 1);
      column.addInteger(total);
      NamedColumn count = new NamedColumn(COUNT, /* dynamic= */ false, column.build());
      return new QueryResponse(
          collection.meta().name(),
          List.of(count),
          List.of(COUNT),
          collection.primaryKey().name(),
          HybridTs.ZERO,
          ShardReader.longestWait(responses),
          /* elements= */ List.of());
    }

    /// Runs a query that neither sorts nor aggregates. [Requery] decides whether the output fields
    /// are read with all candidates, or afterwards for the final rows only.
    private CompletableFuture<RowResult> retrieve(ReadRequest.Guarantee guarantee) {
      Page page = plan.page();
      // Without a limit every candidate is returned. Equal counts disable the requery.
      var counts =
          page.limit() < 0
              ? new Requery.Counts(/* candidates= */ 0, /* returned= */ 0)
              : new Requery.Counts(
                  page.depth() * collection.meta().vchannels().size(), page.limit());
      var requery = new Requery(shardReader, context, collection, plan.partitions(), guarantee);
      Requery.Fields fields = requery.divide(counts, List.of(), plan.fieldIds());
      return readShards(fields.first(), guarantee)
          .thenCompose(result -> requery.complete(result, fields))
          .thenCompose(complete ->
              complete
                  .map(CompletableFuture::completedFuture)
                  .orElseGet(() -> readShards(fields.all(), guarantee)));
    }

    private CompletableFuture<RowResult> readShards(
        List<FieldId> fields, ReadRequest.Guarantee guarantee) {
      return shardReader
          .readAll(
              context,
              collection,
              plan.partitions(),
              (_, shard) -> shardQuery(shard, fields, guarantee))
          .thenCompose(this::merge);
    }

    private ReadRequest shardQuery(
        QueryCoordService.Shard shard, List<FieldId> fields, ReadRequest.Guarantee guarantee) {
      return new ReadRequest.Query(
              scope(shard), guarantee, plan.filter().text(), fields, plan.page().depth())
          .withOutputLimit(shardReader.maxOutputBytes());
    }

    private ReadRequest.Scope scope(QueryCoordService.Shard shard) {
      return new ReadRequest.Scope(
          shard.vchannel(), collection.id(), plan.partitions(), plan.page().ignoreGrowing());
    }

    private CompletableFuture<RowResult> merge(List<ReadResponse> responses) {
      return shardReader
          .mergeRows(context, collection, responses, plan.page().offset(), plan.page().limit())
          .thenApply(rows -> new RowResult(rows, responses));
    }

    /// Selects the page of elements, if the results are elements, and builds the response.
    private CompletableFuture<QueryResponse> respond(RowResult found) {
      ElementPage elements = plan.elements();
      if (elements == null) {
        return respond(found, /* elements= */ List.of());
      }
      return steps
          .rank(context, collection, List.of(found.rows()), () -> elements.select(found.rows()))
          .thenCompose(page -> respond(found.withRows(page.rows()), page.offsets()));
    }

    private CompletableFuture<QueryResponse> respond(RowResult found, List<int[]> elements) {
      return steps.respond(
          context,
          collection,
          "query",
          found.rows(),
          plan.outputs(),
          () ->
              buildResponse(
                  OutputColumns.build(collection, plan.outputs(), plan.timeOptions(), found.rows()),
                  plan.outputs().names(),
                  found.responses(),
                  elements));
    }

    private QueryResponse buildResponse(
        List<NamedColumn> columns,
        List<String> names,
        List<ReadResponse> responses,
        List<int[]> elements) {
      // An iterator sends the snapshot of its first page with the later ones. It cannot aggregate.
      boolean firstPage = plan.page().iterating() && GuaranteeTs.isFirstPage(request.consistency());
      return new QueryResponse(
          collection.meta().name(),
          columns,
          names,
          collection.primaryKey().name(),
          firstPage ? ShardReader.latestReadTs(responses) : HybridTs.ZERO,
          ShardReader.longestWait(responses),
          elements);
    }
  }
}
