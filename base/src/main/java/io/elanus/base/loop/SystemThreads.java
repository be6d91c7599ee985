package io.elanus.base.loop;

import io.elanus.base.error.FaultHandler;
import io.elanus.base.time.Clock;
import io.elanus.base.time.Deadline;
import io.elanus.base.time.SystemClock;
import io.elanus.base.time.Timers;
import java.lang.management.ManagementFactory;
import java.lang.management.ThreadMXBean;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.WeakHashMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.SynchronousQueue;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;

/// The production [Threads]. Event loops share a pool of platform threads, blocking work runs on
/// threads that are started on demand, and CPU-bound work runs on fixed pools.
///
/// Thread-safe: `loops`, `pools` and `closed` are guarded by `this`.
public final class SystemThreads implements Threads {
  private static final long CLOSE_WAIT_S = 4;

  /// Blocking tasks get platform threads, because a virtual thread keeps its carrier during file
  /// I/O: two writes to a stalled disk could stop every virtual thread of the JVM. Only the tasks
  /// beyond this number run on virtual threads.
  private static final int MAX_BLOCKING_THREADS = 128;

  /// Each core adds threads to about ten pools. Their stacks and scratch space, up to several MB
  /// per core, are not reserved, so they must remain a small part of the memory budget.
  private static final long BUDGET_BYTES_PER_CORE = 64 << 20;

  private final String node;
  private final int cores;
  private final FaultHandler faults;
  private final Clock clock;
  private final ThreadPoolExecutor carriers;
  private final ExecutorService virtual;
  private final ExecutorService blocking;
  private final ScheduledThreadPoolExecutor timer;
  private final SystemPriorities priorities;
  private final Set<Thread> platformThreads = ConcurrentHashMap.newKeySet();
  private final Set<MailboxLoop> loops = Collections.newSetFromMap(new WeakHashMap<>());
  private final List<SystemWorkPool> pools = new ArrayList<>();
  private boolean closed;

  /// Creates the executors of one node. Threads start on demand.
  ///
  /// @param node the prefix of thread names
  /// @param faults receives the exceptions that escape tasks
  public SystemThreads(String node, FaultHandler faults) {
    this(node, faults, SystemClock.INSTANCE, /* budgetBytes= */ Long.MAX_VALUE);
  }

  /// Creates the executors with another `clock`, whose monotonic time must be the system's.
  ///
  /// @param budgetBytes the memory budget of the process, which limits [#cores]
  public SystemThreads(String node, FaultHandler faults, Clock clock, long budgetBytes) {
    this.cores =
        Math.clamp(
            budgetBytes / BUDGET_BYTES_PER_CORE, 1, Runtime.getRuntime().availableProcessors());
    this.clock = clock;
    this.node = node;
    this.faults = faults;
    this.priorities = new SystemPriorities(threadFactory(node + "/relay"));
    this.virtual =
        Executors.newThreadPerTaskExecutor(
            Thread.ofVirtual().name(node + "/blocking/", 0).factory());
    this.blocking =
        new ThreadPoolExecutor(
            0,
            MAX_BLOCKING_THREADS,
            10,
            TimeUnit.SECONDS,
            new SynchronousQueue<>(),
            threadFactory(node + "/blocking"),
            (task, _) -> virtual.execute(task));
    // Tasks are not preempted: with few cores, spare threads keep two slow tasks from stopping all
    // loops.
    int carrierCount = Math.max(4, cores);
    this.carriers =
        new ThreadPoolExecutor(
            carrierCount,
            carrierCount,
            30,
            TimeUnit.SECONDS,
            new LinkedBlockingQueue<>(),
            LoopThread.factory(threadFactory(node + "/loop"), blocking("offload")));
    this.carriers.allowCoreThreadTimeOut(true);
    this.timer = new ScheduledThreadPoolExecutor(1, threadFactory(node + "/timer"));
    this.timer.setRemoveOnCancelPolicy(true);
    this.timer.setExecuteExistingDelayedTasksAfterShutdownPolicy(false);
  }

  private ThreadFactory threadFactory(String prefix) {
    AtomicInteger next = new AtomicInteger();
    return task -> {
      Thread thread = new Thread(task, prefix + "-" + next.getAndIncrement());
      thread.setDaemon(true);
      platformThreads.removeIf(each -> each.getState() == Thread.State.TERMINATED);
      platformThreads.add(thread);
      return thread;
    };
  }

