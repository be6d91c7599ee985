package io.elanus.role.query.delegator;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.elanus.base.cancel.Cancellation;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.VChannel;
import io.elanus.base.time.Clock;
import io.elanus.base.time.Deadline;
import io.elanus.base.time.HybridTs;
import io.elanus.base.time.Timers;
import io.elanus.role.query.QueryMetrics;
import io.elanus.wire.service.DelegatorService.WaitingReads;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.TreeSet;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/// Holds reads until ServiceTime reaches their guarantee timestamp or their deadline expires (rule
/// C-01). Reads are released in timestamp order.
///
/// ServiceTime (Milvus's tSafe) is the time tick up to which the shard has applied its WAL.
///
/// Thread-safe. Callbacks are invoked outside the lock.
final class GuaranteeWaitQueue {
  /// A waiting read. Once it is queued, exactly one of its callbacks is invoked.
  interface Waiter {
    /// Returns the ServiceTime that the read needs. Must not change.
    HybridTs requiredTs();

    /// Returns the time at which the wait fails with `DEADLINE_EXCEEDED`.
    Deadline deadline();

    /// Returns the signal that aborts the wait. It must be private to this waiter, because
    /// listeners are not removed.
    Cancellation cancellation();

    /// Called when ServiceTime has reached [#requiredTs].
    void onReady();

    /// Called on timeout, cancellation or shutdown.
    void onFailure(Throwable reason);
  }

  /// A queued waiter. `sequence` keeps waiters with equal timestamps distinct and in arrival order.
  private record Entry(Waiter waiter, long sequence) {}

  private static final Comparator<Entry> ORDER =
      Comparator.comparing((Entry entry) -> entry.waiter.requiredTs())
          .thenComparingLong(Entry::sequence);

  private final VChannel vchannel;
  private final int capacity;
  private final Clock clock;
  private final Timers timers;
  private final Executor timerExecutor;
  private final QueryMetrics metrics;
  private final Object lock = new Object();

  @GuardedBy("lock")
  private final TreeSet<Entry> queue = new TreeSet<>(ORDER);

  @GuardedBy("lock")
  private long nextSequence;

  @GuardedBy("lock")
  private HybridTs serviceTime = HybridTs.ZERO;

  @GuardedBy("lock")
  private @Nullable Throwable closeCause;

  @GuardedBy("lock")
  private Deadline timerDeadline = Deadline.NONE;

  @GuardedBy("lock")
  private Timers.@Nullable Cancellable timer;

  GuaranteeWaitQueue(
      VChannel vchannel,
      int capacity,
      Clock clock,
      Timers timers,
      Executor timerExecutor,
      QueryMetrics metrics) {
    this.vchannel = vchannel;
    this.capacity = capacity;
    this.clock = clock;
    this.timers = timers;
    this.timerExecutor = timerExecutor;
    this.metrics = metrics;
  }

  /// Queues a waiter.
  ///
  /// @return false, without queuing it, if ServiceTime has already reached its timestamp
  /// @throws DbException `TOO_MANY_REQUESTS` if the queue is full, `CHANNEL_NOT_AVAILABLE` if it is
  ///   closed
  boolean add(Waiter waiter) {
    Entry entry;
    synchronized (lock) {
      if (closeCause != null) {
        throw ShardDelegator.unavailable(vchannel).causedBy(closeCause);
      }
      if (serviceTime.isAtLeast(waiter.requiredTs())) {
        return false;
      }
      if (queue.size() >= capacity) {
        throw DbException.withFields(ErrorCode.TOO_MANY_REQUESTS, "limit", capacity);
      }
      entry = new Entry(waiter, nextSequence++);
      queue.add(entry);
      metrics.addWaitingReads(1);
      Deadline deadline = waiter.deadline();
      if (!deadline.isNone()
          && (timerDeadline.isNone() || deadline.atNanos() - timerDeadline.atNanos() < 0)) {
        arm(deadline);
      }
    }
    waiter.cancellation().onCancel(reason -> abandon(entry, reason));
    return true;
  }

