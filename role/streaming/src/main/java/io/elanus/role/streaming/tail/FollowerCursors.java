package io.elanus.role.streaming.tail;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.VChannel;
import io.elanus.base.loop.Loop;
import io.elanus.base.loop.Scheduler;
import io.elanus.base.loop.Threads;
import io.elanus.base.time.HybridTs;
import io.elanus.base.time.Timers;
import io.elanus.role.streaming.txn.WalUnit;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.TailService;
import io.elanus.wire.service.WalTail.TailBatch;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/// Serves a [ChannelTail] to the delegators of other processes (rule C-14).
///
/// A follower's cursor stays open between its fetches, so that the cache keeps its next messages as
/// far as it has room. The cursor is only an optimization: a fetch from another position opens a
/// new one.
///
/// Thread-safe: the state is confined to an event loop.
public final class FollowerCursors implements TailService {
  /// A response ends before the unit that would exceed this size, unless that is its first.
  private static final long MAX_RESPONSE_BYTES = 16 << 20;

  private static final int MAILBOX_CAPACITY = 65_536;
  private static final Duration CURSOR_TIMEOUT = Duration.ofSeconds(10);

  /// Short, because a follower has one demand in flight, which may be for a future timestamp.
  private static final Duration MAX_TICK_WAIT = Duration.ofMillis(200);

  private record Key(VChannel vchannel, long follower) {}

  private final ChannelTail tail;
  private final Runnable startTicks;
  private final BiConsumer<VChannel, HybridTs> demandTick;
  private final Loop loop;
  private final Scheduler scheduler;
  private final Map<Key, Reader> readers = new HashMap<>();

  /// Creates the service, which ends with `tail`.
  ///
  /// @param startTicks starts the periodic time ticks
  public FollowerCursors(
      ChannelTail tail,
      Threads threads,
      Runnable startTicks,
      BiConsumer<VChannel, HybridTs> demandTick) {
    this.tail = tail;
    this.startTicks = startTicks;
    this.demandTick = demandTick;
    this.loop = threads.loop("streaming/followers/" + tail.log().pchannel(), MAILBOX_CAPACITY);
    this.scheduler = Scheduler.onLoop(threads, loop);
  }

  @Override
  public CompletableFuture<TailBatch> fetch(CallContext context, FetchTail request) {
    Key key = new Key(request.vchannel(), request.follower());
    return loop.submit(
        () -> {
          Reader known = readers.get(key);
          if (known != null && (!known.position.equals(request.from()) || known.response != null)) {
            known.close(unavailable());
          }
          return readers.computeIfAbsent(key, _ -> new Reader(key, request.from())).fetch();
        },
        this::unavailable);
  }

  @Override
  public CompletableFuture<Watermark> watermark(CallContext context, FindWatermark request) {
    VChannel vchannel = request.vchannel();
    Watermark current = tail.watermark(vchannel);
    if (current.tick().isAtLeast(request.atLeast())) {
      return CompletableFuture.completedFuture(current);
    }
    TickWaiter waiter = new TickWaiter(request.atLeast(), new CompletableFuture<>());
    TailCursor cursor = open(vchannel, tail.end().next(), waiter);
    Timers.Cancellable timer = scheduler.schedule(MAX_TICK_WAIT, () -> waiter.done.complete(null));
    demandTick.accept(vchannel, request.atLeast());
    return waiter.done.thenApply(_ -> {
      timer.cancel();
      cursor.cancel();
      return tail.watermark(vchannel);
    });
  }

  @Override
  public CompletableFuture<Watermarks> watermarks(CallContext context, FindWatermarks request) {
    return CompletableFuture.completedFuture(
        new Watermarks(request.vchannels().stream().map(tail::watermark).toList()));
  }

  private TailCursor open(VChannel vchannel, MessageId from, UnitListener listener) {
    TailCursor cursor = tail.openCursor(vchannel, from, loop, listener);
    cursor.isAwaited = false;
    return cursor;
  }

  private DbException unavailable() {
    return DbException.withFields(ErrorCode.CHANNEL_NOT_AVAILABLE, "channel", tail.log().pchannel())
        .asRetriable();
  }

  private record TickWaiter(HybridTs atLeast, CompletableFuture<Void> done)
      implements UnitListener {
    @Override
    public void onUnits(List<WalUnit> units, HybridTs tick, MessageId position) {
      if (tick.isAtLeast(atLeast)) {
        done.complete(null);
      }
    }

    @Override
    public void onClosed(Throwable reason) {
      done.complete(null);
    }
  }

  /// The cursor of one follower, which is paused unless a fetch is waiting.
  private final class Reader implements UnitListener {
    private final Key key;
    private final TailCursor cursor;
    private final ArrayDeque<WalUnit> unsent = new ArrayDeque<>();
    private HybridTs tick = HybridTs.ZERO;

    /// The position of the next fetch.
    private MessageId position;

    private @Nullable CompletableFuture<TailBatch> response;
    private Timers.Cancellable timer = () -> {};

    Reader(Key key, MessageId from) {
      this.key = key;
      this.position = from;
      this.cursor = open(key.vchannel, from, this);
      startTicks.run();
    }

    CompletableFuture<TailBatch> fetch() {
      CompletableFuture<TailBatch> pending = new CompletableFuture<>();
      response = pending;
      if (unsent.isEmpty()) {
        // Waking the cursor first brings its tick and its position up to date.
        schedule(
            MAX_FETCH_WAIT,
            () -> {
              cursor.wake();
              loop.post(this::respond, tail.timers());
            });
        cursor.resume();
      }
      respondIfAdvanced();
      return pending;
    }

    private void schedule(Duration delay, Runnable task) {
      timer.cancel();
      timer = scheduler.schedule(delay, task);
    }

    @Override
    public void onUnits(List<WalUnit> units, HybridTs reached, MessageId next) {
      unsent.addAll(units);
      tick = reached;
      respondIfAdvanced();
    }

    /// Even without messages, a follower must pass the position of a watermark to use it.
    private void respondIfAdvanced() {
      MessageId last = tail.watermark(key.vchannel).lastMessage();
      if (!unsent.isEmpty() || (!position.isAfter(last) && cursor.next().isAfter(last))) {
        respond();
      }
    }

    private void respond() {
      CompletableFuture<TailBatch> pending = response;
      if (pending == null) {
        return;
      }
      response = null;
      cursor.pause();
      schedule(CURSOR_TIMEOUT, () -> close(unavailable()));
      List<WalUnit> units = new ArrayList<>();
      long bytes = 0;
      while (!unsent.isEmpty()
          && ((bytes += unsent.element().heapBytes()) <= MAX_RESPONSE_BYTES || units.isEmpty())) {
        units.add(unsent.remove());
      }
      position = unsent.isEmpty() ? cursor.next() : units.getLast().last().next();
      pending.complete(
          new TailBatch(
              WalUnit.messagesOf(units),
              unsent.isEmpty() ? tick : units.getLast().tick(),
              position));
    }

    @Override
    public void onClosed(Throwable reason) {
      close(
          tail.isClosed()
              ? unavailable()
              : DbException.withMessageSuffix(
                  ErrorCode.IO_KEY_NOT_FOUND, String.valueOf(reason.getMessage())));
    }

    private void close(DbException reason) {
      readers.remove(key, this);
      cursor.cancel();
      timer.cancel();
      if (response != null) {
        response.completeExceptionally(reason);
        response = null;
      }
    }
  }
}
