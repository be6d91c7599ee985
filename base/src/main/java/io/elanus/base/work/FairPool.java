package io.elanus.base.work;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.loop.Threads;
import io.elanus.base.loop.WorkPool;
import io.elanus.base.time.Clock;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.SequencedSet;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/// A pool for CPU work in which the tasks of one key, usually a collection, cannot starve those of
/// another.
///
/// Each key has its own bounded queue, and the queues are served round-robin. When all regular
/// threads are busy, a key with no running task gets a spare thread, so the operating system gives
/// it time slices however long the other tasks run.
///
/// Thread-safe.
public final class FairPool implements AutoCloseable {
  static final int SPARE_THREADS = 32;

  /// The queued and running tasks of one key.
  private static final class Lane {
    final Object key;
    final SequencedSet<Task> queue = new LinkedHashSet<>();
    int running;

    Lane(Object key) {
      this.key = key;
    }
  }

  private static final class Task {
    final Lane lane;
    final Runnable body;
    volatile Cancellation.@Nullable Registration registration;

    Task(Lane lane, Runnable body) {
      this.lane = lane;
      this.body = body;
    }
  }

  /// A thread pool and the number of its threads that are busy.
  private static final class Workers {
    final WorkPool pool;
    int busy;

    Workers(WorkPool pool) {
      this.pool = pool;
    }

    int idle() {
      return pool.threads() - busy;
    }
  }

  private final Workers regular;
  private final Workers spare;
  private final Threads source;
  private final int queueBound;
  private final Map<Object, Lane> lanes = new HashMap<>();

  /// The lanes with queued tasks, least recently served first.
  private final SequencedSet<Lane> waiting = new LinkedHashSet<>();

  private final AtomicInteger queued = new AtomicInteger();

  /// Creates a pool of `size` regular threads that queues up to `queueBound` tasks per key.
  public FairPool(Threads threads, String name, int size, int queueBound) {
    this.regular = new Workers(threads.pool(name, size, size));
    this.spare = new Workers(threads.pool(name + "/spare", SPARE_THREADS, SPARE_THREADS));
    this.source = threads;
    this.queueBound = queueBound;
  }

  /// Runs `body` exactly once. If it is cancelled while queued, it runs immediately on the
  /// cancelling thread, so it must start by checking `cancellation`.
  ///
  /// @throws RejectedExecutionException if the key's queue is full or the pool is closed
  public void execute(Object key, Cancellation cancellation, Runnable body) {
    Task task;
    Workers workers;
    synchronized (this) {
      Lane lane = lanes.computeIfAbsent(key, Lane::new);
      task = new Task(lane, body);
      workers = regular.idle() > 0 ? regular : lane.running == 0 && spare.idle() > 0 ? spare : null;
      if (workers != null) {
        workers.busy++;
        lane.running++;
      } else if (lane.queue.size() < queueBound) {
        lane.queue.add(task);
        waiting.add(lane);
        queued.incrementAndGet();
      } else {
        throw new RejectedExecutionException(
            regular.pool.name() + ": queue of " + queueBound + " is full");
      }
    }
    if (workers != null) {
      start(workers, task);
    } else {
      task.registration =
          cancellation.onCancel(_ -> {
            if (dequeue(task)) {
              body.run();
            }
          });
    }
  }

  /// Runs `body` if a regular thread is idle, and returns whether one was.
  public boolean executeIfIdle(Object key, Runnable body) {
    Task task;
    synchronized (this) {
      if (regular.idle() == 0) {
        return false;
      }
      task = new Task(lanes.computeIfAbsent(key, Lane::new), body);
      regular.busy++;
      task.lane.running++;
    }
    try {
      start(regular, task);
      return true;
    } catch (RejectedExecutionException e) {
      return false; // The pool is closed.
    }
  }

  private void start(Workers workers, Task task) {
    try {
      workers.pool.execute(() -> drain(workers, task));
    } catch (RejectedExecutionException e) {
      synchronized (this) {
        workers.busy--;
        task.lane.running--;
        removeIfUnused(task.lane);
      }
      throw e;
    }
  }

  /// Runs `first` and then queued tasks on the current thread until none is eligible.
  private void drain(Workers workers, Task first) {
    Task task = first;
    try {
      while (task != null) {
        Cancellation.Registration registration = task.registration;
        if (registration != null) {
          registration.close();
        }
        try {
          task.body.run();
        } finally {
          task = next(workers, task.lane);
        }
      }
    } finally {
      if (task != null) {
        start(workers, task); // Its predecessor threw, which the underlying pool reports.
      }
    }
  }

  /// Returns the next task for a thread that completed a task of the lane `finished`, or null if
  /// the thread becomes idle.
  private synchronized @Nullable Task next(Workers workers, Lane finished) {
    finished.running--;
    removeIfUnused(finished);
    Lane lane = findStarvedLane();
    if (lane == null && workers == regular && !waiting.isEmpty()) {
      lane = waiting.getFirst();
    }
    if (lane == null) {
      workers.busy--;
      return null;
    }
    Task task = lane.queue.getFirst();
    lane.running++;
    waiting.addLast(lane);
    dequeue(task);
    return task;
  }

  /// Returns a lane with queued tasks but no running task, or null.
  private @Nullable Lane findStarvedLane() {
    for (Lane lane : waiting) {
      if (lane.running == 0) {
        return lane;
      }
    }
    return null;
  }

  private synchronized boolean dequeue(Task task) {
    if (!task.lane.queue.remove(task)) {
      return false;
    }
    queued.decrementAndGet();
    if (task.lane.queue.isEmpty()) {
      waiting.remove(task.lane);
      removeIfUnused(task.lane);
    }
    return true;
  }

  private void removeIfUnused(Lane lane) {
    if (lane.running == 0 && lane.queue.isEmpty()) {
      lanes.remove(lane.key);
    }
  }

  /// Returns the number of regular threads.
  public int threads() {
    return regular.pool.threads();
  }

  /// Returns the number of tasks that wait for a thread.
  public int queued() {
    return queued.get();
  }

  /// Returns the number of tasks that run or wait.
  public synchronized int pendingTasks() {
    return regular.busy + spare.busy + queued();
  }

  /// Returns the clock by which tasks measure their time slices.
  public Clock clock() {
    return source.clock();
  }

  long diskReadBytes() {
    return source.diskReadBytes();
  }

  /// Waits for running tasks and stops the threads. Idempotent.
  @Override
  public void close() {
    regular.pool.close();
    spare.pool.close();
  }
}
