package io.elanus.role.streaming.tail;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.elanus.base.cancel.Cancellation;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.error.Invariant;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.VChannel;
import io.elanus.base.loop.Loop;
import io.elanus.base.loop.Threads;
import io.elanus.base.time.HybridTs;
import io.elanus.base.time.Timers;
import io.elanus.engine.log.WalLog;
import io.elanus.role.streaming.memory.WalMemory;
import io.elanus.role.streaming.txn.WalUnit;
import io.elanus.wire.message.Message;
import io.elanus.wire.message.WalMessage;
import io.elanus.wire.service.TailService.Watermark;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/// Caches the newest confirmed units of a PChannel and tracks its synced tick. The sequencer
/// publishes to it, and [TailCursor]s read at their own pace. A batch is evicted when all cursors
/// have passed it or the cache is full; a lagging cursor then reads from the log.
///
/// Publishing visits only the cursors of the affected VChannels, so idle VChannels cost nothing.
/// Their readers receive the tick on [#demand], or look it up with [TailCursor#idleUntil].
/// Unfiltered cursors, such as the flusher's, are woken for seals and DDL, once enough DML has
/// accumulated, or periodically ([#wakeLagging]).
///
/// A *unit* ([WalUnit]) is a single message or a whole committed transaction.
///
/// Thread-safe: guarded by `lock`. Cursors are woken outside the lock.
public final class ChannelTail {
  /// The size at which a slice for a cursor is closed.
  private static final long SLICE_BYTES = 8 << 20;

  /// The cached bytes at which DML alone wakes an unfiltered cursor.
  private static final long LAZY_WAKE_BYTES = 256 << 10;

  private final WalLog log;
  private final TailConfig config;
  private final Executor blocking;
  private final Timers timers;
  private final TailMetrics metrics;
  private final WalMemory memory;
  private final CatchUpReader catchUp = new CatchUpReader(this);
  private final Object lock = new Object();

  /// The cached batches, keyed by the position of their last record.
  @GuardedBy("lock")
  private final TreeMap<Long, Entry> entries = new TreeMap<>();

  @GuardedBy("lock")
  private final CursorSet cursors = new CursorSet();

  /// The highest time tick that the readers of each VChannel are waiting for.
  @GuardedBy("lock")
  private final TreeMap<VChannel, HybridTs> demands = new TreeMap<>();

  /// For each known VChannel, a position after which it has no unit. A new reader of an idle
  /// VChannel therefore need not scan what the others have written since its checkpoint.
  @GuardedBy("lock")
  private final Map<VChannel, MessageId> lastUnits = new HashMap<>();

  @GuardedBy("lock")
  private long cachedBytes;

  @GuardedBy("lock")
  private MessageId end;

  /// The highest published time tick; no message at or below it follows.
  @GuardedBy("lock")
  private HybridTs synced;

  @GuardedBy("lock")
  private @Nullable Throwable closed;

  private volatile boolean hasSubscribers;
  private volatile HybridTs dueTick;

  /// Cancelled when the VChannel's DropCollection is published; kept until [#clearDropped].
  private final Map<VChannel, Cancellation> drops = new ConcurrentHashMap<>();

  /// A published batch; `after` is the position that precedes it.
  private record Entry(
      MessageId after,
      List<WalUnit> units,
      TreeSet<VChannel> vchannels,
      HybridTs tick,
      long bytes) {}

  /// The result of a cursor's read from the cache.
  sealed interface Slice {
    /// Cached units, complete up to `tick`. Reading continues at `next`, immediately if `more` is
    /// set.
    record Units(List<WalUnit> units, HybridTs tick, MessageId next, boolean more)
        implements Slice {}

    /// The cursor's position has been evicted, so it must read the log.
    record Behind() implements Slice {}

    record Closed(Throwable reason) implements Slice {}
  }

  /// Creates an empty tail that starts at the recovered position `end` and tick `synced`.
  public ChannelTail(
      WalLog log,
      MessageId end,
      HybridTs synced,
      Threads threads,
      TailConfig config,
      TailMetrics metrics,
      WalMemory memory) {
    this.memory = memory;
    this.log = log;
    this.end = end;
    this.synced = synced;
    this.dueTick = synced;
    this.blocking = threads.blocking("streaming/tail/" + log.pchannel());
    this.timers = threads.timers();
    this.config = config;
    this.metrics = metrics;
  }

  /// Records that the recovered log has no unit of `vchannel` after `position`. Must be called
  /// before the first batch is published.
  public void recoverLastUnit(VChannel vchannel, MessageId position) {
    synchronized (lock) {
      lastUnits.put(vchannel, position);
    }
  }

