package io.elanus.server.transport;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.loop.Tasks;
import io.elanus.base.memory.MemoryUse;
import io.elanus.base.memory.Reservation;
import io.elanus.base.time.Clock;
import io.elanus.base.time.Deadline;
import io.netty.channel.EventLoop;
import io.netty.util.concurrent.ScheduledFuture;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/// The lifetime of one gRPC or HTTP request: its cancellation, its reservations and the timer that
/// enforces its deadline and detects a stalled client.
///
/// A request is anonymous until it is [identified][#identify]. Until then it has only the port's
/// allowance, and afterwards its identity's share of the server's pools.
///
/// Confined to the connection's event loop, except for the accessors, [#reserve] and [#execute].
final class RequestScope {
  static final Duration STALL_CHECK_INTERVAL = Duration.ofSeconds(5);

  /// Under memory pressure, a transfer is aborted if it moves fewer bytes than this between two
  /// checks.
  private static final int MIN_PROGRESS_BYTES = 64 * 1024;

  /// While its owner delays others, a transfer must also move this fraction of its memory.
  private static final int MIN_PROGRESS_DIVISOR = 16;

  /// A transfer that moves nothing for this many checks is always aborted.
  private static final int MAX_IDLE_CHECKS = 12;

  private static final int MAX_ANONYMOUS_IDLE_CHECKS = 2;

  /// After its deadline, a transfer must move this much between checks, and end within a few.
  private static final int MIN_OVERDUE_BYTES = 2 << 20;

  private static final long MAX_OVERDUE_NANOS = 6 * STALL_CHECK_INTERVAL.toNanos();

  /// The most time that a transfer is excused for waiting for the server. There is a limit because
  /// a client can cause that wait itself, by keeping its share of the event loop busy.
  private static final long MAX_SERVER_DELAY_NANOS = TimeUnit.MINUTES.toNanos(5);

  /// The largest reservation of an internal call that overdraws a full pool.
  private static final int MAX_URGENT_BYTES = 1 << 20;

  /// The part of an anonymous request that counts as memory of its connection, if that has no other
  /// request. It lets health checks and first logins pass while others have filled the allowance.
  private static final int UNRESERVED_BYTES = 8 * 1024;

  private static final long MAX_MARGIN_NANOS = TimeUnit.SECONDS.toNanos(1);

  /// The stream or connection that carries a request.
  interface Carrier {
    /// Ends the request if it is waiting for its client. Called once.
    void onDeadline();

    /// Closes the stream or connection of a client that is too slow.
    void abort();
  }

  private final ClientConnection connection;
  private final EventLoop loop;
  private final PortContext port;
  private final Clock clock;
  private final Carrier carrier;
  private final Deadline deadline;
  private final Deadline anonymousDeadline;
  private final Cancellation cancellation = new Cancellation();
  private final Reservation heap;
  private final Reservation network;
  private final Reservation allowance;
  private volatile boolean identified;

  /// Waits for memory end this long before the deadline, so that the client still receives the
  /// retriable error: a fifth of the timeout, but at most a second.
  private final long marginNanos;

  private ScheduledFuture<?> timer;
  private @Nullable LongSupplier transfer;

  /// Whether `sampledPosition` holds the transfer's position at the previous stall check.
  private boolean sampled;

  private long sampledPosition;

  /// The [#clientNanos] of that sample.
  private long sampledNanos;

  private long unreservedBytes;
  private int idleChecks;

  /// The [#clientNanos] of the first check of a transfer after the deadline.
  private @Nullable Long overdueSinceNanos;

  /// The steps of the transfer that are queued or running. One step can queue the next.
  private int serverSteps;

  private long serverStepsSinceNanos;

  /// How long the transfer has waited for the server, apart from the current `serverSteps`.
  private long serverDelayNanos;

  private boolean expired;
  private boolean closed;

