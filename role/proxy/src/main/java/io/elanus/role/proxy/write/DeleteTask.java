package io.elanus.role.proxy.write;

import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.error.ErrorReason;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.VChannel;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.expr.tree.ExprAnalysis;
import io.elanus.engine.expr.tree.FieldRef;
import io.elanus.engine.expr.tree.PrimaryKeyLookup;
import io.elanus.role.proxy.api.WriteRequest;
import io.elanus.role.proxy.api.WriteResponse;
import io.elanus.role.proxy.cache.CachedCollection;
import io.elanus.role.proxy.context.ProxyDeps;
import io.elanus.role.proxy.plan.FilterPlan;
import io.elanus.role.proxy.read.RequestFilters;
import io.elanus.role.proxy.read.ShardReader;
import io.elanus.role.proxy.validation.NameValidator;
import io.elanus.role.proxy.validation.UnsupportedFeature;
import io.elanus.wire.message.Message;
import io.elanus.wire.meta.History;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.ReadRequest;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/// Deletes rows. A filter that only lists primary keys is appended to the WAL directly, even if the
/// collection is not loaded. Any other filter is first evaluated at a fresh timestamp, regardless
/// of the consistency level (rule C-07).
///
/// Thread-safe.
public final class DeleteTask {
  private static final int MAX_PASSES = 8;

  private final ProxyDeps deps;
  private final WriteSteps steps;
  private final ShardReader shardReader;
  private final WalWriter writer;

  public DeleteTask(ProxyDeps deps, ShardReader shardReader, WalWriter writer) {
    this.deps = deps;
    this.steps = new WriteSteps(deps);
    this.shardReader = shardReader;
    this.writer = writer;
  }

  /// Implements [io.elanus.role.proxy.api.DataApi#delete].
  public CompletableFuture<WriteResponse> run(CallContext context, WriteRequest.Delete request) {
    NameValidator.checkCollection(request.collection());
    if (request.templates().containsKey(History.AS_OF)) {
      throw UnsupportedFeature.TIME_TRAVEL.rejection(History.AS_OF);
    }
    WalWriter.Write write = writer.begin(context);
    return steps.withFreshSchema(
        write,
        request,
        /* schemaTimestamp= */ 0,
        (collection, _) -> delete(write, collection, request));
  }

  private CompletableFuture<WriteResponse> delete(
      WalWriter.Write write, CachedCollection collection, WriteRequest.Delete request) {
    return shardReader
        .steps()
        .plan(
            write.context(),
            collection,
            List.of(request.expression()),
            () ->
                new RequestFilters(collection, request.params(), request.templates())
                    .forDelete(request.expression()))
        .thenCompose(filter -> delete(write, collection, request, filter));
  }

  private CompletableFuture<WriteResponse> delete(
      WalWriter.Write write,
      CachedCollection collection,
      WriteRequest.Delete request,
      FilterPlan filter) {
    PartitionId partition = Message.Delete.ALL_PARTITIONS;
    if (!request.partition().isEmpty()) {
      partition = WriteSteps.resolvePartition(collection, request.partition());
    }
    PrimaryKeyLookup lookup = ExprAnalysis.primaryKeyLookup(filter.expr());
    if (lookup != null && lookup.isExact()) {
      return append(write, collection, partition, lookup.keys());
    }
    return deleteMatches(
        write, collection, partition, filter, /* pass= */ 1, /* deletedBefore= */ 0);
  }

  /// Runs one pass of a [FilteredWrite], which skips keys that stop matching before it commits.
  /// With auto ids, a concurrent upsert gives its row a new key, so a skipped row may still match
  /// the filter. Another pass finds it.
  private CompletableFuture<WriteResponse> deleteMatches(
      WalWriter.Write write,
      CachedCollection collection,
      PartitionId partition,
      FilterPlan filter,
      int pass,
      int deletedBefore) {
    return new FilteredWrite(
            deps,
            shardReader,
            write,
            new Deletion(collection, partition),
            /* isFirstPass= */ pass == 1)
        .run(collection, partition, filter)
        .thenCompose(_ -> {
          int deleted = deletedBefore + write.progress().deleted();
          if (!collection.primaryKey().isAutoId() || !write.progress().hasSkipped()) {
            return CompletableFuture.completedFuture(
                buildResponse(collection, deleted, write.progress().tick()));
          }
          if (pass == MAX_PASSES) {
            throw DbException.withMessageSuffix(
                    ErrorCode.INCONSISTENT_REQUERY,
                    "deleted " + deleted + " rows, but others kept changing and may remain; retry")
                .withReason(ErrorReason.WRITE_CONFLICT);
          }
          // Each pass is a new write; otherwise the channels would discard it as a retry.
          WalWriter.Write next = write.next();
          return next.execute(
              _ -> false,
              () ->
                  next.resume(
                      () -> deleteMatches(next, collection, partition, filter, pass + 1, deleted)));
        });
  }

  private record Deletion(CachedCollection collection, PartitionId partition)
      implements FilteredWrite.Change {
    @Override
    public String verb() {
      return "delete";
    }

    @Override
    public boolean adds(FieldRef path) {
      return false;
    }

    @Override
    public CompletableFuture<Function<VChannel, ReadModifyWrite.Part>> prepare(
        CallContext context,
        PrimaryKeys keys,
        Set<VChannel> shards,
        ReadRequest.Guarantee guarantee) {
      Map<VChannel, List<Message>> messages = RowRouter.deletes(collection, partition, keys);
      return CompletableFuture.completedFuture(shard ->
          new ReadModifyWrite.Part(
              messages.getOrDefault(shard, List.of()), WriteProgress.Outcome.COMPLETE));
    }
  }

  private CompletableFuture<WriteResponse> append(
      WalWriter.Write write, CachedCollection collection, PartitionId partition, PrimaryKeys keys) {
    if (keys.size() == 0 && !write.isIdempotent()) {
      return deps.timestamps()
          .next(write.context())
          .thenApply(now -> buildResponse(collection, /* deleted= */ 0, now));
    }
    return deps.withMemory(
            write.context(),
            collection,
            WriteFootprint.ofDelete(keys),
            () ->
                write.append(
                    keys.size() == 0
                        ? Map.of(collection.meta().vchannels().getFirst(), List.of())
                        : RowRouter.deletes(collection, partition, keys),
                    WriteProgress.Outcome.COMPLETE))
        .thenApply(_ -> buildResponse(collection, keys.size(), write.progress().tick()));
  }

  private static WriteResponse buildResponse(
      CachedCollection collection, int deleted, HybridTs timeTick) {
    return new WriteResponse(
        WriteSteps.noKeys(collection),
        /* inserted= */ 0,
        deleted,
        /* upserted= */ 0,
        timeTick,
        new BitSet());
  }
}
