package io.elanus.role.coord.compaction;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.elanus.base.config.Booleans;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.FieldId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.id.VChannel;
import io.elanus.base.loop.Futures;
import io.elanus.base.schema.PropertyKeys;
import io.elanus.base.time.HybridTs;
import io.elanus.base.time.Timers;
import io.elanus.role.coord.context.CatalogView;
import io.elanus.role.coord.context.CoordinatorContext;
import io.elanus.role.coord.gc.GarbageCollector;
import io.elanus.role.coord.runner.AttemptLog;
import io.elanus.role.coord.runner.AttemptTracker;
import io.elanus.role.coord.runner.SegmentAttemptLog;
import io.elanus.role.coord.runner.TaskRunner;
import io.elanus.role.coord.segment.DataCoordConfig;
import io.elanus.role.coord.segment.ImportHolds;
import io.elanus.role.coord.segment.SchedulerDeps;
import io.elanus.role.coord.segment.SegmentCatalog;
import io.elanus.role.coord.segment.SegmentChange;
import io.elanus.role.coord.segment.SegmentRecord;
import io.elanus.role.coord.segment.TaskAttempts;
import io.elanus.role.coord.task.DataLoop;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.service.CallContext;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Decides when the segments of a collection are compacted, automatically or on request, and keeps
/// each segment in at most one [CompactionTask].
///
/// The deletes of a collection are [matched][DeleteMatchTask] before its compactions are planned.
///
/// Confined to the coordinator's data loop.
public final class Compactions {
  private static final Logger log = LoggerFactory.getLogger(Compactions.class);

  /// Bounds the automatic compactions in a collection's queue. The end of each one plans more.
  private static final int MAX_PLANNED = 1024;

  /// Receives the results of compactions, on the data loop.
  public interface Observer {
    /// Called once the swap is durable: the outputs are live and the inputs are replaced.
    void onSwapped(CompactionPlan plan, List<SegmentMeta> outputs);

    /// Called once segments have newly matched deletes, which may make delta logs obsolete.
    void onDeletesMatched(CollectionId collection);

    /// Called at each check while delta logs wait for the collection's growing segments to be
    /// flushed.
    void requestFlush(CollectionMeta collection);

    /// Starts the flush of one shard, and returns the tick that its checkpoint will reach.
    CompletableFuture<HybridTs> flush(
        CallContext context, CollectionMeta collection, VChannel shard);

    /// Returns whether finished compactions must wait before they replace their inputs.
    boolean isPaused();
  }

  /// Adds the writes of a manual compaction job to the swap transaction of one of its plans.
  interface SwapHook {
    SwapHook NONE = (_, _) -> {};

    void prepare(SegmentChange change, List<SegmentId> outputs);
  }

  private final DataLoop loop;
  private final CatalogView catalog;
  private final SegmentCatalog segments;
  private final CompactionDeps deps;
  private final AttemptTracker attempts;
  private final DataCoordConfig.Compaction config;
  private final ReadHorizon horizon;
  private final LargeSegments large;
  private final Set<SegmentId> loggedAsFailed = new TreeSet<>();

  /// The queued and running plans. Has no empty lists.
  private final Map<CollectionId, List<CompactionPlan>> unfinished = new TreeMap<>();

  /// The collections whose deletes are being matched.
  private final Set<CollectionId> matching = new TreeSet<>();

  private final TreeSet<CollectionId> toCheck = new TreeSet<>();

  /// Actions to run once their collection has no queued or running compaction.
  private final TreeMap<CollectionId, List<Consumer<@Nullable DbException>>> idleWaiters =
      new TreeMap<>();

  private Timers.@Nullable Cancellable checkTimer;
  private boolean closed;

  /// Creates an instance without compactions.
  ///
  /// @param imports supplies the segments and deletes that must not be compacted at present
  public Compactions(
      SchedulerDeps deps,
      TaskRunner runner,
      GarbageCollector gc,
      DataCoordConfig settings,
      Observer observer,
      Supplier<ImportHolds> imports,
      CoordinatorContext context) {
    this.config = settings.compaction();
    this.loop = deps.loop();
    this.catalog = deps.catalog();
    this.segments = deps.segments();
    this.deps =
        new CompactionDeps(deps, runner, gc, config, observer, this::reservedSegments, imports);
    this.attempts = runner.attempts();
    this.horizon = new ReadHorizon(deps, config, context.timeline());
    this.large =
        new LargeSegments(
            this.deps,
            context.deps(),
            settings.indexing(),
            () -> unfinished.values().stream().flatMap(List::stream));
  }

