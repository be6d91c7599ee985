package io.elanus.role.proxy.write;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.VChannel;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.PropertyKeys;
import io.elanus.common.ingest.RowAssembler;
import io.elanus.role.proxy.api.WriteRequest;
import io.elanus.role.proxy.api.WriteResponse;
import io.elanus.role.proxy.cache.CachedCollection;
import io.elanus.role.proxy.context.ProxyDeps;
import io.elanus.role.proxy.read.ShardReader;
import io.elanus.role.proxy.validation.NameValidator;
import io.elanus.wire.meta.WritePolicy;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.status.WireStatus;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;
import java.util.stream.Collectors;

/// Inserts rows: validates them, fills in auto ids, defaults and function outputs, routes them to
/// shards and appends them to the WAL.
///
/// Thread-safe.
public final class InsertTask {
  private static final int MAX_LISTED_OFFSETS = 100;

  private final ProxyDeps deps;
  private final ShardReader shardReader;
  private final WriteSteps steps;
  private final WalWriter writer;
  private final BiFunction<CallContext, CollectionId, CompletableFuture<Boolean>> mayUpsert;

  /// Creates the task.
  ///
  /// @param mayUpsert tells whether the caller may replace rows of a collection
  public InsertTask(
      ProxyDeps deps,
      WalWriter writer,
      ShardReader shardReader,
      BiFunction<CallContext, CollectionId, CompletableFuture<Boolean>> mayUpsert) {
    this.mayUpsert = mayUpsert;
    this.deps = deps;
    this.shardReader = shardReader;
    this.steps = new WriteSteps(deps);
    this.writer = writer;
  }

  /// Implements [io.elanus.role.proxy.api.DataApi#insert].
  public CompletableFuture<WriteResponse> run(CallContext context, WriteRequest.Insert request) {
    NameValidator.checkCollection(request.collection());
    steps.checkSize(request.columns());
    WalWriter.Write write = writer.begin(context);
    return steps.withFreshSchema(
        write,
        request,
        request.schemaTimestamp(),
        (collection, mode) ->
            mayUpsert
                .apply(context, collection.id())
                .thenCompose(mayReplace -> attempt(write, collection, mode, request, mayReplace)));
  }

  /// Makes one attempt under one version of the schema.
  private CompletableFuture<WriteResponse> attempt(
      WalWriter.Write write,
      CachedCollection collection,
      WriteMode mode,
      WriteRequest.Insert request,
      boolean mayReplace) {
    long bytes = WriteFootprint.ofConversion(collection, request.columns());
    if (WritePolicy.checksKeys(collection.meta()) || collection.partitionKey() != null) {
      bytes += WriteFootprint.ofReplacedKeys(collection, request.columns());
    }
    return steps.convert(
        write.context(),
        collection,
        request.columns(),
        bytes,
        () ->
            mode == WriteMode.COPY
                ? copy(write, collection, request)
                : insert(write, collection, request, mayReplace));
  }

  private CompletableFuture<WriteResponse> copy(
      WalWriter.Write write, CachedCollection collection, WriteRequest.Insert request) {
    RowAssembler rows =
        RowAssembler.ofStored(collection.meta(), request.columns(), request.rowCount());
    PartitionId partition = WriteSteps.resolvePartition(collection, request.partition());
    return steps
        .completeRows(write.context(), collection, rows)
        .thenCompose(batch ->
            collection.scope().guardsKeys()
                ? appendChecked(write, collection, partition, batch)
                : append(write, collection, partition, batch));
  }

  private CompletableFuture<WriteResponse> insert(
      WalWriter.Write write,
      CachedCollection collection,
      WriteRequest.Insert request,
      boolean mayReplace) {
    RowAssembler rows = new RowAssembler(collection.meta(), request.columns(), request.rowCount());
    FieldSchema key = collection.primaryKey();
    boolean generate = key.isAutoId();
    if (generate && rows.has(key)) {
      if (!collection.isEnabled(PropertyKeys.ALLOW_INSERT_AUTO_ID)) {
        // Milvus reports a supplied auto-id key as one column too many.
        int fields = collection.schema().fields().size();
        throw DbException.invalid("more fieldData has pass in", fields, fields + 1);
      }
      generate = false;
    }
    PartitionId partition = WriteSteps.resolvePartition(collection, request.partition());
    if (generate) {
      rows.checkRowCounts();
    }
    CompletableFuture<Void> generated =
        generate
            ? WriteSteps.generateKeys(write, collection, rows)
            : CompletableFuture.completedFuture(null);
    if (collection.writePolicy().hasUniqueKeys()
        && (!generate || collection.isEnabled(PropertyKeys.ALLOW_INSERT_AUTO_ID))) {
      return generated.thenCompose(
          _ -> insertUnique(write, collection, partition, rows, mayReplace));
    }
    boolean mayHitGuardedRows = collection.scope().guardsKeys() && !generate;
    return generated
        .thenCompose(_ -> steps.completeRows(write.context(), collection, rows))
        .thenCompose(batch ->
            mayHitGuardedRows
                ? appendChecked(write, collection, partition, batch)
                : append(write, collection, partition, batch));
  }

