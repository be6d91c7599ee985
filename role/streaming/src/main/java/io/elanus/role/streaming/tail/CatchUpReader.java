package io.elanus.role.streaming.tail;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.VChannel;
import io.elanus.base.loop.Futures;
import io.elanus.base.time.HybridTs;
import io.elanus.base.work.MemoryGate;
import io.elanus.role.streaming.recovery.WalUnitReader;
import io.elanus.role.streaming.txn.WalUnit;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/// Reads the log for the cursors of a [ChannelTail] that are behind its cache. One chunk serves all
/// waiting cursors whose position it contains, so the shards of a restarted node share a few passes
/// over the log instead of making one each.
///
/// The reads alternate between the lowest position, which gathers the cursors into one pass, and
/// the cursor that has waited longest, which keeps a long replay from starving the others. The next
/// read starts when the previous chunk has been consumed, and a node-wide gate bounds concurrent
/// reads.
///
/// Thread-safe.
final class CatchUpReader {
  /// One open reader for each of the two kinds of turns.
  private static final int MAX_IDLE_READERS = 2;

  private final ChannelTail tail;

  @GuardedBy("this")
  private final LinkedHashSet<TailCursor> waiting = new LinkedHashSet<>();

  @GuardedBy("this")
  private boolean running;

  @GuardedBy("this")
  private boolean lowestFirst;

  /// The readers in the order of their last use. Confined to the running read.
  private final ArrayDeque<WalUnitReader> idleReaders = new ArrayDeque<>();

  /// The units at the positions `[from, next)`.
  private record Chunk(MessageId from, MessageId next, List<WalUnit> units) {}

  CatchUpReader(ChannelTail tail) {
    this.tail = tail;
  }

  /// Reads on from the cursor's position, and reports the outcome to [TailCursor#onChunk] or
  /// [TailCursor#onReadFailed] once.
  void request(TailCursor cursor) {
    synchronized (this) {
      waiting.add(cursor);
      if (running) {
        return;
      }
      running = true;
    }
    scheduleTurn();
  }

  private void scheduleTurn() {
    Futures.onSuccess(
        tail.memory().logReads().acquire(tail.config().readChunkBytes()),
        permit -> tail.blocking().execute(() -> runTurn(permit)));
  }

  private void runTurn(MemoryGate.Permit permit) {
    TailCursor leader = takeLeader();
    if (leader == null) {
      permit.close();
      stop();
      return;
    }
    CompletableFuture<?> consumed;
    try {
      Chunk chunk = read(leader.next());
      permit.growTo(chunk.units.stream().mapToLong(WalUnit::heapBytes).sum());
      consumed = distribute(chunk, leader);
    } catch (RuntimeException e) {
      consumed = leader.onReadFailed(e);
    }
    Futures.onComplete(
        consumed,
        (_, _) -> {
          permit.close();
          scheduleTurn();
        });
  }

  /// Removes and returns the cursor at whose position the next read starts, or null if none waits.
  private synchronized @Nullable TailCursor takeLeader() {
    waiting.removeIf(TailCursor::isCancelled);
    if (waiting.isEmpty()) {
      return null;
    }
    lowestFirst = !lowestFirst;
    TailCursor leader =
        lowestFirst
            ? Collections.min(waiting, Comparator.comparing(TailCursor::next))
            : waiting.getFirst();
    waiting.remove(leader);
    return leader;
  }

  private void stop() {
    while (!idleReaders.isEmpty()) {
      idleReaders.remove().close();
    }
    synchronized (this) {
      running = !waiting.isEmpty();
      if (!running) {
        return;
      }
    }
    scheduleTurn();
  }

  private Chunk read(MessageId from) {
    MessageId limit = tail.end();
    WalUnitReader reader = readerAt(from);
    boolean reusable = false;
    try {
      List<WalUnit> units = reader.next(tail.config().readChunkBytes(), limit);
      tail.metrics().recordScan(units.size());
      reusable = !reader.isDone(limit);
      return new Chunk(from, reusable ? reader.resumePosition() : limit.next(), units);
    } finally {
      if (reusable) {
        idleReaders.add(reader);
      } else {
        reader.close();
      }
    }
  }

  private WalUnitReader readerAt(MessageId from) {
    for (WalUnitReader reader : idleReaders) {
      if (reader.resumePosition().equals(from)) {
        idleReaders.remove(reader);
        return reader;
      }
    }
    if (idleReaders.size() >= MAX_IDLE_READERS) {
      idleReaders.remove().close();
    }
    return WalUnitReader.open(tail.log(), from);
  }

  /// Hands the chunk to its cursors. The future completes when all of them have consumed it.
  private CompletableFuture<?> distribute(Chunk chunk, TailCursor leader) {
    Map<VChannel, List<WalUnit>> byVChannel = new HashMap<>();
    for (WalUnit unit : chunk.units) {
      byVChannel.computeIfAbsent(unit.vchannel(), _ -> new ArrayList<>()).add(unit);
    }
    HybridTs tick = chunk.units.isEmpty() ? HybridTs.ZERO : chunk.units.getLast().tick();
    List<CompletableFuture<?>> deliveries = new ArrayList<>();
    for (TailCursor cursor : takeCursorsIn(chunk, leader)) {
      VChannel filter = cursor.filter();
      List<WalUnit> units =
          new ArrayList<>(
              filter == null ? chunk.units : byVChannel.getOrDefault(filter, List.of()));
      units.removeIf(unit -> cursor.next().isAfter(unit.last()));
      if (units.isEmpty() && cursor.hasMissedUnitsFrom(chunk.next)) {
        tail.advance(cursor, chunk.next); // Its loop has nothing to do.
        request(cursor);
      } else {
        deliveries.add(cursor.onChunk(units, tick, chunk.next));
      }
    }
    return Futures.allOf(deliveries);
  }

  private synchronized List<TailCursor> takeCursorsIn(Chunk chunk, TailCursor leader) {
    List<TailCursor> served = new ArrayList<>(List.of(leader));
    for (TailCursor cursor : waiting) {
      if (!chunk.from.isAfter(cursor.next()) && chunk.next.isAfter(cursor.next())) {
        served.add(cursor);
      }
    }
    served.forEach(waiting::remove);
    return served;
  }
}
