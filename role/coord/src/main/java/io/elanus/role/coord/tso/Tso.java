package io.elanus.role.coord.tso;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.loop.Loop;
import io.elanus.base.loop.Scheduler;
import io.elanus.base.loop.Threads;
import io.elanus.base.time.Clock;
import io.elanus.base.time.HybridTs;
import io.elanus.base.time.Timers;
import io.elanus.role.coord.context.FencedStore;
import io.elanus.role.coord.context.Leadership;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.TsoService;
import io.micrometer.core.instrument.FunctionCounter;
import io.micrometer.core.instrument.MeterRegistry;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.LongAdder;
import org.jspecify.annotations.Nullable;

/// The timestamp oracle (rules T-01 to T-03) and id allocator.
///
/// An allocation is one compare-and-set and starts at `max(last + 1, wall clock)`. If the clock
/// steps back, the logical counter keeps increasing; more than 2^18 timestamps in a millisecond
/// carry into the physical time.
///
/// Timestamps stay below a [PersistedBound] that is kept about three seconds ahead, and a restart
/// continues from that bound. Allocation stops when the leader lease expires, so a coordinator's
/// timestamps all precede those of its successor.
///
/// Ids use a second persisted bound. A cluster's first id is a hybrid timestamp, which makes
/// collisions between clusters unlikely.
///
/// Thread-safe. An allocation below the bound does no I/O and returns a completed future.
public final class Tso implements TsoService, AutoCloseable {
  public static final String TIMESTAMP_KEY = "tso/timestamp";
  public static final String ID_KEY = "tso/id";

  /// The distance by which the persisted bound is moved ahead: three seconds, in hybrid timestamp
  /// units.
  private static final long WINDOW = 3_000L << HybridTs.LOGICAL_BITS;

  private static final int MAILBOX_CAPACITY = 65_536;
  private static final Duration REFRESH_INTERVAL = Duration.ofSeconds(1);

  /// The number of ids by which the persisted id bound is moved ahead.
  private static final long ID_RANGE = 1 << 20;

  private static final int MAX_COUNT = 1 << HybridTs.LOGICAL_BITS;

  private final Clock clock;
  private final FencedStore store;
  private final ChannelTerms terms;
  private final Leadership leadership;
  private final Loop loop;
  private final Scheduler scheduler;
  private final PersistedBound timestampBound;
  private final PersistedBound idBound;
  private final AtomicLong lastTimestamp = new AtomicLong();
  private final AtomicLong nextId = new AtomicLong();
  private final AtomicBoolean extendingWindow = new AtomicBoolean();
  private final AtomicBoolean extendingIds = new AtomicBoolean();
  private final LongAdder calls = new LongAdder();
  private final LongAdder granted = new LongAdder();
  private volatile boolean open;
  private volatile Timers.@Nullable Cancellable refreshTimer;

  public Tso(
      Threads threads,
      FencedStore store,
      ChannelTerms terms,
      Leadership leadership,
      MeterRegistry metrics) {

    this.leadership = leadership;
    this.clock = threads.clock();
    this.store = store;
    this.terms = terms;
    this.loop = threads.loop("coord/tso", MAILBOX_CAPACITY);
    this.scheduler = Scheduler.onLoop(threads, loop);
    this.timestampBound =
        new PersistedBound(
            TIMESTAMP_KEY, store, scheduler, needed -> Math.max(needed, now()) + WINDOW);
    this.idBound = new PersistedBound(ID_KEY, store, scheduler, needed -> needed + ID_RANGE);
    FunctionCounter.builder("elanus_rootcoord_timestamp_calls", calls, LongAdder::sum)
        .description("Number of successful timestamp allocation calls.")
        .register(metrics);
    FunctionCounter.builder("elanus_rootcoord_timestamp_granted", granted, LongAdder::sum)
        .description("Number of allocated timestamps.")
        .register(metrics);
  }

  /// Returns the wall clock as a hybrid timestamp with a logical counter of zero.
  private long now() {
    return clock.wallMs() << HybridTs.LOGICAL_BITS;
  }

  /// Loads and extends the persisted bounds. Allocations fail with SERVICE_NOT_READY until this
  /// completes.
  public CompletableFuture<Void> start() {
    CompletableFuture<Void> timestamps =
        timestampBound
            .load()
            .thenCompose(bound -> {
              lastTimestamp.set(bound - 1);
              return timestampBound.extend(Math.max(bound, now()) + 1);
            });
    CompletableFuture<Void> ids =
        idBound
            .load()
            .thenCompose(bound -> {
              nextId.set(bound == 0 ? now() : bound);
              return idBound.extend(nextId.get() + 1);
            });
    return CompletableFuture.allOf(timestamps, ids)
        .thenRun(() -> {
          open = true;
          refreshTimer = scheduler.every(REFRESH_INTERVAL, this::extendWindowIfLow);
        });
  }

  /// Extends the window while idle, so that the next caller does not wait for a write.
  private void extendWindowIfLow() {
    if (now() + WINDOW / 2 > timestampBound.bound()) {
      extendWindow();
    }
  }

