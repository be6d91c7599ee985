package io.elanus.server.transport;

import io.netty.channel.EventLoop;
import java.util.ArrayDeque;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.PriorityQueue;
import java.util.SequencedSet;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/// Divides the time that an event loop spends on one port among the port's clients, by start-time
/// fair queuing. Netty gives every ready connection a turn, so a client with many connections would
/// otherwise delay the others by seconds.
///
/// Work runs at once until it has taken a [slice][#SLICE_NANOS]. Further work is queued, and the
/// loop alternates between polling its sockets and running one slice of it, starting with the owner
/// that has used the least time. The loop is never idle while work is queued.
///
/// Confined to the event loop.
final class LoopScheduler {
  static final long SLICE_NANOS = TimeUnit.MILLISECONDS.toNanos(5);

  /// The time of an anonymous owner counts this many times, because addresses are cheap.
  private static final int ANONYMOUS_WEIGHT = 8;

  private static final int MAX_IDLE_ACCOUNTS = 4096;

  private static final class Account {
    final int weight;
    final SequencedSet<Lane> waiting = new LinkedHashSet<>();

    /// The weighted time used, on the scale of the scheduler's `virtualNanos`.
    long usedNanos;

    boolean isReady;

    Account(int weight, long usedNanos) {
      this.weight = weight;
      this.usedNanos = usedNanos;
    }
  }

  private record Anonymous(Object address) {}

  private final EventLoop loop;

  /// The owners that have had queued work since the queue was last empty.
  private final Map<Object, Account> accounts = new HashMap<>();

  private final PriorityQueue<Account> ready =
      new PriorityQueue<>(Comparator.comparingLong(account -> account.usedNanos));

  /// The used time of the account that was served last. An idle owner cannot fall behind it.
  private long virtualNanos;

  private long sliceUsedNanos;
  private boolean isScheduled;

  LoopScheduler(EventLoop loop) {
    this.loop = loop;
  }

  /// The work of one connection, which runs in order.
  final class Lane {
    private final ArrayDeque<Runnable> tasks = new ArrayDeque<>(2);
    private Object owner;
    private @Nullable Account queuedIn;
    private boolean isClosed;

    private Lane(Object address) {
      owner = new Anonymous(address);
    }

    void assignTo(Object identity) {
      owner = identity;
    }

    /// Returns whether [#run] would queue a task.
    boolean mustWait() {
      return isScheduled && !isClosed;
    }

    /// Runs `task` now, or when it is the owner's turn.
    void run(Runnable task) {
      if (mustWait()) {
        tasks.add(task);
        enqueue();
      } else {
        measure(task);
      }
    }

    /// Queues the rest of a task that has waited for its turn, ahead of the lane's other tasks.
    void continueWith(Runnable rest) {
      tasks.addFirst(rest);
      enqueue();
    }

    /// Runs the queued tasks, so that they release their resources.
    void close() {
      isClosed = true;
      if (queuedIn != null) {
        queuedIn.waiting.remove(this);
      }
      while (!tasks.isEmpty()) {
        tasks.remove().run();
      }
    }

    private void enqueue() {
      if (queuedIn == null && !tasks.isEmpty()) {
        queuedIn = accounts.computeIfAbsent(owner, LoopScheduler.this::openAccount);
        queuedIn.waiting.add(this);
        markReady(queuedIn);
      }
    }
  }

  /// Returns the lane of a new connection, which is anonymous.
  Lane open(Object address) {
    return new Lane(address);
  }

  /// An anonymous owner starts late, so that a series of new addresses cannot hold up the users.
  private Account openAccount(Object owner) {
    return owner instanceof Anonymous
        ? new Account(ANONYMOUS_WEIGHT, virtualNanos + SLICE_NANOS)
        : new Account(/* weight= */ 1, virtualNanos);
  }

  private void markReady(Account account) {
    if (!account.isReady && !account.waiting.isEmpty()) {
      account.isReady = true;
      account.usedNanos = Math.max(account.usedNanos, virtualNanos);
      ready.add(account);
    }
  }

  /// Runs `task` and returns its duration in nanoseconds.
  private long measure(Runnable task) {
    long start = loop.ticker().nanoTime();
    task.run();
    long nanos = loop.ticker().nanoTime() - start;
    sliceUsedNanos += nanos;
    if (sliceUsedNanos >= SLICE_NANOS && !isScheduled) {
      scheduleSlice();
    }
    return nanos;
  }

  /// Unlike `execute`, `schedule` lets the loop poll its sockets between two slices.
  private void scheduleSlice() {
    isScheduled = true;
    loop.schedule(this::runSlice, 0, TimeUnit.NANOSECONDS);
  }

  private void runSlice() {
    sliceUsedNanos = 0;
    try {
      while (!ready.isEmpty() && sliceUsedNanos < SLICE_NANOS) {
        serve(ready.remove());
      }
    } finally {
      if (ready.isEmpty()) {
        isScheduled = false;
        sliceUsedNanos = 0;
        accounts.clear();
      } else {
        scheduleSlice();
        if (accounts.size() > ready.size() + MAX_IDLE_ACCOUNTS) {
          accounts.values().removeIf(account -> !account.isReady);
        }
      }
    }
  }

  /// Runs one task. The account counts as ready meanwhile, because its position in the queue is
  /// known only afterwards.
  private void serve(Account account) {
    virtualNanos = account.usedNanos;
    try {
      if (!account.waiting.isEmpty()) {
        Lane lane = account.waiting.removeFirst();
        Runnable task = lane.tasks.remove();
        lane.queuedIn = null;
        lane.enqueue();
        account.usedNanos += account.weight * measure(task);
      }
    } finally {
      account.isReady = false;
      markReady(account);
    }
  }
}
