package io.elanus.role.proxy.query;

import io.elanus.base.column.Column;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.id.FieldId;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.VChannel;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.time.HybridTs;
import io.elanus.common.ingest.NamedColumn;
import io.elanus.engine.expr.tree.Expr;
import io.elanus.engine.expr.tree.FilterFormatter;
import io.elanus.role.proxy.cache.CachedCollection;
import io.elanus.role.proxy.context.ProxyDeps;
import io.elanus.role.proxy.plan.FilterPlan;
import io.elanus.role.proxy.plan.KeyFilter;
import io.elanus.role.proxy.read.OrderBy;
import io.elanus.role.proxy.read.Requery;
import io.elanus.role.proxy.read.ShardReader;
import io.elanus.role.proxy.read.TimestampOptions;
import io.elanus.role.proxy.reduce.Aggregation;
import io.elanus.role.proxy.reduce.RankedRows;
import io.elanus.role.proxy.reduce.RowOrder;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.OutputLimit;
import io.elanus.wire.service.ReadRequest;
import io.elanus.wire.service.ReadResponse;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// Executes queries that sort or aggregate. The sort, group and aggregate columns of all matching
/// rows are processed in the proxy and must fit the memory budget. Other output fields are fetched
/// only for the returned rows.
///
/// Thread-safe.
final class AggregationExecutor {
  private final ProxyDeps deps;
  private final ShardReader shardReader;

  AggregationExecutor(ProxyDeps deps, ShardReader shardReader) {
    this.deps = deps;
    this.shardReader = shardReader;
  }

  /// The rows to read and the page to return.
  record Source(
      CachedCollection collection,
      List<PartitionId> partitions,
      ReadRequest.Guarantee guarantee,
      FilterPlan filter,
      QueryTask.Page page) {
    /// Selects the matching rows of `keys`, whose other rows may be newer. Does not sample again.
    String filterOf(PrimaryKeys keys) {
      String condition = filter.text();
      if (filter.expr() instanceof Expr.RandomSample(Expr predicate, double _)) {
        condition = predicate == null ? "" : FilterFormatter.of(predicate);
      }
      return KeyFilter.and(KeyFilter.expression(collection.primaryKey(), keys), condition);
    }
  }

  /// Merged rows and the shard responses that they came from.
  record RowResult(RankedRows rows, List<ReadResponse> responses)
      implements Requery.Result<RowResult> {
    @Override
    public RowResult withRows(RankedRows newRows) {
      return new RowResult(newRows, responses);
    }
  }

  /// Aggregated columns, in the order of the requested output fields.
  record GroupResult(List<NamedColumn> columns, List<ReadResponse> responses) {}

  /// Reads `fields` of all rows that match `filter`, in primary key order. `maxBytes` limits the
  /// response of each shard.
  private CompletableFuture<RowResult> read(
      CallContext context,
      Source source,
      String filter,
      Function<VChannel, ReadRequest.Guarantee> guarantee,
      List<FieldId> fields,
      long maxBytes) {
    return shardReader
        .readAll(
            context,
            source.collection,
            source.partitions,
            (route, shard) ->
                new ReadRequest.Query(
                        new ReadRequest.Scope(
                            shard.vchannel(),
                            source.collection.id(),
                            source.partitions,
                            source.page.ignoreGrowing()),
                        guarantee.apply(shard.vchannel()),
                        filter,
                        fields,
                        /* limit= */ -1)
                    .withOutputLimit(maxBytes))
        .thenCompose(responses ->
            shardReader
                .mergeRows(context, source.collection, responses, /* offset= */ 0, /* limit= */ -1)
                .thenApply(rows -> new RowResult(rows, responses)));
  }

  private static void add(List<FieldId> fields, @Nullable FieldSchema field) {
    if (field != null && !fields.contains(field.id())) {
      fields.add(field.id());
    }
  }

  /// Returns the sorted page of rows with the fields `outputs`. The first round reads only the sort
  /// fields; the second reads the outputs of the page by primary key, at the same timestamps.
  CompletableFuture<RowResult> readOrdered(
      CallContext context, Source source, AggregationPlan plan, List<FieldId> outputs) {
    List<FieldId> fields = new ArrayList<>();
    for (OrderBy orderBy : plan.order()) {
      add(fields, source.collection.schema().field(orderBy.name()));
    }
    return read(
            context,
            source,
            source.filter.text(),
            shard -> source.guarantee,
            fields,
            Long.MAX_VALUE)
        .thenCompose(all ->
            shardReader
                .steps()
                .rank(
                    context,
                    source.collection,
                    List.of(all.rows),
                    () -> all.withRows(page(source, plan, all.rows))))
        .thenCompose(page -> {
          PrimaryKeys keys = page.rows.keys();
          if (keys.size() == 0) {
            return CompletableFuture.completedFuture(page);
          }
          Map<VChannel, HybridTs> readTimestamps = ShardReader.readTimestamps(page.responses);
          return read(
                  context,
                  source,
                  source.filterOf(keys),
                  shard ->
                      new ReadRequest.Guarantee(
                          source.guarantee.guaranteeTs(), readTimestamps.get(shard)),
                  outputs,
                  shardReader.maxOutputBytes())
              .thenApply(found ->
                  new RowResult(
                      found.rows.take(positions(keys, found.rows.keys())), found.responses));
        });
  }

