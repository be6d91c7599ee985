package io.elanus.role.streaming.tail;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.VChannel;
import io.elanus.base.loop.Loop;
import io.elanus.base.time.HybridTs;
import io.elanus.role.streaming.memory.MemoryGate;
import io.elanus.role.streaming.recovery.WalUnitReader;
import io.elanus.role.streaming.txn.WalUnit;
import io.elanus.wire.service.WalTail;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// A reader's position in a [ChannelTail]. Delivery is pull-based: [#wake] schedules a task on the
/// reader's loop, which delivers cached units or starts an asynchronous read of one log chunk. Each
/// cursor has at most one read in flight, and a node-wide gate bounds concurrent reads.
///
/// A *unit* ([WalUnit]) is a single message or a whole committed transaction.
///
/// Confined to the reader's event loop; [#wake] and [#cancel] are thread-safe.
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

  private volatile MessageId next;
  private volatile boolean cancelled;

  // Confined to the loop.
  private HybridTs delivered = HybridTs.ZERO;
  private boolean reading;
  private boolean paused;

  /// Held during a log read, and permanently once the cursor is cancelled.
  private final AtomicBoolean readerBusy = new AtomicBoolean();

  // Guarded by `readerBusy`.
  private @Nullable WalUnitReader reader;

  TailCursor(
      ChannelTail tail,
      @Nullable VChannel filter,
      MessageId from,
      Loop loop,
      UnitListener listener) {
    this.tail = tail;
    this.filter = filter;
    this.next = from;
    this.loop = loop;
    this.listener = listener;
    this.lastEvicted = tail.end();
    this.backlog = new CursorBacklog(lastEvicted);
  }

  CursorBacklog backlog() {
    return backlog;
  }

  void onPublished(List<WalUnit> units, Set<VChannel> vchannels) {
    if (filter == null || vchannels.contains(filter)) {
      for (WalUnit unit : units) {
        if (filter == null || filter.equals(unit.vchannel())) {
          backlog.onPublished(unit);
        }
      }
    }
  }

  void onEvicted(MessageId last, Set<VChannel> vchannels) {
    if ((filter == null || vchannels.contains(filter)) && last.isAfter(lastEvicted)) {
      lastEvicted = last;
    }
  }

  /// Returns whether units that this cursor has yet to deliver may have been evicted, so that it
  /// must read the log. Evictions of other VChannels' units do not count.
  boolean hasMissedUnits() {
    return !next.isAfter(lastEvicted);
  }

  /// Redelivers the units from `position` on. Must be called on the loop while paused.
  public void rewind(MessageId position) {
    next = position;
    delivered = HybridTs.ZERO;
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
    try {
      loop.execute(this::pump);
    } catch (RejectedExecutionException e) {
      // The mailbox is full. The next publication or periodic tick wakes the cursor again.
      pumpQueued.set(false);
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
      tail.blocking().execute(this::closeIfIdle);
    }
  }

  private void closeIfIdle() {
    if (readerBusy.compareAndSet(false, true)) {
      closeReader(); // Keep the flag set: a cancelled cursor never reads again.
    }
  }

  /// Delivers the next cached units, or starts a log read if they have been evicted.
  private void pump() {
    pumpQueued.set(false);
    if (cancelled || reading || paused) {
      return;
    }
    switch (tail.nextSlice(this)) {
      case ChannelTail.Slice.Closed closed -> fail(closed.reason());
      case ChannelTail.Slice.Behind behind -> {
        reading = true;
        tail.memory()
            .logReads()
            .acquire(tail.config().readChunkBytes())
            .thenAccept(
                permit -> tail.blocking().execute(() -> readChunk(next, behind.end(), permit)));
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
    boolean moved = position.isAfter(next);
    next = position;
    if (moved) {
      tail.onCursorAdvanced();
    }
    if (!units.isEmpty() || tick.isAfter(delivered)) {
      delivered = HybridTs.max(delivered, tick);
      listener.onUnits(units, delivered, position);
    }
  }

  private void fail(Throwable reason) {
    cancel();
    listener.onClosed(reason);
  }

  private void readChunk(MessageId from, MessageId limit, MemoryGate.Permit permit) {
    if (!readerBusy.compareAndSet(false, true)) {
      permit.close();
      return;
    }
    Runnable result = read(from, limit, permit);
    readerBusy.set(false);
    if (cancelled) {
      permit.close();
      closeIfIdle();
    } else {
      onLoop(result, permit, MAX_SUBMIT_ATTEMPTS);
    }
  }

  /// Reads one chunk of the log on a blocking thread and returns the task that handles the outcome
  /// on the loop.
  private Runnable read(MessageId from, MessageId limit, MemoryGate.Permit permit) {
    try {
      WalUnitReader units = reader;
      if (units != null && !units.resumePosition().equals(from)) {
        closeReader(); // The cursor has moved since this reader was last used.
        units = null;
      }
      if (units == null) {
        units = WalUnitReader.open(tail.log(), from);
        reader = units;
      }
      List<WalUnit> found = units.next(tail.config().readChunkBytes(), limit);
      permit.growTo(found.stream().mapToLong(WalUnit::heapBytes).sum());
      boolean done = units.isDone(limit);
      MessageId position = done ? limit.next() : units.resumePosition();
      if (done) {
        closeReader();
      }
      tail.metrics().recordScan(found.size());
      List<WalUnit> matching = selectMatching(found, from);
      HybridTs tick = found.isEmpty() ? HybridTs.ZERO : found.getLast().tick();
      return () -> onChunkRead(matching, tick, position);
    } catch (RuntimeException e) {
      closeReader();
      if (e instanceof DbException db && db.isRetriable()) {
        log.atWarn()
            .addKeyValue("pchannel", tail.log().pchannel())
            .addKeyValue("from", from)
            .log("failed to read the log, retrying: {}", e.getMessage());
        return () -> tail.timers().after(READ_RETRY_DELAY, loop, this::retryRead);
      }
      Throwable reason = isTruncated(e) ? truncated(from, e) : e;
      return () -> {
        if (!cancelled) {
          fail(reason);
        }
      };
    }
  }

  private void retryRead() {
    reading = false;
    wake();
  }

  private List<WalUnit> selectMatching(List<WalUnit> found, MessageId from) {
    List<WalUnit> matching = new ArrayList<>();
    for (WalUnit unit : found) {
      boolean matches = filter == null || filter.equals(unit.vchannel());
      if (matches && !from.isAfter(unit.last())) {
        matching.add(unit);
      }
    }
    return matching;
  }

  private void onChunkRead(List<WalUnit> units, HybridTs tick, MessageId position) {
    reading = false;
    if (cancelled) {
      return;
    }
    deliver(units, HybridTs.max(tick, delivered), position);
    wake();
  }

  /// Runs `task` on the loop and then releases `permit`, retrying a rejected submission up to
  /// `attempts` times.
  private void onLoop(Runnable task, MemoryGate.Permit permit, int attempts) {
    try {
      loop.execute(() -> {
        try (permit) {
          task.run();
        }
      });
    } catch (RejectedExecutionException e) {
      if (attempts == 0 || cancelled) {
        permit.close();
        cancel(); // A closed or overloaded reader must not block truncation.
        return;
      }
      tail.timers()
          .after(SUBMIT_RETRY_DELAY, tail.blocking(), () -> onLoop(task, permit, attempts - 1));
    }
  }

  private void closeReader() {
    WalUnitReader open = reader;
    if (open != null) {
      reader = null;
      open.close();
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
