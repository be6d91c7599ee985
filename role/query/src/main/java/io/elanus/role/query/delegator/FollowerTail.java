package io.elanus.role.query.delegator;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.error.Invariant;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.VChannel;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.Loop;
import io.elanus.base.loop.Threads;
import io.elanus.base.time.Clock;
import io.elanus.base.time.Deadline;
import io.elanus.base.time.HybridTs;
import io.elanus.base.work.MemoryGate;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.TailService;
import io.elanus.wire.service.TailService.FetchTail;
import io.elanus.wire.service.TailService.FindWatermark;
import io.elanus.wire.service.TailService.Watermark;
import io.elanus.wire.service.WalTail;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/// The WAL of one delegator, fetched from whichever node owns the channel (rule C-14). It has one
/// subscription, which outlasts changes of the owner and ends if its position is truncated or only
/// its fetches keep failing.
///
/// One fetch is always waiting for messages. Time advances through watermarks, which are requested
/// on demand, and periodically by the [WatermarkPoller].
///
/// For example, a follower has passed position 40 and time tick 100:
///
/// | Event | State | Delivered |
/// | --- | --- | --- |
/// | A watermark: tick 120, last message at 45 | `FETCHING` | Nothing, because message 45 is missing |
/// | The channel moves, and the fetch fails | `BACKING_OFF` | |
/// | The fetch is repeated with the new owner | `FETCHING` | |
/// | It returns message 45 of tick 110, while the delegator is paused | `FETCHED` | |
/// | The delegator resumes | `FETCHING` | Message 45, and tick 120 from the watermark |
///
/// Thread-safe: the state is confined to the delegator's event loop.
final class FollowerTail implements WalTail, WalTail.Subscription {
  /// How long polls and retries are more frequent after a read.
  private static final Duration ACTIVE_PERIOD = Duration.ofSeconds(30);

  static final Duration WATERMARK_TIMEOUT = Duration.ofSeconds(3);
  private static final Duration ACTIVE_RETRY_DELAY = Duration.ofMillis(50);
  private static final Duration IDLE_RETRY_DELAY = Duration.ofMillis(500);
  private static final int MAX_TIMEOUT_FACTOR = 12;

  /// How long fetches may fail while the owner responds and has further messages. It leaves time to
  /// try every timeout of [#send].
  private static final Duration MAX_STALL = Duration.ofMinutes(7);

  /// The usual size of a response that the owner reads from the log.
  private static final long CHUNK_BYTES = 1 << 20;

  /// The states of the fetches, which cancellation ends.
  private enum State {
    /// There is no subscription yet.
    NEW,
    /// A fetch is waiting for memory or for its response.
    FETCHING,
    /// A response waits for the paused delegator, and the next fetch waits for that.
    FETCHED,
    /// The last fetch has failed, and is about to be repeated.
    BACKING_OFF;

    boolean canTransitionTo(State next) {
      return this == FETCHING ? next == FETCHED || next == BACKING_OFF : next == FETCHING;
    }
  }

  /// No write that was acknowledged before `askedNanos` has a higher time tick than `tick`.
  private record Acknowledged(HybridTs tick, long askedNanos) {}

  private final WatermarkPoller poller;
  private final TailService owner;
  private final Threads threads;
  private final Clock clock;
  private final VChannel vchannel;
  private final long id;
  private final Watermark first;
  private final MemoryGate replays;

  // Separate, because a demand waits for the appends in flight (rule C-13).
  private final Lane demands = new Lane();
  private final Lane lookups = new Lane();

  private volatile Deadline activeUntil;
  private volatile @Nullable Loop loop;
  private volatile boolean cancelled;

  /// The latest whose messages have been delivered, and one whose messages have not.
  private volatile @Nullable Acknowledged received;

  private @Nullable Acknowledged expected;
  private @Nullable Listener listener;
  private Watermark watermark;
  private MessageId position = MessageId.NONE;
  private HybridTs delivered = HybridTs.ZERO;

  private State state = State.NEW;

  /// The response in the state `FETCHED`, and otherwise null.
  private @Nullable TailBatch fetched;

  /// Releases the permit of the latest fetch of the replay.
  private CompletableFuture<Void> replayed = Futures.done();

  private boolean paused;

  /// Set by the first watermark since the last successful fetch that has further messages.
  private @Nullable Deadline stallLimit;

  private boolean isStalled;

