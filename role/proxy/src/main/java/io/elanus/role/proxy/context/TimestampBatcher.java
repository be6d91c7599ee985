package io.elanus.role.proxy.context;

import io.elanus.base.loop.Futures;
import io.elanus.base.loop.Threads;
import io.elanus.base.time.HybridTs;
import io.elanus.base.time.Timers;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.TsoService;
import io.micrometer.core.instrument.DistributionSummary;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/// Allocates timestamps with one TSO call for all requests that are waiting (rule T-03). Nothing is
/// prefetched: each timestamp is allocated after its request arrived, as Strong consistency
/// requires.
///
/// Thread-safe. The waiters are guarded by `this`; the TSO is called and futures are completed
/// outside the lock.
public final class TimestampBatcher {
  private static final int MAX_BATCH = 1 << 14;

  /// The time after which [#tryNext] gives up on the TSO.
  private static final Duration PATIENCE = Duration.ofMillis(200);

  private final TsoService tso;
  private final Timers timers;
  private final Executor timeouts;

  /// Whether [#tryNext] has timed out since the last successful allocation.
  private volatile boolean stalled;

  private final DistributionSummary batchSizes;
  private List<Waiter> waiting = new ArrayList<>();

  /// Whether [#drain] is running or waiting for the TSO, and will therefore serve new waiters.
  private boolean inFlight;

  private record Waiter(CallContext context, CompletableFuture<HybridTs> timestamp) {}

  /// Creates a batcher that records the number of requests per TSO call in `batchSizes`.
  public TimestampBatcher(TsoService tso, Threads threads, DistributionSummary batchSizes) {
    this.timers = threads.timers();
    this.timeouts = threads.blocking("proxy/timestamps");
    this.tso = tso;
    this.batchSizes = batchSizes;
  }

  /// Returns a unique timestamp that is allocated after this call begins.
  public CompletableFuture<HybridTs> next(CallContext context) {
    CompletableFuture<HybridTs> timestamp = new CompletableFuture<>();
    synchronized (this) {
      waiting.add(new Waiter(context, timestamp));
      if (inFlight) {
        return context.after(timestamp);
      }
      inFlight = true;
    }
    drain();
    return context.after(timestamp);
  }

  /// Like [#next], but returns empty if the TSO fails or does not respond promptly. Further calls
  /// then return empty at once, until an allocation in the background succeeds.
  public CompletableFuture<Optional<HybridTs>> tryNext(CallContext context) {
    if (stalled) {
      if (isIdle()) {
        next(context).exceptionally(_ -> null); // After a failure, it is still stalled.
      }
      return CompletableFuture.completedFuture(Optional.empty());
    }
    CompletableFuture<Optional<HybridTs>> result =
        next(context).handle((timestamp, _) -> Optional.ofNullable(timestamp));
    if (!result.isDone()) {
      Timers.Cancellable timer =
          timers.after(
              PATIENCE,
              timeouts,
              () -> {
                stalled = true;
                result.complete(Optional.empty());
              });
      Futures.onSuccess(result, _ -> timer.cancel());
    }
    return result;
  }

  private synchronized boolean isIdle() {
    return !inFlight;
  }

  /// Allocates until no request is waiting. Allocations that complete synchronously, as in
  /// standalone mode, are handled by the loop to avoid unbounded recursion; an asynchronous one
  /// resumes the loop from its callback.
  private void drain() {
    while (true) {
      List<Waiter> batch = takeBatch();
      if (batch.isEmpty()) {
        return;
      }
      CompletableFuture<TsoService.TimestampRange> allocation = allocate(batch);
      if (!allocation.isDone()) {
        Futures.onComplete(
            allocation,
            (range, failure) -> {
              distribute(batch, range, failure);
              drain();
            });
        return;
      }
      Futures.onComplete(allocation, (range, failure) -> distribute(batch, range, failure));
    }
  }

  /// Allocates for the whole batch, using the context with the latest deadline.
  private CompletableFuture<TsoService.TimestampRange> allocate(List<Waiter> batch) {
    batchSizes.record(batch.size());
    CallContext context =
        batch.stream()
            .map(Waiter::context)
            .reduce(TimestampBatcher::withLaterDeadline)
            .orElseThrow();
    return Futures.call(() ->
        tso.allocTimestamp(
            context, new TsoService.AllocTimestamp(batch.size(), /* tickFor= */ null)));
  }

  private static CallContext withLaterDeadline(CallContext first, CallContext second) {
    return first.deadline().earlier(second.deadline()).equals(second.deadline()) ? first : second;
  }

  /// Removes up to [#MAX_BATCH] waiters. If there are none, clears `inFlight`.
  private synchronized List<Waiter> takeBatch() {
    if (waiting.isEmpty()) {
      inFlight = false;
      return List.of();
    }
    if (waiting.size() <= MAX_BATCH) {
      List<Waiter> batch = waiting;
      waiting = new ArrayList<>();
      return batch;
    }
    List<Waiter> batch = new ArrayList<>(waiting.subList(0, MAX_BATCH));
    waiting = new ArrayList<>(waiting.subList(MAX_BATCH, waiting.size()));
    return batch;
  }

  private void distribute(
      List<Waiter> batch, TsoService.@Nullable TimestampRange range, @Nullable Throwable failure) {
    if (range != null) {
      stalled = false;
    }
    for (int i = 0; i < batch.size(); i++) {
      if (range != null) {
        batch.get(i).timestamp.complete(range.first().plus(i));
      } else if (failure != null) {
        batch.get(i).timestamp.completeExceptionally(failure);
      }
    }
  }
}
