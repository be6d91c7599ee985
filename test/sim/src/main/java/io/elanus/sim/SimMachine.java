package io.elanus.sim;

import io.elanus.base.error.FaultHandler;
import io.elanus.base.loop.Loop;
import io.elanus.base.loop.Threads;
import io.elanus.base.loop.WorkPool;
import io.elanus.base.random.Rng;
import io.elanus.base.time.Clock;
import io.elanus.base.time.SteadyClock;
import io.elanus.base.time.Timers;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import org.jspecify.annotations.Nullable;

/// The simulated threads, timers and clock of one process incarnation. The process can be paused,
/// as by a long garbage collection, or killed, after which none of its tasks run.
///
/// Confined to the simulation thread.
final class SimMachine implements Threads {
  /// The arbitrary wall-clock time at which a simulation starts.
  static final long EPOCH_MS = 1_750_000_000_000L;

  private final SimScheduler scheduler;
  private final Rng rng;
  private final String name;
  private final FaultHandler faults;
  private final List<TaskQueue> queues = new ArrayList<>();
  private final List<TaskQueue> loops = new ArrayList<>();

  /// The loops that [#blockLoop] has stopped, with the time at which it did.
  private final Map<TaskQueue, Long> blocked = new LinkedHashMap<>();

  private final TaskQueue networkExecutor;
  private long wallOffsetMs;
  private @Nullable Clock clock;
  private boolean dead;
  private boolean paused;
  private @Nullable TaskQueue running;

  SimMachine(SimScheduler scheduler, Rng rng, String name, FaultHandler faults) {
    this.scheduler = scheduler;
    this.faults = faults;
    this.rng = rng;
    this.name = name;
    this.networkExecutor =
        queue("net", Integer.MAX_VALUE, /* parallelism= */ 1, /* serial= */ false);
  }

  String name() {
    return name;
  }

  boolean isDead() {
    return dead;
  }

  boolean isPaused() {
    return paused;
  }

  /// Kills the process and discards its queued tasks.
  void kill() {
    dead = true;
    queues.forEach(queue -> queue.tasks.clear());
  }

  /// Suspends all tasks until [#resume]. The clock keeps advancing.
  void pause() {
    paused = true;
  }

  void resume() {
    paused = false;
    queues.forEach(TaskQueue::schedule);
  }

  /// Suspends one randomly chosen executor for the given time.
  void stallThread(Rng choice, long nanos) {
    TaskQueue stalled = queues.get(choice.nextInt(queues.size()));
    stalled.stalls++;
    scheduler.after(
        nanos,
        () -> {
          stalled.stalls--;
          stalled.schedule();
        });
  }

  /// Stops a random event loop until [#unblockLoops], like a task that never ends. The failure
  /// detector's own loop is spared, because it affects nothing else.
  void blockLoop(Rng choice, String namePrefix) {
    List<TaskQueue> open =
        loops.stream()
            .filter(loop -> loop.queueName.startsWith(namePrefix))
            .filter(loop -> !loop.closed && !loop.queueName.equals("cluster/health"))
            .toList();
    TaskQueue loop = open.isEmpty() ? null : open.get(choice.nextInt(open.size()));
    if (loop != null && blocked.putIfAbsent(loop, scheduler.nowNanos()) == null) {
      loop.stalls++;
    }
  }

  void unblockLoops() {
    for (TaskQueue loop : blocked.keySet()) {
      loop.stalls--;
      loop.schedule();
    }
    blocked.clear();
  }

  @Override
  public List<String> stalledLoops(Duration limit) {
    return blocked.entrySet().stream()
        .filter(each -> scheduler.nowNanos() - each.getValue() >= limit.toNanos())
        .map(each -> each.getKey().queueName)
        .toList();
  }

  void jumpClock(long deltaMs) {
    wallOffsetMs += deltaMs;
  }

  /// Returns the executor that delivers incoming messages, in random order.
  Executor networkExecutor() {
    return networkExecutor;
  }

  private TaskQueue queue(String queueName, int bound, int parallelism, boolean serial) {
    TaskQueue queue = new TaskQueue(queueName, bound, parallelism, serial);
    queues.add(queue);
    return queue;
  }

  @Override
  public Loop loop(String loopName, int mailboxBound) {
    loops.add(queue(loopName, mailboxBound, /* parallelism= */ 1, /* serial= */ true));
    return loops.getLast();
  }

