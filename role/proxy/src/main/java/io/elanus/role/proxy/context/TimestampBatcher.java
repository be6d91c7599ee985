package io.elanus.role.proxy.context;

import io.elanus.base.time.HybridTs;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.TsoService;
import io.micrometer.core.instrument.DistributionSummary;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/// Fresh timestamps, one grant for all requests that wait at the same time (rule T-03). Every
/// timestamp is granted after its request came, so Strong stays strong.
///
/// Thread-safe: waiters are guarded by `this`; no grant is asked for or handed out under the lock.
public final class TimestampBatcher {
  private static final int MAX_BATCH = 1 << 14;

  private final TsoService tso;
  private final DistributionSummary batchSizes;
  private List<Waiter> waiting = new ArrayList<>();
  private boolean inFlight;

  private record Waiter(CallContext context, CompletableFuture<HybridTs> timestamp) {}

  /// `batchSizes` hears how many requests shared each grant.
  public TimestampBatcher(TsoService tso, DistributionSummary batchSizes) {
    this.tso = tso;
    this.batchSizes = batchSizes;
  }

  public CompletableFuture<HybridTs> next(CallContext context) {
    CompletableFuture<HybridTs> timestamp = new CompletableFuture<>();
    synchronized (this) {
      waiting.add(new Waiter(context, timestamp));
      if (inFlight) {
        return timestamp;
      }
      inFlight = true;
    }
    drain();
    return timestamp;
  }

  /// Asks until nobody waits any more. Grants that are there at once, as within one process, are
  /// handed out in this loop, not by recursion; a later one goes on from where it arrives.
  private void drain() {
    while (true) {
      List<Waiter> batch = takeBatch();
      if (batch.isEmpty()) {
        return;
      }
      CompletableFuture<TsoService.TimestampRange> allocation = allocate(batch);
      if (!allocation.isDone()) {
        allocation.whenComplete((range, failure) -> {
          distribute(batch, range, failure);
          drain();
        });
        return;
      }
      allocation.whenComplete((range, failure) -> distribute(batch, range, failure));
    }
  }

  /// A grant for all of them, in the name of the one that can wait longest.
  private CompletableFuture<TsoService.TimestampRange> allocate(List<Waiter> batch) {
    batchSizes.record(batch.size());
    CallContext context =
        batch.stream()
            .map(Waiter::context)
            .reduce(TimestampBatcher::withLaterDeadline)
            .orElseThrow();
    try {
      return tso.allocTimestamp(context, new TsoService.AllocTimestamp(batch.size(), null));
    } catch (RuntimeException e) {
      return CompletableFuture.failedFuture(e);
    }
  }

  private static CallContext withLaterDeadline(CallContext first, CallContext second) {
    return first.deadline().earlier(second.deadline()).equals(second.deadline()) ? first : second;
  }

  /// Those who wait, at most one grant's worth; empty, and nobody asking any more, when there are
  /// none.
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

  private static void distribute(
      List<Waiter> batch, TsoService.@Nullable TimestampRange range, @Nullable Throwable failure) {
    for (int i = 0; i < batch.size(); i++) {
      if (range != null) {
        batch.get(i).timestamp.complete(range.first().plus(i));
      } else if (failure != null) {
        batch.get(i).timestamp.completeExceptionally(failure);
      }
    }
  }
}
