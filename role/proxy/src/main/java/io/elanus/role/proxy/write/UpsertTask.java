package io.elanus.role.proxy.write;

import io.elanus.base.column.Column;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.PartitionId;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.common.ingest.RowAssembler;
import io.elanus.role.proxy.api.ArrayOp;
import io.elanus.role.proxy.api.WriteRequest;
import io.elanus.role.proxy.api.WriteResponse;
import io.elanus.role.proxy.cache.CachedCollection;
import io.elanus.role.proxy.context.ProxyDeps;
import io.elanus.role.proxy.read.ShardReader;
import io.elanus.role.proxy.validation.NameValidator;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.status.WireStatus;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/// Replaces rows by primary key. On each VChannel the delete and the insert form one transaction,
/// so a reader sees both or neither.
///
/// Thread-safe.
public final class UpsertTask {
  private final ProxyDeps deps;
  private final WriteSteps steps;
  private final WalWriter writer;
  private final ShardReader shardReader;

  public UpsertTask(ProxyDeps deps, WalWriter writer, ShardReader shardReader) {
    this.deps = deps;
    this.steps = new WriteSteps(deps);
    this.writer = writer;
    this.shardReader = shardReader;
  }

  /// Implements [io.elanus.role.proxy.api.DataApi#upsert].
  public CompletableFuture<WriteResponse> run(CallContext context, WriteRequest.Upsert request) {
    NameValidator.checkCollection(request.collection());
    steps.checkSize(request.columns());
    WalWriter.Write write = writer.begin(context);
    long schemaTimestamp = request.options().schemaTimestamp();
    boolean isPartial = request.options().partial();
    // A partial update does not depend on the fields that it omits, and the SDKs resend only once.
    // The client's schema thus matters only if the request does not fit the current one.
    AtomicReference<CachedCollection> latest = new AtomicReference<>();
    return steps
        .withFreshSchema(
            write,
            request,
            isPartial ? 0 : schemaTimestamp,
            (collection, _) -> {
              latest.set(collection);
              return attempt(write, collection, request);
            })
        .exceptionally(failure -> {
          CachedCollection collection = latest.get();
          if (isPartial && collection != null && !write.mayBeApplied()) {
            WriteSteps.checkSchemaTimestamp(collection, schemaTimestamp);
          }
          throw toClientError(write, request, failure);
        });
  }

  /// Makes one attempt under one version of the schema.
  private CompletableFuture<WriteResponse> attempt(
      WalWriter.Write write, CachedCollection collection, WriteRequest.Upsert request) {
    long bytes =
        WriteFootprint.ofConversion(collection, request.columns())
            + WriteFootprint.ofReplacedKeys(collection, request.columns());
    return steps.convert(
        write.context(),
        collection,
        request.columns(),
        bytes,
        () -> upsert(write, collection, request));
  }

  private CompletableFuture<WriteResponse> upsert(
      WalWriter.Write write, CachedCollection collection, WriteRequest.Upsert request) {
    WriteSteps.checkPartitionNameAllowed(collection, request.partition());
    RowAssembler rows = new RowAssembler(collection.meta(), request.columns(), request.rowCount());
    FieldSchema key = collection.primaryKey();
    Column keyColumn = rows.column(key);
    if (keyColumn == null) {
      throw DbException.invalid(
          "must assign pk when checking duplicates, primary field: " + key.name());
    }
    rows.checkRowCounts();
    PrimaryKeys keys = PrimaryKeys.ofColumn(keyColumn);
    if (!KeyedRows.repeatsOf(keys, /* keepsLast= */ false).isEmpty()) {
      throw DbException.invalid("duplicate primary keys are not allowed in the same batch");
    }
    PartitionId partition = WriteSteps.resolvePartition(collection, request.partition());
    Map<String, ArrayOp> ops = request.options().arrayOps();
    ops.forEach((name, op) -> checkOp(collection.schema().field(name), name, op, rows));
    KeyedRows keyed =
        new KeyedRows(
            deps, shardReader, write, new KeyedRows.Input(collection, partition, rows, keys));
    if (!key.isAutoId() || request.options().partial()) {
      return keyed
          .upsert(request)
          .thenApply(_ -> write.progress().toResponse(keys, /* isUpsert= */ true));
    }
    // With auto ids, the client's keys only select the rows to delete.
    return WriteSteps.generateKeys(write, collection, rows)
        .thenCompose(_ -> keyed.upsert(request))
        .thenApply(_ ->
            write
                .progress()
                .toResponse(
                    PrimaryKeys.ofColumn(Objects.requireNonNull(rows.column(key))),
                    /* isUpsert= */ true));
  }

  private static void checkOp(
      @Nullable FieldSchema field, String name, ArrayOp op, RowAssembler rows) {
    if (field == null) {
      throw DbException.invalid("field \"" + name + "\" not found in collection schema");
    }
    if (field.isPrimaryKey()) {
      throw DbException.invalid(
          "field \"" + name + "\" is the primary key and cannot carry a partial-update op");
    }
    if (field.type() != DataType.ARRAY) {
      throw DbException.invalid(
          "op ARRAY_%s requires Array field, but field \"%s\" is %s"
              .formatted(op, name, field.type().wireName()));
    }
    if (!rows.has(field)) {
      throw DbException.invalid(
          "partial-update op targets field \"" + name + "\" not present in fields_data");
    }
  }

  /// Returns the error for the client. SDKs resend a request after a retriable error, some by its
  /// code alone, which must not happen once an array append may have been applied.
  private static DbException toClientError(
      WalWriter.Write write, WriteRequest.Upsert request, Throwable failure) {
    DbException error = WireStatus.classify(failure);
    boolean clientWouldRetry =
        error.isRetriable()
            || error.code().isRetriable()
            || (error.code() == ErrorCode.COLLECTION_SCHEMA_MISMATCH && write.isPartlyApplied());
    if (clientWouldRetry
        && !write.isIdempotent()
        && write.mayBeApplied()
        && request.options().arrayOps().containsValue(ArrayOp.APPEND)) {
      return DbException.withMessageSuffix(
              ErrorCode.SERVICE_INTERNAL,
              "the array append may have been applied to some rows, read them before retrying: "
                  + error.getMessage())
          .causedBy(error);
    }
    return error;
  }
}
