package io.elanus.role.proxy.context;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.error.ErrorReason;
import io.elanus.base.error.ErrorType;
import io.elanus.base.loop.RetryPolicy;
import io.elanus.base.loop.Scheduler;
import io.elanus.base.loop.Threads;
import io.elanus.base.memory.Reservation;
import io.elanus.base.time.Clock;
import io.elanus.base.time.Deadline;
import io.elanus.base.time.ExponentialBackoff;
import io.elanus.base.time.Timers;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.status.WireStatus;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.function.Supplier;

/// Retries the proxy's calls to other roles. Delays grow exponentially from 5 to 500 ms, or to 100
/// ms for reads of shards. No delay extends past the request's deadline.
///
/// Thread-safe.
public final class RequestRetrier {
  private static final ExponentialBackoff BACKOFF =
      new ExponentialBackoff(Duration.ofMillis(5), Duration.ofMillis(500));
  private static final ExponentialBackoff READ_BACKOFF =
      new ExponentialBackoff(Duration.ofMillis(5), Duration.ofMillis(100));
  private static final int MAX_STALE_SNAPSHOT_ATTEMPTS = 4;
  private static final int MAX_MEMORY_RETRIES = 10;

  /// A read is not retried this close to its deadline, so that the client receives the retriable
  /// error instead of a timeout.
  private static final Duration MEMORY_RETRY_MARGIN = Duration.ofSeconds(2);

  private static final Duration MAX_RETRY_TIME = Duration.ofSeconds(60);
  private static final Duration MAX_LOAD_WAIT = Duration.ofSeconds(10);

  private final Threads threads;
  private final Scheduler scheduler;

  public RequestRetrier(Threads threads, Executor executor) {
    this.threads = threads;
    this.scheduler = Scheduler.on(threads, executor);
  }

  public Clock clock() {
    return threads.clock();
  }

  /// Returns whether a failure indicates that a channel or segment has moved or its node is
  /// unreachable.
  public static boolean isRoutingError(Throwable failure) {
    ErrorCode code = WireStatus.classify(failure).code();
    return code == ErrorCode.CHANNEL_NOT_AVAILABLE
        || code == ErrorCode.NODE_NOT_FOUND
        || code == ErrorCode.NODE_OFFLINE
        || code == ErrorCode.NODE_NOT_AVAILABLE
        || code == ErrorCode.SEGMENT_NOT_LOADED;
  }

  /// Returns whether a shard has dropped a field that a read was planned with. The read succeeds
  /// with the new schema, unless the client has named that field.
  public static boolean isDroppedField(DbException error) {
    return error.code() == ErrorCode.FIELD_NOT_FOUND && error.type() != ErrorType.INPUT;
  }

  /// Retries `call` after routing errors.
  public <T> CompletableFuture<T> onRoutingError(
      CallContext context, Supplier<CompletableFuture<T>> call) {
    return onError(context, RequestRetrier::isRoutingError, call);
  }

  /// Retries a read of shards after routing errors, and while the coordinator is changing.
  ///
  /// @param onNewRoute runs its argument when a route that is being fetched arrives. That ends one
  ///   backoff early, so that a read continues as soon as its collection has reopened. Only one,
  ///   because a new route may fail like the old one.
  public <T> CompletableFuture<T> onReadRoutingError(
      CallContext context, Consumer<Runnable> onNewRoute, Supplier<CompletableFuture<T>> call) {
    return retry(context, RequestRetrier::isReadRoutingError, READ_BACKOFF, onNewRoute, call);
  }

  private static boolean isReadRoutingError(DbException error) {
    return isRoutingError(error)
        || error.code() == ErrorCode.SERVICE_NOT_READY
        || error.code() == ErrorCode.SERVICE_UNAVAILABLE;
  }

  /// Like [#onReadRoutingError], and also retries for up to 10 seconds while the collection is
  /// loading. This lets a client read immediately after requesting a load.
  public <T> CompletableFuture<T> onRoutingErrorOrLoading(
      CallContext context, Consumer<Runnable> onNewRoute, Supplier<CompletableFuture<T>> call) {
    long until = threads.clock().nanoTime() + MAX_LOAD_WAIT.toNanos();
    return retry(
        context,
        error ->
            isReadRoutingError(error)
                || (error.code() == ErrorCode.COLLECTION_NOT_FULLY_LOADED
                    && error.isRetriable() // False if the data is corrupt.
                    && threads.clock().nanoTime() - until < 0),
        READ_BACKOFF,
        onNewRoute,
        call);
  }

