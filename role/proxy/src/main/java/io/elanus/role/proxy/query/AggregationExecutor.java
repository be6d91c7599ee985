package io.elanus.role.proxy.query;

import io.elanus.base.column.Column;
import io.elanus.base.column.Columns;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.id.FieldId;
import io.elanus.base.id.PartitionId;
import io.elanus.base.reduce.Reducer;
import io.elanus.base.reduce.Reduction;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.common.ingest.NamedColumn;
import io.elanus.engine.expr.json.JsonSortKeys;
import io.elanus.engine.expr.tree.Expr;
import io.elanus.engine.expr.tree.FieldRef;
import io.elanus.engine.expr.tree.FilterFormatter;
import io.elanus.engine.expr.tree.KeyFilter;
import io.elanus.role.proxy.cache.CachedCollection;
import io.elanus.role.proxy.context.ProxyDeps;
import io.elanus.role.proxy.plan.FilterPlan;
import io.elanus.role.proxy.read.OrderBy;
import io.elanus.role.proxy.read.Requery;
import io.elanus.role.proxy.read.ShardReader;
import io.elanus.role.proxy.read.TimestampOptions;
import io.elanus.role.proxy.reduce.Aggregation;
import io.elanus.role.proxy.reduce.RankedRows;
import io.elanus.role.proxy.reduce.RowOrder;
import io.elanus.wire.meta.ClusterVersion;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.OutputLimit;
import io.elanus.wire.service.QueryCoordService;
import io.elanus.wire.service.ReadRequest;
import io.elanus.wire.service.ReadResponse;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.SequencedMap;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/// Executes queries that sort or aggregate. The shards reduce their rows, and the proxy merges the
/// results. If a shard declines, it runs a [KeyOrderScan] instead. Other output fields are fetched
/// only for the returned rows.
///
/// Thread-safe.
final class AggregationExecutor {
  /// Bounds the candidates of a sort, which are multiplied while too many are superseded.
  private static final int MAX_CANDIDATES = 16_384;

  private static final int CANDIDATES_FACTOR = 16;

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
    ReadRequest.Scope scope(QueryCoordService.Shard shard) {
      return new ReadRequest.Scope(
          shard.vchannel(), collection.id(), partitions, page.ignoreGrowing());
    }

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

  /// Asks all shards to reduce their matching rows.
  private CompletableFuture<QuerySnapshot> pushDown(
      CallContext context, Source source, Reduction reduction) {
    return shardReader
        .readAll(
            context,
            source.collection,
            source.partitions,
            (_, shard) ->
                new ReadRequest.Count(
                    source.scope(shard), source.guarantee, source.filter.text(), reduction))
        .thenApply(responses -> new QuerySnapshot(shardReader, context, source, responses));
  }

  private static List<ReadResponse.Reduced> partials(QuerySnapshot snapshot) {
    return ShardReader.expect(ReadResponse.Counted.class, snapshot.responses()).stream()
        .map(ReadResponse.Counted::reduced)
        .filter(Objects::nonNull)
        .toList();
  }

  /// Merges the results of the shards, which share no primary keys. Returns nothing if a shard has
  /// declined.
  private static CompletableFuture<Optional<List<Column>>> merge(
      QuerySnapshot snapshot, Reduction reduction) {
    List<List<Column>> partials =
        partials(snapshot).stream().map(ReadResponse.Reduced::columns).toList();
    return partials.size() < snapshot.responses().size()
        ? CompletableFuture.completedFuture(Optional.empty())
        : merge(snapshot, reduction, partials).thenApply(Optional::of);
  }

  private static CompletableFuture<List<Column>> merge(
      QuerySnapshot snapshot, Reduction reduction, List<List<Column>> partials) {
    return snapshot.step(
        partials.stream().mapToLong(Columns::sizeBytes).sum(),
        () -> Reducer.merge(reduction, partials));
  }

  /// Returns `merged` if it is present, and otherwise scans.
  private static CompletableFuture<List<Column>> orScan(
      Optional<List<Column>> merged, QuerySnapshot snapshot, Reduction reduction) {
    return merged.isPresent()
        ? CompletableFuture.completedFuture(merged.get())
        : KeyOrderScan.run(snapshot, reduction, snapshot.source().filter.text());
  }

