package io.elanus.role.coord.runner;

import io.elanus.base.id.CollectionId;
import io.elanus.role.coord.segment.SchedulerDeps;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/// Runs all background tasks of the coordinator on DataNodes: it assigns slots and ids, persists
/// attempts, moves or retries what fails, and cancels what is no longer needed.
///
/// The tasks themselves are not persisted. Their owners plan them again after a restart.
///
/// Confined to the coordinator's data loop.
public final class TaskRunner {
  private final SchedulerDeps deps;
  private final TaskQueue queue;
  private final AttemptTracker attempts;

  /// The unfinished tasks. Has no empty sets.
  private final Map<CollectionId, Set<TaskRun<?>>> runs = new TreeMap<>();

  public TaskRunner(SchedulerDeps deps) {
    this.deps = deps;
    this.queue = new TaskQueue(deps.loop(), deps.nodes());
    this.attempts = new AttemptTracker(deps.loop());
  }

  public AttemptTracker attempts() {
    return attempts;
  }

  /// Queues a task regardless of its earlier failures.
  ///
  /// @return completes on the loop once the task is committed. Fails with CANCELED if it is no
  ///   longer needed, and otherwise with its last error. Never completes after [#close].
  public CompletableFuture<Void> run(Task<?> task) {
    return submit(task, TaskRun::enqueue);
  }

  /// Like [#run], but first waits for the backoff or quarantine that earlier failures require.
  public CompletableFuture<Void> runWhenDue(Task<?> task) {
    return submit(task, TaskRun::enqueueWhenDue);
  }

  private CompletableFuture<Void> submit(Task<?> task, Consumer<TaskRun<?>> start) {
    CollectionId id = task.attempts.collection();
    TaskRun<?> run = new TaskRun<>(task, deps, queue, attempts);
    runs.computeIfAbsent(id, _ -> new LinkedHashSet<>()).add(run);
    start.accept(run);
    return run.done.whenComplete((_, _) ->
        runs.computeIfPresent(id, (_, own) -> own.remove(run) && own.isEmpty() ? null : own));
  }

  /// Clears the failures of a task that a user has requested again, and ends its backoff.
  public CompletableFuture<?> reset(AttemptLog log) {
    return deps.loop()
        .onLoop(attempts.reset(log))
        .thenRun(() -> runsOf(log.collection()).forEach(TaskRun::reviewBackoff));
  }

  /// Cancels the waiting and running tasks of a collection that are no longer
  /// [needed][Task#isNeeded].
  public void cancelObsolete(CollectionId id) {
    runsOf(id).forEach(TaskRun::cancelIfObsolete);
    attempts.prune();
  }

  /// Describes the tasks that are running, queued or waiting for a retry.
  public List<String> pendingWork() {
    return runs.values().stream().flatMap(Set::stream).map(TaskRun::description).toList();
  }

  private List<TaskRun<?>> runsOf(CollectionId id) {
    return List.copyOf(runs.getOrDefault(id, Set.of()));
  }

  /// Cancels the running tasks and starts no more.
  public void close() {
    queue.close();
    runs.values().forEach(own -> own.forEach(TaskRun::close));
  }
}
