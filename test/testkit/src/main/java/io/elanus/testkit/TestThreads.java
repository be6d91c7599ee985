package io.elanus.testkit;

import io.elanus.base.loop.Loop;
import io.elanus.base.loop.Threads;
import io.elanus.base.loop.WorkPool;
import io.elanus.base.random.Rng;
import io.elanus.base.time.Timers;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import org.jspecify.annotations.Nullable;

/// A deterministic [Threads] implementation. Tasks are queued until the test runs them on its own
/// thread, and time advances only on request.
///
/// Without a seed, tasks run in submission order. With a seed, the next executor is chosen randomly
/// while each loop stays FIFO, so a seed identifies one interleaving. An exception in a task
/// propagates to the test.
///
/// Confined to the test's thread, except that any thread may submit tasks.
public final class TestThreads implements Threads {
  private static final int TASK_LIMIT = 10_000_000;

  private record Task(long arrival, Runnable body) {}

  private final ManualClock clock = new ManualClock();
  private final ManualTimers timers = new ManualTimers(clock);
  private final List<TaskQueue> sources = new ArrayList<>();
  private final @Nullable Rng rng;
  private long arrivals;
  private long tasksRun;
  private @Nullable TaskQueue running;

  /// Creates a scheduler that runs tasks in submission order.
  public TestThreads() {
    this.rng = null;
  }

  /// Creates a scheduler that draws its interleaving from `rng`.
  public TestThreads(Rng rng) {
    this.rng = rng;
  }

  /// The queue of one simulated executor. Tasks may be reordered unless the executor is serial.
  private final class TaskQueue implements Loop, WorkPool {
    private final String name;
    private final int bound;
    private final int parallelism;
    private final boolean serial;
    private final ArrayDeque<Task> queue = new ArrayDeque<>();
    private boolean closed;

    TaskQueue(String name, int bound, int parallelism, boolean serial) {
      this.name = name;
      this.bound = bound;
      this.parallelism = parallelism;
      this.serial = serial;
    }

    @Override
    public String name() {
      return name;
    }

    @Override
    public boolean isCurrent() {
      return running == this;
    }

    @Override
    public void execute(Runnable task) {
      synchronized (TestThreads.this) {
        if (closed) {
          throw new RejectedExecutionException(name + " is closed");
        }
        if (queue.size() >= bound) {
          throw new RejectedExecutionException(name + ": queue of " + bound + " is full");
        }
        queue.add(new Task(++arrivals, task));
      }
    }

    @Override
    public int threads() {
      return parallelism;
    }

    int queued() {
      synchronized (TestThreads.this) {
        return queue.size();
      }
    }

    /// Removes the first task or, with a seed and unless the queue is serial, a random one.
    private Runnable take() {
      Task task = queue.removeFirst();
      if (!serial && rng != null && !queue.isEmpty()) {
        int index = rng.nextInt(queue.size() + 1);
        if (index > 0) {
          List<Task> rest = new ArrayList<>(queue);
          Task chosen = rest.set(index - 1, task);
          queue.clear();
          queue.addAll(rest);
          return chosen.body();
        }
      }
      return task.body();
    }

    @Override
    public void cancel() {
      synchronized (TestThreads.this) {
        closed = true;
        queue.clear();
      }
    }

    @Override
    public boolean isClosed() {
      return closed;
    }

    @Override
    public void close() {
      closed = true;
      if (isCurrent()) {
        return;
      }
      while (queued() > 0) {
        runFrom(this);
      }
    }
  }

  private void runFrom(TaskQueue source) {
    Runnable task;
    synchronized (this) {
      task = source.take();
    }
    TaskQueue outer = running;
    running = source;
    try {
      task.run();
    } finally {
      running = outer;
    }
    if (++tasksRun > TASK_LIMIT) {
      throw new AssertionError("more than " + TASK_LIMIT + " tasks ran; possible livelock");
    }
  }