  /// Returns the sorted page of rows with the fields `outputs`. The first round finds its keys; the
  /// last reads their outputs at the same timestamps.
  CompletableFuture<RowResult> readOrdered(
      CallContext context, Source source, AggregationPlan plan, List<FieldId> outputs) {
    List<Reduction.Key> keys = new ArrayList<>();
    for (OrderBy orderBy : plan.order()) {
      FieldRef by = orderBy.resolve(source.collection.schema());
      keys.add(
          new Reduction.Key(by.field(), by.path(), orderBy.descending(), orderBy.nullsFirst()));
    }
    keys.add(new Reduction.Key(source.collection.primaryKey()));
    Reduction reduction = new Reduction(keys, List.of(), Math.toIntExact(source.page.depth()));
    return sort(context, source, reduction, reduction.limit(), outputs);
  }

  private CompletableFuture<RowResult> sort(
      CallContext context,
      Source source,
      Reduction reduction,
      int candidates,
      List<FieldId> outputs) {
    Reduction wider = reduction.withLimit(candidates);
    long more = (long) candidates * CANDIDATES_FACTOR;
    return pushDown(context, source, wider)
        .thenCompose(snapshot ->
            merge(snapshot, wider)
                .thenCompose(merged ->
                    verify(merged, snapshot, reduction, candidates)
                        .thenCompose(verified ->
                            verified.isEmpty() && merged.isPresent() && more <= MAX_CANDIDATES
                                ? sort(context, source, reduction, (int) more, outputs)
                                : orScan(verified, snapshot, reduction)
                                    .thenCompose(
                                        sorted -> fetch(snapshot, sorted.getLast(), outputs)))));
  }

  /// Sorts the newest matches of the candidates' keys. The rows of all other keys follow the last
  /// candidate, so the result is final if adding that candidate does not change it.
  private static CompletableFuture<Optional<List<Column>>> verify(
      Optional<List<Column>> merged, QuerySnapshot snapshot, Reduction reduction, int candidates) {
    if (merged.isEmpty()
        || partials(snapshot).stream().noneMatch(ReadResponse.Reduced::mayRepeatKeys)) {
      return CompletableFuture.completedFuture(merged);
    }
    PrimaryKeys keys = PrimaryKeys.ofColumn(merged.get().getLast());
    int from = Math.min(candidates - 1, keys.size());
    List<Column> last =
        merged.get().stream().map(column -> Columns.slice(column, from, keys.size())).toList();
    return KeyOrderScan.run(snapshot, reduction, snapshot.source().filterOf(keys))
        .thenCompose(newest ->
            merge(snapshot, reduction, List.of(newest, last))
                .thenApply(
                    withLast -> Optional.of(withLast).filter(columns -> isSame(columns, newest))));
  }

  private static boolean isSame(List<Column> a, List<Column> b) {
    return IntStream.range(0, a.size()).allMatch(c -> Columns.isSame(a.get(c), b.get(c)));
  }

