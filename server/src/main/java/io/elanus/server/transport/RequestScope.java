package io.elanus.server.transport;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.memory.MemoryUse;
import io.elanus.base.memory.Reservation;
import io.elanus.base.time.Clock;
import io.elanus.base.time.Deadline;
import io.netty.channel.EventLoop;
import io.netty.util.concurrent.ScheduledFuture;
import java.time.Duration;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/// The lifetime of one gRPC or HTTP request: its cancellation, its reservations and the timer that
/// enforces its deadline and detects a stalled client.
///
/// Confined to the connection's event loop, except for the accessors and [#execute].
final class RequestScope {
  static final Duration STALL_CHECK_INTERVAL = Duration.ofSeconds(5);

  /// Under memory pressure, a transfer is aborted if it moves fewer bytes than this between two
  /// checks.
  private static final int MIN_PROGRESS_BYTES = 64 * 1024;

  /// A transfer that moves nothing for this many checks is always aborted.
  private static final int MAX_IDLE_CHECKS = 12;

  private static final long MAX_MARGIN_NANOS = TimeUnit.SECONDS.toNanos(1);

  private final EventLoop loop;
  private final Clock clock;
  private final Runnable abort;
  private final Deadline deadline;
  private final Cancellation cancellation = new Cancellation();
  private final Reservation heap;
  private final Reservation network;

  /// Waits for memory end this long before the deadline, so that the client still receives the
  /// retriable error: a fifth of the timeout, but at most a second.
  private final long marginNanos;

  private ScheduledFuture<?> timer;
  private @Nullable LongSupplier transfer;

  /// Whether `sampledPosition` holds the transfer's position at the previous stall check.
  private boolean sampled;

  private long sampledPosition;
  private int idleChecks;

  /// Opens the request's reservations and starts its timer.
  ///
  /// @param abort closes the stream or connection of a stalled client
  RequestScope(EventLoop loop, Admission admission, Duration timeout, Runnable abort) {
    this.loop = loop;
    this.clock = admission.clock();
    this.abort = abort;
    this.deadline = Deadline.after(clock, timeout);
    this.heap = admission.budget().pool(MemoryUse.REQUESTS).open("the request");
    this.network = admission.budget().pool(MemoryUse.NETWORK).open("the transfer");
    long remainingNanos = deadline.remaining(clock).toNanos();
    this.marginNanos = Math.min(MAX_MARGIN_NANOS, remainingNanos / 5);
    this.timer = schedule(remainingNanos - marginNanos);
  }

  Deadline deadline() {
    return deadline;
  }

  Cancellation cancellation() {
    return cancellation;
  }

  Reservation heap() {
    return heap;
  }

  Reservation network() {
    return network;
  }

  /// Runs `task` on the event loop, unless the server has shut down.
  void execute(Runnable task) {
    try {
      loop.execute(task);
    } catch (RejectedExecutionException e) {
      heap.close();
      network.close();
    }
  }

  /// Starts or stops watching a transfer whose speed the client determines.
  ///
  /// @param position returns a counter of the bytes transferred; null while the server is working
  void monitorTransfer(@Nullable LongSupplier position) {
    transfer = position;
    sampled = false;
    idleChecks = 0;
  }

  /// Cancels the request after its client has disconnected. Its memory stays reserved until
  /// [#close].
  void disconnected() {
    monitorTransfer(null);
    cancellation.cancel(DbException.of(ErrorCode.CANCELED));
  }

  /// Releases the request's memory. Idempotent.
  void close() {
    timer.cancel(false);
    heap.close();
    network.close();
  }

  private ScheduledFuture<?> schedule(long delayNanos) {
    boolean fullPeriod = delayNanos >= STALL_CHECK_INTERVAL.toNanos();
    return loop.schedule(
        () -> onTimer(fullPeriod),
        Math.min(delayNanos, STALL_CHECK_INTERVAL.toNanos()),
        TimeUnit.NANOSECONDS);
  }

  /// Runs at every stall check, at the start of the margin before the deadline, and at the
  /// deadline. Progress is judged only after a `fullPeriod`.
  private void onTimer(boolean fullPeriod) {
    long remainingNanos = deadline.remaining(clock).toNanos();
    if (remainingNanos > marginNanos) {
      timer = schedule(remainingNanos - marginNanos);
    } else {
      timer = schedule(remainingNanos > 0 ? remainingNanos : Long.MAX_VALUE);
      heap.stopWaiting();
      network.stopWaiting();
    }
    if (remainingNanos == 0) {
      cancellation.cancel(DbException.of(ErrorCode.DEADLINE_EXCEEDED));
    }
    if (fullPeriod && isStalled()) {
      abort.run();
    }
  }

  /// Samples the transfer's position and returns whether it has advanced too little since the
  /// previous sample.
  private boolean isStalled() {
    if (transfer == null) {
      return false;
    }
    long position = transfer.getAsLong();
    long progress = sampled ? position - sampledPosition : Long.MAX_VALUE;
    sampled = true;
    sampledPosition = position;
    idleChecks = progress == 0 ? idleChecks + 1 : 0;
    return idleChecks >= MAX_IDLE_CHECKS
        || (progress < MIN_PROGRESS_BYTES
            && (heap.pool().isUnderPressure() || network.pool().isUnderPressure()));
  }
}
