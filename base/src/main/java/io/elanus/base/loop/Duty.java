package io.elanus.base.loop;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.error.FailureCause;
import io.elanus.base.error.HealthProblem;
import io.elanus.base.time.Clock;
import java.time.Duration;
import java.util.EnumSet;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/// The progress of recurring background work, which has no caller to receive its errors (rule
///
///
/// A duty consists of *tasks*, which its owner identifies by any key and repeats until they
/// succeed. A task is pending until it succeeds or is cancelled, so the success of one does not
/// hide the failure of another, and a duty without work has no problem.
///
/// | State | Condition |
/// | --- | --- |
/// | failing | A task has failed twice, 30 seconds apart, or a store has rejected the pending tasks ten times |
/// | overdue | A task has made no progress within the timeout of its [Kind] |
///
/// The errors of a failover or an overload can only make a duty overdue.
///
/// Thread-safe. No method blocks.
public final class Duty {
  private static final Duration MAX_OUTAGE = Duration.ofSeconds(30);

  /// A rejection, such as a denied request, is no outage, so it need not last to be reported.
  private static final int MAX_REJECTIONS = 10;

  /// The errors of a cancellation, a shutdown, a failover or an overload.
  static final Set<ErrorCode> TRANSIENT_ERRORS =
      EnumSet.of(
          ErrorCode.SERVICE_NOT_READY,
          ErrorCode.SERVICE_UNAVAILABLE,
          ErrorCode.NODE_NOT_FOUND,
          ErrorCode.NODE_OFFLINE,
          ErrorCode.NODE_NOT_AVAILABLE,
          ErrorCode.CHANNEL_NOT_AVAILABLE,
          ErrorCode.DEADLINE_EXCEEDED,
          ErrorCode.CANCELED,
          ErrorCode.TOO_MANY_REQUESTS,
          ErrorCode.MEMORY_LIMIT_EXCEEDED);

  /// The duties of a server. Those whose single steps can be large have longer timeouts.
  public enum Kind {
    METADATA_WRITES("writing the metadata", 1),
    METADATA_CHECKPOINT("the metadata checkpoint", 2),
    CHECKPOINT_VERIFICATION("verifying the metadata checkpoint", 5),
    STORE_IDENTITY("updating the store identity", 2),
    GARBAGE_COLLECTION("garbage collection", 5),
    SCRUB("the scrub", 5),
    FLUSH("flushing", 10),
    WAL_UPLOADS("uploading the WAL", 2),
    WAL_CHECKPOINT("the WAL checkpoint", 2),
    WAL_TRUNCATION("WAL truncation", 10);

    private final String subject;
    private final int timeoutMinutes;

    Kind(String subject, int timeoutMinutes) {
      this.subject = subject;
      this.timeoutMinutes = timeoutMinutes;
    }
  }

  private static final class Task {
    long progressNanos;
    long firstFailureNanos;
    int failures;
    int rejections;
    boolean outlastsOutage;
    @Nullable DbException error;

    Task(long nowNanos) {
      progressNanos = nowNanos;
    }
  }

  private final Kind kind;
  private final Clock clock;

  @GuardedBy("this")
  private final Map<Object, Task> pending = new LinkedHashMap<>();

  private volatile long lastSuccessMs;

  public Duty(Kind kind, Clock clock) {
    this.kind = kind;
    this.clock = clock;
  }

  public Kind kind() {
    return kind;
  }

  /// Records one attempt at `task`, and returns a future that mirrors `attempt` afterwards.
  public <T> CompletableFuture<T> track(Object task, CompletableFuture<T> attempt) {
    begin(task);
    return attempt.whenComplete((_, failure) -> end(task, failure));
  }

  /// Makes `task` pending, unless it is.
  public synchronized void begin(Object task) {
    pending.computeIfAbsent(task, _ -> new Task(clock.nanoTime()));
  }

  /// Restarts the timeout of `task` if it is pending.
  public synchronized void progress(Object task) {
    Task state = pending.get(task);
    if (state != null) {
      state.progressNanos = clock.nanoTime();
    }
  }

  /// Records the outcome of an attempt. After a failure, the owner must repeat or cancel `task`.
  ///
  /// @param failure null if the attempt has succeeded
  public synchronized void end(Object task, @Nullable Throwable failure) {
    if (failure == null) {
      pending.remove(task);
      lastSuccessMs = clock.wallMs();
      return;
    }
    long nowNanos = clock.nanoTime();
    Task state = pending.computeIfAbsent(task, _ -> new Task(nowNanos));
    DbException error = Futures.errorOf(failure);
    state.error = error;
    if (!TRANSIENT_ERRORS.contains(error.code())) {
      if (state.failures++ == 0) {
        state.firstFailureNanos = nowNanos;
      }
      state.outlastsOutage = nowNanos - state.firstFailureNanos >= MAX_OUTAGE.toNanos();
      state.rejections += error.code() == ErrorCode.IO_FAILED && !error.isRetriable() ? 1 : 0;
    }
  }

  /// Forgets `task` without recording a success.
  public synchronized void cancel(Object task) {
    pending.remove(task);
  }

  /// Adopts the time of a predecessor's last success, in epoch milliseconds.
  public synchronized void inherit(long successMs) {
    lastSuccessMs = Math.max(lastSuccessMs, successMs);
  }

  /// Returns when a task last succeeded, in epoch milliseconds, or 0 if none has.
  public long lastSuccessMs() {
    return lastSuccessMs;
  }

  /// Returns the problem if this duty is failing or overdue. Visits all pending tasks.
  public synchronized Optional<HealthProblem> problem() {
    long nowNanos = clock.nanoTime();
    long timeoutNanos = Duration.ofMinutes(kind.timeoutMinutes).toNanos();
    long rejections = 0;
    Task overdue = null;
    for (Task task : pending.values()) {
      rejections += task.rejections;
      if (task.outlastsOutage || rejections >= MAX_REJECTIONS) {
        return Optional.of(problemOf(task, "failing"));
      }
      if (overdue == null && nowNanos - task.progressNanos >= timeoutNanos) {
        overdue = task;
      }
    }
    return Optional.ofNullable(overdue).map(task -> problemOf(task, "overdue"));
  }

  private HealthProblem problemOf(Task task, String state) {
    DbException error = task.error;
    return error == null
        ? new HealthProblem(
            kind.subject,
            state,
            "no progress for " + kind.timeoutMinutes + " min",
            "an attempt has neither succeeded nor failed")
        : new HealthProblem(
            kind.subject, state, FailureCause.of(error), String.valueOf(error.getMessage()));
  }
}
