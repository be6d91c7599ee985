package io.elanus.role.coord.compaction;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.time.ExponentialBackoff;
import io.elanus.base.time.HybridTs;
import io.elanus.role.coord.gc.GarbageCollector;
import io.elanus.role.coord.runner.SegmentAttemptLog;
import io.elanus.role.coord.runner.TaskRunner;
import io.elanus.role.coord.segment.CollectionSegments;
import io.elanus.role.coord.segment.DataCoordConfig;
import io.elanus.role.coord.segment.ImportHolds;
import io.elanus.role.coord.segment.SchedulerDeps;
import io.elanus.role.coord.segment.SegmentChange;
import io.elanus.role.coord.segment.SegmentRecord;
import io.elanus.role.coord.segment.TaskAttempts;
import io.elanus.wire.meta.DeltaLogMeta;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.function.Supplier;

/// The dependencies and rules that compactions and matches of deletes share.
///
/// @param reserved returns the segments whose delta logs must not change, because a compaction may
///   be reading them
/// @param imports supplies what the running import jobs hold
record CompactionDeps(
    SchedulerDeps shared,
    TaskRunner runner,
    GarbageCollector gc,
    DataCoordConfig.Compaction config,
    Compactions.Observer observer,
    Function<CollectionId, Set<SegmentId>> reserved,
    Supplier<ImportHolds> imports) {
  static final Duration TIMEOUT = Duration.ofHours(1);
  static final ExponentialBackoff BACKOFF =
      new ExponentialBackoff(Duration.ofSeconds(5), Duration.ofMinutes(10));

  private static final Duration PAUSE_POLL_INTERVAL = Duration.ofMillis(200);
  private static final int MAX_WAITS = 6;

  /// Returns whether a task waits for memory or a node, for about five minutes. After any other
  /// error it fails, and the next check plans the work again.
  static boolean waitsAfter(DbException error, int times) {
    return times <= MAX_WAITS
        && (error.code() == ErrorCode.RATE_LIMIT || error.code() == ErrorCode.NODE_NOT_AVAILABLE);
  }

  /// Returns whether matches must wait, because an import job may add deletes before a checkpoint.
  boolean awaitsDeletes(CollectionId id) {
    return !imports.get().deleteHorizon(id).equals(HybridTs.MAX);
  }

  SegmentAttemptLog attemptsOf(CompactionPlan plan) {
    return new SegmentAttemptLog(shared, plan.collection(), plan.inputs(), TaskAttempts.COMPACTION);
  }

  /// Returns the delta logs that may apply to segments of a collection, in id order.
  List<DeltaLogMeta> deltasFor(CollectionId id, List<SegmentRecord> records) {
    CollectionSegments state = shared.segments().of(id);
    Map<Long, DeltaLogMeta> deltas = new TreeMap<>();
    records.forEach(
        record -> state.deltasFor(record.meta()).forEach(delta -> deltas.put(delta.id(), delta)));
    return List.copyOf(deltas.values());
  }

  /// Makes a change once compaction is not paused, so that no segment mixes rows or deletes from
  /// both sides of a sync point.
  <T> CompletableFuture<T> changeWhenResumed(
      CollectionId id, BiFunction<CollectionSegments, SegmentChange, T> mutation) {
    return shared
        .loop()
        .scheduler()
        .poll(PAUSE_POLL_INTERVAL, () -> !observer.isPaused(), () -> false)
        .thenCompose(_ -> shared.segments().change(id, mutation));
  }
}