  /// Even where duplicates are allowed, a principal must not share a key with another one's row.
  private CompletableFuture<WriteResponse> appendChecked(
      WalWriter.Write write,
      CachedCollection collection,
      PartitionId partition,
      ColumnBatch batch) {
    PrimaryKeys keys = WriteSteps.keysOf(collection, batch);
    if (!KeyedRows.repeatsOf(keys, /* keepsLast= */ true).isEmpty()) {
      throw DbException.invalid(
          "duplicate primary keys are not allowed in the same batch under row policies");
    }
    return new ReadModifyWrite(deps, shardReader, write)
        .append(
            collection,
            RowRouter.inserts(collection, partition, batch),
            WriteProgress.Outcome.COMPLETE)
        .exceptionally(failure -> {
          throw toClientError(write, WireStatus.classify(failure));
        })
        .thenApply(_ -> write.progress().toResponse(keys, /* isUpsert= */ false));
  }

  private CompletableFuture<WriteResponse> insertUnique(
      WalWriter.Write write,
      CachedCollection collection,
      PartitionId partition,
      RowAssembler rows,
      boolean mayReplace) {
    rows.checkRequiredFields();
    rows.checkRowCounts();
    Column column = Objects.requireNonNull(rows.column(collection.primaryKey()));
    if (column.hasNulls()) {
      throw DbException.invalid("a primary key cannot be null");
    }
    PrimaryKeys keys = PrimaryKeys.ofColumn(column);
    return new KeyedRows(
            deps, shardReader, write, new KeyedRows.Input(collection, partition, rows, keys))
        .insert(mayReplace)
        .handle((_, failure) -> {
          if (failure == null) {
            return write.progress().toResponse(keys, /* isUpsert= */ false);
          }
          DbException error = toClientError(write, WireStatus.classify(failure));
          Set<VChannel> committed =
              collection.meta().vchannels().stream()
                  .filter(write.progress()::isCommitted)
                  .collect(Collectors.toSet());
          int[] written =
              Arrays.stream(RowRouter.indexesIn(collection, keys, committed))
                  .filter(row -> !write.progress().isSkipped(row))
                  .toArray();
          throw written.length == 0
              ? error
              : error.inContext(
                  "%d of the rows were written, starting with those at the offsets %s"
                      .formatted(
                          written.length,
                          Arrays.stream(written).limit(MAX_LISTED_OFFSETS).boxed().toList()));
        });
  }

  private static CompletableFuture<WriteResponse> append(
      WalWriter.Write write,
      CachedCollection collection,
      PartitionId partition,
      ColumnBatch batch) {
    PrimaryKeys keys = WriteSteps.keysOf(collection, batch);
    // Within one partition, the order of the rows tells which one is the last.
    List<ColumnBatch> generations = List.of(batch);
    if (collection.partitionKey() != null
        && !KeyedRows.repeatsOf(keys, /* keepsLast= */ true).isEmpty()) {
      write.context().memory().grow(batch.sizeBytes());
      generations = RowRouter.generations(collection, batch, keys);
    }
    return write
        .insert(
            generations.stream()
                .map(rows -> RowRouter.inserts(collection, partition, rows))
                .toList())
        .exceptionally(failure -> {
          throw toClientError(write, WireStatus.classify(failure));
        })
        .thenApply(_ -> write.progress().toResponse(keys, /* isUpsert= */ false));
  }

  /// SDKs resend a rate-limited insert, which would duplicate the rows that other shards accepted.
  /// So would an application after it has freed a full disk.
  private static DbException toClientError(WalWriter.Write write, DbException error) {
    boolean isDiskFull = error.code() == ErrorCode.DISK_LIMIT_EXCEEDED;
    return (isDiskFull || error.code() == ErrorCode.RATE_LIMIT)
            && write.mayBeApplied()
            && !write.isIdempotent()
        ? DbException.withMessageSuffix(
                isDiskFull ? error.code() : ErrorCode.SERVICE_INTERNAL,
                "some of the rows may have been inserted, read them before retrying: "
                    + error.getMessage())
            .causedBy(error)
        : error;
  }
}
