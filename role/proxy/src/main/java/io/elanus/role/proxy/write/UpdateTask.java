package io.elanus.role.proxy.write;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.error.DbException;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.VChannel;
import io.elanus.base.loop.Futures;
import io.elanus.base.reduce.Reduction;
import io.elanus.base.schema.FieldSchema;
import io.elanus.common.ingest.RowAssembler;
import io.elanus.engine.expr.json.JsonSortKeys;
import io.elanus.engine.expr.tree.FieldRef;
import io.elanus.engine.expr.tree.KeyFilter;
import io.elanus.role.proxy.api.WriteRequest;
import io.elanus.role.proxy.api.WriteResponse;
import io.elanus.role.proxy.cache.CachedCollection;
import io.elanus.role.proxy.context.ProxyDeps;
import io.elanus.role.proxy.read.RequestFilters;
import io.elanus.role.proxy.read.ShardReader;
import io.elanus.role.proxy.validation.NameValidator;
import io.elanus.role.proxy.validation.UnsupportedFeature;
import io.elanus.wire.message.Message;
import io.elanus.wire.meta.History;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.ReadRequest;
import io.elanus.wire.service.ReadResponse;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Function;
import java.util.function.LongFunction;

/// Updates the rows that match a filter: a [FilteredWrite] whose keys become a partial upsert. Both
/// read at the same timestamp, which is the precondition of the append.
///
/// Thread-safe.
public final class UpdateTask {
  private final ProxyDeps deps;
  private final WriteSteps steps;
  private final ShardReader shardReader;
  private final WalWriter writer;

  public UpdateTask(ProxyDeps deps, ShardReader shardReader, WalWriter writer) {
    this.deps = deps;
    this.steps = new WriteSteps(deps);
    this.shardReader = shardReader;
    this.writer = writer;
  }

  /// Implements [io.elanus.role.proxy.api.DataApi#update].
  ///
  /// @param admit charges the quota for a number of bytes, before any of them is written
  public CompletableFuture<WriteResponse> run(
      CallContext context,
      WriteRequest.Update request,
      LongFunction<CompletableFuture<Void>> admit) {
    NameValidator.checkCollection(request.collection());
    steps.checkSize(request.values());
    if (request.templates().containsKey(History.AS_OF)) {
      throw UnsupportedFeature.TIME_TRAVEL.rejection(History.AS_OF);
    }
    WalWriter.Write write = writer.begin(context);
    return steps.withFreshSchema(
        write,
        request,
        /* schemaTimestamp= */ 0,
        (collection, _) ->
            steps.convert(
                context,
                collection,
                request.values(),
                WriteFootprint.ofConversion(collection, request.values()),
                () -> new Update(write, collection, request, admit).run()));
  }

  /// One request under one version of the schema.
  private final class Update implements FilteredWrite.Change {
    private final WalWriter.Write write;
    private final CachedCollection collection;
    private final WriteRequest.Update request;
    private final LongFunction<CompletableFuture<Void>> admit;
    private final PartitionId partition;
    private final boolean spansPartitions;
    private final RowAssembler values;
    private final PartialUpdateMerger merger;
    private final AtomicBoolean isCharged = new AtomicBoolean();

    /// Validates the values, so that their errors do not depend on whether any row matches.
    Update(
        WalWriter.Write write,
        CachedCollection collection,
        WriteRequest.Update request,
        LongFunction<CompletableFuture<Void>> admit) {
      this.write = write;
      this.collection = collection;
      this.request = request;
      this.admit = admit;
      this.partition = WriteSteps.resolvePartition(collection, request.partition());
      this.spansPartitions =
          request.partition().isEmpty() || collection.writePolicy().spansPartitions();
      this.merger = new PartialUpdateMerger(deps, shardReader, write.context(), spansPartitions);
      this.values = new RowAssembler(collection.meta(), request.values(), /* rows= */ 1);
      if (request.values().isEmpty()) {
        throw DbException.invalid("an update needs the new value of at least one field");
      }
      if (values.has(collection.primaryKey())) {
        throw DbException.invalid(
            "an update cannot change the primary key %s; select the rows with the filter"
                .formatted(collection.primaryKey().name()));
      }
      values.checkRowCounts();
      collection.schema().fields().stream().filter(values::has).forEach(values::completeColumn);
    }