  /// Stops the checks for automatic compactions.
  public void close() {
    closed = true;
    if (checkTimer != null) {
      checkTimer.cancel();
    }
  }

  /// See [ReadHorizon#pin].
  public void pinReads(CollectionMeta collection, HybridTs readTs, boolean fromClient) {
    horizon.pin(collection, readTs, fromClient);
  }

  /// See [LargeSegments#onFlushRequested].
  public void onFlushRequested(CollectionMeta collection, HybridTs tick) {
    large.onFlushRequested(collection, tick);
  }

  /// Checks a collection with enough data for the size of its segments to depend on its indexes.
  public void onIndexCreated(CollectionId id) {
    if (large.isLarge(segments.of(id).live().stream().map(SegmentRecord::meta).toList())) {
      requestCheck(id);
    }
  }

  /// Checks a collection whose schema or properties have changed. The failed compactions of older
  /// segments are retried, because the function that failed may have been altered or dropped.
  public void onAltered(CollectionMeta collection) {
    CollectionId id = collection.id();
    for (SegmentRecord record : segments.of(id).live()) {
      if (record.meta().stats().schemaVersion() < collection.schema().version()
          && delayNanos(record) > 0) {
        loop.finish(deps.runner().reset(compactionLog(record)), (_, _) -> requestCheck(id));
      }
    }
    requestCheck(id);
  }

  /// Returns why the compaction of a segment is reported as failed, or null if it is not.
  public @Nullable String failureOf(SegmentRecord record) {
    return attempts.failureOf(compactionLog(record));
  }

  private AttemptLog compactionLog(SegmentRecord record) {
    return new SegmentAttemptLog(deps.shared(), record, TaskAttempts.COMPACTION);
  }

  private AttemptLog matchLog(SegmentRecord record) {
    return new SegmentAttemptLog(deps.shared(), record, TaskAttempts.MATCH);
  }

  private long delayNanos(SegmentRecord record) {
    return attempts.delayNanos(CompactionTask.KIND, compactionLog(record));
  }

  /// Schedules a check for automatic compactions. Requests within the check delay are coalesced.
  public void requestCheck(CollectionId collection) {
    CollectionMeta meta = catalog.collection(collection);
    if (closed || (!config.auto() && (meta == null || !meta.schema().needsBackfillOf(0)))) {
      return;
    }
    toCheck.add(collection);
    scheduleCheck(config.checkDelay());
  }

  private void scheduleCheck(Duration delay) {
    if (checkTimer == null && !closed) {
      checkTimer = loop.schedule(delay, this::checkCollections);
    }
  }

  /// Runs the scheduled check now, and returns the collections whose deletes wait for a flush that
  /// it has requested.
  public List<CollectionId> checkNow() {
    if (checkTimer != null && !closed) {
      checkTimer.cancel();
      checkCollections();
    }
    return toCheck.stream().filter(this::awaitsFlush).toList();
  }

  private boolean awaitsFlush(CollectionId id) {
    CollectionMeta collection = catalog.collection(id);
    return collection != null
        && isAutomatic(collection)
        && new DeleteMatchPlanner(config, segments.of(id), horizon.retainedFrom(collection))
            .needsFlush();
  }

  /// Checks the collections in `toCheck`. A collection returns there if the passing of time alone
  /// may create work for it.
  private void checkCollections() {
    checkTimer = null;
    List<CollectionId> due = List.copyOf(toCheck);
    toCheck.clear();
    due.forEach(id -> check(id, /* mayMatch= */ true));
    if (!toCheck.isEmpty()) {
      scheduleCheck(config.checkDelay().multipliedBy(2));
    }
  }

