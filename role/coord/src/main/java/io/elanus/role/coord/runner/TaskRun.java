package io.elanus.role.coord.runner;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.DatabaseId;
import io.elanus.base.id.NodeId;
import io.elanus.base.loop.Futures;
import io.elanus.base.time.Timers;
import io.elanus.role.coord.segment.SchedulerDeps;
import io.elanus.wire.meta.CollectionMeta;
import java.time.Duration;
import java.util.EnumMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Takes one task through its attempts. Between them it waits, first for its backoff and then in
/// the [TaskQueue].
///
/// Confined to the coordinator's data loop.
final class TaskRun<R> extends TaskQueue.Ticket {
  private static final Logger log = LoggerFactory.getLogger(TaskRun.class);

  final CompletableFuture<Void> done = new CompletableFuture<>();
  private final Task<R> task;
  private final SchedulerDeps deps;
  private final TaskQueue queue;
  private final AttemptTracker attempts;
  private final Map<ErrorCode, Integer> errorCounts = new EnumMap<>(ErrorCode.class);
  private Cancellation cancellation = new Cancellation();
  private Runnable unmarkRunning = () -> {};
  private Timers.@Nullable Cancellable backoff;
  private boolean closed;

  TaskRun(Task<R> task, SchedulerDeps deps, TaskQueue queue, AttemptTracker attempts) {
    super(task.kind, databaseOf(task, deps), task.attempts.collection());
    this.task = task;
    this.deps = deps;
    this.queue = queue;
    this.attempts = attempts;
  }

  private static DatabaseId databaseOf(Task<?> task, SchedulerDeps deps) {
    CollectionMeta collection = deps.catalog().storedCollection(task.attempts.collection());
    // The task of a purged collection ends without an attempt.
    return collection == null ? new DatabaseId(0) : collection.owner().databaseId();
  }

  String description() {
    return task.description;
  }

  void enqueueWhenDue() {
    backoff = null;
    long delay = attempts.delayNanos(kind, task.attempts);
    if (delay == AttemptTracker.NEVER) {
      done.completeExceptionally(
          DbException.withExactMessage(
              ErrorCode.SERVICE_INTERNAL, String.valueOf(attempts.failureOf(task.attempts))));
    } else if (delay > 0) {
      backoff = deps.loop().schedule(Duration.ofNanos(delay), this::reviewBackoff);
    } else {
      enqueue();
    }
  }

  void reviewBackoff() {
    if (stopBackoff()) {
      enqueueWhenDue();
    }
  }

  /// Returns whether the task was waiting for its backoff.
  private boolean stopBackoff() {
    if (backoff == null) {
      return false;
    }
    backoff.cancel();
    backoff = null;
    return true;
  }

  void enqueue() {
    cancellation = new Cancellation();
    if (endIfObsolete()) {
      return;
    }
    R known = task.knownResult();
    if (known == null) {
      isSuspect = attempts.isSuspect(task.attempts);
      queue.add(this);
    } else {
      commit(known);
    }
  }

  private boolean endIfObsolete() {
    return !task.isNeeded() && done.completeExceptionally(obsolete());
  }

  private DbException obsolete() {
    return DbException.withMessageSuffix(
        ErrorCode.CANCELED, "the " + kind.name() + " is no longer needed");
  }

  void cancelIfObsolete() {
    if (task.isNeeded()) {
      return;
    }
    if (stopBackoff() || queue.remove(this)) {
      done.completeExceptionally(obsolete());
    } else {
      interrupt(obsolete());
    }
  }

  @Override
  void interrupt(DbException reason) {
    cancellation.cancel(reason);
  }

  void close() {
    closed = true;
    stopBackoff();
    interrupt(DbException.of(ErrorCode.CANCELED));
  }

  @Override
  void start(NodeId node) {
    CompletableFuture<Long> begun =
        Futures.call(() -> task.prepare(cancellation))
            .thenCompose(_ -> deps.ids().next(task.idCount()))
            .thenCompose(firstId -> {
              unmarkRunning = attempts.markRunning(task.attempts);
              return attempts.begin(task.attempts).thenApply(_ -> firstId);
            });
    then(
        begun,
        firstId -> send(node, firstId),
        error -> onFailed(AttemptTracker.asOutage(error), null));
  }

  private void send(NodeId node, long firstId) {
    cancelIfObsolete();
    CompletableFuture<R> response =
        deps.loop()
            .rpc(
                task.description,
                task.timeout(),
                cancellation,
                context -> task.send(deps.nodes().node(node), context, firstId));
    then(
        response,
        result -> {
          queue.penalties.recordSuccess(node);
          commit(result);
        },
        error -> onFailed(error, node));
  }

  private void commit(R result) {
    then(
        task.commit(result).whenComplete((_, failure) -> reportBug(failure)),
        _ -> end(attempts.reset(task.attempts), () -> done.complete(null)),
        error -> onFailed(error, /* node= */ null));
  }

  /// Raises a fault for an exception that a future has swallowed, since it may have left the
  /// catalogs inconsistent.
  private void reportBug(@Nullable Throwable failure) {
    if (failure != null && !(Futures.unwrap(failure) instanceof DbException)) {
      deps.loop()
          .post(() -> {
            throw new IllegalStateException("cannot commit: " + task.description, failure);
          });
    }
  }

  /// Handles an error of the call to `node`, or with null one of the coordinator.
  private void onFailed(DbException cause, @Nullable NodeId node) {
    DbException interruption = cancellation.reason();
    if (!task.isNeeded() || (interruption != null && interruption.code() == ErrorCode.CANCELED)) {
      end(task.attempts.update(history -> history.withRunning(false)), this::enqueue);
      return;
    }
    log.atWarn()
        .addKeyValue("collection", collection)
        .addKeyValue("task", task.description)
        .addKeyValue("node", node)
        .addKeyValue("reason", cause.getMessage())
        .log("{} failed", kind.name());
    boolean moves = node != null && cause.code().isNodeFault() && queue.move(this, node, cause);
    DbException error = moves ? cause : task.classify(cause);
    end(
        attempts.recordFailure(task.attempts, node, error, moves),
        () -> {
          if (moves && !attempts.isQuarantined(task.attempts)) {
            enqueue();
          } else if (task.onFailure(error, errorCounts.merge(error.code(), 1, Integer::sum))) {
            if (node != null && !cause.code().isNodeFault()) {
              failedNodes.add(node); // A timeout or a crash may be due to the node as well.
            } else if (!moves) {
              failedNodes.clear();
            }
            enqueueWhenDue();
          } else {
            done.completeExceptionally(error);
          }
        });
  }

  /// Frees the slot and runs `next` once the end of the attempt is recorded, or cannot be.
  private void end(CompletableFuture<?> recorded, Runnable next) {
    Runnable release =
        () -> {
          unmarkRunning.run();
          queue.release(this);
          next.run();
        };
    then(recorded, _ -> release.run(), _ -> release.run());
  }

  private <T> void then(
      CompletableFuture<T> step, Consumer<T> onValue, Consumer<DbException> onError) {
    deps.loop()
        .finish(
            step,
            (value, error) -> {
              if (closed) {
                return;
              }
              if (error == null) {
                onValue.accept(value);
              } else {
                onError.accept(error);
              }
            });
  }
}