  @Override
  public Loop blockingLoop(String loopName, int mailboxBound) {
    return queue(loopName, mailboxBound, /* parallelism= */ 1, /* serial= */ true);
  }

  @Override
  public WorkPool pool(String poolName, int threads, int queueBound) {
    return queue(poolName, queueBound, threads, threads == 1);
  }

  @Override
  public Executor blocking(String executorName) {
    return queue(executorName, Integer.MAX_VALUE, /* parallelism= */ 1, /* serial= */ false);
  }

  @Override
  public Timers timers() {
    return (delay, executor, task) -> {
      Runnable cancel = scheduler.after(nanos(delay), () -> expire(executor, task));
      return cancel::run;
    };
  }

  /// Caps the delay so that adding it to the virtual clock cannot overflow.
  private static long nanos(Duration delay) {
    return Math.min(delay.toNanos(), Long.MAX_VALUE / 4);
  }

  private void expire(Executor executor, Runnable task) {
    if (dead) {
      return;
    }
    try {
      executor.execute(task);
    } catch (RejectedExecutionException e) {
      if (!(executor instanceof Loop loop && loop.isClosed())) {
        faults.onFault(name + " timer", e);
      }
    }
  }

  @Override
  public Clock clock() {
    if (clock == null) {
      clock =
          new SteadyClock(
              systemClock(), () -> scheduler.nowNanos() / 1_000_000, Duration.ofMinutes(5));
    }
    return clock;
  }

  private Clock systemClock() {
    return new Clock() {
      @Override
      public long wallMs() {
        return EPOCH_MS + wallOffsetMs + scheduler.nowNanos() / 1_000_000;
      }

      @Override
      public long nanoTime() {
        return scheduler.nowNanos();
      }
    };
  }

  @Override
  public void close() {
    queues.forEach(TaskQueue::close);
  }

  /// A serial loop, or a pool whose tasks may run in any order.
  private final class TaskQueue implements Loop, WorkPool, SimScheduler.Source {
    private final int number = scheduler.nextSourceNumber();
    private final String queueName;
    private final int bound;
    private final int parallelism;
    private final boolean serial;
    private final ArrayDeque<Runnable> tasks = new ArrayDeque<>();
    private boolean scheduled;

    /// The number of overlapping stalls in effect. The queue runs only at 0.
    private int stalls;

    private boolean closed;

    TaskQueue(String queueName, int bound, int parallelism, boolean serial) {
      this.queueName = queueName;
      this.bound = bound;
      this.parallelism = parallelism;
      this.serial = serial;
    }

    @Override
    public int number() {
      return number;
    }

    @Override
    public String name() {
      return queueName;
    }

    @Override
    public boolean isCurrent() {
      return running == this;
    }

    @Override
    public boolean isEmpty() {
      return tasks.isEmpty();
    }

    @Override
    public void execute(Runnable task) {
      if (dead) {
        return;
      }
      if (closed) {
        throw new RejectedExecutionException(queueName + " is closed");
      }
      if (tasks.size() >= bound) {
        throw new RejectedExecutionException(queueName + ": queue of " + bound + " is full");
      }
      tasks.add(task);
      schedule();
    }

    void schedule() {
      if (!scheduled && !paused && stalls == 0 && !tasks.isEmpty()) {
        scheduled = true;
        scheduler.markReady(this);
      }
    }

    @Override
    public void runNext() {
      scheduled = false;
      if (paused || stalls > 0 || tasks.isEmpty()) {
        return;
      }
      Runnable task = take();
      schedule();
      TaskQueue outer = running;
      running = this;
      try {
        task.run();
      } catch (RuntimeException | Error fault) {
        // Tasks report errors through their futures, so an uncaught exception is a bug unless the
        // process was killed during the task.
        if (!dead) {
          faults.onFault(name + " " + queueName, fault);
        }
      } finally {
        running = outer;
      }
    }

    /// Removes the oldest task of a serial queue, or a random task of any other.
    private Runnable take() {
      if (!serial) {
        for (int skip = rng.nextInt(tasks.size()); skip > 0; skip--) {
          tasks.addLast(tasks.removeFirst());
        }
      }
      return tasks.removeFirst();
    }

    @Override
    public int threads() {
      return parallelism;
    }

    @Override
    public void cancel() {
      closed = true;
      tasks.clear();
    }

    @Override
    public boolean isClosed() {
      return closed;
    }

    @Override
    public void close() {
      closed = true;
    }
  }
}