  private synchronized TaskQueue source(String name, int bound, int parallelism, boolean serial) {
    TaskQueue source = new TaskQueue(name, bound, parallelism, serial);
    sources.add(source);
    return source;
  }

  @Override
  public Loop loop(String name, int mailboxBound) {
    return source(name, mailboxBound, /* parallelism= */ 1, /* serial= */ true);
  }

  @Override
  public Loop blockingLoop(String name, int mailboxBound) {
    return source(name, mailboxBound, /* parallelism= */ 1, /* serial= */ true);
  }

  @Override
  public WorkPool pool(String name, int threads, int queueBound) {
    return source(name, queueBound, threads, threads == 1);
  }

  @Override
  public Executor blocking(String name) {
    return source(name, Integer.MAX_VALUE, /* parallelism= */ 1, /* serial= */ false);
  }

  @Override
  public Timers timers() {
    return timers;
  }

  @Override
  public ManualClock clock() {
    return clock;
  }

  public ManualTimers manualTimers() {
    return timers;
  }

  /// Runs one task, or returns false if none is queued.
  public boolean step() {
    return step(/* prefix= */ "");
  }

  /// Like [#step()], among the executors whose name starts with `prefix`.
  public boolean step(String prefix) {
    TaskQueue next = choose(prefix);
    if (next == null) {
      return false;
    }
    runFrom(next);
    return true;
  }

  /// Returns the queue with the oldest task or, with a seed, a random non-empty queue. Returns null
  /// if all are empty.
  private synchronized @Nullable TaskQueue choose(String prefix) {
    List<TaskQueue> ready = new ArrayList<>();
    TaskQueue oldest = null;
    for (TaskQueue source : sources) {
      Task head = source.queue.peekFirst();
      if (head == null || !source.name.startsWith(prefix)) {
        continue;
      }
      ready.add(source);
      Task best = oldest == null ? null : oldest.queue.peekFirst();
      if (best == null || head.arrival() < best.arrival()) {
        oldest = source;
      }
    }
    if (ready.isEmpty() || rng == null) {
      return oldest;
    }
    return ready.get(rng.nextInt(ready.size()));
  }

  /// Runs queued tasks and due timers until none remain, without advancing time.
  public void pump() {
    boolean more;
    do {
      more = step() || timers.fireNext();
    } while (more);
  }

  /// Advances time by `duration`, running each timer and its resulting tasks at its due time.
  public void advance(Duration duration) {
    pump();
    long target = clock.nanoTime() + duration.toNanos();
    while (true) {
      OptionalLong next = timers.nextAtNanos();
      if (next.isEmpty() || next.getAsLong() > target) {
        break;
      }
      clock.advance(Duration.ofNanos(Math.max(0, next.getAsLong() - clock.nanoTime())));
      pump();
    }
    clock.advance(Duration.ofNanos(target - clock.nanoTime()));
    pump();
  }

  /// Runs tasks until `future` completes, advancing time by at most `limit` when idle. Returns its
  /// value or throws its failure; throws [AssertionError] if it does not complete.
  public <T> T await(CompletableFuture<T> future, Duration limit) {
    long target = clock.nanoTime() + limit.toNanos();
    pump();
    while (!future.isDone()) {
      OptionalLong next = timers.nextAtNanos();
      if (next.isEmpty() || next.getAsLong() > target) {
        throw new AssertionError("no runnable task remains, but the future is incomplete");
      }
      clock.advance(Duration.ofNanos(Math.max(0, next.getAsLong() - clock.nanoTime())));
      pump();
    }
    return result(future);
  }

  /// Runs tasks until `future` completes, without advancing time.
  public <T> T await(CompletableFuture<T> future) {
    return await(future, Duration.ZERO);
  }

  private static <T> T result(CompletableFuture<T> future) {
    try {
      return future.join();
    } catch (CompletionException e) {
      if (e.getCause() instanceof RuntimeException cause) {
        throw cause;
      }
      throw e;
    }
  }

  @Override
  public void close() {
    pump();
  }
}
