package io.elanus.server.storage;

import io.elanus.base.error.DbException;
import io.elanus.base.fs.StoreHealth;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.Tasks;
import io.elanus.base.loop.Threads;
import io.elanus.base.loop.WorkPool;
import io.elanus.base.time.Timers;
import io.elanus.engine.storage.object.ObjectStore;
import java.io.IOException;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executor;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Collects the health of a process's stores and logs its changes. Each store is probed
/// periodically, so that a fault is also noticed while the server is idle.
///
/// Thread-safe. Only [#close] blocks.
public final class StorageMonitor implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(StorageMonitor.class);

  /// With the thresholds of [StoreHealth], a stall is reported within eight seconds.
  private static final Duration PROBE_INTERVAL = Duration.ofSeconds(2);

  /// The name of the only condition that is not about a store or a disk.
  public static final String CLOCK = "the clock";

  private record Condition(String name, Supplier<Optional<String>> problem) {}

  private final Threads threads;
  private final List<Condition> conditions = new CopyOnWriteArrayList<>();
  private final List<Timers.Cancellable> timers = new CopyOnWriteArrayList<>();
  private final List<WorkPool> probeThreads = new CopyOnWriteArrayList<>();
  private final CompletableFuture<Throwable> failure = new CompletableFuture<>();

  /// The conditions whose problem has been logged. Confined to the loop.
  private final Set<Condition> logged = new HashSet<>();

  public StorageMonitor(Threads threads) {
    this.threads = threads;
    Executor loop = threads.loop("server/storage", /* mailboxBound= */ 16);
    timers.add(threads.timers().every(PROBE_INTERVAL, loop, this::logChanges));
  }

  /// Starts to monitor a store.
  ///
  /// @param name the subject of messages, such as `the WAL`
  /// @return the state to which the store reports its operations
  public StoreHealth add(String name) {
    StoreHealth store = new StoreHealth(name, threads.clock());
    Futures.onSuccess(store.permanentFailure(), failure::complete);
    watch(name, store::problem);
    return store;
  }

  /// Starts to report a condition that the stores depend on. `problem` must not block.
  public void watch(String name, Supplier<Optional<String>> problem) {
    conditions.add(new Condition(name, problem));
  }

  /// Starts to monitor an object store by probing it.
  public void add(ObjectStore objects) {
    probe(add("the object store"), objects::probe);
  }

  /// Runs `probe` periodically as an operation of `store`.
  void probe(StoreHealth store, StoreHealth.Operation<IOException> probe) {
    repeat(PROBE_INTERVAL, () -> run(store, probe));
  }

  /// Runs a task that may block on a store periodically.
  public void repeat(Duration interval, Runnable probe) {
    // A pool of its own, so that closing can interrupt a probe.
    WorkPool thread = threads.pool("server/probe", /* threads= */ 1, /* queueBound= */ 1);
    probeThreads.add(thread);
    Executor unlessClosed = task -> Tasks.tryExecute(thread, task);
    timers.add(threads.timers().every(interval, unlessClosed, probe));
  }

  private static void run(StoreHealth store, StoreHealth.Operation<IOException> probe) {
    try {
      store.observe(probe);
    } catch (IOException | DbException e) {
      log.atDebug().setCause(e).log("the probe of {} failed", store);
    }
  }

  /// Describes the stores that are stalled or failing, and the other watched problems.
  public List<String> problems() {
    return conditions.stream().flatMap(each -> each.problem.get().stream()).toList();
  }

  /// Returns the names of the stores and disks that have a problem.
  public List<String> failing() {
    return conditions.stream()
        .filter(each -> !each.name.equals(CLOCK) && each.problem.get().isPresent())
        .map(Condition::name)
        .toList();
  }

  /// Returns a future that completes with the error of the first store that fails permanently.
  public CompletableFuture<Throwable> failure() {
    return failure.copy();
  }

  private void logChanges() {
    for (Condition condition : conditions) {
      Optional<String> problem = condition.problem.get();
      if (problem.isPresent() && logged.add(condition)) {
        log.atError().log(problem.get());
      } else if (problem.isEmpty() && logged.remove(condition)) {
        log.atWarn().log("{} has recovered", condition.name);
      }
    }
  }

  @Override
  public void close() {
    timers.forEach(Timers.Cancellable::cancel);
    probeThreads.forEach(WorkPool::cancel);
    probeThreads.forEach(WorkPool::close);
  }
}
