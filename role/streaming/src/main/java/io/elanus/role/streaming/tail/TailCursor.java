package io.elanus.role.streaming.tail;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.VChannel;
import io.elanus.base.loop.Loop;
import io.elanus.base.loop.Tasks;
import io.elanus.base.time.HybridTs;
import io.elanus.role.streaming.txn.WalUnit;
import io.elanus.wire.service.WalTail;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// A reader's position in a [ChannelTail]. Delivery is pull-based: [#wake] schedules a task on the
/// reader's loop, which delivers cached units or asks the [CatchUpReader] for one log chunk.
///
/// A *unit* ([WalUnit]) is a single message or a whole committed transaction.
///
/// Confined to the reader's event loop; [#wake], [#idleUntil] and [#cancel] are thread-safe.
public final class TailCursor implements WalTail.Subscription {
  private static final Logger log = LoggerFactory.getLogger(TailCursor.class);

  /// Retries a full mailbox for about ten seconds before cancelling the cursor.
  private static final int MAX_SUBMIT_ATTEMPTS = 1000;

  private static final Duration SUBMIT_RETRY_DELAY = Duration.ofMillis(10);
  private static final Duration READ_RETRY_DELAY = Duration.ofSeconds(1);

  private final ChannelTail tail;

  /// The VChannel to deliver, or null for all.
  private final @Nullable VChannel filter;

  private final Loop loop;
  private final UnitListener listener;
  private final AtomicBoolean pumpQueued = new AtomicBoolean();
  private final CursorBacklog backlog;

  /// The last uncached position that may match this cursor's filter.
  private volatile MessageId lastEvicted;

  // No unit that matches the filter has been published after these. Guarded by the tail's lock.
  private MessageId lastUnit;
  private HybridTs lastUnitTick;

  /// Written under the tail's lock.
  private volatile MessageId next;

  private volatile boolean cancelled;

  /// Whether writers and truncation wait for this reader. Set before the first [#wake].
  volatile boolean isAwaited = true;

  // Confined to the loop.
  private HybridTs delivered = HybridTs.ZERO;
  private boolean reading;
  private boolean paused;

  TailCursor(
      ChannelTail tail,
      @Nullable VChannel filter,
      MessageId from,
      MessageId lastUnit,
      HybridTs synced,
      Loop loop,
      UnitListener listener) {
    this.tail = tail;
    this.filter = filter;
    this.next = from;
    this.loop = loop;
    this.listener = listener;
    this.lastEvicted = lastUnit;
    this.lastUnit = lastUnit;
    this.lastUnitTick = synced;
    this.backlog = new CursorBacklog(tail.end());
  }

  CursorBacklog backlog() {
    return backlog;
  }

  void onPublished(WalUnit unit) {
    backlog.onPublished(unit);
    lastUnit = unit.last();
    lastUnitTick = unit.tick();
  }

  void onEvicted(MessageId last) {
    if (last.isAfter(lastEvicted)) {
      lastEvicted = last;
    }
  }

  /// Returns whether units for this cursor may have been published at or after its position.
  boolean hasPendingUnits() {
    return !next.isAfter(lastUnit);
  }

  /// Returns whether units for this cursor may have been evicted at or after `position`, so that it
  /// must read the log. Evictions of other VChannels' units do not count.
  boolean hasMissedUnitsFrom(MessageId position) {
    return !position.isAfter(lastEvicted);
  }

  HybridTs lastUnitTick() {
    return lastUnitTick;
  }

  void moveTo(MessageId position) {
    next = position;
  }

  void skipTo(MessageId position) {
    if (position.isAfter(next)) {
      next = position;
    }
  }

  @Override
  public HybridTs idleUntil(HybridTs applied) {
    return tail.idleUntil(this, applied);
  }

  /// Redelivers the units from `position` on. Must be called on the loop while paused.
  public void rewind(MessageId position) {
    tail.rewind(this, position);
    delivered = HybridTs.ZERO;
  }

  boolean isCancelled() {
    return cancelled;
  }

  @Nullable VChannel filter() {
    return filter;
  }

  /// Returns the next position to deliver.
  MessageId next() {
    return next;
  }

