package io.elanus.role.coord.compaction;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.column.SegmentStats;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.SegmentId;
import io.elanus.base.id.VChannel;
import io.elanus.base.schema.FunctionSchema;
import io.elanus.base.time.HybridTs;
import io.elanus.role.coord.context.Invariants;
import io.elanus.role.coord.runner.AttemptTracker;
import io.elanus.role.coord.runner.Task;
import io.elanus.role.coord.runner.TaskKind;
import io.elanus.role.coord.segment.CollectionSegments;
import io.elanus.role.coord.segment.SegmentChange;
import io.elanus.role.coord.segment.SegmentDeletes;
import io.elanus.role.coord.segment.SegmentRecord;
import io.elanus.role.coord.task.DataLoop;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DataCoordService.ChannelCheckpoint;
import io.elanus.wire.service.DataNodeService;
import io.elanus.wire.service.DataNodeService.Compact;
import io.elanus.wire.service.DataNodeService.Compacted;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Runs one [CompactionPlan], which is also a step of a backfill if its rows lack embeddings.
///
/// A DataNode writes the outputs. One transaction, the swap, then makes them live and marks the
/// inputs as replaced, so a crash leaves either the inputs or the outputs live. Before the swap the
/// outputs are unreferenced files; after it the inputs are kept until no view reads them.
///
/// Confined to the coordinator's data loop.
final class CompactionTask extends Task<Compacted> {
  static final TaskKind KIND =
      new TaskKind("compaction", CompactionDeps.TIMEOUT, CompactionDeps.BACKOFF);

  private static final Logger log = LoggerFactory.getLogger(CompactionTask.class);
  private static final Duration FLUSH_POLL_INTERVAL = Duration.ofMillis(20);
  private static final Duration FLUSH_TIMEOUT = Duration.ofMinutes(1);
  private static final int MAX_FLUSH_RETRIES = 10;

  private final CompactionDeps deps;
  private final Invariants invariants;
  private final CompactionPlan plan;
  private final Compactions.SwapHook hook;

  /// Whether the latest request had no deletes and no expiry to apply.
  private boolean keepsAllRows;

  /// The outputs and the functions of the latest request.
  private List<Compact.Output> outputs = List.of();

  private List<FunctionSchema> functions = List.of();

  CompactionTask(CompactionDeps deps, CompactionPlan plan, Compactions.SwapHook hook) {
    super(KIND, deps.attemptsOf(plan), "compact segments " + plan.inputs());
    this.deps = deps;
    this.invariants = deps.shared().loop().invariants();
    this.plan = plan;
    this.hook = hook;
  }

  private List<SegmentRecord> inputs() {
    return deps.attemptsOf(plan).liveInputs();
  }

  private @Nullable CollectionMeta collection() {
    return deps.shared().catalog().collection(plan.collection());
  }

  private HybridTs checkpointTick() {
    return deps.shared()
        .segments()
        .of(plan.collection())
        .checkpointTick(plan.location().vchannel());
  }

  @Override
  protected boolean isNeeded() {
    return inputs().size() == plan.inputs().size();
  }

  @Override
  protected @Nullable Compacted knownResult() {
    return plan.leavesNoRows() ? new Compacted(List.of()) : null;
  }

  @Override
  protected int idCount() {
    List<SegmentStats> stats = inputs().stream().map(input -> input.meta().stats()).toList();
    long rows = stats.stream().mapToLong(SegmentStats::rows).sum();
    long sizeBytes = stats.stream().mapToLong(SegmentStats::sizeBytes).sum();
    return plan.sortedBy() == null ? 1 : deps.config().segmentsFor(rows, sizeBytes);
  }

  @Override
  protected Duration timeout() {
    return KIND.timeout().multipliedBy(idCount());
  }

  /// Flushes the shard if the task will embed rows. A DataNode knows only flushed deletes, and must
  /// not send a deleted row to a model.
  @Override
  protected CompletableFuture<?> prepare(Cancellation cancellation) {
    CollectionMeta collection = collection();
    if (collection == null
        || inputs().stream()
            .noneMatch(input ->
                collection.schema().needsBackfillOf(input.meta().stats().schemaVersion()))) {
      return super.prepare(cancellation);
    }
    VChannel shard = plan.location().vchannel();
    DataLoop loop = deps.shared().loop();
    return loop.rpc(
        "flush shard " + shard + " for a backfill",
        FLUSH_TIMEOUT,
        cancellation,
        context ->
            loop.scheduler()
                .retry(
                    () -> deps.observer().flush(context, collection, shard),
                    // A lost response would otherwise cost the much longer backoff of a compaction.
                    (_, retries) -> retries < MAX_FLUSH_RETRIES ? FLUSH_POLL_INTERVAL : null)
                // The call times out before the poll does.
                .thenCompose(tick ->
                    loop.poll(
                        FLUSH_POLL_INTERVAL,
                        FLUSH_TIMEOUT.multipliedBy(2),
                        () -> cancellation.isCancelled() || checkpointTick().isAtLeast(tick))));
  }

  @Override
  protected CompletableFuture<Compacted> send(
      DataNodeService node, CallContext context, long firstId) {
    CollectionMeta collection = Objects.requireNonNull(collection());
    List<SegmentRecord> inputs = inputs();
    Compact request =
        new Compact(
            collection,
            inputs.stream().map(SegmentRecord::meta).toList(),
            deps.deltasFor(plan.collection(), inputs),
            LongStream.range(firstId, firstId + idCount())
                .mapToObj(SegmentId::new)
                .map(id -> new Compact.Output(id, plan.location().directory(id), plan.readTs()))
                .toList(),
            plan.sortedBy(),
            HybridTs.max(plan.readTs(), checkpointTick()));
    outputs = request.outputs();
    keepsAllRows = request.deltas().isEmpty() && !ReadHorizon.hasExpiry(collection);
    functions = collection.schema().functions();
    context
        .cancellation()
        .onCancel(_ ->
            deps.shared().loop().post(() -> discard(request.outputs(), /* kept= */ List.of())));
    return node.compact(context, request);
  }

