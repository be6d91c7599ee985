package io.elanus.role.proxy.write;

import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.PartitionId;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.work.WorkScope;
import io.elanus.common.ingest.NamedColumn;
import io.elanus.common.ingest.RowAssembler;
import io.elanus.common.ingest.RowPartitioner;
import io.elanus.role.proxy.api.WriteRequest;
import io.elanus.role.proxy.api.WriteResponse;
import io.elanus.role.proxy.cache.CachedCollection;
import io.elanus.role.proxy.context.ProxyDeps;
import io.elanus.role.proxy.context.RequestRetrier;
import io.elanus.role.proxy.validation.NameValidator;
import io.elanus.wire.meta.PartitionMeta;
import io.elanus.wire.meta.RowPolicy;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.status.WireStatus;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;
import java.util.function.LongConsumer;
import java.util.function.Supplier;

/// The steps that inserts, upserts and deletes share: resolving the schema and the partition,
/// generating primary keys, and computing defaults and function outputs.
///
/// Thread-safe.
public final class WriteSteps {
  private final ProxyDeps deps;

  WriteSteps(ProxyDeps deps) {
    this.deps = deps;
  }

  void checkSize(List<NamedColumn> columns) {
    long max = deps.config().requests().maxInsertBytes();
    if (max >= 0 && sizeBytes(columns) > max) {
      throw DbException.withMessagePrefix(
          ErrorCode.PARAMETER_TOO_LARGE, "insert request size exceeds maxInsertSize");
    }
  }

  /// Returns the size of the supplied columns, which is what size limits and quotas count.
  public static long sizeBytes(List<NamedColumn> columns) {
    long bytes = 0;
    for (NamedColumn column : columns) {
      bytes += column.column().sizeBytes();
    }
    return bytes;
  }

  /// Runs `work` with the cached schema and the write's mode. While the WAL rejects the write with
  /// COLLECTION_SCHEMA_MISMATCH, refreshes the cache and retries; several attempts may be needed
  /// because the catalog lags behind the WAL.
  ///
  /// If the client set `schemaTimestamp`, it receives the error instead, unless a shard has already
  /// applied its part of the write.
  CompletableFuture<WriteResponse> withFreshSchema(
      WalWriter.Write write,
      WriteRequest request,
      long schemaTimestamp,
      BiFunction<CachedCollection, WriteMode, CompletableFuture<WriteResponse>> work) {
    return write.execute(
        error -> isStale(error) && (schemaTimestamp == 0 || write.isPartlyApplied()),
        () ->
            resolveRows(write.context(), request)
                .thenCompose(collection ->
                    withKey(
                        write,
                        request,
                        collection,
                        () -> attempt(write, request, schemaTimestamp, collection, work))));
  }

  private CompletableFuture<CachedCollection> resolveRows(
      CallContext context, WriteRequest request) {
    RowPolicy.Action[] actions =
        switch (request) {
          case WriteRequest.Insert _ -> new RowPolicy.Action[] {RowPolicy.Action.INSERT};
          case WriteRequest.Upsert _ -> new RowPolicy.Action[] {RowPolicy.Action.UPSERT};
          case WriteRequest.Delete _ -> new RowPolicy.Action[] {RowPolicy.Action.DELETE};
          // The count of an update tells which rows match its filter, as a query does.
          case WriteRequest.Update _ ->
              new RowPolicy.Action[] {RowPolicy.Action.UPSERT, RowPolicy.Action.QUERY};
        };
    return deps.resolveRows(context, request.database(), request.collection(), actions);
  }

  /// Runs `work` under the request's idempotency key, if it has one.
  private CompletableFuture<WriteResponse> withKey(
      WalWriter.Write write,
      WriteRequest request,
      CachedCollection collection,
      Supplier<CompletableFuture<WriteResponse>> work) {
    CallContext context = write.context();
    if (!write.isIdempotent() && !WriteKey.isPresent(context, collection)) {
      return work.get();
    }
    long bytes =
        switch (request) {
          case WriteRequest.Insert insert -> sizeBytes(insert.columns());
          case WriteRequest.Upsert upsert -> sizeBytes(upsert.columns());
          case WriteRequest.Delete delete -> delete.expression().length();
          case WriteRequest.Update update -> update.filter().length() + sizeBytes(update.values());
        };
    return deps.runInlineOrOnPool(
        context,
        collection,
        bytes,
        () -> {
          write.makeIdempotent(
              new IdempotentWrite(WriteKey.of(context, collection.id(), request), collection));
          return write.resume(work);
        });
  }

  private CompletableFuture<WriteResponse> attempt(
      WalWriter.Write write,
      WriteRequest request,
      long schemaTimestamp,
      CachedCollection collection,
      BiFunction<CachedCollection, WriteMode, CompletableFuture<WriteResponse>> work) {
    collection.view().requireRestored(); // The name may have been reused since the admission.
    WriteMode mode = WriteMode.of(collection.meta(), write.context().requestId());
    if (!write.isPartlyApplied()) {
      checkSchemaTimestamp(collection, schemaTimestamp);
    }
    return work.apply(collection, mode)
        .whenComplete((_, failure) -> {
          if (failure != null && isStale(WireStatus.classify(failure))) {
            invalidateSchema(request, collection);
          }
        });
  }

