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
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.TreeSet;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/// Reads that wait until ServiceTime reaches their guarantee, smallest guarantee first, each until
/// its deadline (rule C-01).
///
/// Thread-safe: guarded by `lock`; waiters are woken outside of it.
final class GuaranteeWaitQueue {
  /// Who waits.
  interface Waiter {
    HybridTs requiredTs();

    Deadline deadline();

    /// Ends the wait early. It belongs to this waiter alone, so listeners need not be removed.
    Cancellation cancellation();

    /// ServiceTime has reached what is needed.
    void onReady();

    void onFailure(Throwable reason);
  }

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

  /// Queues a waiter. False when ServiceTime has reached what it needs meanwhile. Error 4 when the
  /// queue is full.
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
    return DbException.of(
        ErrorCode.DEADLINE_EXCEEDED,
        "guarantee " + waiter.requiredTs() + " not reached, service time is " + reached);
  }

  @GuardedBy("lock")
  private void arm(Deadline deadline) {
    if (timer != null) {
      timer.cancel();
    }
    timerDeadline = deadline;
    timer = timers.after(deadline.remaining(clock), timerExecutor, this::expire);
  }

  /// Wakes everybody whose guarantee is reached.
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
        // At least a millisecond on, so that rounding can't make the timer spin.
        Deadline soon = Deadline.after(clock, Duration.ofMillis(1));
        arm(next.atNanos() - soon.atNanos() < 0 ? soon : next);
      }
    }
    metrics.addWaitingReads(-expired.size());
    for (Waiter waiter : expired) {
      waiter.onFailure(notReached(waiter, reached));
    }
  }

  /// Fails everybody who waits, and who comes later.
  void close(Throwable reason) {
    List<Waiter> all = new ArrayList<>();
    synchronized (lock) {
      closeCause = reason;
      queue.forEach(entry -> all.add(entry.waiter));
      queue.clear();
      if (timer != null) {
        timer.cancel();
        timer = null;
      }
    }
    metrics.addWaitingReads(-all.size());
    for (Waiter waiter : all) {
      waiter.onFailure(ShardDelegator.unavailable(vchannel).causedBy(reason));
    }
  }
}