  private void discard(List<Compact.Output> all, List<SegmentId> kept) {
    CollectionSegments state = deps.shared().segments().of(plan.collection());
    for (Compact.Output output : all) {
      if (!kept.contains(output.id())) {
        // The collector deletes a discarded path without consulting the catalog.
        invariants.check(
            state.record(output.id()) == null,
            "the files of segment %s are discarded",
            output.id());
        deps.gc().discard(output.path());
      }
    }
  }

  @Override
  protected CompletableFuture<?> commit(Compacted result) {
    List<SegmentMeta> written = result.segments();
    List<SegmentId> ids = written.stream().map(SegmentMeta::id).toList();
    invariants.check(
        outputs.stream().map(Compact.Output::id).toList().containsAll(ids)
            && written.stream().allMatch(segment -> segment.location().equals(plan.location())),
        "compaction wrote %s instead of %s at %s",
        written,
        outputs,
        plan.location());
    return deps.changeWhenResumed(
            plan.collection(), (state, change) -> swap(state, change, written))
        .thenAccept(isSwapped -> {
          discard(outputs, isSwapped ? ids : List.of());
          if (!isSwapped) {
            throw DbException.of(ErrorCode.SEGMENT_NOT_FOUND);
          }
          log.atInfo()
              .addKeyValue("collection", plan.collection())
              .addKeyValue("inputs", plan.inputs())
              .addKeyValue("outputs", ids)
              .log("segments compacted");
          deps.observer().onSwapped(plan, written);
        });
  }

  /// Replaces the inputs by the `written` segments, provided that these exist and all inputs are
  /// still live. Returns whether it did.
  private boolean swap(CollectionSegments state, SegmentChange change, List<SegmentMeta> written) {
    if (!isNeeded()
        || written.stream().map(SegmentMeta::path).anyMatch(deps.gc()::wasRemovedAsOrphan)) {
      return false;
    }
    List<SegmentRecord> inputs = inputs();
    checkDeleteHorizon(inputs, written);
    checkRows(inputs, written);
    List<SegmentId> targets =
        written.isEmpty()
            ? List.of(SegmentRecord.NO_ROWS)
            : written.stream().map(SegmentMeta::id).toList();
    inputs.forEach(record -> change.put(record.replaced(targets)));
    SegmentDeletes later = deletesAfter(state, inputs, plan.readTs());
    written.forEach(output -> change.put(SegmentRecord.live(output).withDeletes(later)));
    ChannelCheckpoint checkpoint = state.checkpoint(plan.location().vchannel());
    // Reads before readTs would miss the removed rows. An output rejects them by its
    // deletesAppliedTs; without one, the checkpoint has to.
    if (written.isEmpty() && checkpoint != null) {
      change.put(checkpoint.withTicksAtLeast(HybridTs.ZERO, plan.readTs()));
    }
    hook.prepare(change, targets);
    return true;
  }

  /// An output's `deletesAppliedTs` is a promise in both directions: it needs no delta log up to
  /// that tick, and it has every row that a read from that tick on sees.
  private void checkDeleteHorizon(List<SegmentRecord> inputs, List<SegmentMeta> written) {
    HybridTs applied =
        inputs.stream()
            .map(input -> input.meta().deletesAppliedTs())
            .reduce(HybridTs.ZERO, HybridTs::max);
    // Deletes after the checkpoint may not have been reported yet. Only the inputs can justify a
    // later tick, if they are copies whose deletes were applied on another cluster.
    invariants.check(
        plan.readTs().isAtLeast(applied)
            && HybridTs.max(applied, checkpointTick()).isAtLeast(plan.readTs()),
        "compaction of %s applies deletes up to %s, but they have those up to %s and the checkpoint is at %s",
        plan.inputs(),
        plan.readTs(),
        applied,
        checkpointTick());
    for (SegmentMeta output : written) {
      invariants.check(
          output.deletesAppliedTs().equals(plan.readTs()),
          "compaction output %s claims the deletes up to %s instead of %s",
          output.id(),
          output.deletesAppliedTs(),
          plan.readTs());
    }
  }

  /// The inputs are deleted after the swap, so this is the last chance to notice a loss of rows. A
  /// DataNode that keeps getting it wrong does not stop every coordinator: the attempt stays stored
  /// as running, so it counts as a crash, and the task is quarantined.
  private void checkRows(List<SegmentRecord> inputs, List<SegmentMeta> written) {
    long before = inputs.stream().mapToLong(input -> input.meta().stats().rows()).sum();
    long after = written.stream().mapToLong(output -> output.stats().rows()).sum();
    invariants.check(
        after <= before, "compaction of %s adds rows: %d become %d", plan.inputs(), before, after);
    invariants.check(
        after == before || !keepsAllRows,
        "compaction of %s loses rows without deletes or expiry: %d become %d",
        plan.inputs(),
        before,
        after);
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

  /// A rejection does not count if the functions have changed since the request, because one of
  /// them may have caused it.
  @Override
  protected DbException classify(DbException error) {
    CollectionMeta current = collection();
    boolean hasChanged = current != null && !current.schema().functions().equals(functions);
    return hasChanged && AttemptTracker.isRejection(error) ? AttemptTracker.asOutage(error) : error;
  }

  @Override
  protected boolean onFailure(DbException error, int times) {
    return CompactionDeps.waitsAfter(error, times);
  }
}