  /// Opens the request's reservations and starts its timer.
  RequestScope(ClientConnection connection, PortContext port, Duration timeout, Carrier carrier) {
    this.connection = connection;
    this.loop = connection.channel().eventLoop();
    this.port = port;
    this.clock = port.admission().clock();
    this.carrier = carrier;
    this.deadline = Deadline.after(clock, timeout);
    this.anonymousDeadline =
        timeout.compareTo(port.timeout()) <= 0 ? deadline : Deadline.after(clock, port.timeout());
    this.heap = port.admission().budget().pool(MemoryUse.REQUESTS).open("the request");
    this.network = port.admission().budget().pool(MemoryUse.NETWORK).open("the transfer");
    this.allowance = connection.limiter().allowance().open("the anonymous request");
    long remainingNanos = anonymousDeadline.remaining(clock).toNanos();
    this.marginNanos = Math.min(MAX_MARGIN_NANOS, remainingNanos / 5);
    this.timer = schedule(remainingNanos - marginNanos);
    connection.onRequestOpened();
  }

  /// Charges the request's allowance to the client's address.
  ///
  /// @param login whether the request has credentials that are being checked
  void remainAnonymous(boolean login) {
    allowance.assignTo(login ? connection.login() : connection.address());
  }

  /// Admits the request to the server's pools.
  ///
  /// @param user empty if the client's address is its identity
  void identify(String user) {
    Object identity = connection.identify(user);
    heap.assignTo(identity);
    network.assignTo(identity);
    identified = true;
  }

  boolean isIdentified() {
    return identified;
  }

  Deadline deadline() {
    return deadline;
  }

  Cancellation cancellation() {
    return cancellation;
  }

  Reservation heap() {
    return identified ? heap : allowance;
  }

  Reservation network() {
    return identified ? network : allowance;
  }

  /// Returns what [#heap] returns once the request is identified.
  Reservation identifiedHeap() {
    return heap;
  }

  /// Returns what [#network] returns once the request is identified.
  Reservation identifiedNetwork() {
    return network;
  }

  Reservation allowance() {
    return allowance;
  }

  /// Runs a step that is too long for the event loop, taking turns with other identities. The steps
  /// of an anonymous request are short, and run on the calling thread.
  void offload(Runnable task) {
    if (identified) {
      port.admission().largeRequestExecutors().apply(heap.ownerKey()).execute(task);
    } else {
      task.run();
    }
  }

  /// Reserves heap as soon as it is free.
  CompletableFuture<Void> reserve(long bytes) {
    return isExempt(bytes) || overdraw(bytes)
        ? CompletableFuture.completedFuture(null)
        : heap().growWhenFree(bytes, cancellation);
  }

  boolean tryReserve(long bytes) {
    return isExempt(bytes) || overdraw(bytes) || heap().tryGrow(bytes);
  }

  private boolean isExempt(long bytes) {
    boolean exempt =
        !identified && connection.hasSingleRequest() && bytes <= UNRESERVED_BYTES - unreservedBytes;
    if (exempt) {
      unreservedBytes += bytes;
    }
    return exempt;
  }

  /// Small internal calls keep the cluster running, so they do not depend on the memory that reads
  /// leave, unless their sender holds very much itself.
  private boolean overdraw(long bytes) {
    boolean urgent =
        port.internal()
            && identified
            && bytes <= MAX_URGENT_BYTES
            && heap.ownerBytes() < heap.pool().guaranteedBytes() / 2;
    if (urgent) {
      heap.force(bytes);
    }
    return urgent;
  }

  /// Runs `task` on the event loop, unless the server has shut down.
  void execute(Runnable task) {
    if (!Tasks.tryExecute(loop, task)) {
      releaseMemory();
    }
  }