    CompletableFuture<WriteResponse> run() {
      PartitionId scope = request.partition().isEmpty() ? Message.Delete.ALL_PARTITIONS : partition;
      return shardReader
          .steps()
          .plan(
              write.context(),
              collection,
              List.of(request.filter()),
              () ->
                  new RequestFilters(collection, request.params(), request.templates())
                      .forUpdate(request.filter()))
          .thenCompose(filter ->
              new FilteredWrite(deps, shardReader, write, this, /* isFirstPass= */ true)
                  .run(collection, scope, filter))
          .thenApply(_ -> {
            int count = write.progress().deleted();
            return new WriteResponse(
                WriteSteps.noKeys(collection),
                /* inserted= */ count,
                /* deleted= */ count,
                /* upserted= */ count,
                write.progress().tick(),
                new BitSet());
          });
    }

    @Override
    public String verb() {
      return "update";
    }

    @Override
    public boolean adds(FieldRef path) {
      Column column = values.column(path.field());
      var input = Reduction.Input.of(path.field(), path.path(), Reduction.Encoding.GROUP_KEY);
      return column != null && !JsonSortKeys.encode(input, column).isNull(0);
    }

    @Override
    public CompletableFuture<Function<VChannel, ReadModifyWrite.Part>> prepare(
        CallContext context,
        PrimaryKeys keys,
        Set<VChannel> shards,
        ReadRequest.Guarantee guarantee) {
      if (keys.size() == 0) {
        return CompletableFuture.completedFuture(
            _ -> new ReadModifyWrite.Part(List.of(), WriteProgress.Outcome.COMPLETE));
      }
      var upsert =
          new WriteRequest.Upsert(
              request.database(),
              request.collection(),
              request.partition(),
              request.values(),
              /* rowCount= */ 1,
              new WriteRequest.Upsert.Options(
                  /* schemaTimestamp= */ 0, /* partial= */ true, Map.of()));
      return deps.withMemory(
              context,
              collection,
              WriteFootprint.ofUpdate(request.values(), keys),
              () ->
                  rowsOf(keys)
                      .prepare(context, upsert, shards, guarantee)
                      .thenCombine(rejectDuplicates(context, keys, guarantee), (parts, _) -> parts))
          .thenCompose(parts -> charge(shards, parts).thenApply(_ -> parts));
    }

    private KeyedRows rowsOf(PrimaryKeys keys) {
      FieldSchema key = collection.primaryKey();
      ColumnBuilder column = new ColumnBuilder(key.type(), /* dim= */ 0, keys.size());
      switch (keys) {
        case PrimaryKeys.Longs(long[] all) -> Arrays.stream(all).forEach(column::addInteger);
        case PrimaryKeys.Strings(String[] all) -> Arrays.stream(all).forEach(column::addString);
      }
      RowAssembler rows = values.take(new int[keys.size()]);
      rows.put(key, column.build());
      var input = new KeyedRows.Input(collection, partition, rows, keys);
      return new KeyedRows(deps, shardReader, write, input, merger);
    }

    /// An upsert replaces all rows of a key, also those that do not match. A collection with unique
    /// keys can have duplicates too, from before it had the property.
    private CompletableFuture<Void> rejectDuplicates(
        CallContext context, PrimaryKeys keys, ReadRequest.Guarantee guarantee) {
      List<PartitionId> partitions = spansPartitions ? List.of() : List.of(partition);
      String filter = KeyFilter.expression(collection.primaryKey(), keys);
      return shardReader
          .readAll(
              context,
              collection,
              partitions,
              (_, shard) ->
                  new ReadRequest.Count(
                      new ReadRequest.Scope(
                          shard.vchannel(),
                          collection.id(),
                          partitions,
                          /* ignoreGrowing= */ false),
                      guarantee,
                      filter))
          .thenAccept(responses -> {
            long rows =
                ShardReader.expect(ReadResponse.Counted.class, responses).stream()
                    .mapToLong(ReadResponse.Counted::rows)
                    .sum();
            if (rows > keys.size()) {
              throw DbException.invalid(
                  "the %d primary keys that match have %d rows, and an update would keep only one of each; remove the duplicates first, by upserting the rows to keep"
                      .formatted(keys.size(), rows));
            }
          });
    }

    /// Charges the rows of the first attempt, which covers all shards.
    private CompletableFuture<Void> charge(
        Set<VChannel> shards, Function<VChannel, ReadModifyWrite.Part> parts) {
      if (isCharged.getAndSet(true)) {
        return Futures.done();
      }
      return admit.apply(
          shards.stream()
              .flatMap(shard -> parts.apply(shard).messages().stream())
              .mapToLong(message ->
                  message instanceof Message.Insert insert ? insert.rows().sizeBytes() : 0)
              .sum());
    }
  }
}