  /// Schedules a delivery unless one is already scheduled.
  public void wake() {
    if (cancelled || !pumpQueued.compareAndSet(false, true)) {
      return;
    }
    if (!Tasks.tryExecute(loop, this::pump)) {
      // The mailbox is full. The next publication or periodic tick wakes the cursor again.
      pumpQueued.set(false);
      tail.wakeLater(this);
    }
  }

  /// Suspends delivery until [#resume]. Must be called on the loop.
  @Override
  public void pause() {
    paused = true;
  }

  /// Resumes delivery. Must be called on the loop.
  @Override
  public void resume() {
    paused = false;
    wake();
  }

  @Override
  public void cancel() {
    if (!cancelled) {
      cancelled = true;
      tail.remove(this);
    }
  }

  /// Delivers the next cached units, or starts a log read if they have been evicted.
  private void pump() {
    pumpQueued.set(false);
    // A reader learns that the channel has closed even while it is paused or catching up.
    if (cancelled || ((reading || paused) && !tail.isClosed())) {
      return;
    }
    switch (tail.nextSlice(this)) {
      case ChannelTail.Slice.Closed closed -> fail(closed.reason());
      case ChannelTail.Slice.Behind _ -> {
        reading = true;
        tail.catchUp().request(this);
      }
      case ChannelTail.Slice.Units slice -> {
        deliver(slice.units(), slice.tick(), slice.next());
        if (slice.more()) {
          wake();
        }
      }
    }
  }

  private void deliver(List<WalUnit> units, HybridTs tick, MessageId position) {
    units.forEach(backlog::onDelivered);
    tail.advance(this, position);
    if (!units.isEmpty() || tick.isAfter(delivered)) {
      delivered = HybridTs.max(delivered, tick);
      listener.onUnits(units, delivered, position);
    }
  }

  private void fail(Throwable reason) {
    cancel();
    listener.onClosed(reason);
  }

  /// Delivers the units of a log chunk that ends before `position`. Thread-safe.
  ///
  /// @return a future that completes when they are consumed and the cursor has asked for more
  CompletableFuture<?> onChunk(List<WalUnit> units, HybridTs tick, MessageId position) {
    return onLoop(() -> {
      reading = false;
      deliver(units, tick, position);
      pump();
    });
  }

  /// Retries a failed log read later, or fails the cursor. Thread-safe.
  CompletableFuture<?> onReadFailed(RuntimeException e) {
    if (!(e instanceof DbException db && db.isRetriable())) {
      return onLoop(() -> fail(isTruncated(e) ? truncated(next, e) : e));
    }
    log.atWarn()
        .addKeyValue("pchannel", tail.log().pchannel())
        .addKeyValue("from", next)
        .log("failed to read the log, retrying: {}", e.getMessage());
    return onLoop(() -> tail.timers().after(READ_RETRY_DELAY, loop, this::retryRead));
  }

  private void retryRead() {
    reading = false;
    wake();
  }

  /// Runs `task` on the loop unless the cursor is cancelled. The future completes in either case.
  private CompletableFuture<?> onLoop(Runnable task) {
    CompletableFuture<Boolean> done = new CompletableFuture<>();
    submit(task, done, MAX_SUBMIT_ATTEMPTS);
    return done;
  }

  private void submit(Runnable task, CompletableFuture<Boolean> done, int attempts) {
    Runnable delivery =
        () -> {
          try {
            if (!cancelled) {
              task.run();
            }
          } finally {
            done.complete(true);
          }
        };
    if (!Tasks.tryExecute(loop, delivery)) {
      if (attempts == 0 || cancelled || loop.isClosed()) {
        cancel(); // A closed or overloaded reader must not block truncation.
        done.complete(false);
        return;
      }
      tail.timers()
          .after(SUBMIT_RETRY_DELAY, tail.blocking(), () -> submit(task, done, attempts - 1));
    }
  }

  private static boolean isTruncated(RuntimeException e) {
    return e instanceof DbException db && db.code() == ErrorCode.IO_KEY_NOT_FOUND;
  }

  private static DbException truncated(MessageId from, RuntimeException cause) {
    return DbException.withMessageSuffix(
            ErrorCode.CHANNEL_NOT_AVAILABLE,
            "position " + from + " is no longer in the log: " + cause.getMessage())
        .causedBy(cause);
  }
}
