package io.elanus.role.proxy.write;

import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.VChannel;
import io.elanus.base.schema.FieldSchema;
import io.elanus.common.ingest.RowAssembler;
import io.elanus.role.proxy.api.ArrayOp;
import io.elanus.role.proxy.api.WriteRequest;
import io.elanus.role.proxy.api.WriteResponse;
import io.elanus.role.proxy.cache.CachedCollection;
import io.elanus.role.proxy.context.ProxyDeps;
import io.elanus.role.proxy.read.PrimaryKeyColumns;
import io.elanus.role.proxy.read.ShardReader;
import io.elanus.wire.message.Message;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.ReadRequest;
import io.elanus.wire.status.WireStatus;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/// One partial upsert: merges the client's columns with the stored rows and replaces those, unless
/// they have changed in between.
///
/// Confined to its request; [#run] is called again after a schema change.
final class PartialUpsert {
  private final ProxyDeps deps;
  private final WriteSteps steps;
  private final WalWriter.Write write;
  private final WriteRequest.Upsert request;
  private final ShardReader shardReader;
  private final ReadModifyWrite readModifyWrite;

  /// The keys of the rows to insert: generated with auto ids, and the client's otherwise. Set by
  /// the first [#run], so that retries write the same keys.
  private @Nullable CompletableFuture<PrimaryKeys> newKeys;

  /// The validated request under one version of the schema.
  record Input(
      CachedCollection collection, PartitionId partition, RowAssembler rows, PrimaryKeys keys) {}

  PartialUpsert(
      ProxyDeps deps, ShardReader shardReader, WalWriter.Write write, WriteRequest.Upsert request) {
    this.deps = deps;
    this.steps = new WriteSteps(deps);
    this.write = write;
    this.request = request;
    this.shardReader = shardReader;
    this.readModifyWrite = new ReadModifyWrite(deps.retry(), shardReader, write);
  }

  CompletableFuture<WriteResponse> run(Input input) {
    CachedCollection collection = input.collection();
    if (newKeys == null) {
      newKeys =
          collection.primaryKey().isAutoId()
              ? new ColocatedKeyGenerator(collection, input.keys())
                  .generate(write.context(), deps.services().tso())
              : CompletableFuture.completedFuture(input.keys());
    }
    return newKeys.thenCompose(keys -> replace(input, keys));
  }

  private CompletableFuture<WriteResponse> replace(Input input, PrimaryKeys keys) {
    CachedCollection collection = input.collection();
    PartialUpdateMerger merger = new PartialUpdateMerger(deps, shardReader, write.context());
    long bytes = WriteSteps.sizeBytes(request.columns());
    ReadModifyWrite.Step step =
        (context, shards, guarantee) ->
            deps.runInlineOrOnPool(
                context,
                collection,
                bytes,
                () -> prepare(context, merger, input, keys, shards, guarantee));
    int count = keys.size();
    return readModifyWrite
        .run(collection, RowRouter.shardsOf(collection, keys), step)
        .thenApply(timeTick ->
            new WriteResponse(
                keys,
                /* inserted= */ count,
                /* deleted= */ count,
                /* upserted= */ count,
                timeTick));
  }

  /// Builds one attempt's messages for the rows in `shards`. Row `i` replaces key `i` of `input`
  /// with key `i` of `keys`.
  private CompletableFuture<Map<VChannel, List<Message>>> prepare(
      CallContext context,
      PartialUpdateMerger merger,
      Input input,
      PrimaryKeys keys,
      Set<VChannel> shards,
      ReadRequest.Guarantee guarantee) {
    CachedCollection collection = input.collection();

    int[] indexes = RowRouter.indexesIn(collection, input.keys(), shards);
    PrimaryKeys oldKeys = input.keys().take(indexes);
    RowAssembler rows = input.rows().take(indexes);
    FieldSchema keyField = collection.primaryKey();
    if (keyField.isAutoId()) {
      rows.put(keyField, PrimaryKeyColumns.of(keyField, keys.take(indexes)));
    }
    return merger
        .merge(
            context,
            guarantee,
            collection,
            input.partition(),
            rows,
            oldKeys,
            request.options().arrayOps())
        .thenCompose(_ -> steps.completeRows(context, collection, rows))
        .thenApply(batch -> RowRouter.upserts(collection, input.partition(), oldKeys, batch));
  }

  /// Returns the error for the client. SDKs resend a request after a retriable error, some by its
  /// code alone, which must not happen once an array append may have been applied.
  DbException toClientError(Throwable failure) {
    DbException error = WireStatus.classify(failure);
    boolean clientWouldRetry =
        error.isRetriable()
            || error.code().isRetriable()
            || (error.code() == ErrorCode.COLLECTION_SCHEMA_MISMATCH && write.isPartlyApplied());
    if (clientWouldRetry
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