  /// Matches the deletes that are due, and then plans and submits automatic compactions.
  private void check(CollectionId id, boolean mayMatch) {
    CollectionMeta collection = catalog.collection(id);
    if (idleWaiters.containsKey(id) || matching.contains(id)) {
      return; // Another check follows either.
    }
    if (collection == null) {
      return;
    }
    if (!isAutomatic(collection)) {
      backfillOnly(collection);
      return;
    }
    HybridTs retained = horizon.retainedFrom(collection);
    DeleteMatchPlanner deletes = new DeleteMatchPlanner(config, segments.of(id), retained);
    List<SegmentRecord> unmatched = deletes.plan(reservedSegments(id));
    List<SegmentRecord> due =
        unmatched.stream()
            .filter(record -> attempts.delayNanos(DeleteMatchTask.KIND, matchLog(record)) == 0)
            .toList();
    if (!due.isEmpty() && mayMatch && !deps.awaitsDeletes(id)) {
      match(
          id,
          due,
          _ -> {
            // Without another match, which a steady stream of deletes would always make due.
            check(id, /* mayMatch= */ false);
            requestCheck(id);
            runIfIdle(id);
          });
      return;
    }
    HybridTs oldest = HybridTs.min(retained, oldestKept(id, horizon.trustedMs()));
    CompactionPlanner planner =
        new CompactionPlanner(
            config, segments.of(id), CompactionPlanner.Mode.AUTO, oldest, collection);
    logAbandoned(id);
    boolean awaitsRetry = awaitsRetry(id) || !unmatched.isEmpty();
    mergeLarge(collection, planner);
    Set<SegmentId> busy = ineligibleSegments(id);
    List<CompactionPlan> plans = new ArrayList<>(large.planSplits(collection, planner, busy));
    plans.forEach(split -> busy.addAll(split.inputs()));
    plans.addAll(planner.plan(busy));
    for (CompactionPlan plan : plans) {
      if (horizon.isPremature(plan, horizon.trustedMs()) || !large.admits(plan)) {
        awaitsRetry = true;
      } else if (plansOf(id).size() < MAX_PLANNED) {
        submit(plan, SwapHook.NONE);
      }
    }
    if (deletes.needsFlush()) {
      deps.observer().requestFlush(collection);
    }
    if (awaitsRetry || planner.hasDeferredWork() || deletes.hasDeferredWork()) {
      toCheck.add(id);
    }
  }

  /// Returns the timestamp after which a compaction must keep the deleted rows.
  private HybridTs oldestKept(CollectionId id, long nowMs) {
    return HybridTs.min(horizon.oldest(id, nowMs), deps.imports().get().deleteHorizon(id));
  }

  private boolean isAutomatic(CollectionMeta collection) {
    return config.auto()
        && !Booleans.isFalse(collection.options().properties().get(PropertyKeys.AUTO_COMPACTION));
  }

  /// Returns whether the inputs of a segment keep serving even if its index build fails, because it
  /// is then split. They do not if they take the disk space that the split needs.
  public boolean keepsInputs(CollectionMeta collection, SegmentRecord output) {
    return large.isUnindexed(collection, output.meta())
        && !segments.of(collection.id()).inputsOf(output.id()).isEmpty()
        && isAutomatic(collection)
        && large.spareDiskBytes() >= output.meta().stats().sizeBytes();
  }

  /// Submits a merge beyond the target size, or checks again while one is waiting or unindexed.
  private void mergeLarge(CollectionMeta collection, CompactionPlanner planner) {
    if (large.hasWork(collection, planner)) {
      requestCheck(collection.id());
      CompactionPlan plan =
          large.planMerge(collection, planner, ineligibleSegments(collection.id()));
      if (plan != null) {
        loop.finish(submit(plan, SwapHook.NONE), (_, error) -> large.onMergeEnded(plan, error));
      }
    }
  }

  /// Submits the compactions that a backfill needs although automatic ones are disabled.
  private void backfillOnly(CollectionMeta collection) {
    CollectionId id = collection.id();
    if (!collection.schema().needsBackfillOf(0)) {
      return;
    }
    Set<SegmentId> skipped = ineligibleSegments(id);
    for (SegmentRecord record : segments.of(id).live()) {
      if (collection.schema().needsBackfillOf(record.meta().stats().schemaVersion())) {
        toCheck.add(id);
      } else {
        skipped.add(record.id());
      }
    }
    manualPlanner(id, CompactionPlanner.Mode.AUTO).plan(skipped).stream()
        .filter(plan -> !horizon.isPremature(plan, horizon.trustedMs()))
        .limit(Math.max(0, MAX_PLANNED - plansOf(id).size()))
        .forEach(plan -> submit(plan, SwapHook.NONE));
  }

