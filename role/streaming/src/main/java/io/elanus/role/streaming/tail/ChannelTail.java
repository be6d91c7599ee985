package io.elanus.role.streaming.tail;

import com.google.errorprone.annotations.concurrent.GuardedBy;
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
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/// The confirmed end of one PChannel: its newest units in memory, bounded by bytes, and the synced
/// tick. Published to by the sequencer, read by cursors at their own pace. A batch leaves memory
/// when every cursor is past it, or when the bound is reached; a cursor that is behind reads the
/// log instead.
///
/// A publication wakes the cursors of the VChannels that it concerns; the others learn the tick
/// when they ask for one or at the interval ([#wakeAll]), so that a busy VChannel doesn't cost its
/// neighbours. Readers of everything (the flusher) are woken for seals and DDL, and when some
/// amount has gathered.
///
/// Thread-safe: guarded by `lock`; cursors are woken outside it.
public final class ChannelTail {
  /// Most that is handed to a cursor at once.
  private static final long SLICE_BYTES = 8 << 20;

  /// What may wait before a reader of everything is woken for rows and deletes alone.
  private static final long LAZY_WAKE_BYTES = 256 << 10;

  private final WalLog log;
  private final TailConfig config;
  private final Executor blocking;
  private final Timers timers;
  private final TailMetrics metrics;
  private final WalMemory memory;
  private final Object lock = new Object();

  @GuardedBy("lock")
  private final TreeMap<Long, Entry> entries = new TreeMap<>();

  @GuardedBy("lock")
  private final List<TailCursor> cursors = new ArrayList<>();

  @GuardedBy("lock")
  private final TreeMap<VChannel, HybridTs> demands = new TreeMap<>();

  @GuardedBy("lock")
  private long cachedBytes;

  @GuardedBy("lock")
  private MessageId end;

  @GuardedBy("lock")
  private HybridTs synced;

  @GuardedBy("lock")
  private @Nullable Throwable closed;

  private volatile boolean hasSubscribers;

  /// VChannels whose DropCollection is published; left again with [#clearDropped].
  private final ConcurrentSkipListSet<VChannel> dropped = new ConcurrentSkipListSet<>();

  /// One published batch. `after` is the last position before it.
  private record Entry(
      MessageId after,
      List<WalUnit> units,
      TreeSet<VChannel> vchannels,
      HybridTs tick,
      long bytes) {}

  /// What a cursor gets.
  sealed interface Slice {
    /// Units, the tick that they reach, where to go on, and whether more is in memory.
    record Units(List<WalUnit> units, HybridTs tick, MessageId next, boolean more)
        implements Slice {}

    /// Memory doesn't reach back that far: read the log up to `end`.
    record Behind(MessageId end) implements Slice {}

    record Closed(Throwable reason) implements Slice {}
  }

