package io.elanus.role.proxy.write;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.error.DbException;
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
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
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
    PartialUpsert partial =
        request.options().partial() ? new PartialUpsert(deps, shardReader, write, request) : null;
    CompletableFuture<WriteResponse> response =
        steps.withFreshSchema(
            write,
            request,
            request.options().schemaTimestamp(),
            collection -> attempt(write, collection, request, partial));
    return partial == null
        ? response
        : response.exceptionallyCompose(
            failure -> CompletableFuture.failedFuture(partial.toClientError(failure)));
  }

  /// Makes one attempt under one version of the schema. `partial` is null for a full upsert.
  private CompletableFuture<WriteResponse> attempt(
      WalWriter.Write write,
      CachedCollection collection,
      WriteRequest.Upsert request,
      @Nullable PartialUpsert partial) {
    long bytes =
        WriteFootprint.ofConversion(collection, request.columns())
            + WriteFootprint.ofReplacedKeys(collection, request.columns());
    return steps.convert(
        write.context(),
        collection,
        request.columns(),
        bytes,
        () -> upsert(write, collection, request, partial));
  }

  private CompletableFuture<WriteResponse> upsert(
      WalWriter.Write write,
      CachedCollection collection,
      WriteRequest.Upsert request,
      @Nullable PartialUpsert partial) {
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
    checkUnique(keys);
    PartitionId partition = WriteSteps.resolvePartition(collection, request.partition());
    Map<String, ArrayOp> ops = request.options().arrayOps();
    ops.forEach((name, op) -> checkOp(collection.schema().field(name), name, op, rows));
    if (partial != null) {
      return partial.run(new PartialUpsert.Input(collection, partition, rows, keys));
    }
    // With auto ids, the client's keys only select the rows to delete.
    CompletableFuture<ColumnBatch> completed =
        key.isAutoId()
            ? steps.completeWithNewKeys(write, collection, rows, keys.size())
            : steps.completeRows(write.context(), collection, rows);
    return completed.thenCompose(batch -> append(write, collection, partition, batch, keys));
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

  private static void checkUnique(PrimaryKeys keys) {
    Set<Object> seen = new HashSet<>();
    for (int i = 0; i < keys.size(); i++) {
      if (!seen.add(keys.keyAt(i))) {
        throw DbException.invalid("duplicate primary keys are not allowed in the same batch");
      }
    }
  }

  private CompletableFuture<WriteResponse> append(
      WalWriter.Write write,
      CachedCollection collection,
      PartitionId partition,
      ColumnBatch batch,
      PrimaryKeys oldKeys) {
    PrimaryKeys keys = WriteSteps.keysOf(collection, batch);
    int count = batch.rows();
    return write
        .append(RowRouter.upserts(collection, partition, oldKeys, batch))
        .thenApply(timeTick ->
            new WriteResponse(
                keys,
                /* inserted= */ count,
                /* deleted= */ count,
                /* upserted= */ count,
                timeTick));
  }
}
