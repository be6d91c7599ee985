package io.elanus.role.coord.segment;

import io.elanus.base.memory.MemoryBudget;
import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// The persisted history of one unfinished task on one segment or import file.
///
/// An attempt is persisted as `running` before it is sent, so one that crashes the process counts
/// as a failure at the next start. A process that was killed externally looks the same, so the task
/// may not be at fault. After [#MAX_FAILURES] failures it is therefore quarantined: it gets two
/// more attempts, after long delays, before it is abandoned.
///
/// @param task the id of the index that is built, or a constant for another kind of task
/// @param failures the attempts that count against the task; outages do not
/// @param reason the cause of the last failure or rejection
/// @param rejected whether a DataNode reported that the task cannot succeed with its settings
public record TaskAttempts(
    long task, int failures, String reason, boolean running, boolean rejected) {
  /// The `task` value of a compaction. No index has this id.
  public static final long COMPACTION = 0;

  /// The `task` value of a match of deletes. No index has this id or a lower one; those are for
  /// further kinds of task.
  public static final long MATCH = Integer.MIN_VALUE;

  static final int MAX_FAILURES = 5;

  /// The delays before the attempts of a quarantined task. A restart starts the delay again.
  private static final List<Duration> QUARANTINE =
      List.of(Duration.ofMinutes(10), Duration.ofHours(6));

  /// Returns whether `task` is the id of an index.
  public static boolean isIndexBuild(long task) {
    return task != COMPACTION && task > MATCH;
  }

  /// Returns the empty history of a task.
  public static TaskAttempts none(long task) {
    return new TaskAttempts(
        task, /* failures= */ 0, /* reason= */ "", /* running= */ false, /* rejected= */ false);
  }

  /// Returns the history of a task that is not running. An attempt still marked as running was
  /// interrupted, and counts as a failure.
  public TaskAttempts assumingStopped() {
    return running
        ? failed(
            "the server stopped while the task was running; if it ran out of memory, check "
                + MemoryBudget.SETTING)
        : this;
  }

  public TaskAttempts withRunning(boolean isRunning) {
    return new TaskAttempts(task, failures, reason, isRunning, rejected);
  }

  public TaskAttempts failed(String cause) {
    return new TaskAttempts(task, failures + 1, cause, /* running= */ false, /* rejected= */ false);
  }

  public TaskAttempts rejectedFor(String cause) {
    return new TaskAttempts(task, failures, cause, /* running= */ false, /* rejected= */ true);
  }

  /// Returns the reason to report, or null while the task has not failed.
  public @Nullable String failure() {
    if (rejected) {
      return reason;
    }
    return failures < MAX_FAILURES ? null : "failed after " + failures + " attempts: " + reason;
  }

  /// Returns the minimum delay before the next attempt, or null if the task is abandoned.
  public @Nullable Duration quarantine() {
    int quarantineIndex = failures - MAX_FAILURES;
    if (quarantineIndex < 0) {
      return Duration.ZERO;
    }
    return quarantineIndex < QUARANTINE.size() ? QUARANTINE.get(quarantineIndex) : null;
  }
}