  /// Reserves `reservedBytes` and then runs `work`, on a pool if `columns` are large.
  CompletableFuture<WriteResponse> convert(
      CallContext context,
      CachedCollection collection,
      List<NamedColumn> columns,
      long reservedBytes,
      Supplier<CompletableFuture<WriteResponse>> work) {
    return deps.withMemory(
        context,
        collection,
        reservedBytes,
        () -> deps.runInlineOrOnPool(context, collection, sizeBytes(columns), work));
  }

  private static boolean isStale(DbException error) {
    return error.code() == ErrorCode.COLLECTION_SCHEMA_MISMATCH
        || RequestRetrier.isDroppedField(error);
  }

  private void invalidateSchema(WriteRequest request, CachedCollection collection) {
    deps.caches()
        .collections()
        .invalidate(request.database(), List.of(request.collection()), collection.id());
  }

  /// Rejects a write that was built for another schema. Clients identify a schema by the timestamp
  /// of its last change, or send 0 to skip the check.
  static void checkSchemaTimestamp(CachedCollection collection, long clientSchemaTs) {
    long current = collection.meta().updateTs().value();
    if (clientSchemaTs != 0 && clientSchemaTs != current) {
      throw DbException.withExactMessage(
          ErrorCode.COLLECTION_SCHEMA_MISMATCH,
          ErrorCode.COLLECTION_SCHEMA_MISMATCH.text()
              + "[collection="
              + collection.meta().name()
              + "]: schema timestamp "
              + Long.toUnsignedString(clientSchemaTs)
              + ", current "
              + Long.toUnsignedString(current));
    }
  }

  /// Reserves the memory for completing and routing the rows, then fills in defaults and the
  /// outputs of functions. Fails unless the row policies allow all rows.
  CompletableFuture<ColumnBatch> completeRows(
      CallContext context, CachedCollection collection, RowAssembler rows) {
    rows.checkRequiredFields();
    rows.checkRowCounts();
    WriteFootprint footprint = WriteFootprint.of(collection, rows);
    return deps.withMemory(
            context, collection, footprint.totalBytes(), () -> embed(context, collection, rows))
        .thenCompose(embedded -> applyFunctions(context, collection, embedded, footprint));
  }

  private CompletableFuture<ColumnBatch> embed(
      CallContext context, CachedCollection collection, RowAssembler rows) {
    deps.modelPins().adopt(collection.meta());
    ColumnBatch batch = rows.build();
    collection.scope().checkWritable(batch);
    return deps.models().embeddings().complete(collection.schema(), batch, context);
  }

  /// Computes the outputs of local functions, on a pool if an analyzer could block.
  private CompletableFuture<ColumnBatch> applyFunctions(
      CallContext context,
      CachedCollection collection,
      ColumnBatch rows,
      WriteFootprint footprint) {
    LongConsumer meter = footprint.functionMeter(context);
    return deps.runInlineOrOnPool(
        context,
        collection,
        /* bytes= */ 0,
        () -> {
          try (var _ = WorkScope.metered(context.cancellation(), context.memory().pool(), meter)) {
            return CompletableFuture.completedFuture(collection.functions().complete(rows, meter));
          }
        });
  }

  static PrimaryKeys keysOf(CachedCollection collection, ColumnBatch rows) {
    return PrimaryKeys.ofColumn(RowPartitioner.column(rows, collection.primaryKey()));
  }

  static PrimaryKeys noKeys(CachedCollection collection) {
    return collection.primaryKey().type() == DataType.INT64
        ? PrimaryKeys.of(new long[0])
        : PrimaryKeys.of(new String[0]);
  }

  /// Gives the rows auto ids, which stay the same when the write is retried.
  static CompletableFuture<Void> generateKeys(
      WalWriter.Write write, CachedCollection collection, RowAssembler rows) {
    int count = rows.rows();
    FieldSchema key = collection.primaryKey();
    write.context().memory().grow(WriteFootprint.ofGeneratedKeys(key, count));
    return write
        .ids(count)
        .thenAccept(first -> rows.put(key, RowPartitioner.autoIdColumn(key, first, count)));
  }

  /// Rejects an explicit partition name if the collection has a partition key.
  static void checkPartitionNameAllowed(CachedCollection collection, String name) {
    if (collection.partitionKey() != null && !name.isEmpty()) {
      throw DbException.invalid(
          "not support manually specifying the partition names if partition key mode is used");
    }
  }

  /// Returns the named partition, or `_default` for an empty name. With a partition key the result
  /// is a placeholder, because each row is routed by its key.
  static PartitionId resolvePartition(CachedCollection collection, String name) {
    checkPartitionNameAllowed(collection, name);
    if (collection.partitionKey() != null) {
      return collection.hashedPartitions().get(0).id();
    }
    if (name.isEmpty()) {
      return collection.partitionId(PartitionMeta.DEFAULT_NAME);
    }
    NameValidator.checkPartition(name, /* strict= */ true);
    return collection.partitionId(name);
  }
}
