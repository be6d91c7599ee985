package io.elanus.role.proxy.write;

import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.error.ErrorReason;
import io.elanus.base.error.ErrorText;
import io.elanus.base.id.VChannel;
import io.elanus.base.loop.Futures;
import io.elanus.base.memory.Reservation;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.expr.tree.KeyFilter;
import io.elanus.role.proxy.cache.CachedCollection;
import io.elanus.role.proxy.context.ProxyDeps;
import io.elanus.role.proxy.plan.RowScope;
import io.elanus.role.proxy.read.ShardReader;
import io.elanus.wire.message.Message;
import io.elanus.wire.meta.ClusterVersion;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.ReadRequest;
import io.elanus.wire.service.StreamingService.Precondition;
import io.elanus.wire.status.WireStatus;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/// One request that writes rows based on what it read, linearizable per key (rule W-13).
///
/// Appends are optimistic. If one of its keys was written after the read, the shard rejects the
/// append with [ErrorReason#WRITE_CONFLICT] and locks the keys for a limited time (the *lease*), so
/// that the retry succeeds.
///
/// The first attempt prepares all shards together, so invalid input writes nothing. A shard that
/// reports a conflict is then retried on its own: it never holds its lock while waiting for another
/// shard, and a shard that has committed is never read or written again.
///
/// Thread-safe.
final class ReadModifyWrite {
  /// The second attempt holds a lock; more are needed only after a failover or an expired lease.
  private static final int MAX_ATTEMPTS = 10;

  private static final long MIN_LEASE_MS = 1000;

  /// A lock's lease includes this multiple of the time that the rejected attempt took to prepare.
  private static final long LEASE_DURATION_FACTOR = 4;

  /// Reads some shards at a timestamp and returns the part of each. Its messages must write every
  /// key whose row they depend on.
  interface Step {
    CompletableFuture<Function<VChannel, Part>> prepare(
        CallContext context, Set<VChannel> shards, ReadRequest.Guarantee guarantee);
  }

  /// The `messages` for one shard, which may be none, and the `outcome` of appending them.
  record Part(List<Message> messages, WriteProgress.Outcome outcome) {}

  private record Prepared(Function<VChannel, Part> parts, HybridTs readTs) {}

  private final ProxyDeps deps;
  private final ShardReader shardReader;
  private final WalWriter.Write write;

  ReadModifyWrite(ProxyDeps deps, ShardReader shardReader, WalWriter.Write write) {
    this.deps = deps;
    this.shardReader = shardReader;
    this.write = write;
  }

  /// Appends `messages` that depend on no stored row. It reads only if row policies could forbid a
  /// key.
  CompletableFuture<Void> append(
      CachedCollection collection,
      Map<VChannel, List<Message>> messages,
      WriteProgress.Outcome outcome) {
    return collection.scope().guardsKeys()
        ? run(
            collection,
            messages.keySet(),
            (_, _, _) ->
                CompletableFuture.completedFuture(
                    shard -> new Part(messages.getOrDefault(shard, List.of()), outcome)))
        : write.append(messages, outcome);
  }

  /// Runs `step` for the `shards` that have not committed. A failure is reported only after every
  /// shard has finished.
  CompletableFuture<Void> run(CachedCollection collection, Collection<VChannel> shards, Step step) {
    Set<VChannel> pending = new TreeSet<>(shards);
    pending.removeIf(write.progress()::isCommitted);
    return pending.isEmpty()
        ? CompletableFuture.completedFuture(null)
        : attempt(write.context(), collection, pending, step, /* attempt= */ 1);
  }

  private CompletableFuture<Void> attempt(
      CallContext context,
      CachedCollection collection,
      Set<VChannel> shards,
      Step step,
      int attempt) {
    long startNanos = deps.retry().clock().nanoTime();
    return deps.retry()
        .onStaleSnapshot(() -> prepare(context, collection, shards, step))
        .thenCompose(prepared -> {
          long tookMs = Duration.ofNanos(deps.retry().clock().nanoTime() - startNanos).toMillis();
          Precondition unchanged =
              new Precondition(
                  prepared.readTs(),
                  attempt * (MIN_LEASE_MS + LEASE_DURATION_FACTOR * tookMs),
                  /* retry= */ attempt > 1);
          List<CompletableFuture<Void>> commits = new ArrayList<>();
          for (VChannel shard : shards) {
            Part part = prepared.parts().apply(shard);
            if (!part.messages().isEmpty()) {
              commits.add(
                  write
                      .appendTo(shard, part.messages(), part.outcome(), unchanged)
                      .exceptionallyCompose(
                          failure -> retryOnConflict(collection, shard, step, attempt, failure)));
            } else if (write.isIdempotent()) {
              // This also releases the lock of a retry.
              commits.add(
                  write.appendTo(shard, List.of(), part.outcome(), /* precondition= */ null));
            } else {
              write.progress().commit(shard, prepared.readTs(), part.outcome());
              if (attempt > 1) {
                write.unlockKeys(shard);
              }
            }
          }
          return Futures.allOf(commits);
        });
  }