  /// Publishes a confirmed batch. Must be called in log order.
  ///
  /// @param last the position of the batch's last record
  /// @param tick the new synced tick; at least that of every unit
  public void publish(List<WalUnit> units, MessageId last, HybridTs tick) {
    TreeSet<VChannel> vchannels = new TreeSet<>();
    long bytes = 0;
    for (WalUnit unit : units) {
      vchannels.add(unit.vchannel());
      for (WalMessage message : unit.messages()) {
        bytes += message.heapBytes();
        if (message.body() instanceof Message.DropCollection drop
            && !drop.retains()
            && !message.vchannel().isControlChannel()) {
          dropOf(message.vchannel())
              .cancel(
                  DbException.withMessageSuffix(ErrorCode.CANCELED, "the collection was dropped"));
        }
      }
    }
    boolean urgent = isUrgent(units);
    boolean cached = reserve(bytes);
    long freed;
    List<TailCursor> woken = new ArrayList<>();
    synchronized (lock) {
      Invariant.check(last.isAfter(end), "publishing position %s after %s", last, end);
      Invariant.check(tick.isAfter(synced), "publishing tick %s after %s", tick, synced);
      for (WalUnit unit : units) {
        Invariant.check(
            unit.tick().isAfter(synced) && tick.isAtLeast(unit.tick()),
            "unit at tick %s between published ticks %s and %s",
            unit.tick(),
            synced,
            tick);
        cursors.onPublished(unit, end);
        lastUnits.put(unit.vchannel(), unit.last());
      }
      Entry entry = new Entry(end, List.copyOf(units), vchannels, tick, bytes);
      end = last;
      synced = tick;
      if (cached && closed == null) {
        entries.put(last.value(), entry);
        cachedBytes += bytes;
        freed = evict(config.capacityBytes());
      } else {
        // The cache must be a contiguous suffix of the log.
        freed = evict(0) + (cached ? bytes : 0);
        notifyEvicted(last, entry);
      }
      boolean wakesUnfiltered = urgent || entries.isEmpty() || cachedBytes >= LAZY_WAKE_BYTES;
      if (wakesUnfiltered) {
        dueTick = tick;
      }
      collectCursorsToWake(vchannels, wakesUnfiltered, woken);
    }
    memory.uncache(freed);
    woken.forEach(TailCursor::wake);
  }

  /// Reserves memory for a new entry, evicting this channel's oldest entries if necessary.
  private boolean reserve(long bytes) {
    if (memory.tryCache(bytes)) {
      return true;
    }
    trimTo(Math.max(0, cachedBytes() - bytes));
    return memory.tryCache(bytes);
  }

  /// Returns how many bytes of `vchannel` its slowest reader is behind; 0 once the tail is closed.
  public long backlogBytes(VChannel vchannel) {
    synchronized (lock) {
      long max = 0;
      for (TailCursor cursor : cursors.unfiltered()) {
        max = Math.max(max, cursor.backlog().bytes(vchannel));
      }
      for (TailCursor cursor : cursors.filteredBy(vchannel)) {
        max = Math.max(max, cursor.isAwaited ? cursor.backlog().bytes(vchannel) : 0);
      }
      return closed == null ? max : 0;
    }
  }

  /// Returns whether the units contain a message that the flusher must act on, rather than just
  /// buffer.
  private static boolean isUrgent(List<WalUnit> units) {
    for (WalUnit unit : units) {
      for (WalMessage message : unit.messages()) {
        switch (message.body()) {
          case Message.Insert _, Message.Delete _, Message.CreateSegment _ -> {}
          default -> {
            return true;
          }
        }
      }
    }
    return false;
  }

  /// Publishes a tick without data, guaranteeing that no message at or below it follows.
  public void publishTick(HybridTs tick) {
    List<TailCursor> woken = new ArrayList<>();
    synchronized (lock) {
      Invariant.check(tick.isAfter(synced), "publishing tick %s after %s", tick, synced);
      synced = tick;
      collectCursorsToWake(new TreeSet<>(), /* wakeUnfiltered= */ false, woken);
    }
    woken.forEach(TailCursor::wake);
  }