  private List<CompactionPlan> plansOf(CollectionId id) {
    return unfinished.getOrDefault(id, List.of());
  }

  /// Logs, once per segment, that its compaction or match is suspended after repeated failures. An
  /// attempt that crashed the process could not log this itself.
  private void logAbandoned(CollectionId id) {
    for (SegmentRecord record : segments.of(id).live()) {
      String failure = attempts.storedFailureOf(compactionLog(record));
      failure = failure == null ? attempts.storedFailureOf(matchLog(record)) : failure;
      if (failure != null
          && !reservedSegments(id).contains(record.id())
          && loggedAsFailed.add(record.id())) {
        log.atWarn()
            .addKeyValue("collection", id)
            .addKeyValue("segment", record.id())
            .addKeyValue("reason", failure)
            .log("automatic compaction is suspended");
      }
    }
  }

  /// Returns why the match of one of the collection's segments is suspended, or null if none is.
  @Nullable String matchFailure(CollectionId id) {
    return segments.of(id).live().stream()
        .map(record -> attempts.storedFailureOf(matchLog(record)))
        .filter(Objects::nonNull)
        .findFirst()
        .orElse(null);
  }

  private boolean awaitsRetry(CollectionId id) {
    return segments.of(id).live().stream()
        .mapToLong(this::delayNanos)
        .anyMatch(delay -> delay > 0 && delay != AttemptTracker.NEVER);
  }

  /// Returns the segments that are reserved or are backing off after a failed compaction.
  private Set<SegmentId> ineligibleSegments(CollectionId id) {
    Set<SegmentId> ineligible = reservedSegments(id);
    for (SegmentRecord record : segments.of(id).live()) {
      if (delayNanos(record) > 0) {
        ineligible.add(record.id());
      }
    }
    return ineligible;
  }

  /// Returns a new set of the excluded segments and the inputs of the collection's queued or
  /// running compactions.
  private Set<SegmentId> reservedSegments(CollectionId id) {
    Set<SegmentId> reserved = new TreeSet<>(deps.imports().get().unreadySegments());
    plansOf(id).forEach(plan -> reserved.addAll(plan.inputs()));
    return reserved;
  }

  /// Plans a manual compaction or a force merge.
  List<CompactionPlan> manualPlans(CollectionId id, CompactionPlanner.Mode mode) {
    return manualPlanner(id, mode).plan(reservedSegments(id));
  }

  List<CompactionPlan> clusteringPlans(CollectionId id, FieldId clusteringKey) {
    return manualPlanner(id, CompactionPlanner.Mode.MANUAL)
        .planClustering(reservedSegments(id), clusteringKey);
  }

  private CompactionPlanner manualPlanner(CollectionId id, CompactionPlanner.Mode mode) {
    return new CompactionPlanner(
        config, segments.of(id), mode, oldestKept(id, loop.wallMs()), catalog.collection(id));
  }

  /// Returns the collection's live segments that no compaction or other task has reserved.
  List<SegmentId> unreservedSegments(CollectionId id) {
    Set<SegmentId> reserved = reservedSegments(id);
    return segments.of(id).live().stream()
        .map(SegmentRecord::id)
        .filter(segment -> !reserved.contains(segment))
        .toList();
  }

  /// Returns the largest size of a compacted segment, in MB.
  long maxSegmentMb() {
    return config.targetMb();
  }

  /// Returns whether a manual compaction must wait for [#whenIdle] to know all deleted rows, or
  /// because it would otherwise skip a dropped field in the inputs of an automatic compaction.
  boolean mustAwaitIdle(CollectionId id) {
    CompactionPlanner planner = manualPlanner(id, CompactionPlanner.Mode.MANUAL);
    return matching.contains(id)
        || !unmatchedSegments(id, /* busy= */ Set.of()).isEmpty()
        || segments.of(id).live().stream()
            .map(SegmentRecord::meta)
            .anyMatch(planner::storesDroppedField);
  }

