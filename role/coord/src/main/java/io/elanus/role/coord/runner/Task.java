package io.elanus.role.coord.runner;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.error.DbException;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DataNodeService;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/// One call to a DataNode and the commit of its result, which the [TaskRunner] repeats as often as
/// necessary. An attempt can be cancelled at any time, so it must have no effect before its commit.
///
/// Confined to the coordinator's data loop.
///
/// @param <R> the response of the DataNode
public abstract class Task<R> {
  final TaskKind kind;
  final AttemptLog attempts;
  final String description;

  /// Creates a task.
  ///
  /// @param description identifies the task in logs and error messages
  protected Task(TaskKind kind, AttemptLog attempts, String description) {
    this.kind = kind;
    this.attempts = attempts;
    this.description = description;
  }

  public final TaskKind kind() {
    return kind;
  }

  /// Returns false if the result would be of no use, in which case the task is cancelled.
  protected abstract boolean isNeeded();

  /// Makes the call of one attempt. The task is needed at this point.
  ///
  /// @param context is cancelled unless the response is passed to [#commit]
  /// @param firstId the first of [#idCount] consecutive ids that no other attempt gets
  protected abstract CompletableFuture<R> send(
      DataNodeService node, CallContext context, long firstId);

  /// Makes the result take effect, unless it has become obsolete. The task's slot is held until the
  /// future completes.
  protected abstract CompletableFuture<?> commit(R result);

  protected int idCount() {
    return 1;
  }

  protected Duration timeout() {
    return kind.timeout();
  }

  /// Returns the result if it is known without a DataNode, and otherwise null.
  protected @Nullable R knownResult() {
    return null;
  }

  /// Runs before each attempt. A failure does not count against the task.
  protected CompletableFuture<?> prepare(Cancellation cancellation) {
    return CompletableFuture.completedFuture(null);
  }

  /// Returns the form in which an error is recorded and reported; see [AttemptTracker].
  protected DbException classify(DbException error) {
    return error;
  }

  /// Called once an error is recorded that no other node may avoid. Returns whether to retry the
  /// task after its backoff.
  ///
  /// @param times how often this task has failed with the error's code, including now
  protected boolean onFailure(DbException error, int times) {
    return true;
  }
}