  /// Adds to `woken` the cursors of `vchannels` and those with a demand, and removes the demands
  /// that are now met. An unmet demand also wakes its cursors, since it may hide a lower one.
  @GuardedBy("lock")
  private void collectCursorsToWake(
      SortedSet<VChannel> vchannels, boolean wakeUnfiltered, List<TailCursor> woken) {
    if (wakeUnfiltered) {
      woken.addAll(cursors.unfiltered());
    }
    for (VChannel vchannel : vchannels) {
      woken.addAll(cursors.filteredBy(vchannel));
    }
    for (VChannel vchannel : demands.keySet()) {
      woken.addAll(cursors.filteredBy(vchannel));
    }
    HybridTs reached = synced;
    demands.values().removeIf(reached::isAtLeast);
  }

  /// Wakes the cursors that have undelivered units or have missed a wake-up.
  public void wakeLagging() {
    List<TailCursor> woken;
    synchronized (lock) {
      woken = List.copyOf(cursors.lagging());
    }
    woken.forEach(TailCursor::wake);
  }

  /// Wakes the readers of `vchannel` as soon as the synced tick reaches `atLeast`.
  ///
  /// @return true if it already has; false if the caller must obtain a newer tick
  public boolean demand(VChannel vchannel, HybridTs atLeast) {
    List<TailCursor> woken;
    synchronized (lock) {
      if (!synced.isAtLeast(atLeast)) {
        demands.merge(vchannel, atLeast, HybridTs::max);
        return false;
      }
      woken = List.copyOf(cursors.filteredBy(vchannel));
    }
    woken.forEach(TailCursor::wake);
    return true;
  }

  /// Opens a cursor. Call [TailCursor#wake] to start the delivery.
  ///
  /// @param filter the VChannel to read, or null for all
  /// @param from the inclusive start position
  /// @param loop the loop on which `listener` is called
  public TailCursor openCursor(
      @Nullable VChannel filter, MessageId from, Loop loop, UnitListener listener) {
    synchronized (lock) {
      MessageId lastUnit = filter == null ? end : lastUnits.getOrDefault(filter, end);
      TailCursor cursor = new TailCursor(this, filter, from, lastUnit, synced, loop, listener);
      cursors.add(cursor);
      hasSubscribers |= filter != null;
      metrics.addScanners(1);
      return cursor;
    }
  }

  void remove(TailCursor cursor) {
    synchronized (lock) {
      if (cursors.remove(cursor)) {
        metrics.addScanners(-1);
        hasSubscribers = cursors.hasFiltered();
        VChannel filter = cursor.filter();
        if (filter != null && cursors.filteredBy(filter).isEmpty()) {
          demands.remove(filter);
        }
      }
    }
    trimTo(config.capacityBytes());
  }

  /// Moves a cursor forward to `position`, and evicts the entries that all cursors have read.
  void advance(TailCursor cursor, MessageId position) {
    synchronized (lock) {
      cursors.advance(cursor, position);
    }
    trimTo(config.capacityBytes());
  }

  /// Moves a cursor back to `position`.
  void rewind(TailCursor cursor, MessageId position) {
    synchronized (lock) {
      cursors.markLagging(cursor, end);
      cursor.moveTo(position);
    }
  }

  /// Includes a cursor in the next [#wakeLagging].
  void wakeLater(TailCursor cursor) {
    synchronized (lock) {
      cursors.markLagging(cursor, end);
    }
  }

  /// Implements [TailCursor#idleUntil].
  HybridTs idleUntil(TailCursor cursor, HybridTs applied) {
    synchronized (lock) {
      boolean idle = !cursor.isCancelled() && applied.isAtLeast(cursor.lastUnitTick());
      return idle ? HybridTs.max(applied, synced) : applied;
    }
  }

  /// Returns whether any filtered cursor is open, that is, any reader other than the flusher.
  public boolean hasSubscribers() {
    return hasSubscribers;
  }

  /// Returns the tick of the last batch that unfiltered cursors must process without delay.
  public HybridTs dueTick() {
    return dueTick;
  }

  /// Returns the last confirmed position.
  public MessageId end() {
    synchronized (lock) {
      return end;
    }
  }

  Watermark watermark(VChannel vchannel) {
    synchronized (lock) {
      return new Watermark(synced, lastUnits.getOrDefault(vchannel, end));
    }
  }

  long cachedBytes() {
    synchronized (lock) {
      return cachedBytes;
    }
  }

  /// Returns the lowest position that a reader in this process has yet to read, at most the one
  /// after [#end].
  public MessageId retentionPosition() {
    synchronized (lock) {
      return cursors.slowest(end, cursor -> cursor.isAwaited);
    }
  }

  /// Fails all cursors with `reason` and frees the cache. Idempotent.
  public void close(Throwable reason) {
    List<TailCursor> all;
    synchronized (lock) {
      if (closed != null) {
        return;
      }
      closed = reason;
      all = cursors.all();
    }
    trimTo(0);
    all.forEach(TailCursor::wake);
  }

