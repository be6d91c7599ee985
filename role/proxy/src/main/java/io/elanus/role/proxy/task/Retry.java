package io.elanus.role.proxy.task;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.loop.Threads;
import io.elanus.base.memory.Reservation;
import io.elanus.base.time.Clock;
import io.elanus.base.time.ExponentialBackoff;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.status.WireStatus;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Predicate;
import java.util.function.Supplier;

/// Repeats calls whose channel or node has moved, or whose answer is not yet yes, with growing
/// pauses, until the request's deadline. The one place in the proxy that retries.
///
/// Thread-safe.
final class Retry {
  private static final ExponentialBackoff BACKOFF =
      new ExponentialBackoff(Duration.ofMillis(5), Duration.ofMillis(500));
  private static final int MAX_OUTDATED = 4;
  private static final int MAX_MEMORY_RETRIES = 10;

  /// A read is not repeated this close to its deadline, so that the client gets the retriable
  /// error.
  private static final Duration MEMORY_RETRY_MARGIN = Duration.ofSeconds(2);

  private static final Duration PATIENCE = Duration.ofSeconds(60);
  private static final Duration LOADING_PATIENCE = Duration.ofSeconds(10);

  private final Threads threads;
  private final Executor executor;

  Retry(Threads threads, Executor executor) {
    this.threads = threads;
    this.executor = executor;
  }

  Clock clock() {
    return threads.clock();
  }

  /// Whether an error means "not here (any more), ask again who has it".
  static boolean isMoved(Throwable failure) {
    ErrorCode code = WireStatus.classify(failure).code();
    return code == ErrorCode.CHANNEL_NOT_AVAILABLE
        || code == ErrorCode.NODE_NOT_FOUND
        || code == ErrorCode.NODE_OFFLINE
        || code == ErrorCode.NODE_NOT_AVAILABLE
        || code == ErrorCode.SEGMENT_NOT_LOADED;
  }

  /// Calls until it answers something else than "moved" or time is up; then the last error counts.
  <T> CompletableFuture<T> whileMoved(CallContext context, Supplier<CompletableFuture<T>> call) {
    return whilePassing(context, Retry::isMoved, call);
  }

  /// The same for reads of clients. They also wait a while for a collection that is being loaded,
  /// so that a client may ask for that and read at once.
  <T> CompletableFuture<T> whileMovedOrLoading(
      CallContext context, Supplier<CompletableFuture<T>> call) {
    long until = threads.clock().nanoTime() + LOADING_PATIENCE.toNanos();
    return whilePassing(
        context,
        error ->
            isMoved(error)
                || (error.code() == ErrorCode.COLLECTION_NOT_FULLY_LOADED
                    && error.isRetriable() // Damaged data stays so.
                    && threads.clock().nanoTime() - until < 0),
        call);
  }

  /// Calls until it succeeds, fails with an error that is not `passing`, or time is up; then the
  /// last error counts.
  <T> CompletableFuture<T> whilePassing(
      CallContext context, Predicate<DbException> passing, Supplier<CompletableFuture<T>> call) {
    CompletableFuture<T> result = new CompletableFuture<>();
    long giveUpNanos = threads.clock().nanoTime() + PATIENCE.toNanos();
    attempt(context, passing, call, result, 0, giveUpNanos);
    return result;
  }

  /// Runs a client's read as [#whileOutdated] does, and again when it had to give its memory up to
  /// other requests halfway. A failed attempt releases everything that it reserved.
  <T> CompletableFuture<T> read(CallContext context, Supplier<CompletableFuture<T>> read) {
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
    return whilePassing(
        context,
        error ->
            error.code() == ErrorCode.RATE_LIMIT
                && retries.incrementAndGet() <= MAX_MEMORY_RETRIES
                && context.deadline().remaining(threads.clock()).compareTo(MEMORY_RETRY_MARGIN) > 0,
        () -> whileOutdated(attempt));
  }

  /// Runs a read anew, with a fresh timestamp, when a compaction overtook the one that it had. A
  /// read whose timestamp the client chose fails the same way again, and then for good.
  <T> CompletableFuture<T> whileOutdated(Supplier<CompletableFuture<T>> read) {
    return whileOutdated(read, MAX_OUTDATED);
  }

  private static <T> CompletableFuture<T> whileOutdated(
      Supplier<CompletableFuture<T>> read, int attempts) {
    return read.get()
        .exceptionallyCompose(failure -> {
          DbException error = WireStatus.classify(failure);
          if (error.code() != ErrorCode.INCONSISTENT_REQUERY) {
            return CompletableFuture.failedFuture(failure);
          }
          return attempts > 1
              ? whileOutdated(read, attempts - 1)
              : CompletableFuture.failedFuture(error.asNonRetriable());
        });
  }

  private <T> void attempt(
      CallContext context,
      Predicate<DbException> passing,
      Supplier<CompletableFuture<T>> call,
      CompletableFuture<T> result,
      int retries,
      long giveUpNanos) {
    CompletableFuture<T> answer;
    try {
      answer = call.get();
    } catch (RuntimeException e) {
      answer = CompletableFuture.failedFuture(e);
    }
    answer.whenComplete((value, failure) -> {
      if (failure == null) {
        result.complete(value);
        return;
      }
      Duration pause = BACKOFF.delay(retries);
      boolean inTime =
          context.deadline().remaining(threads.clock()).compareTo(pause) > 0
              && threads.clock().nanoTime() - giveUpNanos < 0;
      DbException error = WireStatus.classify(failure);
      if (!passing.test(error) || !inTime) {
        result.completeExceptionally(error);
        return;
      }

      threads
          .timers()
          .after(
              pause,
              executor,
              () -> attempt(context, passing, call, result, retries + 1, giveUpNanos));
    });
  }

  /// Asks until the answer is yes; error 10001 when time is up before.
  CompletableFuture<Void> untilTrue(
      CallContext context, Supplier<CompletableFuture<Boolean>> question) {
    return untilTrue(context, question, 0);
  }

  private CompletableFuture<Void> untilTrue(
      CallContext context, Supplier<CompletableFuture<Boolean>> question, int retries) {
    return question
        .get()
        .thenCompose(yes -> {
          if (yes) {
            return CompletableFuture.completedFuture(null);
          }
          Duration pause = BACKOFF.delay(retries);
          if (context.deadline().remaining(threads.clock()).compareTo(pause) <= 0) {
            throw DbException.of(ErrorCode.DEADLINE_EXCEEDED);
          }
          CompletableFuture<Void> paused = new CompletableFuture<>();
          threads.timers().after(pause, executor, () -> paused.complete(null));

          return paused.thenCompose(_ -> untilTrue(context, question, retries + 1));
        });
  }
}
