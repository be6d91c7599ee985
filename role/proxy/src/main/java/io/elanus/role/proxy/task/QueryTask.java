package io.elanus.role.proxy.task;

import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.error.DbException;
import io.elanus.base.error.Invariant;
import io.elanus.base.id.FieldId;
import io.elanus.base.id.PartitionId;
import io.elanus.base.schema.DataType;
import io.elanus.base.time.HybridTs;
import io.elanus.common.ingest.NamedColumn;
import io.elanus.role.proxy.api.QueryReply;
import io.elanus.role.proxy.api.QueryRequest;
import io.elanus.role.proxy.cache.CachedCollection;
import io.elanus.role.proxy.check.Names;
import io.elanus.role.proxy.check.RequestParams;
import io.elanus.role.proxy.plan.FilterPlan;
import io.elanus.role.proxy.plan.OutputPlan;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.QueryCoordService;
import io.elanus.wire.service.ReadReply;
import io.elanus.wire.service.ReadRequest;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/// One scalar query: rows by filter in ascending order of their keys, or their count.
///
/// Thread-safe.
final class QueryTask {
  private static final String COUNT = "count(*)";

  private final ProxyDeps parts;
  private final ShardReads reads;
  private final TableReads tables;

  QueryTask(ProxyDeps parts, ShardReads reads) {
    this.parts = parts;
    this.reads = reads;
    this.tables = new TableReads(parts, reads);
  }

  /// A query after its checks. `limit` is -1 for all rows.
  private record Plan(
      FilterPlan filter,
      OutputPlan outputs,
      List<PartitionId> partitions,
      Page page,
      TimeView times,
      @Nullable AggregationPlan table) {
    /// Whether only the number of rows is asked for.
    boolean counting() {
      return table == null && outputs.names().isEmpty() && !outputs.primaryKey();
    }
  }

  /// `limit` is -1 for all rows.
  record Page(long offset, long limit, boolean iterating, boolean ignoreGrowing) {
    long depth() {
      return limit < 0 ? -1 : offset + limit;
    }
  }

  CompletableFuture<QueryReply> run(CallContext context, QueryRequest request) {
    Names.collection(request.target().collection());
    return parts
        .collection(context, request.target().database(), request.target().collection())
        .thenCompose(collection ->
            reads
                .steps()
                .plan(
                    context,
                    collection,
                    List.of(request.target().filter()),
                    () -> plan(collection, request))
                .thenCompose(plan -> read(context, collection, plan, request)));
  }

  private CompletableFuture<QueryReply> read(
      CallContext context, CachedCollection collection, Plan plan, QueryRequest request) {
    return reads
        .guarantee(context, collection, request.consistency(), plan.page().iterating())
        .thenCompose(guarantee -> {
          AggregationPlan table = plan.table();
          if (table != null) {
            return table(context, collection, plan, table, guarantee, request);
          }
          return plan.counting()
              ? count(context, collection, plan, guarantee)
              : rows(context, collection, plan, guarantee, request);
        });
  }

  private Plan plan(CachedCollection collection, QueryRequest request) {
    List<PartitionId> partitions = ReadScopes.partitions(collection, request.target());
    Map<String, String> params = request.params();
    Page page = page(collection, params);
    ReadScopes.checkCollectionId(collection, params);
    List<String> asked = request.target().outputFields();
    TimeView times = TimeView.of(collection, params);
    AggregationPlan table = AggregationPlan.read(params, asked, collection.schema());
    boolean counting =
        asked.size() == 1
            && asked.get(0).strip().equalsIgnoreCase(COUNT)
            && (table == null || (table.groupBy().isEmpty() && table.order().isEmpty()));
    FilterPlan filter =
        collection
            .filters()
            .in(times.zone())
            .forQuery(request.target().filter(), request.target().templates());
    partitions = ReadScopes.pruned(collection, filter, partitions);
    if (counting) {
      if (page.limit() >= 0) {
        throw DbException.invalid("count entities with pagination is not allowed");
      }
      OutputPlan none = OutputPlan.of(List.of(), collection.schema());
      return new Plan(filter, none, partitions, page, times, null);
    }
    if (table != null) {
      checkTable(table, page);
    }
    boolean isShort = table != null && !table.aggregates().isEmpty();
    if (request.target().filter().isBlank() && page.limit() < 0 && !isShort) {
      throw DbException.invalid("empty expression should be used with limit");
    }
    OutputPlan outputs =
        OutputPlan.of(table != null && table.isGrouped() ? List.of() : asked, collection.schema());
    // The key is always answered, asked for or not.
    OutputPlan withKey =
        new OutputPlan(outputs.fields(), outputs.names(), outputs.dynamicKeys(), true);
    return new Plan(filter, withKey, partitions, page, times, table);
  }

  private static void checkTable(AggregationPlan table, Page page) {
    if (page.iterating()) {
      throw DbException.invalid(
          (table.order().isEmpty() ? "GROUP BY" : "ORDER BY") + " with iterator is not supported");
    }
    if (!table.order().isEmpty() && page.limit() < 0) {
      throw DbException.invalid("ORDER BY requires explicit limit");
    }
  }