  /// Like [#execute], but runs `task` at once if called on the event loop.
  void executeNow(Runnable task) {
    if (loop.inEventLoop()) {
      task.run();
    } else {
      execute(task);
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

  /// Wraps the next `step` of a transfer, so that the time from now until it has run is not held
  /// against the client. The time is measured instead of sampled at the checks, because a client
  /// could arrange to read just then.
  Runnable asServerDelay(Runnable step) {
    if (serverSteps++ == 0) {
      serverStepsSinceNanos = clock.nanoTime();
    }
    return () -> {
      step.run();
      if (--serverSteps == 0) {
        serverDelayNanos += clock.nanoTime() - serverStepsSinceNanos;
      }
    };
  }

  /// Returns the time of a clock that stops while the server delays an identified client.
  private long clientNanos() {
    long nowNanos = clock.nanoTime();
    long delayNanos = serverDelayNanos + (serverSteps > 0 ? nowNanos - serverStepsSinceNanos : 0);
    return identified ? nowNanos - Math.min(delayNanos, MAX_SERVER_DELAY_NANOS) : nowNanos;
  }

  /// Cancels the request after its client has disconnected. Its memory stays reserved until
  /// [#close].
  void disconnected() {
    cancellation.cancel(DbException.of(ErrorCode.CANCELED));
  }

  /// Releases the request's memory. Idempotent.
  void close() {
    if (!closed) {
      closed = true;
      timer.cancel(false);
      connection.onRequestClosed();
      releaseMemory();
    }
  }

  private void releaseMemory() {
    heap.close();
    network.close();
    allowance.close();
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
    if (expired) {
      timer = schedule(Long.MAX_VALUE);
      abortIfOverdue();
      return;
    }
    long remainingNanos = (identified ? deadline : anonymousDeadline).remaining(clock).toNanos();
    if (remainingNanos > marginNanos) {
      timer = schedule(remainingNanos - marginNanos);
    } else {
      timer = schedule(remainingNanos > 0 ? remainingNanos : MAX_MARGIN_NANOS);
      heap().stopWaiting();
      network().stopWaiting();
    }
    if (remainingNanos == 0) {
      expired = true;
      cancellation.cancel(DbException.of(ErrorCode.DEADLINE_EXCEEDED));
      carrier.onDeadline();
    } else if (fullPeriod && isStalled()) {
      carrier.abort();
    }
  }

  /// After the deadline, only a response that has just started or is read quickly may finish. The
  /// server itself may have used up the time, or the response may report the timeout.
  private void abortIfOverdue() {
    if (transfer == null || isCheckPremature()) {
      return;
    }
    long nowNanos = clientNanos();
    if (overdueSinceNanos == null) {
      overdueSinceNanos = nowNanos;
    }
    if (sampleProgress(transfer) < MIN_OVERDUE_BYTES
        || nowNanos - overdueSinceNanos >= MAX_OVERDUE_NANOS) {
      carrier.abort();
    }
  }

  /// Returns whether the client has had too little time since the previous sample to be judged. The
  /// sample is then kept, so that its time adds up until a later check.
  private boolean isCheckPremature() {
    return sampled && clientNanos() - sampledNanos < STALL_CHECK_INTERVAL.toNanos() / 2;
  }

  /// Returns the bytes moved since the previous sample, or `Long.MAX_VALUE` for the first one.
  private long sampleProgress(LongSupplier counter) {
    long position = counter.getAsLong();
    long progress = sampled ? position - sampledPosition : Long.MAX_VALUE;
    sampled = true;
    sampledPosition = position;
    sampledNanos = clientNanos();
    return progress;
  }

  /// Samples the transfer's position and returns whether it has advanced too little since the
  /// previous sample.
  private boolean isStalled() {
    if (transfer == null || isCheckPremature()) {
      return false;
    }
    long progress = sampleProgress(transfer);
    idleChecks = progress == 0 ? idleChecks + 1 : 0;
    if (idleChecks >= (identified ? MAX_IDLE_CHECKS : MAX_ANONYMOUS_IDLE_CHECKS)) {
      return true;
    }
    // A process of the cluster that pauses is left to the failure detection.
    return !(port.internal() && identified)
        && (isTooSlow(progress, heap()) || isTooSlow(progress, network()));
  }

  private static boolean isTooSlow(long progress, Reservation held) {
    return progress < MIN_PROGRESS_BYTES
        ? held.pool().isUnderPressure()
        : progress < held.bytes() / MIN_PROGRESS_DIVISOR && held.isDelayingOthers();
  }
}
