package io.elanus.role.coord.compaction;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.config.Booleans;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.error.Invariant;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.FieldId;
import io.elanus.base.id.NodeId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.id.VChannel;
import io.elanus.base.schema.PropertyKeys;
import io.elanus.base.time.ExponentialBackoff;
import io.elanus.base.time.HybridTs;
import io.elanus.base.time.Timers;
import io.elanus.role.coord.context.CatalogView;
import io.elanus.role.coord.context.Timeline;
import io.elanus.role.coord.segment.AttemptTracker;
import io.elanus.role.coord.segment.CollectionSegments;
import io.elanus.role.coord.segment.DataCoordConfig;
import io.elanus.role.coord.segment.SchedulerDeps;
import io.elanus.role.coord.segment.SegmentCatalog;
import io.elanus.role.coord.segment.SegmentChange;
import io.elanus.role.coord.segment.SegmentDeletes;
import io.elanus.role.coord.segment.SegmentRecord;
import io.elanus.role.coord.segment.TaskAttempts;
import io.elanus.role.coord.task.CallOutcome;
import io.elanus.role.coord.task.DataLoop;
import io.elanus.role.coord.task.DataNodeSlots;
import io.elanus.role.coord.task.IdPool;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.DeltaLogMeta;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DataCoordService.ChannelCheckpoint;
import io.elanus.wire.service.DataNodeService;
import io.elanus.wire.service.DataNodeService.Compact;
import io.elanus.wire.service.DataNodeService.Compacted;
import io.elanus.wire.service.ServiceRegistry;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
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

/// Triggers automatic compactions and runs all compaction plans on DataNodes.
///
/// A DataNode writes the outputs. One transaction, the swap, then makes them live and marks the
/// inputs as replaced, so a crash leaves either the inputs or the outputs live. Before the swap the
/// outputs are unreferenced files; after it the inputs are kept until no view reads them.
///
/// The deletes of a collection are [matched][DeleteMatchScheduler] before its compactions are
/// planned.
///
/// Confined to the coordinator's data loop.
public final class CompactionScheduler {
  private static final Logger log = LoggerFactory.getLogger(CompactionScheduler.class);
  private static final Duration PAUSE_POLL_INTERVAL = Duration.ofMillis(200);
  private static final Duration TIMEOUT = Duration.ofHours(1);
  private static final Duration FLUSH_POLL_INTERVAL = Duration.ofMillis(20);
  private static final Duration FLUSH_TIMEOUT = Duration.ofMinutes(1);
  private static final int MAX_FLUSH_RETRIES = 10;
  private static final int MAX_TASKS = 10_000;
  static final ExponentialBackoff BACKOFF =
      new ExponentialBackoff(Duration.ofSeconds(5), Duration.ofMinutes(10));

  /// The number of retries for lack of free memory after which a compaction or match fails.
  static final int MAX_MEMORY_WAITS = 6;

  /// Receives the results of compactions, on the data loop.
  public interface Observer {
    /// Called once the swap is durable: the outputs are live and the inputs are replaced.
    void onSwapped(CompactionPlan plan, List<SegmentMeta> outputs);

    /// Called once segments have new [SegmentDeletes], which may make delta logs obsolete.
    void onDeletesMatched(CollectionId collection);

    /// Called for an output that will not be used and can be deleted.
    void discard(String path);

    /// Returns whether an output has been deleted because it was unreferenced for too long, as
    /// during a long pause.
    boolean wasRemovedAsOrphan(String path);

    /// Called at each check while delta logs wait for the collection's growing segments to be
    /// flushed.
    void requestFlush(CollectionMeta collection);

    /// Starts the flush of one shard, and returns the tick that its checkpoint will reach.
    CompletableFuture<HybridTs> flush(
        CallContext context, CollectionMeta collection, VChannel shard);

    /// Returns whether finished compactions must wait before they replace their inputs.
    boolean isPaused();
  }

  /// A queued or running plan.
  private static final class Task {
    final CompactionPlan plan;
    final CompletionHook completionHook;
    @Nullable NodeId node;
    Cancellation cancellation = new Cancellation();
    int memoryWaits;

    Task(CompactionPlan plan, CompletionHook completionHook) {
      this.plan = plan;
      this.completionHook = completionHook;
    }
  }

