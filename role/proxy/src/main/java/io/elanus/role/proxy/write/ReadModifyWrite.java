package io.elanus.role.proxy.write;

import io.elanus.base.error.ErrorReason;
import io.elanus.base.id.VChannel;
import io.elanus.base.loop.Futures;
import io.elanus.base.memory.Reservation;
import io.elanus.base.time.HybridTs;
import io.elanus.role.proxy.cache.CachedCollection;
import io.elanus.role.proxy.context.RequestRetrier;
import io.elanus.role.proxy.read.ShardReader;
import io.elanus.wire.message.Message;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.ReadRequest;
import io.elanus.wire.service.StreamingService.Precondition;
import io.elanus.wire.status.WireStatus;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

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

  private final RequestRetrier retry;
  private final ShardReader shardReader;
  private final WalWriter.Write write;

  ReadModifyWrite(RequestRetrier retry, ShardReader shardReader, WalWriter.Write write) {
    this.retry = retry;
    this.shardReader = shardReader;
    this.write = write;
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
    long startNanos = retry.clock().nanoTime();
    return retry
        .onStaleSnapshot(() -> prepare(context, collection, shards, step))
        .thenCompose(prepared -> {
          long tookMs = Duration.ofNanos(retry.clock().nanoTime() - startNanos).toMillis();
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
                .thenApply(
                    parts -> new Prepared(parts, Objects.requireNonNull(guarantee.readTs()))));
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