  private CompletableFuture<RowResult> fetch(
      QuerySnapshot snapshot, Column sortedKeys, List<FieldId> outputs) {
    Source source = snapshot.source();
    int from = (int) Math.min(source.page.offset(), sortedKeys.rows());
    int to = (int) Math.min(source.page.depth(), sortedKeys.rows());
    PrimaryKeys keys = PrimaryKeys.ofColumn(Columns.slice(sortedKeys, from, to));
    return snapshot
        .read(source.filterOf(keys), outputs, /* limit= */ -1, shardReader.maxOutputBytes())
        .thenCompose(responses ->
            shardReader
                .mergeRows(
                    snapshot.context(),
                    source.collection,
                    responses,
                    /* offset= */ 0,
                    /* limit= */ -1)
                .thenApply(
                    rows -> new RowResult(rows.take(positions(keys, rows.keys())), responses)));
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

  /// Returns one page of groups.
  CompletableFuture<GroupResult> readGrouped(
      CallContext context,
      Source source,
      AggregationPlan plan,
      List<String> outputs,
      TimestampOptions timeOptions) {
    Aggregation aggregation =
        new Aggregation(
            List.copyOf(plan.groupBy().values()),
            plan.aggregates().stream().map(AggregationPlan.Aggregate::metric).toList(),
            source.collection.primaryKey(),
            deps.config().requests().maxGroups());
    Reduction reduction = aggregation.reduction();
    CompletableFuture<Void> supported =
        plan.hasFacets()
            ? deps.caches()
                .version()
                .require(context, ClusterVersion.FACETS, "grouping by an array or a bucket")
            : CompletableFuture.completedFuture(null);
    // Shards may decline to sort, but never to group.
    return supported
        .thenCompose(_ -> pushDown(context, source, reduction))
        .thenCompose(snapshot ->
            merge(snapshot, reduction)
                .thenApply(Optional::orElseThrow)
                .thenCompose(groups ->
                    snapshot.step(
                        Columns.sizeBytes(groups),
                        () -> page(source, plan, outputs, timeOptions, aggregation, groups)))
                .thenApply(columns -> new GroupResult(columns, snapshot.responses())));
  }

  private List<NamedColumn> page(
      Source source,
      AggregationPlan plan,
      List<String> outputs,
      TimestampOptions timeOptions,
      Aggregation aggregation,
      List<Column> groups) {
    Map<String, Output> byName = new HashMap<>();
    Iterator<Column> keys = groups.iterator();
    plan.groupBy()
        .forEach((name, by) -> byName.put(name, new Output(keys.next(), by.field(), by.path())));
    for (AggregationPlan.Aggregate aggregate : plan.aggregates()) {
      Aggregation.Metric metric = aggregate.metric();
      byName.put(
          aggregate.name(),
          new Output(aggregation.apply(metric, groups), metric.field(), metric.path()));
    }
    List<RowOrder.SortKey> order = new ArrayList<>();
    for (OrderBy orderBy : plan.order()) {
      Column column = Objects.requireNonNull(byName.get(orderBy.name())).values;
      order.add(new RowOrder.SortKey(column, orderBy.descending(), orderBy.nullsFirst()));
    }
    if (!plan.groupBy().isEmpty()) {
      // A repeated primary key can be the lowest of several groups.
      List<Column> tieBreakers = new ArrayList<>(groups.subList(0, plan.groupBy().size()));
      tieBreakers.addFirst(aggregation.firstKeys(groups));
      for (Column column : tieBreakers) {
        order.add(new RowOrder.SortKey(column, /* descending= */ false, /* nullsFirst= */ false));
      }
    }
    int[] page =
        RowOrder.sorted(order, groups.getFirst().rows(), source.page.offset(), source.page.limit());
    List<NamedColumn> outputColumns = new ArrayList<>();
    SequencedMap<String, Column> jsonKeys = new LinkedHashMap<>();
    for (String output : outputs) {
      String name = output.strip();
      Output found = Objects.requireNonNull(byName.get(name));
      Column column = Aggregation.take(found.values, page);
      if (found.isJson()) {
        jsonKeys.put(name, column);
      } else {
        outputColumns.add(toNamedColumn(name, found.field, column, timeOptions));
      }
    }
    if (!jsonKeys.isEmpty()) {
      // Clients add the members of a dynamic column to each row, with their own types.
      outputColumns.add(
          new NamedColumn(
              CollectionSchema.DYNAMIC_FIELD, /* dynamic= */ true, JsonSortKeys.decode(jsonKeys)));
    }
    new OutputLimit("query", shardReader.maxOutputBytes())
        .check(outputColumns.stream().mapToLong(named -> named.column().sizeBytes()).sum());
    return outputColumns;
  }

  /// A key or an aggregate of all groups, and the field and path that it stems from.
  private record Output(Column values, @Nullable FieldSchema field, List<String> path) {
    /// Returns whether the values are [JsonSortKeys].
    boolean isJson() {
      return !path.isEmpty() && values.type() == DataType.VARCHAR;
    }
  }

  /// Formats a column like its field, unless it has a type of its own.
  private static NamedColumn toNamedColumn(
      String name, @Nullable FieldSchema field, Column column, TimestampOptions timeOptions) {
    if (field == null || column.type() != field.type()) {
      return new NamedColumn(name, /* dynamic= */ false, column);
    }
    NamedColumn formatted = timeOptions.format(field, column);
    return new NamedColumn(
        name, /* dynamic= */ false, formatted.type(), formatted.column(), formatted.elementType());
  }
}