  /// Returns whether a DropCollection has been published for `vchannel` that the flusher has not
  /// reached.
  public boolean isDropped(VChannel vchannel) {
    return drops.getOrDefault(vchannel, Cancellation.NONE).isCancelled();
  }

  /// Returns a cancellation that is cancelled once the VChannel [is dropped][#isDropped].
  public Cancellation dropOf(VChannel vchannel) {
    return drops.computeIfAbsent(vchannel, _ -> new Cancellation());
  }

  /// Records that the flusher has processed the drop of `vchannel`.
  public void clearDropped(VChannel vchannel) {
    drops.remove(vchannel);
    synchronized (lock) {
      lastUnits.remove(vchannel);
    }
  }

  public boolean isClosed() {
    synchronized (lock) {
      return closed != null;
    }
  }

  /// Returns the next slice at the position of `cursor`.
  Slice nextSlice(TailCursor cursor) {
    VChannel filter = cursor.filter();
    synchronized (lock) {
      MessageId next = cursor.next();
      if (closed != null) {
        return new Slice.Closed(closed);
      }
      if (next.isAfter(end)) {
        return new Slice.Units(List.of(), synced, next, /* more= */ false);
      }
      if (!cursor.hasPendingUnits()) {
        return new Slice.Units(List.of(), synced, end.next(), /* more= */ false);
      }
      Map.Entry<Long, Entry> found = entries.ceilingEntry(next.value());
      boolean gap = found == null || !next.isAfter(found.getValue().after());
      if (gap && cursor.hasMissedUnitsFrom(next)) {
        return new Slice.Behind();
      }
      if (found == null) {
        return new Slice.Units(List.of(), synced, end.next(), /* more= */ false);
      }
      List<WalUnit> units = new ArrayList<>();
      long bytes = 0;
      while (found != null && bytes < SLICE_BYTES) {
        Entry entry = found.getValue();
        if (filter == null || entry.vchannels().contains(filter)) {
          bytes += entry.bytes();
          addMatching(entry, next, filter, units);
        }
        Map.Entry<Long, Entry> following = entries.higherEntry(found.getKey());
        if (following == null || bytes >= SLICE_BYTES) {
          boolean atEnd = following == null;
          return new Slice.Units(
              units, atEnd ? synced : entry.tick(), new MessageId(found.getKey()).next(), !atEnd);
        }
        found = following;
      }
      throw new IllegalStateException("unreachable: the loop always returns a slice");
    }
  }

  private static void addMatching(
      Entry entry, MessageId next, @Nullable VChannel filter, List<WalUnit> units) {
    for (WalUnit unit : entry.units()) {
      if (!next.isAfter(unit.last()) && (filter == null || filter.equals(unit.vchannel()))) {
        units.add(unit);
      }
    }
  }

  private void trimTo(long maxBytes) {
    long freed;
    synchronized (lock) {
      freed = evict(maxBytes);
    }
    memory.uncache(freed); // Outside the lock, because it runs memory waiters.
  }

  @GuardedBy("lock")
  private void notifyEvicted(MessageId last, Entry entry) {
    for (VChannel vchannel : entry.vchannels()) {
      cursors.forEachReader(vchannel, cursor -> cursor.onEvicted(last));
    }
  }

  /// Evicts the entries that all cursors have read, then the oldest ones down to `maxBytes`.
  /// Returns the bytes freed.
  @GuardedBy("lock")
  private long evict(long maxBytes) {
    if (entries.isEmpty()) {
      return 0;
    }
    long before = cachedBytes;
    MessageId slowest = cursors.slowest(end, _ -> true);
    while (!entries.isEmpty()) {
      Map.Entry<Long, Entry> oldest = entries.firstEntry();
      boolean read = oldest.getKey() < slowest.value();
      if (!read && cachedBytes <= maxBytes) {
        break;
      }
      entries.pollFirstEntry();
      cachedBytes -= oldest.getValue().bytes();
      notifyEvicted(new MessageId(oldest.getKey()), oldest.getValue());
    }
    return before - cachedBytes;
  }

  CatchUpReader catchUp() {
    return catchUp;
  }

  WalLog log() {
    return log;
  }

  Executor blocking() {
    return blocking;
  }

  Timers timers() {
    return timers;
  }

  TailConfig config() {
    return config;
  }

  TailMetrics metrics() {
    return metrics;
  }

  WalMemory memory() {
    return memory;
  }
}