  /// Lets a manual compaction job record the outcome of one of its plans.
  interface CompletionHook {
    CompletionHook NONE =
        new CompletionHook() {
          @Override
          public void prepare(SegmentChange change, List<SegmentId> outputs) {}

          @Override
          public void onFailed(DbException error) {}
        };

    /// Adds writes to the swap transaction.
    void prepare(SegmentChange change, List<SegmentId> outputs);

    /// Called when the plan has failed and will not be retried.
    void onFailed(DbException error);
  }

  private final DataLoop loop;
  private final CatalogView catalog;
  private final SegmentCatalog segments;
  private final ServiceRegistry<DataNodeService> nodes;
  private final IdPool ids;
  private final DataCoordConfig.Compaction config;
  private final Observer observer;
  private final Supplier<Set<SegmentId>> excluded;
  private final AttemptTracker attempts;
  private final ReadHorizon horizon;
  private final DataNodeSlots slots;
  private final DeleteMatchScheduler matches;
  private final Set<SegmentId> loggedAsFailed = new TreeSet<>();
  private final Set<Task> tasks = new LinkedHashSet<>();
  private final TreeMap<CollectionId, Set<Task>> tasksByCollection = new TreeMap<>();

  private final TreeSet<CollectionId> toCheck = new TreeSet<>();

  /// Actions to run once their collection has no queued or running compaction.
  private final TreeMap<CollectionId, List<Consumer<@Nullable DbException>>> idleWaiters =
      new TreeMap<>();

  private Timers.@Nullable Cancellable checkTimer;
  private boolean closed;

  /// Creates an idle scheduler.
  ///
  /// @param excluded supplies the segments that must not be compacted at present
  public CompactionScheduler(
      SchedulerDeps deps,
      DataCoordConfig.Compaction config,
      Observer observer,
      Supplier<Set<SegmentId>> excluded,
      Supplier<Timeline> timeline) {
    this.loop = deps.loop();
    this.catalog = deps.catalog();
    this.segments = deps.segments();
    this.nodes = deps.nodes();
    this.ids = deps.ids();
    this.config = config;
    this.observer = observer;
    this.excluded = excluded;
    this.attempts = new AttemptTracker(deps, BACKOFF);
    this.horizon = new ReadHorizon(deps, config, timeline);
    this.slots = new DataNodeSlots(loop, nodes);
    this.matches =
        new DeleteMatchScheduler(deps, config, observer, attempts, this::reservedSegments);
  }

  /// Cancels all compactions and starts no more.
  public void close() {
    closed = true;
    slots.close();
    matches.close();
    tasks.forEach(CompactionScheduler::cancel);
    if (checkTimer != null) {
      checkTimer.cancel();
    }
  }

  /// See [ReadHorizon#pin].
  public void pinReads(CollectionMeta collection, HybridTs readTs, boolean fromClient) {
    horizon.pin(collection, readTs, fromClient);
  }

  /// Checks a collection whose schema or properties have changed. The failed compactions of older
  /// segments are retried, because the function that failed may have been altered or dropped.
  public void onAltered(CollectionMeta collection) {
    CollectionId id = collection.id();
    for (SegmentRecord record : segments.of(id).live()) {
      if (record.meta().stats().schemaVersion() < collection.schema().version()
          && attempts.delayNanos(record, TaskAttempts.COMPACTION) > 0) {
        attempts.reset(id, List.of(record.id()), TaskAttempts.COMPACTION, () -> requestCheck(id));
      }
    }
    requestCheck(id);
  }

