package io.elanus.role.proxy.task;

import io.elanus.base.column.Column;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.id.FieldId;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.VChannel;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.time.HybridTs;
import io.elanus.common.ingest.NamedColumn;
import io.elanus.role.proxy.cache.CachedCollection;
import io.elanus.role.proxy.plan.KeyFilter;
import io.elanus.role.proxy.reduce.Aggregation;
import io.elanus.role.proxy.reduce.Ranked;
import io.elanus.role.proxy.reduce.RowOrder;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.OutputLimit;
import io.elanus.wire.service.ReadReply;
import io.elanus.wire.service.ReadRequest;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// Queries that order or group their rows. The columns that this takes are read whole and worked on
/// here, so that all of them together have to fit the memory budget; output fields are read for the
/// rows of the page only.
///
/// Thread-safe.
final class TableReads {
  private final ProxyDeps parts;
  private final ShardReads reads;

  TableReads(ProxyDeps parts, ShardReads reads) {
    this.parts = parts;
    this.reads = reads;
  }

  /// Which rows are read, and the page to answer.
  record Source(
      CachedCollection collection,
      List<PartitionId> partitions,
      ReadRequest.Guarantee guarantee,
      String filter,
      QueryTask.Page page) {}

  /// Rows, and what the shards answered.
  record Read(Ranked rows, List<ReadReply> replies) implements Requery.Result<Read> {
    @Override
    public Read withRows(Ranked others) {
      return new Read(others, replies);
    }
  }

  /// Columns in the order of the client's output fields.
  record Grouped(List<NamedColumn> columns, List<ReadReply> replies) {}

  private CompletableFuture<Read> read(
      CallContext context,
      Source source,
      String filter,
      Function<VChannel, ReadRequest.Guarantee> guarantee,
      List<FieldId> fields,
      long maxBytes) {
    return reads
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
                        -1)
                    .withOutputLimit(maxBytes))
        .thenCompose(replies ->
            reads
                .merged(context, source.collection, replies, 0, -1)
                .thenApply(rows -> new Read(rows, replies)));
  }

  private static void add(List<FieldId> fields, @Nullable FieldSchema field) {
    if (field != null && !fields.contains(field.id())) {
      fields.add(field.id());
    }
  }

  /// The rows of the page in their order, with the fields `outputs`.
  CompletableFuture<Read> ordered(
      CallContext context, Source source, AggregationPlan plan, List<FieldId> outputs) {
    List<FieldId> fields = new ArrayList<>();
    for (OrderBy next : plan.order()) {
      add(fields, source.collection.schema().field(next.name()));
    }
    return read(context, source, source.filter, shard -> source.guarantee, fields, Long.MAX_VALUE)
        .thenCompose(all ->
            reads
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
          Map<VChannel, HybridTs> moments = ShardReads.moments(page.replies);
          return read(
                  context,
                  source,
                  KeyFilter.text(source.collection.primaryKey(), keys),
                  shard ->
                      new ReadRequest.Guarantee(source.guarantee.guaranteeTs(), moments.get(shard)),
                  outputs,
                  reads.maxOutputBytes())
              .thenApply(found ->
                  new Read(found.rows.take(places(keys, found.rows.keys())), found.replies));
        });
  }

  private static Ranked page(Source source, AggregationPlan plan, Ranked all) {
    List<RowOrder.By> by = new ArrayList<>();
    for (OrderBy next : plan.order()) {
      FieldSchema field = source.collection.schema().field(next.name());
      Column column = all.column(Objects.requireNonNull(field));
      by.add(new RowOrder.By(column, next.descending(), next.nullsFirst()));
    }
    return all.take(
        RowOrder.sorted(by, all.keys().size(), source.page.offset(), source.page.limit()));
  }

  private static int[] places(PrimaryKeys wanted, PrimaryKeys found) {
    Map<Object, Integer> placeOf = new HashMap<>();
    for (int i = 0; i < found.size(); i++) {
      placeOf.put(found.keyAt(i), i);
    }
    int[] places = new int[wanted.size()];
    for (int i = 0; i < places.length; i++) {
      places[i] = placeOf.getOrDefault(wanted.keyAt(i), -1);
    }
    return Arrays.stream(places).filter(place -> place >= 0).toArray();
  }

  CompletableFuture<Grouped> grouped(
      CallContext context,
      Source source,
      AggregationPlan plan,
      List<String> outputs,
      TimeView times) {
    List<FieldId> fields = new ArrayList<>();
    plan.groupBy().forEach(field -> add(fields, field));
    plan.aggregates().forEach(aggregate -> add(fields, aggregate.field()));
    return read(context, source, source.filter, shard -> source.guarantee, fields, Long.MAX_VALUE)
        .thenCompose(all ->
            reads
                .steps()
                .rank(
                    context,
                    source.collection,
                    List.of(all.rows),
                    () -> new Grouped(group(source, plan, outputs, times, all.rows), all.replies)));
  }

  private List<NamedColumn> group(
      Source source, AggregationPlan plan, List<String> outputs, TimeView times, Ranked rows) {
    List<Column> by = plan.groupBy().stream().map(rows::column).toList();
    Aggregation groups =
        new Aggregation(by, rows.keys().size(), parts.config().requests().maxGroups());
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
      boolean isOfField = field != null && results.type() == field.type();
      fields.put(aggregate.name(), isOfField ? field : null);
    }
    List<RowOrder.By> order = new ArrayList<>();
    for (OrderBy next : plan.order()) {
      Column column = Objects.requireNonNull(columns.get(next.name()));
      order.add(new RowOrder.By(column, next.descending(), next.nullsFirst()));
    }
    int[] page = RowOrder.sorted(order, groups.groups(), source.page.offset(), source.page.limit());
    List<NamedColumn> answer = new ArrayList<>();
    for (String output : outputs) {
      String name = output.strip();
      Column column = Aggregation.taken(Objects.requireNonNull(columns.get(name)), page);
      answer.add(named(name, fields.get(name), column, times));
    }
    new OutputLimit("query", reads.maxOutputBytes())
        .check(answer.stream().mapToLong(named -> named.column().sizeBytes()).sum());
    return answer;
  }

  private static NamedColumn named(
      String name, @Nullable FieldSchema field, Column column, TimeView times) {
    if (field == null) {
      return new NamedColumn(name, false, column);
    }
    NamedColumn shown = times.shown(field, column);
    return new NamedColumn(name, false, shown.type(), shown.column(), shown.elementType());
  }
}
