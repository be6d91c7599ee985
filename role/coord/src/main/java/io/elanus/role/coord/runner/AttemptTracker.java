package io.elanus.role.coord.runner;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.error.ErrorType;
import io.elanus.base.id.NodeId;
import io.elanus.role.coord.segment.TaskAttempts;
import io.elanus.role.coord.task.DataLoop;
import java.net.ConnectException;
import java.time.Duration;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/// Records the attempts of tasks, and decides when a task is retried.
///
/// | outcome | effect |
/// | --- | --- |
/// | a [fault of the node][ErrorCode#isNodeFault], and another is left | moves there at once |
/// | store or node unavailable, memory in use, full disk | retried indefinitely with backoff |
/// | crash, timeout, internal error, corrupt input | counted ([TaskAttempts]) |
/// | invalid, or above the memory budget | fails; retried once per start, as settings may differ |
///
/// Confined to the coordinator's data loop.
public final class AttemptTracker {
  /// The delay of a task that is not retried.
  public static final long NEVER = Long.MAX_VALUE;

  /// The number of consecutive errors after which a task is reported as failed, although it is
  /// still retried, so that clients do not wait for it indefinitely.
  private static final int ERRORS_UNTIL_REPORTED = 3;

  /// The same limit for a lack of free memory, which is normal under load.
  private static final int BUSY_ERRORS_UNTIL_REPORTED = 15;

  private static final int SUSPECT_FAILURES = 2;

  /// The errors of one input since this coordinator started.
  private static final class RecentErrors {
    final AttemptLog log;
    final Set<NodeId> lostNodes = new TreeSet<>();
    int count;
    long atNanos;
    @Nullable DbException last;

    RecentErrors(AttemptLog log) {
      this.log = log;
    }
  }

  private final DataLoop loop;
  private final long startedNanos;
  private final Map<Object, RecentErrors> recent = new LinkedHashMap<>();

  /// The inputs of this coordinator's running attempts. Any other that is marked as running was
  /// interrupted.
  private final Set<Object> running = new HashSet<>();

  AttemptTracker(DataLoop loop) {
    this.loop = loop;
    this.startedNanos = loop.nanoTime();
  }

  /// Returns an error in a form that does not count against a task.
  public static DbException asOutage(DbException error) {
    return DbException.withMessageSuffix(
            ErrorCode.SERVICE_UNAVAILABLE, String.valueOf(error.getMessage()))
        .causedBy(error);
  }

  /// Returns whether the task cannot succeed with the current settings.
  public static boolean isRejection(DbException error) {
    return switch (error.code()) {
      case INDEX_NOT_SUPPORTED, UNIMPLEMENTED, MEMORY_LIMIT_EXCEEDED -> true;
      default -> error.type() == ErrorType.INPUT;
    };
  }

  /// Returns whether the task itself may have caused the error, which then uses up an attempt.
  private static boolean isCounted(DbException error) {
    return switch (error.code()) {
      case UNEXPECTED, SERVICE_INTERNAL, DATA_INTEGRITY, DEADLINE_EXCEEDED -> true;
      default -> false;
    };
  }

  /// Persists the start of an attempt, so that it is counted if it crashes the process.
  CompletableFuture<?> begin(AttemptLog log) {
    return log.update(attempts -> attempts.assumingStopped().withRunning(true));
  }

  /// Marks the inputs of `log` as those of a running attempt, and returns the action that undoes
  /// this.
  Runnable markRunning(AttemptLog log) {
    Set<?> inputs = log.read().keySet();
    running.addAll(inputs);
    return () -> running.removeAll(inputs);
  }