  /// Starts with an empty tail at the recovered `end` and `synced` tick of `log`. Catching up reads
  /// the log on a blocking thread.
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
    this.blocking = threads.blocking("streaming/tail/" + log.pchannel());
    this.timers = threads.timers();
    this.config = config;
    this.metrics = metrics;
  }

  /// The next confirmed units and a tick at or above theirs. Called in log order.
  public void publish(List<WalUnit> units, MessageId last, HybridTs tick) {
    TreeSet<VChannel> vchannels = new TreeSet<>();
    long bytes = 0;
    for (WalUnit unit : units) {
      vchannels.add(unit.vchannel());
      for (WalMessage message : unit.messages()) {
        bytes += message.heapBytes();
        if (message.body() instanceof Message.DropCollection
            && !message.vchannel().isControlChannel()) {
          dropped.add(message.vchannel());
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
      }
      cursors.forEach(cursor -> cursor.onPublished(units, vchannels));
      Entry entry = new Entry(end, List.copyOf(units), vchannels, tick, bytes);
      end = last;
      synced = tick;
      if (cached && closed == null) {
        entries.put(last.value(), entry);
        cachedBytes += bytes;
        freed = evict(config.capacityBytes());
      } else {
        // The entries must reach the end without a gap.
        freed = evict(0) + (cached ? bytes : 0);
        notifyEvicted(last, entry);
      }
      collectCursorsToWake(
          vchannels, urgent || entries.isEmpty() || cachedBytes >= LAZY_WAKE_BYTES, woken);
    }
    memory.uncache(freed);
    woken.forEach(TailCursor::wake);
  }

  /// Reserves room for a new entry, at the expense of this channel's oldest ones.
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
      for (TailCursor cursor : cursors) {
        max = Math.max(max, cursor.backlog().bytes(vchannel));
      }
      return closed == null ? max : 0;
    }
  }

  /// Whether a reader of everything has something to do with these units beyond taking note.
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

  /// Nothing at or below `tick` follows any more.
  public void publishTick(HybridTs tick) {
    List<TailCursor> woken = new ArrayList<>();
    synchronized (lock) {
      Invariant.check(tick.isAfter(synced), "publishing tick %s after %s", tick, synced);
      synced = tick;
      collectCursorsToWake(new TreeSet<>(), false, woken);
    }
    woken.forEach(TailCursor::wake);
  }

  @GuardedBy("lock")
  private void collectCursorsToWake(
      SortedSet<VChannel> vchannels, boolean wakeUnfiltered, List<TailCursor> woken) {
    SortedSet<VChannel> affected = vchannels;
    if (!demands.isEmpty()) {
      affected = new TreeSet<>(vchannels);
      var iterator = demands.entrySet().iterator();
      while (iterator.hasNext()) {
        Map.Entry<VChannel, HybridTs> demand = iterator.next();
        if (synced.isAtLeast(demand.getValue())) {
          affected.add(demand.getKey());
          iterator.remove();
        }
      }
    }
    for (TailCursor cursor : cursors) {
      VChannel filter = cursor.filter();
      if (filter == null ? wakeUnfiltered : affected.contains(filter)) {
        woken.add(cursor);
      }
    }
  }

  /// Lets every cursor see the synced tick; a reader of everything only when something is there for
  /// it.
  public void wakeAll() {
    List<TailCursor> woken = new ArrayList<>();
    synchronized (lock) {
      for (TailCursor cursor : cursors) {
        if (cursor.filter() != null || cachedBytes > 0) {
          woken.add(cursor);
        }
      }
    }
    woken.forEach(TailCursor::wake);
  }

  /// Notes that readers of `vchannel` wait for `atLeast`; true when it is synced already (they are
  /// woken then), false when a newer tick has to be asked for.
  public boolean demand(VChannel vchannel, HybridTs atLeast) {
    List<TailCursor> woken = new ArrayList<>();
    synchronized (lock) {
      if (!synced.isAtLeast(atLeast)) {
        demands.merge(vchannel, atLeast, HybridTs::max);
        return false;
      }
      for (TailCursor cursor : cursors) {
        if (vchannel.equals(cursor.filter())) {
          woken.add(cursor);
        }
      }
    }
    woken.forEach(TailCursor::wake);
    return true;
  }

  /// A cursor over the units of `filter` (all when null) from position `from` on (inclusive). It
  /// doesn't deliver before [TailCursor#wake].
  public TailCursor openCursor(
      @Nullable VChannel filter, MessageId from, Loop loop, UnitListener listener) {
    synchronized (lock) {
      TailCursor cursor = new TailCursor(this, filter, from, loop, listener);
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
        hasSubscribers = cursors.stream().anyMatch(c -> c.filter() != null);
        demands.keySet().retainAll(filters());
      }
    }
    onCursorAdvanced();
  }

  @GuardedBy("lock")
  private SortedSet<VChannel> filters() {
    SortedSet<VChannel> filters = new TreeSet<>();
    for (TailCursor cursor : cursors) {
      VChannel filter = cursor.filter();
      if (filter != null) {
        filters.add(filter);
      }
    }
    return filters;
  }

  /// Whether anybody but the flusher reads.
  public boolean hasSubscribers() {
    return hasSubscribers;
  }

  public HybridTs synced() {
    synchronized (lock) {
      return synced;
    }
  }

  /// The last confirmed position.
  public MessageId end() {
    synchronized (lock) {
      return end;
    }
  }

  long cachedBytes() {
    synchronized (lock) {
      return cachedBytes;
    }
  }

  /// The smallest position that a live cursor still has to read; behind the end when there is none.
  public MessageId retentionPosition() {
    synchronized (lock) {
      MessageId slowest = end.next();
      for (TailCursor cursor : cursors) {
        if (slowest.isAfter(cursor.next())) {
          slowest = cursor.next();
        }
      }
      return slowest;
    }
  }

  /// Ends every cursor with `reason`. Idempotent.
  public void close(Throwable reason) {
    List<TailCursor> all;
    synchronized (lock) {
      if (closed != null) {
        return;
      }
      closed = reason;
      all = List.copyOf(cursors);
    }
    trimTo(0);
    all.forEach(TailCursor::wake);
  }

  /// Whether the VChannel's collection was dropped, by a message that readers may not have reached
  /// yet.
  public boolean isDropped(VChannel vchannel) {
    return dropped.contains(vchannel);
  }

  /// The reader of everything has reached the drop.
  public void clearDropped(VChannel vchannel) {
    dropped.remove(vchannel);
  }

  public boolean isClosed() {
    synchronized (lock) {
      return closed != null;
    }
  }

  /// Returns what follows the position of `cursor`.
  Slice nextSlice(TailCursor cursor) {
    MessageId next = cursor.next();
    VChannel filter = cursor.filter();
    synchronized (lock) {
      if (closed != null) {
        return new Slice.Closed(closed);
      }
      if (next.isAfter(end)) {
        return new Slice.Units(List.of(), synced, next, false);
      }
      Map.Entry<Long, Entry> found = entries.ceilingEntry(next.value());
      boolean gap = found == null || !next.isAfter(found.getValue().after());
      if (gap && cursor.hasMissed()) {
        return new Slice.Behind(end);
      }
      if (found == null) {
        return new Slice.Units(List.of(), synced, end.next(), false);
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
      throw new IllegalStateException("a slice ends within the loop");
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

  /// Forgets what all cursors have read. Called by cursors as they advance.
  void onCursorAdvanced() {
    trimTo(config.capacityBytes());
  }

  private void trimTo(long maxBytes) {
    long freed;
    synchronized (lock) {
      freed = evict(maxBytes);
    }
    memory.uncache(freed); // Outside the lock: it runs whoever waited for the memory.
  }

  @GuardedBy("lock")
  private void notifyEvicted(MessageId last, Entry entry) {
    cursors.forEach(cursor -> cursor.onEvicted(last, entry.vchannels()));
  }

  @GuardedBy("lock")
  private long evict(long maxBytes) {
    long before = cachedBytes;
    MessageId slowest = end.next();
    for (TailCursor cursor : cursors) {
      if (slowest.isAfter(cursor.next())) {
        slowest = cursor.next();
      }
    }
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