  private CompletableFuture<QueryReply> table(
      CallContext context,
      CachedCollection collection,
      Plan plan,
      AggregationPlan table,
      ReadRequest.Guarantee guarantee,
      QueryRequest request) {
    TableReads.Source source =
        new TableReads.Source(
            collection, plan.partitions(), guarantee, plan.filter().text(), plan.page());
    if (table.isGrouped()) {
      List<String> outputs = request.target().outputFields();
      return tables
          .grouped(context, source, table, outputs, plan.times())
          .thenApply(groups -> reply(collection, groups.columns(), outputs, groups.replies()));
    }
    return tables
        .ordered(context, source, table, plan.outputs().fieldIds())
        .thenCompose(found -> respond(context, collection, plan, found, HybridTs.ZERO));
  }

  private static QueryReply reply(
      CachedCollection collection,
      List<NamedColumn> columns,
      List<String> names,
      List<ReadReply> replies) {
    return new QueryReply(
        collection.meta().name(),
        columns,
        names,
        collection.primaryKey().name(),
        HybridTs.ZERO,
        ShardReads.longestWait(replies));
  }

  private Page page(CachedCollection collection, Map<String, String> params) {
    RequestParams.strictFlag(params, "reduce_stop_for_best");
    boolean iterating = RequestParams.strictFlag(params, "iterator");
    boolean ignoreGrowing = RequestParams.flag(params, "ignore_growing");
    Long limit = RequestParams.number(params, "limit");
    if (limit == null) {
      return new Page(0, -1, iterating, ignoreGrowing);
    }
    Long offset = RequestParams.number(params, "offset");
    long from = offset == null ? 0 : offset;
    parts.config().limits(collection).checkWindow(from, limit);
    return new Page(from, limit, iterating, ignoreGrowing);
  }

  private static ReadRequest.Scope scope(
      CachedCollection collection, Plan plan, QueryCoordService.Shard shard) {
    return new ReadRequest.Scope(
        shard.vchannel(), collection.id(), plan.partitions(), plan.page().ignoreGrowing());
  }

  private CompletableFuture<QueryReply> count(
      CallContext context,
      CachedCollection collection,
      Plan plan,
      ReadRequest.Guarantee guarantee) {
    return reads
        .readAll(
            context,
            collection,
            plan.partitions(),
            (route, shard) ->
                new ReadRequest.Count(
                    scope(collection, plan, shard), guarantee, plan.filter().text()))
        .thenApply(replies -> {
          long total = 0;
          for (ReadReply reply : replies) {
            Invariant.check(
                reply instanceof ReadReply.Counted, "a count was answered by %s", reply);
            total += ((ReadReply.Counted) reply).rows();
          }
          ColumnBuilder column = new ColumnBuilder(DataType.INT64, 0, 1);
          column.addInteger(total);
          return new QueryReply(
              collection.meta().name(),
              List.of(new NamedColumn(COUNT, false, column.build())),
              List.of(COUNT),
              collection.primaryKey().name(),
              HybridTs.ZERO,
              ShardReads.longestWait(replies));
        });
  }

  private CompletableFuture<QueryReply> rows(
      CallContext context,
      CachedCollection collection,
      Plan plan,
      ReadRequest.Guarantee guarantee,
      QueryRequest request) {
    Page page = plan.page();
    boolean firstPage =
        page.iterating()
            && Long.compareUnsigned(request.consistency().guaranteeTimestamp(), 2) <= 0;
    // Without a limit every candidate is returned.
    var counts =
        page.limit() < 0
            ? new Requery.Counts(0, 0)
            : new Requery.Counts(page.depth() * collection.meta().vchannels().size(), page.limit());
    return new Requery(reads, context, collection, plan.partitions(), guarantee)
        .run(
            counts,
            List.of(),
            plan.outputs().fieldIds(),
            fields -> read(context, collection, plan, guarantee, fields))
        .thenCompose(found ->
            respond(
                context,
                collection,
                plan,
                found,
                firstPage ? ShardReads.latestRead(found.replies()) : HybridTs.ZERO));
  }

  private CompletableFuture<TableReads.Read> read(
      CallContext context,
      CachedCollection collection,
      Plan plan,
      ReadRequest.Guarantee guarantee,
      List<FieldId> fields) {
    Page page = plan.page();
    return reads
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
                    .withOutputLimit(reads.maxOutputBytes()))
        .thenCompose(replies ->
            reads
                .merged(context, collection, replies, page.offset(), page.limit())
                .thenApply(rows -> new TableReads.Read(rows, replies)));
  }

  private CompletableFuture<QueryReply> respond(
      CallContext context,
      CachedCollection collection,
      Plan plan,
      TableReads.Read found,
      HybridTs sessionTs) {
    return reads
        .steps()
        .respond(
            context,
            collection,
            "query",
            found.rows(),
            plan.outputs(),
            () ->
                new QueryReply(
                    collection.meta().name(),
                    OutputColumns.columns(collection, plan.outputs(), plan.times(), found.rows()),
                    plan.outputs().names(),
                    collection.primaryKey().name(),
                    sessionTs,
                    ShardReads.longestWait(found.replies())));
  }
}