  private CompletableFuture<Prepared> prepare(
      CallContext context, CachedCollection collection, Set<VChannel> shards, Step step) {
    return shardReader
        .freshGuarantee(context, collection)
        .thenCompose(guarantee ->
            step.prepare(context, shards, guarantee)
                .thenCompose(parts ->
                    checkKeys(context, collection, shards, parts, guarantee).thenApply(_ -> parts))
                .thenApply(
                    parts -> new Prepared(parts, Objects.requireNonNull(guarantee.readTs()))));
  }

  /// Fails if a key that `parts` write has a row that the policies protect from this write. A write
  /// affects all rows of its key, and the precondition of the append keeps another write or an
  /// import job from adding such a row after this check.
  private CompletableFuture<Void> checkKeys(
      CallContext context,
      CachedCollection collection,
      Set<VChannel> shards,
      Function<VChannel, Part> parts,
      ReadRequest.Guarantee guarantee) {
    if (!collection.scope().guardsKeys()) {
      return Futures.done();
    }
    // Below cluster version 14, the precondition may not cover import jobs, so there must be none.
    // A new timestamp then covers those that have finished since the one of the attempt.
    return deps.retry()
        .onRoutingError(
            context, () -> shardReader.version().allows(context, ClusterVersion.IMPORT_CONFLICTS))
        .thenCompose(coversJobs ->
            coversJobs
                ? CompletableFuture.completedFuture(guarantee)
                : deps.retry()
                    .onRoutingError(context, () -> deps.requireNoJobs(context, collection))
                    .thenCompose(_ -> shardReader.freshGuarantee(context, collection)))
        .thenCompose(now ->
            Futures.allOf(
                shards.stream().toList(),
                shard ->
                    new KeyCheck(context, collection, shard, now)
                        .run(parts.apply(shard).messages())));
  }

  /// Compares the messages for one shard with its stored rows.
  private final class KeyCheck {
    private final CallContext context;
    private final CachedCollection collection;
    private final VChannel shard;
    private final ReadRequest.Guarantee guarantee;

    KeyCheck(
        CallContext context,
        CachedCollection collection,
        VChannel shard,
        ReadRequest.Guarantee guarantee) {
      this.context = context;
      this.collection = collection;
      this.shard = shard;
      this.guarantee = guarantee;
    }

    CompletableFuture<Void> run(List<Message> messages) {
      RowScope scope = collection.scope();
      FieldSchema key = collection.primaryKey();
      List<PrimaryKeys> written = new ArrayList<>();
      List<PrimaryKeys> mustBeNew = new ArrayList<>();
      for (Message message : messages) {
        if (message instanceof Message.Insert insert) {
          PrimaryKeys keys = WriteSteps.keysOf(collection, insert.rows());
          written.add(keys);
          mustBeNew.add(keys.take(scope.needingNewKeys(insert.rows())));
        } else {
          written.add(((Message.Delete) message).keys());
        }
      }
      return requireNoRow(
              scope.hidesRows() ? written : List.of(),
              keys -> scope.hiddenRowsOf(key, keys),
              "belongs to a row that this principal may not change")
          .thenCompose(_ ->
              requireNoRow(
                  mustBeNew,
                  keys -> KeyFilter.expression(key, keys),
                  "exists, and the check_expr of the policies for upsert rejects its new row"));
    }

    private CompletableFuture<Void> requireNoRow(
        List<PrimaryKeys> batches, Function<PrimaryKeys, String> filterOf, String problem) {
      PrimaryKeys keys = union(collection, batches);
      if (keys.size() == 0) {
        return Futures.done();
      }
      CachedCollection allRows = collection.scopedTo(RowScope.ALL);
      return shardReader
          .findKeys(context, allRows, Set.of(shard), guarantee, filterOf.apply(keys))
          .thenAccept(found -> {
            if (found.keys().size() > 0) {
              String key = ErrorText.abbreviate(found.keys().keyAt(0).toString(), 256);
              throw RowScope.denial("the primary key " + key + " " + problem);
            }
          });
    }
  }

  private static PrimaryKeys union(CachedCollection collection, List<PrimaryKeys> batches) {
    Stream<Object> keys =
        batches.stream()
            .flatMap(each -> IntStream.range(0, each.size()).mapToObj(each::keyAt))
            .distinct();
    return collection.primaryKey().type() == DataType.INT64
        ? PrimaryKeys.of(keys.mapToLong(Long.class::cast).toArray())
        : PrimaryKeys.of(keys.toArray(String[]::new));
  }

  private CompletableFuture<Void> retryOnConflict(
      CachedCollection collection, VChannel shard, Step step, int attempt, Throwable failure) {
    if (WireStatus.classify(failure).reason() != ErrorReason.WRITE_CONFLICT
        || attempt == MAX_ATTEMPTS) {
      return CompletableFuture.failedFuture(failure);
    }
    // A retry must not wait for memory, because those who hold it may be waiting for its lock.
    Reservation memory = write.context().memory().openForRetry();
    return attempt(write.context().withMemory(memory), collection, Set.of(shard), step, attempt + 1)
        .whenComplete((_, retryFailure) -> {
          memory.close();
          // Retries nest, so only the outermost one unlocks.
          if (retryFailure != null && attempt == 1) {
            write.unlockKeys(shard);
          }
        });
  }
}