  private List<SegmentRecord> unmatchedSegments(CollectionId id, Set<SegmentId> busy) {
    return deps.awaitsDeletes(id)
        ? List.of()
        : new DeleteMatchPlanner(config, segments.of(id), HybridTs.MAX).plan(busy);
  }

  /// Runs `task` once the collection has no compactions and its deletes have been matched. No
  /// automatic compactions start until then.
  ///
  /// @param task receives the error with which the match failed, or null
  void whenIdle(CollectionId id, Consumer<@Nullable DbException> task) {
    idleWaiters.computeIfAbsent(id, _ -> new ArrayList<>()).add(task);
    runIfIdle(id);
  }

  private void runIfIdle(CollectionId id) {
    // One at a time, because each reserves the segments that the next one needs.
    while (idleWaiters.containsKey(id) && !unfinished.containsKey(id) && !matching.contains(id)) {
      List<SegmentRecord> unmatched = unmatchedSegments(id, reservedSegments(id));
      if (unmatched.isEmpty()) {
        runWaiter(id, /* error= */ null);
      } else {
        match(
            id,
            unmatched,
            error -> {
              runWaiter(id, error);
              runIfIdle(id);
            });
      }
    }
  }

  private void runWaiter(CollectionId id, @Nullable DbException error) {
    List<Consumer<@Nullable DbException>> waiters = Objects.requireNonNull(idleWaiters.get(id));
    Consumer<@Nullable DbException> next = waiters.removeFirst();
    if (waiters.isEmpty()) {
      idleWaiters.remove(id);
    }
    next.accept(error);
    requestCheck(id);
  }

  /// Matches the deletes of a collection that has no running match.
  ///
  /// @param onFinished receives an error of one of the tasks, or null
  private void match(
      CollectionId id, List<SegmentRecord> records, Consumer<@Nullable DbException> onFinished) {
    matching.add(id);
    loop.finish(
        DeleteMatchTask.runAll(deps, id, records),
        (_, error) -> {
          matching.remove(id);
          onFinished.accept(error);
        });
  }

  /// Runs a plan that a user has just requested, regardless of earlier failures.
  CompletableFuture<Void> submitRequested(CompactionPlan plan, SwapHook hook) {
    Futures.detach(
        "resetting the attempts of a compaction", deps.runner().reset(deps.attemptsOf(plan)));
    return submit(plan, hook);
  }

  /// Runs a compaction that a restart interrupted, or fails it if its attempts are exhausted.
  CompletableFuture<Void> resume(
      CollectionId id, List<SegmentRecord> inputs, @Nullable FieldId sortedBy, SwapHook hook) {
    for (SegmentRecord record : inputs) {
      String failure = failureOf(record);
      if (failure != null) {
        return CompletableFuture.failedFuture(
            DbException.withExactMessage(ErrorCode.SERVICE_INTERNAL, failure));
      }
    }
    List<SegmentMeta> metas = inputs.stream().map(SegmentRecord::meta).toList();
    return submit(manualPlanner(id, CompactionPlanner.Mode.MANUAL).planOf(metas, sortedBy), hook);
  }

  @CanIgnoreReturnValue // The runner reports a failure, and the next check plans again.
  private CompletableFuture<Void> submit(CompactionPlan plan, SwapHook hook) {
    if (horizon.isPremature(plan, loop.wallMs())) {
      return CompletableFuture.failedFuture(
          DbException.invalid(
              "rows would expire too early, because the collection's timestamps are ahead of the clock"));
    }
    CollectionId id = plan.collection();
    unfinished.computeIfAbsent(id, _ -> new ArrayList<>()).add(plan);
    CompletableFuture<Void> done = deps.runner().run(new CompactionTask(deps, plan, hook));
    loop.finish(
        done,
        (_, _) -> {
          unfinished.computeIfPresent(
              id, (_, own) -> own.remove(plan) && own.isEmpty() ? null : own);
          requestCheck(id);
          runIfIdle(id);
        });
    return done;
  }
}
