package io.elanus.role.proxy.query;

import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.error.DbException;
import io.elanus.base.error.Invariant;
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
import io.elanus.role.proxy.read.OutputColumns;
import io.elanus.role.proxy.read.ReadScopes;
import io.elanus.role.proxy.read.Requery;
import io.elanus.role.proxy.read.RequestFilters;
import io.elanus.role.proxy.read.ShardReader;
import io.elanus.role.proxy.read.TimestampOptions;
import io.elanus.role.proxy.validation.NameValidator;
import io.elanus.role.proxy.validation.RequestParams;
import io.elanus.role.proxy.validation.UnsupportedOptionValidator;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.QueryCoordService;
import io.elanus.wire.service.ReadRequest;
import io.elanus.wire.service.ReadResponse;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/// Plans and runs a query, which retrieves, counts or aggregates the rows that match a filter.
///
/// Thread-safe.
public final class QueryTask {
  private static final String COUNT = "count(*)";

  private final ProxyDeps deps;
  private final ShardReader shardReader;
  private final AggregationExecutor aggregations;

  public QueryTask(ProxyDeps deps, ShardReader shardReader) {
    this.deps = deps;
    this.shardReader = shardReader;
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
    return deps.resolveCollection(
            context, request.target().database(), request.target().collection())
        .thenCompose(collection ->
            shardReader
                .steps()
                .plan(
                    context,
                    collection,
                    List.of(request.target().filter()),
                    () -> plan(collection, request))
                .thenCompose(plan -> read(context, collection, plan, request)));
  }

