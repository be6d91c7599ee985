package io.elanus.base.work;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.loop.Tasks;
import io.elanus.base.loop.Threads;
import io.elanus.base.loop.WorkPool;
import io.elanus.base.memory.DiskWait;
import io.elanus.base.time.Clock;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.ObjLongConsumer;
import org.jspecify.annotations.Nullable;

/// A pool for CPU work in which the tasks of one tenant cannot starve those of another, nor the
/// tasks of one lane those of the tenant's other lanes.
///
/// Each lane has a bounded queue in a [FairQueue]. When all regular threads are busy, a lane with
/// no running task gets a spare thread, so the operating system gives it time slices however long
/// the other tasks run. A tenant gets only a few of the spare threads.
///
/// While a task waits for the disk (see [DiskWait]), a *compensation thread* runs other tasks in
/// its place, as in a `ForkJoinPool`. Without such waits, none is ever started.
///
/// Thread-safe.
public final class FairPool implements AutoCloseable {
  static final int SPARE_THREADS = 32;

  /// The default number of spare threads that one tenant can use.
  public static final int SPARES_PER_TENANT = 4;

  private static final class Task {
    final FairKey key;
    final Runnable body;
    volatile Cancellation.@Nullable Registration registration;

    Task(FairKey key, Runnable body) {
      this.key = key;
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

  /// Counts the regular and compensation threads that wait for the disk.
  private final class DiskWaits implements DiskWait.Listener {
    @Override
    public void onWaitStarted() {
      synchronized (FairPool.this) {
        blocked++;
        if (waiting.isEmpty() || !needsCompensation()) {
          return;
        }
        compensation.busy++;
      }
      if (!Tasks.tryExecute(compensation.pool, () -> drain(compensation, take(compensation)))) {
        synchronized (FairPool.this) {
          compensation.busy--; // The pool is closed. The regular threads drain the queues.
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
  private final Workers compensation;
  private final DiskWaits diskWaits = new DiskWaits();
  private final Workers spare;
  private final Threads source;
  private final int queueBound;
  private final int sparesPerTenant;
  private final FairQueue<Task> waiting = new FairQueue<>();
  private final Shares runningByLane = new Shares();
  private final Shares runningByTenant = new Shares();
  private final Shares sparesByTenant = new Shares();

  /// The number of regular and compensation threads that wait for the disk.
  private int blocked;

  private volatile @Nullable ObjLongConsumer<FairKey> cpuMeter;

  /// Creates a pool of `size` regular threads that queues up to `queueBound` tasks per lane.
  public FairPool(Threads threads, String name, int size, int queueBound) {
    this(threads, name, size, queueBound, /* remoteWaits= */ 0, SPARES_PER_TENANT);
  }

  /// Creates a pool with compensation for `remoteWaits` further threads, which wait for a remote
  /// store, and with up to `sparesPerTenant` spare threads for each tenant.
  public FairPool(
      Threads threads,
      String name,
      int size,
      int queueBound,
      int remoteWaits,
      int sparesPerTenant) {
    this.regular = new Workers(threads.pool(name, size, size));
    this.spare = new Workers(threads.pool(name + "/spare", SPARE_THREADS, SPARE_THREADS));
    int maxCompensation = Math.max(size, SPARE_THREADS) + remoteWaits;
    this.compensation =
        new Workers(threads.pool(name + "/compensation", maxCompensation, maxCompensation));
    this.source = threads;
    this.queueBound = queueBound;
    this.sparesPerTenant = sparesPerTenant;
  }

  /// Passes the key and the CPU nanoseconds of each later task to `meter`, whether or not the task
  /// succeeds. `meter` must neither block nor throw. Returns this pool.
  public FairPool metered(ObjLongConsumer<FairKey> meter) {
    cpuMeter = meter;
    return this;
  }

  /// Runs `body` exactly once. If it is cancelled while queued, it runs immediately on the
  /// cancelling thread, so it must start by checking `cancellation`.
  ///
  /// @throws RejectedExecutionException if the lane's queue is full or the pool is closed
  public void execute(FairKey key, Cancellation cancellation, Runnable body) {
    Task task = new Task(key, body);
    Workers workers;
    synchronized (this) {
      workers = workersFor(key);
      if (workers != null) {
        workers.busy++;
        countRunning(workers, key, 1);
      } else if (waiting.hasRoom(key, queueBound)) {
        waiting.add(key, task);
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

  /// Returns the threads of which one can start a task of `key` now, or null.
  private @Nullable Workers workersFor(FairKey key) {
    if (regular.idle() > 0) {
      return regular;
    }
    if (waiting.isEmpty() && needsCompensation()) {
      return compensation;
    }
    return isStarved(key) && mayTakeSpare(key.tenant()) && spare.idle() > 0 ? spare : null;
  }

  private boolean isStarved(FairKey key) {
    return runningByLane.of(key) == 0;
  }

  private boolean mayTakeSpare(Object tenant) {
    return sparesByTenant.of(tenant) < sparesPerTenant;
  }

  private void countRunning(Workers workers, FairKey key, int change) {
    runningByLane.add(key, change);
    runningByTenant.add(key.tenant(), change);
    if (workers == spare) {
      sparesByTenant.add(key.tenant(), change);
    }
  }

  private boolean needsCompensation() {
    return compensation.busy < blocked && compensation.idle() > 0;
  }

  /// Runs `body` if a regular thread is idle, and returns whether one was.
  public boolean executeIfIdle(FairKey key, Runnable body) {
    synchronized (this) {
      if (regular.idle() == 0) {
        return false;
      }
      regular.busy++;
      countRunning(regular, key, 1);
    }
    try {
      start(regular, new Task(key, body));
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
        countRunning(workers, task.key, -1);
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
          run(task);
        } finally {
          task = next(workers, task.key);
        }
      }
    } finally {
      if (task != null) {
        start(workers, task); // Its predecessor threw, which the underlying pool reports.
      }
    }
  }

  private void run(Task task) {
    ObjLongConsumer<FairKey> meter = cpuMeter;
    long startNanos = meter == null ? 0 : source.cpuNanos();
    try {
      task.body.run();
    } finally {
      if (meter != null) {
        meter.accept(task.key, source.cpuNanos() - startNanos);
      }
    }
  }

  /// Returns the next task for a thread that completed a task of the lane `finished`, or null if
  /// the thread becomes idle.
  private synchronized @Nullable Task next(Workers workers, FairKey finished) {
    countRunning(workers, finished, -1);
    return take(workers);
  }

  private synchronized @Nullable Task take(Workers workers) {
    Task task = waiting.poll(tenant -> runningByTenant.of(tenant) == 0, _ -> true);
    if (task == null && workers == spare) {
      task = waiting.poll(this::mayTakeSpare, this::isStarved);
    } else if (task == null && (workers == regular || compensation.busy <= blocked)) {
      task = pollNextTenant();
    }
    if (task == null) {
      workers.busy--;
    } else {
      countRunning(workers, task.key, 1);
    }
    return task;
  }

  /// Returns a task of the tenant whose turn it is, preferably of a lane with no running task.
  private @Nullable Task pollNextTenant() {
    Task next = waiting.peek();
    Task starved = next == null ? null : waiting.poll(next.key.tenant()::equals, this::isStarved);
    return starved != null ? starved : waiting.poll();
  }

  private synchronized boolean dequeue(Task task) {
    return waiting.remove(task.key, task);
  }

  /// Returns the number of regular threads.
  public int threads() {
    return regular.pool.threads();
  }

  /// Returns the number of tasks that wait for a thread.
  public synchronized int queued() {
    return (int) waiting.weight();
  }

  /// Returns the number of tasks that run or wait.
  public synchronized int pendingTasks() {
    return regular.busy + compensation.busy + spare.busy + queued();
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
    compensation.pool.close();
    spare.pool.close();
  }
}