  /// Records the failure of an attempt.
  ///
  /// @param node the node that was called, or null if none was
  /// @param moves whether the task moves to another node, in which case only a possible crash is
  ///   recorded
  CompletableFuture<?> recordFailure(
      AttemptLog log, @Nullable NodeId node, DbException error, boolean moves) {
    // A call that broke after connecting may have crashed the node; a refused one never ran.
    boolean isLost =
        error.code() == ErrorCode.NODE_NOT_AVAILABLE
            && !(error.getCause() instanceof ConnectException);
    boolean mayHaveDied = false;
    for (Object input : log.read().keySet()) {
      RecentErrors errors = recent.computeIfAbsent(input, _ -> new RecentErrors(log));
      // A process crashes only once, so further lost calls to the node are network failures.
      mayHaveDied |= isLost && node != null && errors.lostNodes.add(node);
      errors.atNanos = loop.nanoTime();
      if (!moves) {
        errors.count++;
        errors.last = error;
      }
    }
    String reason = String.valueOf(error.getMessage());
    if (!moves && isRejection(error)) {
      return log.update(attempts -> attempts.rejectedFor(reason));
    }
    boolean counts = mayHaveDied || isCounted(error);
    return log.update(attempts -> counts ? attempts.failed(reason) : attempts.withRunning(false));
  }

  /// Clears the history of a task that has succeeded, or that a user has requested again.
  CompletableFuture<?> reset(AttemptLog log) {
    log.read().keySet().forEach(recent::remove);
    return log.update(attempts -> TaskAttempts.none(attempts.task()));
  }

  /// Evicts the errors of inputs that no longer exist.
  void prune() {
    recent.entrySet().removeIf(entry -> !entry.getValue().log.read().containsKey(entry.getKey()));
  }

  /// Returns the nanoseconds until a task may run: zero for now, or [#NEVER].
  public long delayNanos(TaskKind kind, AttemptLog log) {
    long delay = 0;
    for (Map.Entry<?, TaskAttempts> input : log.read().entrySet()) {
      Duration quarantine = historyOf(input).quarantine();
      RecentErrors errors = recent.get(input.getKey());
      long backoff = 0;
      if (errors != null && errors.last != null) {
        backoff =
            isRejection(errors.last)
                ? NEVER
                : kind.backoff().delayAfterFailures(errors.count).toNanos();
      }
      if (quarantine == null || backoff == NEVER) {
        return NEVER;
      }
      long elapsed = loop.nanoTime() - (errors == null ? startedNanos : errors.atNanos);
      delay = Math.max(delay, Math.max(quarantine.toNanos(), backoff) - elapsed);
    }
    return delay;
  }

  /// Returns why a task is reported as failed, or null if it is not.
  public @Nullable String failureOf(AttemptLog log) {
    String stored = storedFailureOf(log);
    if (stored != null) {
      return stored;
    }
    for (Object input : log.read().keySet()) {
      RecentErrors errors = recent.get(input);
      if (errors != null && errors.last != null) {
        boolean isBusy = errors.last.code() == ErrorCode.RATE_LIMIT;
        if (errors.count >= (isBusy ? BUSY_ERRORS_UNTIL_REPORTED : ERRORS_UNTIL_REPORTED)
            || isRejection(errors.last)) {
          return errors.last.getMessage();
        }
      }
    }
    return null;
  }

  /// Returns why a task was rejected or has used up its attempts, or null if neither is the case.
  public @Nullable String storedFailureOf(AttemptLog log) {
    return log.read().entrySet().stream()
        .map(input -> historyOf(input).failure())
        .filter(Objects::nonNull)
        .findFirst()
        .orElse(null);
  }

  /// Returns whether a task has used up the attempts that need no [delay][TaskAttempts#quarantine].
  boolean isQuarantined(AttemptLog log) {
    return log.read().entrySet().stream()
        .anyMatch(input -> !Duration.ZERO.equals(historyOf(input).quarantine()));
  }

  /// Returns whether a task has failed so often that it may be what crashes the process.
  boolean isSuspect(AttemptLog log) {
    return log.read().entrySet().stream()
        .anyMatch(input -> historyOf(input).failures() >= SUSPECT_FAILURES);
  }

  private TaskAttempts historyOf(Map.Entry<?, TaskAttempts> input) {
    return running.contains(input.getKey()) ? input.getValue() : input.getValue().assumingStopped();
  }
}
