package io.elanus.base.work;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.loop.Tasks;
import io.elanus.base.loop.Threads;
import io.elanus.base.loop.WorkPool;
import io.elanus.base.memory.DiskWait;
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
/// While a task waits for the disk (see [DiskWait]), a *substitute* thread runs other tasks in its
/// place. Without such waits, no substitute is ever started.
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

  /// Counts the regular and substitute threads that wait for the disk.
  private final class DiskWaits implements DiskWait.Listener {
    @Override
    public void onWaitStarted() {
      synchronized (FairPool.this) {
        blocked++;
        if (waiting.isEmpty() || !needsSubstitute()) {
          return;
        }
        substitutes.busy++;
      }
      if (!Tasks.tryExecute(substitutes.pool, () -> drain(substitutes, take(substitutes)))) {
        synchronized (FairPool.this) {
          substitutes.busy--; // The pool is closed. The regular threads drain the queues.
        }
      }
    }

    @Override
    public void onWaitEnded() {
      synchronized (FairPool.this) {
        blocked--;
      }
    }
  }

  private final Workers regular;
  private final Workers substitutes;
  private final DiskWaits diskWaits = new DiskWaits();
  private final Workers spare;
  private final Threads source;
  private final int queueBound;
  private final Map<Object, Lane> lanes = new HashMap<>();

  /// The lanes with queued tasks, least recently served first.
  private final SequencedSet<Lane> waiting = new LinkedHashSet<>();

  private final AtomicInteger queued = new AtomicInteger();

  /// The number of regular and substitute threads that wait for the disk.
  private int blocked;

  /// Creates a pool of `size` regular threads that queues up to `queueBound` tasks per key.
  public FairPool(Threads threads, String name, int size, int queueBound) {
    this(threads, name, size, queueBound, /* remoteWaits= */ 0);
  }

  /// Creates a pool with substitutes for `remoteWaits` further threads, which wait for a remote
  /// store.
  public FairPool(Threads threads, String name, int size, int queueBound, int remoteWaits) {
    this.regular = new Workers(threads.pool(name, size, size));
    this.spare = new Workers(threads.pool(name + "/spare", SPARE_THREADS, SPARE_THREADS));
    int maxSubstitutes = Math.max(size, SPARE_THREADS) + remoteWaits;
    this.substitutes =
        new Workers(threads.pool(name + "/substitute", maxSubstitutes, maxSubstitutes));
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
      workers = workersFor(lane);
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

  /// Returns the threads of which one can start a task of `lane` now, or null.
  private @Nullable Workers workersFor(Lane lane) {
    if (regular.idle() > 0) {
      return regular;
    }
    if (waiting.isEmpty() && needsSubstitute()) {
      return substitutes;
    }
    return lane.running == 0 && spare.idle() > 0 ? spare : null;
  }

  private boolean needsSubstitute() {
    return substitutes.busy < blocked && substitutes.idle() > 0;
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
  private void drain(Workers workers, @Nullable Task first) {
    if (workers == spare) {
      runAll(workers, first); // A spare thread has no core to give up.
    } else {
      DiskWait.observe(diskWaits, () -> runAll(workers, first));
    }
  }

  private void runAll(Workers workers, @Nullable Task first) {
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
    return take(workers);
  }

  private synchronized @Nullable Task take(Workers workers) {
    Lane lane = findStarvedLane();
    boolean hasCore = workers == regular || (workers == substitutes && substitutes.busy <= blocked);
    if (lane == null && hasCore && !waiting.isEmpty()) {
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
    return regular.busy + substitutes.busy + spare.busy + queued();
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
    substitutes.pool.close();
    spare.pool.close();
  }
}