  @Override
  public synchronized Loop loop(String name, int mailboxBound) {
    MailboxLoop loop = new MailboxLoop(name, mailboxBound, priorities.relaying(carriers), faults);
    loops.add(loop);
    return loop;
  }

  @Override
  public synchronized List<String> stalledLoops(Duration limit) {
    long since = clock.nanoTime() - limit.toNanos();
    return loops.stream()
        .filter(loop -> loop.isRunningSince(since))
        .map(MailboxLoop::name)
        .sorted()
        .toList();
  }

  @Override
  public Loop blockingLoop(String name, int mailboxBound) {
    return new MailboxLoop(name, mailboxBound, priorities.relaying(blocking), faults);
  }

  @Override
  public int cores() {
    return cores;
  }

  @Override
  public WorkPool pool(String name, int threads, int queueBound) {
    return newPool(name, threads, queueBound, threadFactory(node + "/" + name));
  }

  @Override
  public WorkPool backgroundPool(String name, int threads, int queueBound) {
    timer.prestartCoreThread(); // Otherwise a background thread could start it.
    ThreadFactory factory = priorities.background(threadFactory(node + "/" + name));
    return newPool(name, threads, queueBound, factory);
  }

  private synchronized WorkPool newPool(
      String name, int threads, int queueBound, ThreadFactory factory) {
    SystemWorkPool pool =
        new SystemWorkPool(name, threads, queueBound, factory, priorities, faults);
    pools.add(pool);
    return pool;
  }

  @Override
  public Executor blocking(String name) {
    Executor executor = priorities.relaying(blocking);
    return task ->
        executor.execute(() -> {
          Thread.currentThread().setName(node + "/" + name);
          MailboxLoop.runReporting(name, task, faults);
        });
  }

  @Override
  public Timers timers() {
    return (delay, executor, task) -> {
      ScheduledFuture<?> future;
      try {
        future =
            timer.schedule(
                () -> dispatch(executor, task),
                TimeUnit.NANOSECONDS.convert(delay),
                TimeUnit.NANOSECONDS);
      } catch (RejectedExecutionException e) {
        return () -> {}; // The node is shutting down, so the task is dropped.
      }
      return () -> future.cancel(false);
    };
  }

  /// Submits a due timer's task. A rejection is a fault unless the loop or the node is closed.
  private void dispatch(Executor executor, Runnable task) {
    try {
      executor.execute(task);
    } catch (RejectedExecutionException e) {
      if (executor instanceof Loop loop && loop.isClosed()) {
        return; // The loop was closed before the timer fired.
      }
      synchronized (this) {
        if (closed) {
          return;
        }
      }
      faults.onFault("timer", e);
    }
  }

  @Override
  public Clock clock() {
    return clock;
  }

  @Override
  public long diskReadBytes() {
    return ThreadDiskReads.bytes();
  }

  @Override
  public long cpuNanos() {
    return CpuClock.THREADS.getCurrentThreadCpuTime(); // Always -1 on a virtual thread.
  }

  @Override
  public long cpuNanos(Thread thread) {
    return CpuClock.THREADS.getThreadCpuTime(thread.threadId());
  }

  /// Defers loading the management classes, which would delay the start of every command.
  private static final class CpuClock {
    static final ThreadMXBean THREADS = ManagementFactory.getThreadMXBean();
  }

  @Override
  public void close() {
    List<SystemWorkPool> open;
    synchronized (this) {
      if (closed) {
        return;
      }
      closed = true;
      open = List.copyOf(pools);
    }
    timer.shutdownNow();
    open.forEach(SystemWorkPool::close);
    carriers.shutdown();
    virtual.shutdown();
    blocking.shutdown();
    priorities.close();
    try {
      carriers.awaitTermination(CLOSE_WAIT_S, TimeUnit.SECONDS);
      if (!blocking.awaitTermination(CLOSE_WAIT_S, TimeUnit.SECONDS)
          || !virtual.awaitTermination(CLOSE_WAIT_S, TimeUnit.SECONDS)) {
        blocking.shutdownNow();
        virtual.shutdownNow();
      }
      joinPlatformThreads();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /// An executor terminates slightly before its threads do. The wait is short, because a thread
  /// that is still busy has already had its time.
  private void joinPlatformThreads() throws InterruptedException {
    Deadline deadline = Deadline.after(clock(), Duration.ofSeconds(1));
    for (Thread thread : platformThreads) {
      if (!thread.equals(Thread.currentThread())) {
        TimeUnit.NANOSECONDS.timedJoin(thread, deadline.remaining(clock()).toNanos());
      }
    }
  }
}
