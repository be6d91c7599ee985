package io.elanus.base.loop;

import io.elanus.base.error.FaultHandler;
import io.elanus.base.time.SystemClock;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/// A [Loop] that borrows threads from a shared carrier executor. The submitter that raises
/// `pending` from zero schedules a drain of the mailbox, so at most one drain runs at a time.
///
/// Thread-safe: updates of `pending` establish happens-before between successive drains.
final class MailboxLoop implements Loop {
  /// The number of tasks after which the loop yields its carrier thread.
  private static final int MAX_TASKS_PER_TURN = 256;

  /// A turn also ends after this long, so that a loop with slow tasks does not starve the others.
  private static final long MAX_TURN_NANOS = 2_000_000;

  private static final long CLOSE_WAIT_S = 4;

  /// Rejects a task of a loop that is still running, so that its owner may miss an event.
  static final class FullException extends RejectedExecutionException {
    FullException(String message) {
      super(message);
    }
  }

  private final String name;
  private final int capacity;
  private final Executor carrier;
  private final FaultHandler faults;
  private final ConcurrentLinkedQueue<Runnable> mailbox = new ConcurrentLinkedQueue<>();

  /// The number of tasks submitted, minus those of completed turns.
  private final AtomicInteger pending = new AtomicInteger();

  private volatile boolean closed;
  private volatile @Nullable Thread owner;

  /// The start of the latest turn, which writing `owner` publishes.
  private long turnStartNanos;

  MailboxLoop(String name, int capacity, Executor carrier, FaultHandler faults) {
    this.name = name;
    this.capacity = capacity;
    this.carrier = carrier;
    this.faults = faults;
  }

  /// Runs `task` and reports anything that it throws to `faults`.
  static void runReporting(String name, Runnable task, FaultHandler faults) {
    try {
      task.run();
    } catch (Throwable fault) {
      // Tasks report expected failures to their callers, so an escaping exception is a bug.
      faults.onFault(name, fault);
    }
  }

  @Override
  public boolean isCurrent() {
    return owner == Thread.currentThread();
  }

  @Override
  public void execute(Runnable task) {
    if (closed) {
      throw new RejectedExecutionException(name + " is closed");
    }
    if (pending.get() >= capacity) {
      throw new FullException(name + ": mailbox of " + capacity + " is full");
    }
    enqueue(task);
  }

  private void enqueue(Runnable task) {
    mailbox.add(task);
    if (pending.getAndIncrement() == 0) {
      carrier.execute(this::drain);
    }
  }

  /// Runs one *turn* of consecutive tasks on a carrier thread, and schedules another if tasks
  /// remain.
  private void drain() {
    int done = 0;
    long startNanos = SystemClock.INSTANCE.nanoTime();
    turnStartNanos = startNanos;
    owner = Thread.currentThread();
    try {
      while (done == 0
          || (done < MAX_TASKS_PER_TURN
              && SystemClock.INSTANCE.nanoTime() - startNanos < MAX_TURN_NANOS)) {
        Runnable task = mailbox.poll();
        if (task == null) {
          break;
        }
        runReporting(name, task, faults);
        done++;
      }
    } finally {
      owner = null;
    }
    if (pending.addAndGet(-done) > 0) {
      carrier.execute(this::drain);
    }
  }

  /// Returns whether a turn that began before `nanos` is still running.
  boolean isRunningSince(long nanos) {
    return owner != null && turnStartNanos - nanos < 0;
  }

  String name() {
    return name;
  }

  @Override
  public boolean isClosed() {
    return closed;
  }

  @Override
  public void close() {
    if (closed) {
      return;
    }
    closed = true;
    if (isCurrent()) {
      return; // Waiting here would deadlock. The queued tasks run after the current one.
    }
    CountDownLatch drained = new CountDownLatch(1);
    try {
      enqueue(drained::countDown);
      drained.await(CLOSE_WAIT_S, TimeUnit.SECONDS);
    } catch (RejectedExecutionException e) {
      drained.countDown(); // The carrier is shut down, so there is nothing to wait for.
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