  private void extendWindow() {
    if (extendingWindow.compareAndSet(false, true)) {
      timestampBound
          .extend(timestampBound.bound() + 1)
          .whenComplete((_, _) -> extendingWindow.set(false));
    }
  }

  private void extendIdRange() {
    if (extendingIds.compareAndSet(false, true)) {
      idBound.extend(idBound.bound() + 1).whenComplete((_, _) -> extendingIds.set(false));
    }
  }

  @Override
  public CompletableFuture<TimestampRange> allocTimestamp(
      CallContext context, AllocTimestamp request) {
    int count = request.count();
    if (count < 1 || count > MAX_COUNT) {
      return CompletableFuture.failedFuture(
          DbException.invalid("timestamp count", "1 to " + MAX_COUNT, count));
    }
    // Set if a StreamingNode wants a time tick, which only the channel's current owner may get.
    ChannelTerm owner = request.tickFor();
    while (open) {
      long first = tryGrant(count);
      if (first < 0) {
        return waitForWindow(context, request, -first);
      }
      // Check the term and the lease after allocating. If they were checked first, a new owner or
      // coordinator could obtain a smaller timestamp in between.
      if (owner != null && !terms.isCurrent(owner)) {
        return CompletableFuture.failedFuture(deposedOwner(owner));
      }
      if (!leadership.isHeld()) {
        return CompletableFuture.failedFuture(notServing());
      }
      calls.increment();
      granted.add(count);
      return CompletableFuture.completedFuture(new TimestampRange(new HybridTs(first), count));
    }
    return CompletableFuture.failedFuture(notServing());
  }

  /// Returns the first of `count` timestamps, or the negated required bound if they exceed the
  /// window.
  private long tryGrant(int count) {
    while (true) {
      long previous = lastTimestamp.get();
      long first = Math.max(previous + 1, now());
      long end = first + count;
      long bound = timestampBound.bound();
      if (end > bound) {
        return -end;
      }
      if (lastTimestamp.compareAndSet(previous, end - 1)) {
        // Extend in the background before the window runs out.
        if (bound - end < WINDOW / 3) {
          extendWindow();
        }
        return first;
      }
    }
  }

  private CompletableFuture<TimestampRange> waitForWindow(
      CallContext context, AllocTimestamp request, long needed) {
    // Background work has no deadline, and waits until the metadata store recovers.
    CompletableFuture<?> extended =
        context.deadline().isNone()
            ? timestampBound.extend(needed)
            : timestampBound.extendOrFail(needed);
    CompletableFuture<TimestampRange> granted =
        extended.thenComposeAsync(_ -> allocTimestamp(context, request), loop);
    return scheduler.withDeadline(context.deadline(), granted);
  }

  private static DbException deposedOwner(ChannelTerm owner) {
    return DbException.withFields(
        ErrorCode.CHANNEL_NOT_AVAILABLE, "channel", owner.pchannel(), "term", owner.term());
  }

  /// Returns the error that makes callers retry with the next leader.
  private DbException notServing() {
    return DbException.withMessageSuffix(
        ErrorCode.SERVICE_NOT_READY,
        store.isDeposed() || !leadership.isHeld()
            ? "coordinator deposed"
            : "timestamp oracle is not serving");
  }

  @Override
  public CompletableFuture<IdRange> allocId(CallContext context, AllocId request) {
    int count = request.count();
    if (count < 1) {
      return CompletableFuture.failedFuture(DbException.invalid("id count", "at least 1", count));
    }
    if (!open) {
      return CompletableFuture.failedFuture(notServing());
    }
    long first = tryTakeIds(count);
    if (first >= 0) {
      return CompletableFuture.completedFuture(new IdRange(first, count));
    }
    CompletableFuture<IdRange> ids =
        idBound.extend(-first).thenComposeAsync(_ -> allocId(context, request), loop);
    return scheduler.withDeadline(context.deadline(), ids);
  }

  /// Makes all later timestamps exceed `ts`, a timestamp of another cluster whose data is adopted.
  public CompletableFuture<Void> advanceTo(HybridTs ts) {
    return timestampBound
        .extend(ts.value() + 1)
        .thenRun(() -> lastTimestamp.accumulateAndGet(ts.value(), Math::max));
  }

  /// Advances the next id to the current hybrid timestamp before data of another cluster is
  /// adopted. That exceeds the other cluster's ids, because ids are consumed more slowly than
  /// timestamps advance.
  public CompletableFuture<Void> advanceIdsToNow() {
    long from = Math.max(now(), lastTimestamp.get());
    return idBound.extend(from + 1).thenRun(() -> nextId.accumulateAndGet(from, Math::max));
  }

  /// Returns the first of `count` ids, or the negated required bound if they exceed the range.
  private long tryTakeIds(int count) {
    while (true) {
      long first = nextId.get();
      long end = first + count;
      long bound = idBound.bound();
      if (end > bound) {
        return -end;
      }
      if (nextId.compareAndSet(first, end)) {
        if (bound - end < ID_RANGE / 2) {
          extendIdRange();
        }
        return first;
      }
    }
  }

  @Override
  public void close() {
    open = false;
    Timers.Cancellable timer = refreshTimer;
    if (timer != null) {
      timer.cancel();
    }
    loop.close();
  }
}