  /// Creates the tail of the follower `id`, with a watermark that was requested for it.
  FollowerTail(
      WatermarkPoller poller,
      MemoryGate replays,
      Threads threads,
      VChannel vchannel,
      long id,
      Watermark first) {
    this.poller = poller;
    this.owner = poller.owners();
    this.replays = replays;
    this.threads = threads;
    this.clock = threads.clock();
    this.vchannel = vchannel;
    this.id = id;
    this.first = first;
    this.watermark = first;
    this.activeUntil = Deadline.after(clock, Duration.ZERO);
  }

  @Override
  public Subscription subscribe(VChannel shard, MessageId from, Loop on, Listener subscriber) {
    position = from;
    listener = subscriber;
    loop = on;
    poller.add(this);
    fetch(/* timeouts= */ 0);
    return this;
  }

  /// Runs a task on the loop, unless the subscription has not begun or has ended.
  private void post(Runnable task) {
    Loop current = loop;
    if (current != null) {
      current.post(
          () -> {
            if (!cancelled) {
              task.run();
            }
          },
          threads.timers());
    }
  }

  private void transitionTo(State next) {
    Invariant.check(
        state.canTransitionTo(next),
        "the follower of %s cannot go from %s to %s",
        vchannel,
        state,
        next);
    Invariant.check(
        (fetched != null) == (next == State.FETCHED),
        "the follower of %s would lose or lack a response",
        vchannel);
    state = next;
  }

  /// A node that starts many followers must not receive a chunk for each of them at once.
  private void fetch(int timeouts) {
    transitionTo(State.FETCHING);
    if (position.isAfter(first.lastMessage())) {
      send(timeouts);
      return;
    }
    CompletableFuture<Void> done = new CompletableFuture<>();
    replayed = done;
    Futures.onSuccess(
        replays.acquire(CHUNK_BYTES),
        permit -> {
          Futures.onSuccess(done, _ -> permit.close());
          post(() -> Futures.onComplete(send(timeouts), (_, _) -> done.complete(null)));
        });
  }

  /// The timeout grows, so that a large transaction also passes a slow link.
  @CanIgnoreReturnValue // It never fails.
  private CompletableFuture<?> send(int timeouts) {
    Duration timeout =
        TailService.MAX_FETCH_WAIT.multipliedBy(Math.min(2 + timeouts, MAX_TIMEOUT_FACTOR));
    CallContext context = new CallContext(Deadline.after(clock, timeout), "follow");
    CompletableFuture<Void> handled = new CompletableFuture<>();
    // Not a stage of the future, which would swallow the violation of an invariant.
    Futures.onComplete(
        owner.fetch(context, new FetchTail(vchannel, id, position)),
        (batch, failure) ->
            post(() -> {
              if (failure == null) {
                onFetched(batch);
              } else {
                onFetchFailed(Futures.errorOf(failure), timeouts);
              }
              handled.complete(null);
            }));
    return handled;
  }

  private void onFetched(TailBatch batch) {
    Invariant.check(
        !position.isAfter(batch.position()),
        "the WAL of %s went back from %s to %s",
        vchannel,
        position,
        batch.position());
    fetched = batch;
    transitionTo(State.FETCHED);
    stallLimit = null;
    isStalled = false;
    deliver();
  }

  private void onFetchFailed(DbException error, int timeouts) {
    if (isStalled
        || error.code() == ErrorCode.IO_KEY_NOT_FOUND
        || error.code() == ErrorCode.PARAMETER_TOO_LARGE) {
      Objects.requireNonNull(listener)
          .onClosed(
              ShardDelegator.unavailable(vchannel)
                  .inContext("cannot follow the WAL: " + error.getMessage()));
      return;
    }
    transitionTo(State.BACKING_OFF);
    int inARow = error.code() == ErrorCode.DEADLINE_EXCEEDED ? timeouts + 1 : 0;
    threads
        .timers()
        .after(isActive() ? ACTIVE_RETRY_DELAY : IDLE_RETRY_DELAY, this::post, () -> fetch(inARow));
  }