  private CompletableFuture<QueryResponse> read(
      CallContext context, CachedCollection collection, Plan plan, QueryRequest request) {
    return shardReader
        .guarantee(context, collection, request.consistency(), plan.page().iterating())
        .thenCompose(guarantee -> {
          AggregationPlan aggregation = plan.aggregation();
          if (aggregation != null) {
            return aggregate(context, collection, plan, aggregation, guarantee, request);
          }
          return plan.countOnly()
              ? count(context, collection, plan, guarantee)
              : retrieve(context, collection, plan, guarantee, request);
        });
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

  private CompletableFuture<QueryResponse> aggregate(
      CallContext context,
      CachedCollection collection,
      Plan plan,
      AggregationPlan aggregation,
      ReadRequest.Guarantee guarantee,
      QueryRequest request) {
    AggregationExecutor.Source source =
        new AggregationExecutor.Source(
            collection, plan.partitions(), guarantee, plan.filter().text(), plan.page());
    if (aggregation.isGrouped()) {
      List<String> outputs = request.target().outputFields();
      return aggregations
          .readGrouped(context, source, aggregation, outputs, plan.timeOptions())
          .thenApply(
              groups -> buildResponse(collection, groups.columns(), outputs, groups.responses()));
    }
    return aggregations
        .readOrdered(context, source, aggregation, plan.fieldIds())
        .thenCompose(found -> respond(context, collection, plan, found, HybridTs.ZERO));
  }

  private static QueryResponse buildResponse(
      CachedCollection collection,
      List<NamedColumn> columns,
      List<String> names,
      List<ReadResponse> responses) {
    return new QueryResponse(
        collection.meta().name(),
        columns,
        names,
        collection.primaryKey().name(),
        HybridTs.ZERO,
        ShardReader.longestWait(responses),
        /* elements= */ List.of());
  }

  private Page page(CachedCollection collection, Map<String, String> params) {
    RequestParams.getBoolean(params, "reduce_stop_for_best"); // Validated, but has no effect.
    boolean iterating = RequestParams.getBoolean(params, "iterator");
    boolean ignoreGrowing = RequestParams.ignoresGrowing(params);
    Long limit = RequestParams.getLong(params, "limit");
    if (limit == null) {
      return new Page(/* offset= */ 0, /* limit= */ -1, iterating, ignoreGrowing);
    }
    Long offset = RequestParams.getLong(params, "offset");
    long from = offset == null ? 0 : offset;
    deps.config().limits(collection).checkWindow(from, limit);
    return new Page(from, limit, iterating, ignoreGrowing);
  }

  private static ReadRequest.Scope scope(
      CachedCollection collection, Plan plan, QueryCoordService.Shard shard) {
    return new ReadRequest.Scope(
        shard.vchannel(), collection.id(), plan.partitions(), plan.page().ignoreGrowing());
  }

  private CompletableFuture<QueryResponse> count(
      CallContext context,
      CachedCollection collection,
      Plan plan,
      ReadRequest.Guarantee guarantee) {
    return shardReader
        .readAll(
            context,
            collection,
            plan.partitions(),
            (route, shard) ->
                new ReadRequest.Count(
                    scope(collection, plan, shard), guarantee, plan.filter().text()))
        .thenApply(responses -> {
          long total = 0;
          for (ReadResponse response : responses) {
            Invariant.check(
                response instanceof ReadResponse.Counted,
                "unexpected response to a count: %s",
                response);
            total += ((ReadResponse.Counted) response).rows();
          }
          ColumnBuilder column = new ColumnBuilder(DataType.INT64, /* dim= */ 0, 1);
          column.addInteger(total);
          return new QueryResponse(
              collection.meta().name(),
              List.of(new NamedColumn(COUNT, /* dynamic= */ false, column.build())),
              List.of(COUNT),
              collection.primaryKey().name(),
              HybridTs.ZERO,
              ShardReader.longestWait(responses),
              /* elements= */ List.of());
        });
  }

  /// Runs a query that neither sorts nor aggregates. [Requery] decides whether the output fields
  /// are read with all candidates, or afterwards for the final rows only.
  private CompletableFuture<QueryResponse> retrieve(
      CallContext context,
      CachedCollection collection,
      Plan plan,
      ReadRequest.Guarantee guarantee,
      QueryRequest request) {
    Page page = plan.page();
    boolean firstPage = page.iterating() && GuaranteeTs.isFirstPage(request.consistency());
    // Without a limit every candidate is returned. Equal counts disable the requery.
    var counts =
        page.limit() < 0
            ? new Requery.Counts(/* candidates= */ 0, /* returned= */ 0)
            : new Requery.Counts(page.depth() * collection.meta().vchannels().size(), page.limit());
    return new Requery(shardReader, context, collection, plan.partitions(), guarantee)
        .run(
            counts,
            List.of(),
            plan.fieldIds(),
            fields -> read(context, collection, plan, guarantee, fields))
        .thenCompose(found ->
            respond(
                context,
                collection,
                plan,
                found,
                firstPage ? ShardReader.latestReadTs(found.responses()) : HybridTs.ZERO));
  }

  private CompletableFuture<AggregationExecutor.RowResult> read(
      CallContext context,
      CachedCollection collection,
      Plan plan,
      ReadRequest.Guarantee guarantee,
      List<FieldId> fields) {
    Page page = plan.page();
    return shardReader
        .readAll(
            context,
            collection,
            plan.partitions(),
            (route, shard) ->
                new ReadRequest.Query(
                        scope(collection, plan, shard),
                        guarantee,
                        plan.filter().text(),
                        fields,
                        page.depth())
                    .withOutputLimit(shardReader.maxOutputBytes()))
        .thenCompose(responses ->
            shardReader
                .mergeRows(context, collection, responses, page.offset(), page.limit())
                .thenApply(rows -> new AggregationExecutor.RowResult(rows, responses)));
  }

  /// Builds the response. `sessionTs` is the snapshot that an iterator sends with its later pages,
  /// or zero unless this is a first page.
  private CompletableFuture<QueryResponse> respond(
      CallContext context,
      CachedCollection collection,
      Plan plan,
      AggregationExecutor.RowResult found,
      HybridTs sessionTs) {
    ElementPage elements = plan.elements();
    if (elements == null) {
      return respond(context, collection, plan, found, sessionTs, List.of());
    }
    return shardReader
        .steps()
        .rank(context, collection, List.of(found.rows()), () -> elements.select(found.rows()))
        .thenCompose(page ->
            respond(
                context, collection, plan, found.withRows(page.rows()), sessionTs, page.offsets()));
  }

  private CompletableFuture<QueryResponse> respond(
      CallContext context,
      CachedCollection collection,
      Plan plan,
      AggregationExecutor.RowResult found,
      HybridTs sessionTs,
      List<int[]> elements) {
    return shardReader
        .steps()
        .respond(
            context,
            collection,
            "query",
            found.rows(),
            plan.outputs(),
            () ->
                new QueryResponse(
                    collection.meta().name(),
                    OutputColumns.build(
                        collection, plan.outputs(), plan.timeOptions(), found.rows()),
                    plan.outputs().names(),
                    collection.primaryKey().name(),
                    sessionTs,
                    ShardReader.longestWait(found.responses()),
                    elements));
  }
}
