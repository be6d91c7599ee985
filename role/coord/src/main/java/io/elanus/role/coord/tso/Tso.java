package io.elanus.role.coord.tso;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.Loop;
import io.elanus.base.loop.Scheduler;
import io.elanus.base.loop.Threads;
import io.elanus.base.time.Clock;
import io.elanus.base.time.HybridTs;
import io.elanus.base.time.Timers;
import io.elanus.role.coord.context.FencedStore;
import io.elanus.role.coord.context.Invariants;
import io.elanus.role.coord.context.Leadership;
import io.elanus.role.coord.context.Timeline;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.TsoService;
import io.micrometer.core.instrument.FunctionCounter;
import io.micrometer.core.instrument.MeterRegistry;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.time.ZoneOffset;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// The timestamp oracle (rules T-01 to T-03) and id allocator.
///
/// An allocation is one compare-and-set. It starts after the last one, and no earlier than the
/// [Timeline] says for the wall clock. If the timestamps are ahead of that, as after a restart or a
/// backward step of the clock, a new timeline is persisted first (rules T-07 and T-08).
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
  private static final String TIMELINE_KEY = "tso/timeline";

  private static final Logger log = LoggerFactory.getLogger(Tso.class);

  /// The distance by which the persisted bound is moved ahead: three seconds, in hybrid timestamp
  /// units.
  private static final long WINDOW = 3_000L << HybridTs.LOGICAL_BITS;

  /// The distance if the bound is already a window ahead, so that restarts do not add up.
  private static final long MIN_WINDOW = WINDOW / 30;

  /// The lead over the timeline that is left to bursts of allocations.
  private static final long TOLERANCE_MS = 20;

  /// The skew of another cluster's clock that is waited out instead of being recorded.
  private static final long MAX_WAIT_MS = 1000;

  /// A longer downtime may be a wrong clock, and expired data is then kept for [#HOLD].
  private static final Duration LONG_DOWNTIME = Duration.ofDays(1);

  private static final Duration HOLD = Duration.ofHours(1);

  private static final int MAILBOX_CAPACITY = 65_536;
  private static final Duration REFRESH_INTERVAL = Duration.ofSeconds(1);

  /// The number of ids by which the persisted id bound is moved ahead.
  private static final long ID_RANGE = 1 << 20;

  private static final int MAX_COUNT = 1 << HybridTs.LOGICAL_BITS;

  private final Clock clock;
  private final FencedStore store;
  private final Invariants invariants;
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
  private final AtomicBoolean isReported = new AtomicBoolean();
  private volatile Timeline timeline = Timeline.INITIAL;

  /// Confined to the loop.
  private CompletableFuture<Void> lastChange = CompletableFuture.completedFuture(null);

  /// Explains why the start did not or could not apply `elanus.clock.resetOn`, or is empty.
  private volatile String ignoredReset = "";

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
    this.invariants = store.invariants();
    this.terms = terms;
    this.loop = threads.loop("coord/tso", MAILBOX_CAPACITY);
    this.scheduler = Scheduler.onLoop(threads, loop);
    this.timestampBound = new PersistedBound(TIMESTAMP_KEY, store, scheduler, this::boundFor);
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
    return timeline.floor(clock.wallMs()).value();
  }

  private long boundFor(long needed) {
    long now = now();
    return Math.max(needed + MIN_WINDOW, Math.clamp(needed, now, now + WINDOW / 2) + WINDOW);
  }

  /// Returns a timestamp that is at least the last one allocated.
  public HybridTs last() {
    return new HybridTs(lastTimestamp.get());
  }

  /// Loads and extends the persisted bounds. Allocations fail with SERVICE_NOT_READY until this
  /// completes.
  ///
  /// @param resetOn the date in UTC on which timestamps that are far ahead of the clock are reset
  public CompletableFuture<Void> start(String resetOn) {
    CompletableFuture<Void> timestamps =
        store
            .get(TIMELINE_KEY)
            .thenCompose(stored -> {
              stored.ifPresent(entry -> timeline = WireJson.read(entry.value(), Timeline.class));
              return timestampBound.load();
            })
            .thenCompose(bound -> {
              // Allocations are not stored, so the predecessor may have granted any timestamp
              // below its bound, however far that is ahead of this clock.
              lastTimestamp.set(Math.max(0, bound - 1));
              return save(timelineAtStart(resetOn));
            })
            .thenCompose(_ -> timestampBound.extend(Math.max(lastTimestamp.get(), now()) + 2));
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
          refreshTimer = scheduler.every(REFRESH_INTERVAL, this::refresh);
        });
  }

  private Timeline timelineAtStart(String resetOn) {
    long nowMs = clock.wallMs();
    // A predecessor may have stopped between storing the timeline of a reset and storing its
    // bound. That bound is still of the previous era, which the timeline has left for good.
    lastTimestamp.accumulateAndGet(timeline.reset().value(), Math::max);
    HybridTs last = last();
    String today = LocalDate.ofInstant(Instant.ofEpochMilli(nowMs), ZoneOffset.UTC).toString();
    if (!resetOn.isEmpty() && !resetOn.equals(today)) {
      ignoredReset =
          ". elanus.clock.resetOn=%s was ignored, because the date in UTC at the start was %s"
              .formatted(resetOn, today);
    } else if (leadMs() > HybridTs.MAX_LEAD_MS
        && last.era() < HybridTs.MAX_ERA
        && resetOn.equals(today)) {
      log.atWarn().addKeyValue("leadMs", leadMs()).log("resetting the timestamps to the clock");
      Timeline reset = timeline.resetAfter(last, nowMs);
      // The physical time goes back, so only the new era keeps the timestamps increasing.
      invariants.check(
          reset.reset().isAfter(last),
          "a reset would take the timestamps from %s back to %s",
          last,
          reset.reset());
      lastTimestamp.set(reset.reset().value());
      return reset;
    }
    Timeline next = aligned(/* toleranceMs= */ 0);
    if (last.value() != 0 && nowMs - last.physicalMs() > LONG_DOWNTIME.toMillis()) {
      log.warn(
          "by the clock, the server was down from {} to {}. If that is wrong, stop it and correct the clock; expired data is removed after {} minutes",
          Instant.ofEpochMilli(last.physicalMs()),
          Instant.ofEpochMilli(nowMs),
          HOLD.toMinutes());
      return next.holding(last, nowMs, HOLD);
    }
    return next;
  }

  /// Returns whether the timeline fails to explain that `last` was allocated before `timeMs`.
  private boolean isAhead(HybridTs last, long timeMs) {
    return isAhead(timeline, last, timeMs);
  }

  private static boolean isAhead(Timeline of, HybridTs last, long timeMs) {
    return last.isAtLeast(of.at(timeMs)) && last.isAtLeast(of.exactFrom());
  }

  /// Returns a timeline that explains the last timestamp.
  private Timeline aligned(long toleranceMs) {
    HybridTs last = last();
    long nowMs = clock.wallMs();
    if (!isAhead(last, nowMs + toleranceMs)) {
      return timeline;
    }
    Timeline next = timeline.continuedAfter(last, nowMs);
    // Otherwise reads as of now would miss acknowledged writes (rule T-07), and the allocation
    // that waits for this timeline would store one after another, evicting the valid history.
    invariants.check(
        !isAhead(next, last, nowMs),
        "the timeline from %d ms on does not follow timestamp %s",
        nowMs,
        last);
    return next;
  }

  /// Persists the timeline that `next` supplies once the earlier changes have taken effect.
  private CompletableFuture<Void> change(Supplier<Timeline> next) {
    return loop.submit(
        () -> {
          lastChange = lastChange.thenCompose(_ -> save(next.get()));
          return lastChange;
        },
        this::notServing);
  }

  private CompletableFuture<Void> save(Timeline next) {
    if (next.equals(timeline)) {
      return CompletableFuture.completedFuture(null);
    }
    return scheduler
        .retry(
            () -> store.put(TIMELINE_KEY, WireJson.write(next)),
            (_, retries) -> {
              if (store.isDeposed()) {
                throw notServing();
              }
              return PersistedBound.BACKOFF.delay(retries);
            })
        .thenRun(() -> timeline = next);
  }

  public Timeline timeline() {
    return timeline;
  }

  /// Returns the time by which the timestamps are ahead of the clock, or 0.
  public long leadMs() {
    return Math.max(0, last().physicalMs() - clock.wallMs());
  }

  /// Describes timestamps that are far ahead of the clock, and the remedy.
  public Optional<String> problem() {
    long leadMs = leadMs();
    return leadMs <= HybridTs.MAX_LEAD_MS
        ? Optional.empty()
        : Optional.of(
            "the timestamps are %d s ahead of the clock, which shows %s, so rows expire too early. Correct the clock if it is wrong. If it was wrong earlier, %s%s"
                .formatted(
                    leadMs / 1000,
                    Instant.ofEpochMilli(clock.wallMs()),
                    last().era() < HybridTs.MAX_ERA
                        ? "restart the server or the coordinators with elanus.clock.resetOn set to today's date in UTC"
                        : "no further reset is possible; migrate the data to a new server",
                    ignoredReset));
  }

  /// Returns a recorded time of day, or the time of the reset if a wrong clock put it in the
  /// future.
  public long correctedMs(long recordedMs) {
    HybridTs reset = timeline.reset();
    long latestMs = Math.max(last().physicalMs(), clock.wallMs()) + HybridTs.MAX_LEAD_MS;
    return recordedMs > latestMs && reset.value() != 0 ? reset.physicalMs() : recordedMs;
  }

  private void refresh() {
    Optional<String> problem = problem();
    if (!isReported.getAndSet(problem.isPresent())) {
      problem.ifPresent(log::error);
    }
    // The window follows the clock, so it also runs out while nobody allocates, and the next caller
    // would wait for a write. The margin exceeds the interval of this task.
    extendWindowIfEndsBy(clock.wallMs() + 1500);
  }

  private void extendWindowIfEndsBy(long timeMs) {
    if (timeline.at(timeMs).value() > timestampBound.bound()
        && extendingWindow.compareAndSet(false, true)) {
      Futures.onComplete(
          timestampBound.extend(timestampBound.bound() + 1), (_, _) -> extendingWindow.set(false));
    }
  }

  private void extendIdRange() {
    if (extendingIds.compareAndSet(false, true)) {
      Futures.onComplete(idBound.extend(idBound.bound() + 1), (_, _) -> extendingIds.set(false));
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
      if (first == 0) {
        return retryAfter(change(() -> aligned(TOLERANCE_MS)), context, request);
      }
      if (first < 0) {
        // A client should learn why the metadata store fails, instead of running into its deadline.
        // Background work has none and could only retry, so it waits until the store recovers.
        return retryAfter(
            context.deadline().isNone()
                ? timestampBound.extend(-first)
                : timestampBound.extendOrFail(-first),
            context,
            request);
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

  /// Returns the first of `count` timestamps, the negated required bound if they exceed the window,
  /// or 0 if the timeline must change first.
  private long tryGrant(int count) {
    while (true) {
      long previous = lastTimestamp.get();
      long nowMs = clock.wallMs();
      if (isAhead(new HybridTs(previous), nowMs + TOLERANCE_MS)) {
        return 0;
      }
      long first = Math.max(previous + 1, timeline.at(nowMs).value());
      long end = first + count;
      long bound = timestampBound.bound();
      if (end > bound) {
        return -end;
      }
      if (lastTimestamp.compareAndSet(previous, end - 1)) {
        // Extend in the background before the window runs out.
        extendWindowIfEndsBy(nowMs + 1000);
        return first;
      }
    }
  }

  private CompletableFuture<TimestampRange> retryAfter(
      CompletableFuture<?> write, CallContext context, AllocTimestamp request) {
    CompletableFuture<TimestampRange> granted =
        write.thenComposeAsync(_ -> allocTimestamp(context, request), loop);
    return scheduler.withDeadline(context.deadline(), granted);
  }

  @Override
  public CompletableFuture<TimestampRange> timestampAt(CallContext context, TimeOfDay request) {
    // The allocation brings the timeline up to date, and checks the leadership.
    return allocTimestamp(context, new AllocTimestamp(1, /* tickFor= */ null))
        .thenApply(_ -> new TimestampRange(timeline.endOf(request.epochMs()), 1));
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
    long nowMs = clock.wallMs();
    long waitMs = ts.physicalMs() - nowMs;
    // A constant skew would otherwise add to the timeline with every heartbeat.
    CompletableFuture<?> waited =
        isAhead(ts, nowMs + 1) && waitMs > 0 && waitMs <= MAX_WAIT_MS
            ? scheduler.delay(Duration.ofMillis(waitMs))
            : CompletableFuture.completedFuture(null);
    // The bound is raised before the last timestamp, so that a successor also starts above `ts`.
    return waited
        .thenCompose(_ -> change(() -> timeline.withoutReset()))
        .thenCompose(_ -> timestampBound.extend(ts.value() + 1))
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
