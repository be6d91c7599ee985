package io.elanus.role.coord.segment;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.error.ErrorType;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.NodeId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.time.ExponentialBackoff;
import io.elanus.role.coord.context.CatalogView;
import io.elanus.role.coord.task.CallOutcome;
import io.elanus.role.coord.task.DataLoop;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.service.Done;
import java.net.ConnectException;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/// Persists the attempts of index builds, compactions and matches, and decides when a task is
/// retried. A task is identified by its input segments and [TaskAttempts#task].
///
/// | outcome | effect |
/// | --- | --- |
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

  private record Key(CollectionId collection, SegmentId segment, long task) {}

  /// The errors of a task since this coordinator started.
  private record RecentErrors(int count, DbException last, long atNanos, Set<NodeId> lostNodes) {}

  private final DataLoop loop;
  private final CatalogView catalog;
  private final SegmentCatalog segments;
  private final ExponentialBackoff backoff;
  private final long startedNanos;
  private final Map<Key, RecentErrors> recent = new LinkedHashMap<>();

  public AttemptTracker(SchedulerDeps deps, ExponentialBackoff backoff) {
    this.loop = deps.loop();
    this.catalog = deps.catalog();
    this.segments = deps.segments();
    this.backoff = backoff;
    this.startedNanos = loop.nanoTime();
  }

  /// Persists the start of an attempt, then runs `attempt`, or `onPersistError` if the write fails.
  public void begin(
      CollectionId collection,
      List<SegmentId> inputs,
      long task,
      Runnable attempt,
      Consumer<DbException> onPersistError) {
    update(
        collection,
        inputs,
        task,
        attempts -> attempts.assumingStopped().withRunning(true),
        outcome -> {
          if (outcome instanceof CallOutcome.Failure<Done>(var error)) {
            onPersistError.accept(asOutage(error));
          } else {
            attempt.run();
          }
        });
  }

  /// Returns an error of the coordinator's own stores in a form that does not count against a task.
  public static DbException asOutage(DbException error) {
    return DbException.withMessageSuffix(
            ErrorCode.SERVICE_UNAVAILABLE, String.valueOf(error.getMessage()))
        .causedBy(error);
  }

  /// Returns the error of a task that was started with `collection`. A rejection is turned into an
  /// outage if the functions have changed since, because one of them may have caused it.
  public DbException excuseIfFunctionsChanged(CollectionMeta collection, DbException error) {
    CollectionMeta current = catalog.collection(collection.id());
    boolean hasChanged =
        current != null && !current.schema().functions().equals(collection.schema().functions());
    return hasChanged && isRejection(error) ? asOutage(error) : error;
  }

  /// Records that the attempt on `node` failed. Runs `callback` even if that cannot be persisted.
  public void recordFailure(
      CollectionId collection,
      List<SegmentId> inputs,
      long task,
      NodeId node,
      DbException error,
      Runnable callback) {
    // A call that broke after connecting may have crashed the node; a refused one never ran.
    boolean isLost =
        error.code() == ErrorCode.NODE_NOT_AVAILABLE
            && !(error.getCause() instanceof ConnectException);
    boolean mayHaveDied = false;
    for (SegmentId input : inputs) {
      Key key = new Key(collection, input, task);
      RecentErrors previous = recent.get(key);
      Set<NodeId> lost = previous == null ? new TreeSet<>() : previous.lostNodes();
      // A process crashes only once, so further lost calls to the node are network failures.
      mayHaveDied |= isLost && lost.add(node);
      recent.put(
          key,
          new RecentErrors(
              previous == null ? 1 : previous.count() + 1, error, loop.nanoTime(), lost));
    }
    String reason = String.valueOf(error.getMessage());
    UnaryOperator<TaskAttempts> outcome;
    if (isRejection(error)) {
      outcome = attempts -> attempts.rejectedFor(reason);
    } else if (mayHaveDied || isCounted(error)) {
      outcome = attempts -> attempts.failed(reason);
    } else {
      outcome = attempts -> attempts.withRunning(false);
    }
    update(collection, inputs, task, outcome, _ -> callback.run());
  }

  /// Returns whether the task cannot succeed with the current settings.
  private static boolean isRejection(DbException error) {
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

  /// Clears the recent errors of a task. The transaction that stores its result must remove its
  /// persisted attempts.
  public void recordSuccess(CollectionId collection, SegmentId segment, long task) {
    recent.remove(new Key(collection, segment, task));
  }

  /// Clears the failures of a task that a user has requested again, then runs `callback`.
  public void reset(CollectionId collection, List<SegmentId> inputs, long task, Runnable callback) {
    inputs.forEach(input -> recent.remove(new Key(collection, input, task)));
    update(collection, inputs, task, _ -> TaskAttempts.none(task), _ -> callback.run());
  }

  private void update(
      CollectionId collection,
      List<SegmentId> inputs,
      long task,
      UnaryOperator<TaskAttempts> next,
      Consumer<CallOutcome<Done>> callback) {
    loop.whenComplete(
        segments.change(
            collection,
            (state, change) -> {
              for (SegmentId input : inputs) {
                SegmentRecord record = state.record(input);
                if (record == null || !record.isLive()) {
                  continue;
                }
                SegmentRecord updated =
                    record
                        .withAttempts(next.apply(record.attemptsOf(task)))
                        .withoutAttempts(other -> !exists(collection, other));
                if (!updated.equals(record)) {
                  change.put(updated);
                }
              }
              return Done.INSTANCE;
            }),
        callback);
  }

  private boolean exists(CollectionId collection, long task) {
    return task == TaskAttempts.COMPACTION
        || task == TaskAttempts.MATCH
        || catalog.indexesToBuild(collection).stream()
            .anyMatch(index -> index.id().value() == task);
  }

  /// Evicts the errors of tasks whose collection, segment or index no longer exists.
  public void prune() {
    recent
        .keySet()
        .removeIf(key -> {
          SegmentRecord record = segments.of(key.collection()).record(key.segment());
          return catalog.collection(key.collection()) == null
              || record == null
              || !record.isLive()
              || !exists(key.collection(), key.task());
        });
  }

  /// Returns the nanoseconds until a task that is not running may run: zero for now, or [#NEVER].
  public long delayNanos(SegmentRecord record, long task) {
    Duration quarantine = record.attemptsOf(task).assumingStopped().quarantine();
    RecentErrors errors = recentOf(record, task);
    if (quarantine == null || (errors != null && isRejection(errors.last()))) {
      return NEVER;
    }
    long since = errors == null ? startedNanos : errors.atNanos();
    long delay =
        Math.max(
            quarantine.toNanos(),
            errors == null ? 0 : backoff.delayAfterFailures(errors.count()).toNanos());
    return Math.max(0, delay - (loop.nanoTime() - since));
  }

  /// Returns why the task is reported as failed, or null if it is not.
  public @Nullable String failureOf(SegmentRecord record, long task, boolean isRunning) {
    TaskAttempts attempts = record.attemptsOf(task);
    String stored = (isRunning ? attempts : attempts.assumingStopped()).failure();
    RecentErrors errors = recentOf(record, task);
    if (stored != null || errors == null) {
      return stored;
    }
    int limit =
        errors.last().code() == ErrorCode.RATE_LIMIT
            ? BUSY_ERRORS_UNTIL_REPORTED
            : ERRORS_UNTIL_REPORTED;
    return errors.count() >= limit || isRejection(errors.last())
        ? errors.last().getMessage()
        : null;
  }

  private @Nullable RecentErrors recentOf(SegmentRecord record, long task) {
    return recent.get(new Key(record.meta().location().collectionId(), record.id(), task));
  }
}