  private static RankedRows page(Source source, AggregationPlan plan, RankedRows all) {
    List<RowOrder.SortKey> by = new ArrayList<>();
    for (OrderBy orderBy : plan.order()) {
      FieldSchema field = source.collection.schema().field(orderBy.name());
      Column column = all.column(Objects.requireNonNull(field));
      by.add(new RowOrder.SortKey(column, orderBy.descending(), orderBy.nullsFirst()));
    }
    return all.take(
        RowOrder.sorted(by, all.keys().size(), source.page.offset(), source.page.limit()));
  }

  /// Returns the offset in `found` of each key of the page, skipping keys that were not found.
  private static int[] positions(PrimaryKeys pageKeys, PrimaryKeys found) {
    Map<Object, Integer> positionByKey = found.positions();
    int[] positions = new int[pageKeys.size()];
    for (int i = 0; i < positions.length; i++) {
      positions[i] = positionByKey.getOrDefault(pageKeys.keyAt(i), -1);
    }
    return Arrays.stream(positions).filter(position -> position >= 0).toArray();
  }

  /// Reads the group-by and aggregated fields of all matching rows, and returns one page of groups.
  CompletableFuture<GroupResult> readGrouped(
      CallContext context,
      Source source,
      AggregationPlan plan,
      List<String> outputs,
      TimestampOptions timeOptions) {
    List<FieldId> fields = new ArrayList<>();
    plan.groupBy().forEach(field -> add(fields, field));
    plan.aggregates().forEach(aggregate -> add(fields, aggregate.field()));
    return read(
            context,
            source,
            source.filter.text(),
            shard -> source.guarantee,
            fields,
            Long.MAX_VALUE)
        .thenCompose(all ->
            shardReader
                .steps()
                .rank(
                    context,
                    source.collection,
                    List.of(all.rows),
                    () ->
                        new GroupResult(
                            group(source, plan, outputs, timeOptions, all.rows), all.responses)));
  }

  private List<NamedColumn> group(
      Source source,
      AggregationPlan plan,
      List<String> outputs,
      TimestampOptions timeOptions,
      RankedRows rows) {
    List<Column> by = plan.groupBy().stream().map(rows::column).toList();
    Aggregation groups =
        new Aggregation(by, rows.keys().size(), deps.config().requests().maxGroups());
    // Both maps are keyed by output name. A column is formatted like its field, which is null if
    // the aggregate has a type of its own.
    Map<String, Column> columns = new HashMap<>();
    Map<String, @Nullable FieldSchema> fields = new HashMap<>();
    for (int i = 0; i < by.size(); i++) {
      FieldSchema field = plan.groupBy().get(i);
      columns.put(field.name(), groups.valuesOf(by.get(i)));
      fields.put(field.name(), field);
    }
    for (AggregationPlan.Aggregate aggregate : plan.aggregates()) {
      FieldSchema field = aggregate.field();
      Column values = field == null ? null : rows.column(field);
      Column results = groups.apply(aggregate.function(), values);
      columns.put(aggregate.name(), results);
      boolean hasFieldType = field != null && results.type() == field.type();
      fields.put(aggregate.name(), hasFieldType ? field : null);
    }
    List<RowOrder.SortKey> order = new ArrayList<>();
    for (OrderBy orderBy : plan.order()) {
      Column column = Objects.requireNonNull(columns.get(orderBy.name()));
      order.add(new RowOrder.SortKey(column, orderBy.descending(), orderBy.nullsFirst()));
    }
    int[] page =
        RowOrder.sorted(order, groups.groupCount(), source.page.offset(), source.page.limit());
    List<NamedColumn> outputColumns = new ArrayList<>();
    for (String output : outputs) {
      String name = output.strip();
      Column column = Aggregation.take(Objects.requireNonNull(columns.get(name)), page);
      outputColumns.add(toNamedColumn(name, fields.get(name), column, timeOptions));
    }
    new OutputLimit("query", shardReader.maxOutputBytes())
        .check(outputColumns.stream().mapToLong(named -> named.column().sizeBytes()).sum());
    return outputColumns;
  }

  private static NamedColumn toNamedColumn(
      String name, @Nullable FieldSchema field, Column column, TimestampOptions timeOptions) {
    if (field == null) {
      return new NamedColumn(name, /* dynamic= */ false, column);
    }
    NamedColumn formatted = timeOptions.format(field, column);
    return new NamedColumn(
        name, /* dynamic= */ false, formatted.type(), formatted.column(), formatted.elementType());
  }
}
