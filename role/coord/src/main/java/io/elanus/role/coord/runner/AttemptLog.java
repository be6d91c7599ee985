package io.elanus.role.coord.runner;

import io.elanus.base.id.CollectionId;
import io.elanus.role.coord.segment.TaskAttempts;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.UnaryOperator;

/// The records in which the attempts of a task are persisted, one for each of its inputs.
public interface AttemptLog {
  CollectionId collection();

  /// Returns the history of each input that still exists. Its key equals that in the log of any
  /// other task that does the same work on the same input.
  Map<?, TaskAttempts> read();

  /// Changes the history of each input. The future completes once that is durable.
  CompletableFuture<?> update(UnaryOperator<TaskAttempts> next);
}