  /// Retries `call` while its error is `retriable`. Fails with the last error at the deadline,
  /// after 60 seconds, or once the request is cancelled.
  public <T> CompletableFuture<T> onError(
      CallContext context, Predicate<DbException> retriable, Supplier<CompletableFuture<T>> call) {
    return retry(context, retriable, BACKOFF, _ -> {}, call);
  }

  private <T> CompletableFuture<T> retry(
      CallContext context,
      Predicate<DbException> retriable,
      ExponentialBackoff backoff,
      Consumer<Runnable> signal,
      Supplier<CompletableFuture<T>> call) {
    Deadline giveUp = Deadline.after(clock(), MAX_RETRY_TIME);
    RetryPolicy policy =
        (cause, retries) -> {
          DbException error = WireStatus.classify(cause);
          Duration delay = backoff.delay(retries);
          if (!retriable.test(error)
              || !hasTimeFor(context, delay)
              || giveUp.hasPassed(clock())
              || context.cancellation().isCancelled()) {
            throw error;
          }
          return delay;
        };
    return scheduler.retry(call, policy, signal);
  }

  private boolean hasTimeFor(CallContext context, Duration delay) {
    return context.deadline().remaining(clock()).compareTo(delay) > 0;
  }

  /// Runs `task` after `delay`, on the executor of retries.
  public Timers.Cancellable schedule(Duration delay, Runnable task) {
    return scheduler.schedule(delay, task);
  }

  /// Runs a client's read as [#onStaleSnapshot] does, and also retries it if it had to yield its
  /// memory to other requests. A failed attempt releases everything that it reserved.
  public <T> CompletableFuture<T> runRead(
      CallContext context, Supplier<CompletableFuture<T>> read) {
    Reservation memory = context.memory();
    long baseline = memory.bytes();
    AtomicInteger retries = new AtomicInteger();
    Supplier<CompletableFuture<T>> attempt =
        () ->
            read.get()
                .whenComplete((_, failure) -> {
                  if (failure != null) {
                    memory.shrink(Math.max(0, memory.bytes() - baseline));
                  }
                });
    return onError(
        context,
        // Memory contention is reported as RATE_LIMIT. Quotas were checked before this method.
        error ->
            error.code() == ErrorCode.RATE_LIMIT
                && retries.incrementAndGet() <= MAX_MEMORY_RETRIES
                && hasTimeFor(context, MEMORY_RETRY_MARGIN),
        () -> onStaleSnapshot(attempt));
  }

  /// Repeats `read` without delay if a compaction has overtaken its read timestamp, so that it can
  /// take a fresh one. After four attempts the error becomes non-retriable, which always happens if
  /// the client fixed the timestamp.
  public <T> CompletableFuture<T> onStaleSnapshot(Supplier<CompletableFuture<T>> read) {
    return onStaleSnapshot(read, MAX_STALE_SNAPSHOT_ATTEMPTS);
  }

  private static <T> CompletableFuture<T> onStaleSnapshot(
      Supplier<CompletableFuture<T>> read, int attempts) {
    return read.get()
        .exceptionallyCompose(failure -> {
          DbException error = WireStatus.classify(failure);
          if (error.reason() != ErrorReason.SNAPSHOT_EXPIRED) {
            return CompletableFuture.failedFuture(failure);
          }
          return attempts > 1
              ? onStaleSnapshot(read, attempts - 1)
              : CompletableFuture.failedFuture(error.asNonRetriable());
        });
  }

  /// Polls until `condition` is true. Fails with DEADLINE_EXCEEDED if the deadline comes first.
  public CompletableFuture<Void> pollUntil(
      CallContext context, Supplier<CompletableFuture<Boolean>> condition) {
    return pollUntil(context, condition, /* retries= */ 0);
  }

  private CompletableFuture<Void> pollUntil(
      CallContext context, Supplier<CompletableFuture<Boolean>> condition, int retries) {
    return condition
        .get()
        .thenCompose(satisfied -> {
          if (satisfied) {
            return CompletableFuture.completedFuture(null);
          }
          Duration delay = BACKOFF.delay(retries);
          if (!hasTimeFor(context, delay)) {
            throw DbException.of(ErrorCode.DEADLINE_EXCEEDED);
          }
          return scheduler
              .delay(delay)
              .thenCompose(_ -> pollUntil(context, condition, retries + 1));
        });
  }
}
