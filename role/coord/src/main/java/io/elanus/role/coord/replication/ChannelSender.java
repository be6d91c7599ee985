package io.elanus.role.coord.replication;

import io.elanus.base.id.MessageId;
import io.elanus.base.time.HybridTs;
import io.elanus.wire.message.BroadcastHeader;
import io.elanus.wire.service.StreamingService.LogBatch;
import io.elanus.wire.service.StreamingService.LogEntry;
import io.elanus.wire.service.StreamingService.ReadLog;
import io.elanus.wire.service.StreamingService.ReplicateEntries;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// Sends one PChannel's log during a [LogSession], with one batch in flight.
///
/// It starts at the link's own position and skips to the secondary's checkpoint. The checkpoint
/// must be an entry of this log; otherwise the two clusters have different histories (rule X-01).
///
/// Confined to the replication loop.
final class ChannelSender {
  private static final int READ_BYTES = 2 << 20;

  /// A channel that is further behind needs one of the session's few slots, which bound its memory.
  private static final long SMALL_BYTES = 512 << 10;

  private final LogSession session;
  private final LogFollower log;

  /// The entries that have been read but not confirmed, and the position that follows them.
  private final ArrayDeque<LogEntry> pending = new ArrayDeque<>();

  private MessageId afterPending;

  /// The secondary's checkpoint until it has been reached.
  private @Nullable HybridTs skipUntil;

  /// Every append that was acknowledged before this tick was assigned is known to `log`.
  private HybridTs refreshedFor = HybridTs.ZERO;

  private boolean refreshing;
  private boolean busy = true;
  private boolean hasSlot;
  private boolean finished;

  /// Creates a sender.
  ///
  /// @param checkpoint the secondary's last tick, or null if the channel has left the link
  ChannelSender(LogSession session, LogFollower log, @Nullable HybridTs checkpoint) {
    this.session = session;
    this.log = log;
    this.afterPending = log.next();
    this.finished = checkpoint == null;
    this.skipUntil = log.tick().equals(checkpoint) ? null : checkpoint;
  }

  void start() {
    if (skipUntil != null && log.tick().isAfter(skipUntil)) {
      session.diverged(
          "the secondary has lost messages of " + log.pchannel() + " that it had confirmed");
      return;
    }
    session.then(session.call(ReplicationDeps.TIMEOUT, _ -> log.refresh()), _ -> busy = false);
  }

  boolean hasFoundCheckpoint() {
    return skipUntil == null;
  }

  /// Returns whether the message that ends the link has been confirmed.
  boolean isFinished() {
    return finished;
  }

  /// Starts the next read or send, if one is possible.
  void step() {
    if (busy || finished) {
      return;
    }
    if (!pending.isEmpty()) {
      send();
    } else if (!log.isAtEnd()) {
      read();
    } else if (skipUntil != null) {
      diverged();
    }
  }

  private void diverged() {
    session.diverged(
        "the secondary has messages of " + log.pchannel() + " that are not in this cluster's log");
  }

  private void read() {
    if (log.lagBytes() > SMALL_BYTES) {
      hasSlot = session.acquireSlot();
      if (!hasSlot) {
        return;
      }
    }
    busy = true;
    session.then(session.read(new ReadLog(log.pchannel(), log.next(), READ_BYTES)), this::onRead);
  }

  private void onRead(LogBatch batch) {
    pending.addAll(batch.entries());
    afterPending = batch.next();
    while (skipUntil != null && !pending.isEmpty()) {
      if (pending.getFirst().tick().isAfter(skipUntil)) {
        diverged();
        return;
      }
      confirmFirst();
      skipUntil = log.tick().equals(skipUntil) ? null : skipUntil;
    }
    onIdle();
    send(); // While it holds the slot.
    if (!busy) {
      releaseSlot();
    }
  }

  private void send() {
    List<LogEntry> batch = new ArrayList<>();
    for (LogEntry entry : pending) {
      if (batch.size() == ReplicateEntries.MAX_ENTRIES || !session.maySend(this, entry)) {
        break;
      }
      batch.add(entry);
      if (session.endsLink(entry)) {
        break;
      }
    }
    if (batch.isEmpty()) {
      return;
    }
    busy = true;
    session.then(
        session.send(log.pchannel(), batch, log.tick()),
        _ -> {
          batch.forEach(_ -> confirmFirst());
          finished = session.endsLink(batch.getLast());
          onIdle();
          releaseSlot();
        });
  }

  private void confirmFirst() {
    log.confirm(pending.removeFirst());
  }

  private void onIdle() {
    busy = false;
    if (pending.isEmpty()) {
      log.moveTo(afterPending);
    } else {
      log.waitsSince(pending.getFirst().tick());
    }
  }

  private void releaseSlot() {
    if (hasSlot) {
      hasSlot = false;
      session.releaseSlot(this);
    }
  }

  /// Returns whether the secondary has confirmed every entry of this channel that was acknowledged
  /// before `copy`, a broadcast's message on another channel, was written. Otherwise the session is
  /// stepped again when the answer may have changed.
  boolean hasConfirmedAllBefore(LogEntry copy) {
    if (finished || log.tick().isAfter(copy.tick())) {
      return true;
    }
    LogEntry first = pending.peekFirst();
    if (first != null) {
      BroadcastHeader own = first.head().header().broadcast();
      BroadcastHeader other = Objects.requireNonNull(copy.head().header().broadcast());
      return first.tick().isAfter(copy.tick()) || (own != null && own.id().equals(other.id()));
    }
    if (refreshedFor.isAtLeast(copy.tick())) {
      return log.isAtEnd();
    }
    if (!refreshing) {
      refreshing = true;
      HybridTs horizon = session.latestTickRead();
      session.then(
          session.call(ReplicationDeps.TIMEOUT, _ -> log.refresh()),
          _ -> {
            refreshing = false;
            refreshedFor = horizon;
          });
    }
    return false;
  }
}
