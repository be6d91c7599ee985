package io.elanus.role.coord.task;

import io.elanus.base.error.DbException;
import io.elanus.wire.service.TsoService;
import io.elanus.wire.service.TsoService.AllocId;
import io.elanus.wire.service.TsoService.IdRange;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.function.Consumer;
import java.util.function.LongConsumer;

/// Hands out ids for segments, index builds and compaction jobs from ranges allocated by the TSO.
///
/// Confined to the coordinator's data loop.
public final class IdPool {
  private static final int RANGE_SIZE = 64;
  private static final Duration TIMEOUT = Duration.ofSeconds(10);

  private record Waiter(LongConsumer onId, Consumer<DbException> onError) {}

  private final TsoService tso;
  private final DataLoop loop;
  private final Queue<Waiter> waiters = new ArrayDeque<>();
  // The ids from next, inclusive, to end, exclusive, are unused.
  private long next;
  private long end;
  private boolean allocating;

  public IdPool(TsoService tso, DataLoop loop) {
    this.tso = tso;
    this.loop = loop;
  }

  /// Obtains an unused id. Exactly one of the callbacks runs, possibly before this method returns.
  public void next(LongConsumer onId, Consumer<DbException> onError) {
    if (waiters.isEmpty() && next < end) {
      onId.accept(next++);
      return;
    }
    waiters.add(new Waiter(onId, onError));
    allocate();
  }

  /// Obtains `count` unused ids, like [#next(LongConsumer, Consumer)].
  public void next(int count, Consumer<List<Long>> onIds, Consumer<DbException> onError) {
    collect(new ArrayList<>(), count, onIds, onError);
  }

  private void collect(
      List<Long> ids, int count, Consumer<List<Long>> onIds, Consumer<DbException> onError) {
    if (ids.size() == count) {
      onIds.accept(ids);
      return;
    }
    next(
        id -> {
          ids.add(id);
          collect(ids, count, onIds, onError);
        },
        onError);
  }

  private void allocate() {
    if (allocating) {
      return;
    }
    allocating = true;
    loop.call(
        "alloc ids",
        TIMEOUT,
        context -> tso.allocId(context, new AllocId(RANGE_SIZE)),
        this::onAllocated);
  }

  private void onAllocated(CallOutcome<IdRange> outcome) {
    allocating = false;
    switch (outcome) {
      case CallOutcome.Success<IdRange>(var range) -> {
        next = range.first();
        end = range.first() + range.count();
        while (next < end && !waiters.isEmpty()) {
          waiters.remove().onId().accept(next++);
        }
        if (!waiters.isEmpty()) {
          allocate();
        }
      }
      case CallOutcome.Failure<IdRange>(var error) -> {
        Queue<Waiter> failedWaiters = new ArrayDeque<>(waiters);
        waiters.clear();
        failedWaiters.forEach(waiter -> waiter.onError().accept(error));
      }
    }
  }
}
