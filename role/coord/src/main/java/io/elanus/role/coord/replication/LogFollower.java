package io.elanus.role.coord.replication;

import io.elanus.base.id.MessageId;
import io.elanus.base.id.PChannel;
import io.elanus.base.time.HybridTs;
import io.elanus.role.coord.task.Repeat;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.StreamingService.LogEntry;
import io.elanus.wire.service.StreamingService.LogState;
import io.elanus.wire.service.StreamingService.PollLog;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;

/// Tracks the end of one PChannel's log and a link's position in it, whether or not the secondary
/// is reachable.
///
/// Confined to the replication loop, except for [#lagBytes] and [#lagMs].
final class LogFollower {
  private static final long POLL_WAIT_MS = 5_000;
  private static final Duration RETRY_DELAY = Duration.ofMillis(100);

  /// The minimum time between two polls, in which writes accumulate. A batch costs much more than a
  /// row, so a shorter time would reduce the lag but use more CPU.
  private static final Duration LINGER = Duration.ofMillis(100);

  private final ReplicationDeps deps;
  private final CallContext caller;
  private final PChannel pchannel;

  private final Runnable onChange;
  private MessageId next;
  private HybridTs tick;
  private MessageId end = MessageId.NONE;
  private volatile long bytes;
  private volatile long endBytes;

  /// No unconfirmed entry was written before this time, in epoch milliseconds.
  private volatile long confirmedUntilMs;

  /// Starts following the log until `caller` is cancelled.
  LogFollower(
      ReplicationDeps deps,
      CallContext caller,
      PChannel pchannel,
      LinkProgress.Position start,
      Runnable onChange) {
    this.deps = deps;
    this.caller = caller;
    this.pchannel = pchannel;

    this.onChange = onChange;
    this.next = start.next();
    this.tick = start.tick();
    this.bytes = start.bytes();
    this.endBytes = start.bytes();
    // After a restart, the last confirmed entry is the only bound.
    this.confirmedUntilMs = tick.equals(HybridTs.ZERO) ? deps.clock().wallMs() : tick.physicalMs();
    CompletableFuture<Void> following =
        Repeat.untilDone(
            deps.loop().scheduler(),
            "polling the log of " + pchannel,
            failures -> failures == 0 ? LINGER : RETRY_DELAY,
            () -> poll(POLL_WAIT_MS).thenApply(_ -> false));
    caller.cancellation().onCancel(following::completeExceptionally);
  }

  /// Updates the end of the log to include every append that has been acknowledged so far.
  CompletableFuture<Void> refresh() {
    return poll(/* waitMs= */ 0);
  }

  private CompletableFuture<Void> poll(long waitMs) {
    PollLog request = new PollLog(pchannel, end.next(), waitMs);
    return deps.call(
            caller,
            Duration.ofMillis(waitMs).plusSeconds(2),
            context -> deps.wal().pollLog(context, request))
        .thenAccept(this::onPolled);
  }

  private void onPolled(LogState log) {
    if (log.end().isAfter(end)) {
      if (isAtEnd() && !end.isNone()) {
        confirmedUntilMs = deps.clock().wallMs();
      }
      end = log.end();
      bytes = bytes == LinkProgress.Position.UNKNOWN_BYTES ? log.bytes() : bytes;
      endBytes = log.bytes();
      moveTo(next);
      onChange.run();
    }
  }

  PChannel pchannel() {
    return pchannel;
  }

  /// Returns the first position that the secondary has not confirmed.
  MessageId next() {
    return next;
  }

  /// Returns the tick of the last confirmed entry, or zero.
  HybridTs tick() {
    return tick;
  }

  boolean isAtEnd() {
    return next.isAfter(end);
  }

  /// Records that the oldest unconfirmed entry was written at `written`.
  void waitsSince(HybridTs written) {
    confirmedUntilMs = Math.min(written.physicalMs(), deps.clock().wallMs());
  }

  @SuppressWarnings("NonAtomicVolatileUpdate") // There is a single writer.
  void confirm(LogEntry entry) {
    tick = entry.tick();
    bytes += entry.sizeBytes();
    waitsSince(tick);
    moveTo(entry.last().next());
  }

  /// Passes records that are not replicated.
  void moveTo(MessageId position) {
    next = position;
    if (next.equals(end.next())) {
      bytes = endBytes; // Corrects the drift of the estimated sizes.
    }
  }

  LinkProgress.Position position() {
    return new LinkProgress.Position(next, tick, bytes);
  }

  long lagBytes() {
    return Math.max(0, endBytes - bytes);
  }

  long lagMs() {
    return lagBytes() == 0 ? 0 : Math.max(0, deps.clock().wallMs() - confirmedUntilMs);
  }
}