  /// Removes and fails a cancelled waiter, unless it has already left the queue.
  private void abandon(Entry entry, DbException reason) {
    HybridTs reached;
    synchronized (lock) {
      if (!queue.remove(entry)) {
        return;
      }
      reached = serviceTime;
    }
    metrics.addWaitingReads(-1);
    entry.waiter.onFailure(
        reason.code() == ErrorCode.DEADLINE_EXCEEDED ? notReached(entry.waiter, reached) : reason);
  }

  private static DbException notReached(Waiter waiter, HybridTs reached) {
    return DbException.withMessagePrefix(
        ErrorCode.DEADLINE_EXCEEDED,
        "guarantee " + waiter.requiredTs() + " not reached, service time is " + reached);
  }

  /// Moves the queue's single timer, which tracks the earliest deadline, to `deadline`.
  @GuardedBy("lock")
  private void arm(Deadline deadline) {
    if (timer != null) {
      timer.cancel();
    }
    timerDeadline = deadline;
    timer = timers.after(deadline.remaining(clock), timerExecutor, this::expire);
  }

  /// Releases all waiters whose timestamp is at most `newServiceTime`.
  void advance(HybridTs newServiceTime) {
    List<Waiter> ready = new ArrayList<>();
    synchronized (lock) {
      serviceTime = newServiceTime;
      while (!queue.isEmpty() && newServiceTime.isAtLeast(queue.first().waiter.requiredTs())) {
        ready.add(queue.removeFirst().waiter);
      }
    }
    metrics.addWaitingReads(-ready.size());
    ready.forEach(Waiter::onReady);
  }

  /// Fails the waiters whose deadline has passed and sets the timer for the next one.
  private void expire() {
    List<Waiter> expired = new ArrayList<>();
    HybridTs reached;
    synchronized (lock) {
      reached = serviceTime;
      timer = null;
      Deadline next = Deadline.NONE;
      List<Entry> kept = new ArrayList<>();
      for (Entry entry : queue) {
        if (entry.waiter.deadline().hasPassed(clock)) {
          expired.add(entry.waiter);
        } else {
          kept.add(entry);
          next = next.earlier(entry.waiter.deadline());
        }
      }
      if (!expired.isEmpty()) {
        queue.clear();
        queue.addAll(kept);
      }
      timerDeadline = Deadline.NONE;
      if (!next.isNone()) {
        // Wait at least a millisecond so that rounding cannot make the timer spin.
        Deadline soon = Deadline.after(clock, Duration.ofMillis(1));
        arm(next.atNanos() - soon.atNanos() < 0 ? soon : next);
      }
    }
    metrics.addWaitingReads(-expired.size());
    for (Waiter waiter : expired) {
      waiter.onFailure(notReached(waiter, reached));
    }
  }

  /// Describes the waiters, or returns null if there are none.
  @Nullable WaitingReads summary() {
    synchronized (lock) {
      return queue.isEmpty()
          ? null
          : new WaitingReads(queue.size(), queue.last().waiter.requiredTs());
    }
  }

  /// Fails all current waiters and rejects future ones.
  void close(Throwable reason) {
    synchronized (lock) {
      closeCause = reason;
    }
    failAll(ShardDelegator.unavailable(vchannel).causedBy(reason));
  }

  /// Fails all current waiters.
  void failAll(DbException reason) {
    List<Waiter> all = new ArrayList<>();
    synchronized (lock) {
      queue.forEach(entry -> all.add(entry.waiter));
      queue.clear();
      timerDeadline = Deadline.NONE;
      if (timer != null) {
        timer.cancel();
        timer = null;
      }
    }
    metrics.addWaitingReads(-all.size());
    all.forEach(waiter -> waiter.onFailure(reason));
  }
}