  /// Returns why the compaction of a segment is reported as failed, or null if it is not.
  public @Nullable String failureOf(SegmentRecord record) {
    boolean isRunning =
        tasksByCollection.getOrDefault(record.meta().location().collectionId(), Set.of()).stream()
            .anyMatch(task -> task.plan.inputs().contains(record.id()));
    return attempts.failureOf(record, TaskAttempts.COMPACTION, isRunning);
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
    if (idleWaiters.containsKey(id) || matches.isRunning(id)) {
      return; // Another check follows either.
    }
    if (collection == null) {
      return;
    }
    if (!config.auto()
        || Booleans.isFalse(collection.options().properties().get(PropertyKeys.AUTO_COMPACTION))) {
      backfillOnly(collection);
      return;
    }
    HybridTs retained = horizon.retainedFrom(collection);
    DeleteMatchPlanner deletes = new DeleteMatchPlanner(config, segments.of(id), retained);
    List<SegmentRecord> unmatched = deletes.plan(reservedSegments(id));
    List<SegmentRecord> due =
        unmatched.stream()
            .filter(record -> attempts.delayNanos(record, TaskAttempts.MATCH) == 0)
            .toList();
    if (!due.isEmpty() && mayMatch) {
      matches.start(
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
    HybridTs oldest = HybridTs.min(retained, horizon.oldest(id, horizon.trustedMs()));
    CompactionPlanner planner =
        new CompactionPlanner(
            config, segments.of(id), CompactionPlanner.Mode.AUTO, oldest, collection);
    logAbandoned(id);
    boolean awaitsRetry = awaitsRetry(id) || !unmatched.isEmpty();
    for (CompactionPlan plan : planner.plan(ineligibleSegments(id))) {
      if (horizon.isPremature(plan, horizon.trustedMs())) {
        awaitsRetry = true;
      } else if (tasks.size() < MAX_TASKS) {
        submit(plan, CompletionHook.NONE);
      }
    }
    if (deletes.needsFlush()) {
      observer.requestFlush(collection);
    }
    if (awaitsRetry || planner.hasDeferredWork() || deletes.hasDeferredWork()) {
      toCheck.add(id);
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
        .limit(Math.max(0, MAX_TASKS - tasks.size()))
        .forEach(plan -> submit(plan, CompletionHook.NONE));
  }

  /// Logs, once per segment, that its compaction or match is suspended after repeated failures. An
  /// attempt that crashed the process could not log this itself.
  private void logAbandoned(CollectionId id) {
    for (SegmentRecord record : segments.of(id).live()) {
      String failure = record.attemptsOf(TaskAttempts.COMPACTION).assumingStopped().failure();
      failure = failure == null ? matchFailureOf(record) : failure;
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
  /// The collection must have no running match.
  @Nullable String matchFailure(CollectionId id) {
    return segments.of(id).live().stream()
        .map(CompactionScheduler::matchFailureOf)
        .filter(Objects::nonNull)
        .findFirst()
        .orElse(null);
  }

  private static @Nullable String matchFailureOf(SegmentRecord record) {
    return record.attemptsOf(TaskAttempts.MATCH).assumingStopped().failure();
  }

  private boolean awaitsRetry(CollectionId id) {
    return segments.of(id).live().stream()
        .mapToLong(record -> attempts.delayNanos(record, TaskAttempts.COMPACTION))
        .anyMatch(delay -> delay > 0 && delay != AttemptTracker.NEVER);
  }

  /// Returns the segments that are reserved or are backing off after a failed compaction.
  private Set<SegmentId> ineligibleSegments(CollectionId id) {
    Set<SegmentId> ineligible = reservedSegments(id);
    for (SegmentRecord record : segments.of(id).live()) {
      if (attempts.delayNanos(record, TaskAttempts.COMPACTION) > 0) {
        ineligible.add(record.id());
      }
    }
    return ineligible;
  }

  /// Returns a new set of the excluded segments and the inputs of the collection's queued or
  /// running compactions.
  private Set<SegmentId> reservedSegments(CollectionId id) {
    Set<SegmentId> reserved = new TreeSet<>(excluded.get());
    tasksByCollection
        .getOrDefault(id, Set.of())
        .forEach(task -> reserved.addAll(task.plan.inputs()));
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
        config, segments.of(id), mode, horizon.oldest(id, loop.wallMs()), catalog.collection(id));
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
    return matches.isRunning(id)
        || !unmatchedSegments(id, /* busy= */ Set.of()).isEmpty()
        || segments.of(id).live().stream()
            .map(SegmentRecord::meta)
            .anyMatch(planner::storesDroppedField);
  }

  private List<SegmentRecord> unmatchedSegments(CollectionId id, Set<SegmentId> busy) {
    return new DeleteMatchPlanner(config, segments.of(id), HybridTs.MAX).plan(busy);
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
    while (idleWaiters.containsKey(id)
        && !tasksByCollection.containsKey(id)
        && !matches.isRunning(id)) {
      List<SegmentRecord> unmatched = unmatchedSegments(id, reservedSegments(id));
      if (unmatched.isEmpty()) {
        runWaiter(id, /* error= */ null);
      } else {
        matches.start(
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

  private void finish(Task task) {
    tasks.remove(task);
    tasksByCollection.computeIfPresent(
        task.plan.collection(), (_, own) -> own.remove(task) && own.isEmpty() ? null : own);
    requestCheck(task.plan.collection());
    runIfIdle(task.plan.collection());
    if (task.node != null) {
      slots.release(task.plan.collection(), task.node);
    }
  }

  /// Runs a plan that a user has just requested, regardless of earlier failures.
  void submitRequested(CompactionPlan plan, CompletionHook hook) {
    attempts.reset(plan.collection(), plan.inputs(), TaskAttempts.COMPACTION, () -> {});
    submit(plan, hook);
  }

  /// Runs a compaction that a restart interrupted, or fails it if its attempts are exhausted.
  void resume(
      CollectionId id,
      List<SegmentRecord> inputs,
      @Nullable FieldId sortedBy,
      CompletionHook hook) {
    for (SegmentRecord record : inputs) {
      String failure = attempts.failureOf(record, TaskAttempts.COMPACTION, /* isRunning= */ false);
      if (failure != null) {
        hook.onFailed(DbException.withExactMessage(ErrorCode.SERVICE_INTERNAL, failure));
        return;
      }
    }
    List<SegmentMeta> metas = inputs.stream().map(SegmentRecord::meta).toList();
    submit(manualPlanner(id, CompactionPlanner.Mode.MANUAL).planOf(metas, sortedBy), hook);
  }

  private void submit(CompactionPlan plan, CompletionHook hook) {
    if (horizon.isPremature(plan, loop.wallMs())) {
      hook.onFailed(
          DbException.invalid(
              "rows would expire too early, because the collection's timestamps are ahead of the clock"));
      return;
    }
    Task task = new Task(plan, hook);
    tasks.add(task);
    tasksByCollection.computeIfAbsent(plan.collection(), _ -> new LinkedHashSet<>()).add(task);
    if (plan.leavesNoRows()) {
      swap(task, List.of(), List.of());
    } else {
      enqueue(task);
    }
  }

  private void enqueue(Task task) {
    slots.submit(
        task.plan.collection(),
        node -> {
          task.node = node;
          task.cancellation = new Cancellation();
          ids.next(
              outputCount(task.plan),
              outputs ->
                  flushForBackfill(
                      task, () -> begin(task, node, outputs.stream().map(SegmentId::new).toList())),
              error -> onFailed(task, AttemptTracker.asOutage(error)));
        });
  }

  /// Runs `next`, after a flush if the task will embed rows. A DataNode knows only flushed deletes,
  /// and must not send a deleted row to a model.
  private void flushForBackfill(Task task, Runnable next) {
    CollectionMeta collection = catalog.collection(task.plan.collection());
    CollectionSegments state = segments.of(task.plan.collection());
    if (collection == null
        || task.plan.inputs().stream()
            .map(state::record)
            .noneMatch(input ->
                input != null
                    && collection.schema().needsBackfillOf(input.meta().stats().schemaVersion()))) {
      next.run();
      return;
    }
    VChannel shard = task.plan.location().vchannel();
    loop.call(
        "flush shard " + shard + " for a backfill",
        FLUSH_TIMEOUT,
        context ->
            loop.scheduler()
                .retry(
                    () -> observer.flush(context, collection, shard),
                    CompactionScheduler::flushRetryDelay)
                .thenCompose(tick ->
                    loop.poll(
                        FLUSH_POLL_INTERVAL,
                        FLUSH_TIMEOUT.multipliedBy(2),
                        () ->
                            task.cancellation.isCancelled()
                                || segments
                                    .of(collection.id())
                                    .checkpointTick(shard)
                                    .isAtLeast(tick))),
        outcome -> {
          // The call times out before the poll does.
          if (outcome instanceof CallOutcome.Failure<Boolean>(var error)) {
            onFailed(task, AttemptTracker.asOutage(error));
          } else {
            next.run();
          }
        });
  }

  /// A lost response would otherwise cost the much longer backoff of a compaction.
  private static Duration flushRetryDelay(Throwable failure, int retries) {
    if (retries == MAX_FLUSH_RETRIES) {
      throw CallOutcome.errorOf(failure);
    }
    return FLUSH_POLL_INTERVAL;
  }

  /// Cancels the compactions whose collection or inputs were dropped.
  public void cancelObsolete() {
    attempts.prune();
    matches.cancelObsolete();
    for (Task task : tasks) {
      CollectionId id = task.plan.collection();
      if (catalog.collection(id) == null
          || task.plan.inputs().stream()
              .map(segments.of(id)::record)
              .anyMatch(record -> record == null || record.isDropped())) {
        cancel(task);
      }
    }
  }

  private static void cancel(Task task) {
    task.cancellation.cancel(
        DbException.withMessageSuffix(ErrorCode.CANCELED, "the compaction is no longer needed"));
  }

  private int outputCount(CompactionPlan plan) {
    if (plan.sortedBy() == null) {
      return 1;
    }
    long rows = 0;
    long sizeBytes = 0;
    for (SegmentId input : plan.inputs()) {
      SegmentRecord record = segments.of(plan.collection()).record(input);
      rows += record == null ? 0 : record.meta().stats().rows();
      sizeBytes += record == null ? 0 : record.meta().stats().sizeBytes();
    }
    return config.segmentsFor(rows, sizeBytes);
  }

  private void begin(Task task, NodeId node, List<SegmentId> outputs) {
    attempts.begin(
        task.plan.collection(),
        task.plan.inputs(),
        TaskAttempts.COMPACTION,
        () -> send(task, node, outputs),
        error -> onFailed(task, error));
  }

  private void send(Task task, NodeId node, List<SegmentId> ids) {
    CompactionPlan plan = task.plan;
    CollectionMeta collection = catalog.collection(plan.collection());
    CollectionSegments state = segments.of(plan.collection());
    List<SegmentMeta> inputs = new ArrayList<>();
    TreeMap<Long, DeltaLogMeta> deltas = new TreeMap<>();
    for (SegmentId id : plan.inputs()) {
      SegmentRecord record = state.record(id);
      if (record != null && record.isLive()) {
        inputs.add(record.meta());
        state.deltasFor(record.meta()).forEach(d -> deltas.put(d.id(), d));
      }
    }
    if (collection == null || inputs.size() != plan.inputs().size()) {
      onFailed(task, DbException.of(ErrorCode.SEGMENT_NOT_FOUND));
      return;
    }
    List<Compact.Output> outputs = new ArrayList<>();
    for (SegmentId id : ids) {
      outputs.add(new Compact.Output(id, plan.location().directory(id), plan.readTs()));
    }
    Compact request =
        new Compact(
            collection,
            inputs,
            List.copyOf(deltas.values()),
            outputs,
            plan.sortedBy(),
            HybridTs.max(plan.readTs(), state.checkpointTick(plan.location().vchannel())));
    loop.callTask(
        "compact into segments " + ids,
        TIMEOUT.multipliedBy(ids.size()),
        task.cancellation,
        context -> nodes.node(node).compact(context, request),
        (CallOutcome<Compacted> outcome) -> {
          switch (outcome) {
            case CallOutcome.Success<Compacted>(var compacted) ->
                swap(task, outputs, compacted.segments());
            case CallOutcome.Failure<Compacted>(var error) -> {
              outputs.forEach(output -> observer.discard(output.path()));
              onFailed(task, attempts.excuseIfFunctionsChanged(collection, error));
            }
          }
        });
  }

  /// Replaces the inputs by the `written` segments in one transaction, provided that these exist
  /// and all inputs are still live.
  private void swap(Task task, List<Compact.Output> outputs, List<SegmentMeta> written) {
    if (observer.isPaused() && !closed) {
      loop.schedule(PAUSE_POLL_INTERVAL, () -> swap(task, outputs, written));
      return;
    }
    CompactionPlan plan = task.plan;
    List<SegmentId> ids = written.stream().map(SegmentMeta::id).toList();
    Invariant.check(
        outputs.stream().map(Compact.Output::id).toList().containsAll(ids)
            && written.stream().allMatch(segment -> segment.location().equals(plan.location())),
        "compaction wrote %s instead of %s at %s",
        written,
        outputs,
        plan.location());
    List<SegmentId> targets = ids.isEmpty() ? List.of(SegmentRecord.NO_ROWS) : ids;
    loop.whenComplete(
        segments.change(
            plan.collection(),
            (state, change) -> {
              if (written.stream().map(SegmentMeta::path).anyMatch(observer::wasRemovedAsOrphan)) {
                return false;
              }
              List<SegmentRecord> inputs = new ArrayList<>();
              for (SegmentId id : plan.inputs()) {
                SegmentRecord record = state.record(id);
                if (record == null || !record.isLive()) {
                  return false; // The input was dropped or replaced concurrently.
                }
                inputs.add(record);
              }
              inputs.forEach(record -> change.put(record.replaced(targets)));
              SegmentDeletes later = deletesAfter(state, inputs, plan.readTs());
              written.forEach(output -> change.put(SegmentRecord.live(output).withDeletes(later)));
              ChannelCheckpoint checkpoint = state.checkpoint(plan.location().vchannel());
              // Without an output segment, the checkpoint must record how far deletes were applied.
              if (written.isEmpty() && checkpoint != null) {
                change.put(checkpoint.withTicksAtLeast(HybridTs.ZERO, plan.readTs()));
              }
              task.completionHook.prepare(change, targets);
              return true;
            }),
        outcome -> {
          switch (outcome) {
            case CallOutcome.Failure<Boolean>(var error) -> onFailed(task, error);
            case CallOutcome.Success<Boolean>(var swapped) ->
                onSwapped(task, outputs, swapped ? written : List.of(), swapped);
          }
        });
  }

  /// Returns the inputs' deletes that a compaction did not apply. The shard's delta logs from which
  /// they came may be gone.
  private static SegmentDeletes deletesAfter(
      CollectionSegments state, List<SegmentRecord> inputs, HybridTs readTs) {
    return SegmentDeletes.inherited(
        inputs.stream()
            .flatMap(input -> input.knownDeletes().logs().stream())
            .distinct()
            .filter(id -> Objects.requireNonNull(state.delta(id)).maxTs().isAfter(readTs))
            .toList());
  }

  private void onSwapped(
      Task task, List<Compact.Output> outputs, List<SegmentMeta> written, boolean swapped) {
    List<SegmentId> live = written.stream().map(SegmentMeta::id).toList();
    outputs.stream()
        .filter(output -> !live.contains(output.id()))
        .forEach(output -> observer.discard(output.path()));
    if (!swapped) {
      onFailed(task, DbException.of(ErrorCode.SEGMENT_NOT_FOUND));
      return;
    }
    log.atInfo()
        .addKeyValue("collection", task.plan.collection())
        .addKeyValue("inputs", task.plan.inputs())
        .addKeyValue("outputs", live)
        .log("segments compacted");
    attempts.prune();
    observer.onSwapped(task.plan, written);
    finish(task);
  }

  private void onFailed(Task task, DbException error) {
    log.atWarn()
        .addKeyValue("collection", task.plan.collection())
        .addKeyValue("inputs", task.plan.inputs())
        .addKeyValue("reason", error.getMessage())
        .log("compaction failed");
    NodeId node = task.node;
    if (node == null) {
      task.completionHook.onFailed(error);
      finish(task);
      return;
    }
    attempts.recordFailure(
        task.plan.collection(),
        task.plan.inputs(),
        TaskAttempts.COMPACTION,
        node,
        error,
        () -> {
          attempts.prune();
          // A DataNode reports RATE_LIMIT while other tasks hold the memory that this one needs.
          if (error.code() == ErrorCode.RATE_LIMIT && ++task.memoryWaits <= MAX_MEMORY_WAITS) {
            slots.release(task.plan.collection(), node);
            loop.schedule(BACKOFF.delayAfterFailures(task.memoryWaits), () -> enqueue(task));
          } else {
            task.completionHook.onFailed(error);
            finish(task);
          }
        });
  }
}