  private void deliver() {
    if (paused) {
      return;
    }
    TailBatch batch =
        Objects.requireNonNullElse(fetched, new TailBatch(List.of(), delivered, position));
    position = batch.position();
    if (state == State.FETCHED) {
      fetched = null;
      fetch(/* timeouts= */ 0);
    }
    HybridTs tick =
        position.isAfter(watermark.lastMessage())
            ? HybridTs.max(batch.tick(), watermark.tick())
            : batch.tick();
    if (!batch.messages().isEmpty() || tick.isAfter(delivered)) {
      delivered = HybridTs.max(delivered, tick);
      Objects.requireNonNull(listener)
          .onBatch(new TailBatch(batch.messages(), delivered, position));
    }
    if (expected != null && delivered.isAtLeast(expected.tick)) {
      received = expected;
      expected = null;
    }
  }

  void onRead() {
    activeUntil = Deadline.after(clock, ACTIVE_PERIOD);
  }

  boolean isActive() {
    return !activeUntil.hasPassed(clock);
  }

  boolean isCancelled() {
    return cancelled;
  }

  VChannel vchannel() {
    return vchannel;
  }

  /// Applies a watermark that was requested at `askedNanos`.
  void offer(Watermark mark, long askedNanos) {
    post(() -> onWatermark(mark, askedNanos));
  }

  /// Requests the owner's latest time tick.
  void refresh() {
    lookups.request(HybridTs.ZERO);
  }

  /// Returns a time tick that covers every write that was acknowledged more than `staleness` ago.
  /// Fails with `CHANNEL_NOT_AVAILABLE` if that needs the owner and it does not respond.
  CompletableFuture<HybridTs> acknowledgedTick(Duration staleness) {
    Acknowledged known = received;
    return known != null && clock.nanoTime() - known.askedNanos < staleness.toNanos()
        ? CompletableFuture.completedFuture(known.tick)
        : lookups.request(HybridTs.ZERO);
  }

  /// Returns the tick at which the follower was created. Reads use [#acknowledgedTick].
  @Override
  public HybridTs lastTick(VChannel shard) {
    return first.tick();
  }

  /// A demand that fails or times out is met by the periodic watermarks.
  @Override
  public void demandTick(VChannel shard, HybridTs atLeast) {
    onRead();
    post(() -> {
      if (atLeast.isAfter(watermark.tick())) {
        demands.request(atLeast);
      }
    });
  }

  /// Coalesces requests for watermarks. Each is answered by a call that starts after it.
  private final class Lane {
    // Guarded by `this`.
    private @Nullable CompletableFuture<HybridTs> next;
    private HybridTs wanted = HybridTs.ZERO;
    private boolean isCalling;

    @CanIgnoreReturnValue // The poller makes up for a call that fails.
    CompletableFuture<HybridTs> request(HybridTs atLeast) {
      CompletableFuture<HybridTs> result;
      synchronized (this) {
        wanted = HybridTs.max(wanted, atLeast);
        result = Objects.requireNonNullElseGet(next, CompletableFuture::new);
        next = result;
        if (isCalling) {
          return result;
        }
        isCalling = true;
      }
      callNext();
      return result;
    }

    private void callNext() {
      CompletableFuture<HybridTs> result;
      FindWatermark request;
      synchronized (this) {
        result = next;
        request = new FindWatermark(vchannel, wanted);
        next = null;
        wanted = HybridTs.ZERO;
        isCalling = result != null;
      }
      if (result == null) {
        return;
      }
      long askedNanos = clock.nanoTime();
      CallContext context = new CallContext(Deadline.after(clock, WATERMARK_TIMEOUT), "watermark");
      Futures.onComplete(
          owner.watermark(context, request),
          (mark, failure) -> {
            if (failure == null) {
              offer(mark, askedNanos);
              result.complete(mark.tick());
            } else {
              result.completeExceptionally(ShardDelegator.unavailable(vchannel).causedBy(failure));
            }
            callNext();
          });
    }
  }

  private void onWatermark(Watermark mark, long askedNanos) {
    if (mark.tick().isAtLeast(watermark.tick())) {
      watermark = mark;
    }
    if (!paused && !position.isAfter(mark.lastMessage())) {
      stallLimit = stallLimit == null ? Deadline.after(clock, MAX_STALL) : stallLimit;
      isStalled = stallLimit.hasPassed(clock);
    }
    if (expected == null) {
      expected = new Acknowledged(mark.tick(), askedNanos);
    }
    deliver();
  }

  @Override
  public HybridTs idleUntil(HybridTs applied) {
    return applied;
  }

  @Override
  public void cancel() {
    cancelled = true;
    replayed.complete(null);
  }

  @Override
  public void pause() {
    paused = true;
  }

  @Override
  public void resume() {
    paused = false;
    post(this::deliver);
  }
}
