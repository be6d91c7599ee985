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
/// that has used the least time. Addresses are cheap, so all anonymous owners together get only as
/// much time as all identified ones. The loop is never idle while work is queued.
///
/// Confined to the event loop.
final class LoopScheduler {
  static final long SLICE_NANOS = TimeUnit.MILLISECONDS.toNanos(5);

  private static final int MAX_IDLE_ACCOUNTS = 4096;

  /// The anonymous owners, or the identified ones.
  private static final class Tier {
    final PriorityQueue<Account> ready =
        new PriorityQueue<>(Comparator.comparingLong(account -> account.usedNanos));

    /// The used time of the account that was served last. An idle owner cannot fall behind it.
    long virtualNanos;
  }

  private static final class Account {
    final Tier tier;
    final SequencedSet<Lane> waiting = new LinkedHashSet<>();
    long usedNanos;
    boolean isReady;

    Account(Tier tier) {
      this.tier = tier;
    }
  }

  private record Anonymous(Object address) {}

  private final EventLoop loop;

  /// The owners that have had queued work since the queue was last empty.
  private final Map<Object, Account> accounts = new HashMap<>();

  private final Tier anonymous = new Tier();
  private final Tier identified = new Tier();

  /// How much longer the anonymous owners have run than the identified ones while both had work.
  private long anonymousLeadNanos;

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

  private Account openAccount(Object owner) {
    return new Account(owner instanceof Anonymous ? anonymous : identified);
  }

  private int readyAccounts() {
    return anonymous.ready.size() + identified.ready.size();
  }

  private void markReady(Account account) {
    if (!account.isReady && !account.waiting.isEmpty()) {
      account.isReady = true;
      account.usedNanos = Math.max(account.usedNanos, account.tier.virtualNanos);
      account.tier.ready.add(account);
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

  /// The loop polls its sockets between two slices.
  private void scheduleSlice() {
    isScheduled = true;
    NettyFutures.runAfterPoll(loop, this::runSlice);
  }

  private void runSlice() {
    sliceUsedNanos = 0;
    try {
      while (readyAccounts() > 0 && sliceUsedNanos < SLICE_NANOS) {
        serveNext();
      }
    } finally {
      if (readyAccounts() == 0) {
        isScheduled = false;
        sliceUsedNanos = 0;
        anonymousLeadNanos = 0;
        accounts.clear();
      } else {
        scheduleSlice();
        if (accounts.size() > readyAccounts() + MAX_IDLE_ACCOUNTS) {
          accounts.values().removeIf(account -> !account.isReady);
        }
      }
    }
  }

  private void serveNext() {
    if (anonymous.ready.isEmpty() || identified.ready.isEmpty()) {
      serve((anonymous.ready.isEmpty() ? identified : anonymous).ready.remove());
      return;
    }
    boolean isAnonymous = anonymousLeadNanos < 0;
    long before = sliceUsedNanos;
    serve((isAnonymous ? anonymous : identified).ready.remove());
    anonymousLeadNanos += (isAnonymous ? 1 : -1) * (sliceUsedNanos - before);
  }

  /// Runs one task. The account counts as ready meanwhile, because its position in the queue is
  /// known only afterwards.
  private void serve(Account account) {
    account.tier.virtualNanos = account.usedNanos;
    try {
      if (!account.waiting.isEmpty()) {
        Lane lane = account.waiting.removeFirst();
        Runnable task = lane.tasks.remove();
        lane.queuedIn = null;
        lane.enqueue();
        account.usedNanos += measure(task);
      }
    } finally {
      account.isReady = false;
      markReady(account);
    }
  }
}
