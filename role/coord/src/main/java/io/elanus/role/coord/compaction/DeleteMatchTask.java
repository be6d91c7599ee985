package io.elanus.role.coord.compaction;

import io.elanus.base.error.DbException;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.id.VChannel;
import io.elanus.base.loop.Futures;
import io.elanus.base.time.HybridTs;
import io.elanus.role.coord.context.Invariants;
import io.elanus.role.coord.runner.AttemptTracker;
import io.elanus.role.coord.runner.SegmentAttemptLog;
import io.elanus.role.coord.runner.Task;
import io.elanus.role.coord.runner.TaskKind;
import io.elanus.role.coord.segment.CollectionSegments;
import io.elanus.role.coord.segment.DataCoordConfig;
import io.elanus.role.coord.segment.ObjectPaths;
import io.elanus.role.coord.segment.SegmentChange;
import io.elanus.role.coord.segment.SegmentDeletes;
import io.elanus.role.coord.segment.SegmentRecord;
import io.elanus.role.coord.segment.TaskAttempts;
import io.elanus.wire.meta.DeltaLogMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DataNodeService;
import io.elanus.wire.service.DataNodeService.DeletesMatched;
import io.elanus.wire.service.DataNodeService.MatchDeletes;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.CompletableFuture;

/// Matches the delta logs of a shard against the keys of a batch of its segments, like the
/// level-zero compaction of Milvus, and records the [SegmentDeletes]. A shard's delta log becomes
/// obsolete once all segments are matched, without any of them being rewritten.
///
/// Each result replaces the previous one, so a match can be repeated or interrupted at any point.
///
/// Confined to the coordinator's data loop.
final class DeleteMatchTask extends Task<DeletesMatched> {
  static final TaskKind KIND =
      new TaskKind("delete match", CompactionDeps.TIMEOUT, CompactionDeps.BACKOFF);

  /// Keeps a transaction within the operation limit of the metadata store.
  private static final int MAX_RECORDS_PER_TXN = 100;

  private final CompactionDeps deps;
  private final SegmentAttemptLog batch;

  /// The tick up to which the latest request matches deletes.
  private HybridTs upTo = HybridTs.ZERO;

  /// Whether the batch has failed in a way that most of its segments would not alone.
  private boolean mustSplit;

  private DeleteMatchTask(CompactionDeps deps, SegmentAttemptLog batch) {
    super(KIND, batch, "match the deletes of segments " + batch.inputs());
    this.deps = deps;
    this.batch = batch;
  }

  /// Matches segments of one collection. The future completes once all batches have ended, and
  /// fails if one has.
  static CompletableFuture<Void> runAll(
      CompactionDeps deps, CollectionId id, List<SegmentRecord> segments) {
    return Futures.allOf(batchesOf(deps.config(), segments), batch -> run(deps, id, batch));
  }

  private static CompletableFuture<Void> run(
      CompactionDeps deps, CollectionId id, List<SegmentId> batch) {
    DeleteMatchTask task =
        new DeleteMatchTask(
            deps, new SegmentAttemptLog(deps.shared(), id, batch, TaskAttempts.MATCH));
    return deps.runner()
        .run(task)
        .exceptionallyCompose(failure -> {
          if (task.mustSplit) {
            return Futures.allOf(batch, segment -> run(deps, id, List.of(segment)));
          }
          return task.isNeeded()
              ? CompletableFuture.failedFuture(failure)
              : CompletableFuture.completedFuture(null);
        });
  }

  /// Divides segments into batches of one shard that are no larger than the inputs of a compaction.
  /// A segment whose match has failed is matched alone, so that it does not use up the attempts of
  /// the others.
  private static List<List<SegmentId>> batchesOf(
      DataCoordConfig.Compaction config, List<SegmentRecord> segments) {
    List<List<SegmentId>> batches = new ArrayList<>();
    List<SegmentRecord> byShard = new ArrayList<>(segments);
    byShard.sort(Comparator.comparing(DeleteMatchTask::shardOf));
    List<SegmentId> batch = new ArrayList<>();
    VChannel shard = null;
    long bytes = 0;
    for (SegmentRecord record : byShard) {
      if (record.attemptsOf(TaskAttempts.MATCH).assumingStopped().failures() > 0) {
        batches.add(List.of(record.id()));
        continue;
      }
      bytes += record.meta().stats().sizeBytes();
      if (!shardOf(record).equals(shard)
          || bytes > config.targetBytes()
          || batch.size() == DataCoordConfig.Compaction.MAX_INPUTS) {
        batch = new ArrayList<>();
        batches.add(batch);
        shard = shardOf(record);
        bytes = record.meta().stats().sizeBytes();
      }
      batch.add(record.id());
    }
    return batches;
  }

  private static VChannel shardOf(SegmentRecord record) {
    return record.meta().location().vchannel();
  }

  @Override
  protected boolean isNeeded() {
    return !batch.liveInputs().isEmpty() && !deps.awaitsDeletes(batch.collection());
  }

  @Override
  protected CompletableFuture<DeletesMatched> send(
      DataNodeService node, CallContext context, long taskId) {
    CollectionId id = batch.collection();
    List<SegmentRecord> inputs = batch.liveInputs();
    VChannel shard = shardOf(inputs.getFirst());
    // A matched segment ignores the shard's delta logs up to this tick for good, and only the
    // checkpoint guarantees that no earlier delete is still to be reported.
    upTo = deps.shared().segments().of(id).checkpointTick(shard);
    return node.matchDeletes(
        context,
        new MatchDeletes(
            inputs.stream()
                .map(input -> new MatchDeletes.Input(input.meta(), input.knownDeletes().rows()))
                .toList(),
            deps.deltasFor(id, inputs).stream()
                .filter(delta -> upTo.isAtLeast(delta.minTs()))
                .toList(),
            upTo,
            ObjectPaths.DELTAS + id + "/" + shard + "/" + taskId + "-",
            /* newer= */ null));
  }

  @Override
  protected CompletableFuture<?> commit(DeletesMatched matched) {
    return commitNext(new ArrayDeque<>(matched.results()));
  }

  /// Commits as many results as fit in a transaction, and then the remaining ones.
  private CompletableFuture<Void> commitNext(Queue<DeletesMatched.Result> remaining) {
    if (remaining.isEmpty()) {
      return CompletableFuture.completedFuture(null);
    }
    List<DeletesMatched.Result> results = new ArrayList<>();
    int logs = 0;
    while (!remaining.isEmpty()
        && results.size() + logs + remaining.element().logs().size() < MAX_RECORDS_PER_TXN) {
      logs += remaining.element().logs().size();
      results.add(remaining.remove());
    }
    return deps.shared()
        .ids()
        .next(logs)
        .thenCompose(firstId ->
            deps.changeWhenResumed(
                batch.collection(), (state, change) -> putAll(state, change, results, firstId)))
        .thenCompose(_ -> {
          deps.observer().onDeletesMatched(batch.collection());
          return commitNext(remaining);
        });
  }

  private SegmentChange putAll(
      CollectionSegments state,
      SegmentChange change,
      List<DeletesMatched.Result> results,
      long firstId) {
    Set<SegmentId> busy = deps.reserved().apply(batch.collection());
    long nextId = firstId;
    for (DeletesMatched.Result result : results) {
      SegmentRecord record = state.record(result.segment());
      List<String> paths = result.logs().stream().map(DeltaLogMeta::path).toList();
      boolean isUnchanged = result.rows() > 0 && result.logs().isEmpty();
      if (record == null
          || !record.isLive()
          // A repair has given up one of the logs that the result refers to.
          || (isUnchanged && record.knownDeletes().matchedTs().equals(HybridTs.ZERO))
          || busy.contains(record.id())
          || paths.stream().anyMatch(deps.gc()::wasRemovedAsOrphan)) {
        paths.forEach(deps.gc()::discard);
        continue;
      }
      checkResult(record, result);
      List<Long> logs = new ArrayList<>();
      for (DeltaLogMeta delta : result.logs()) {
        logs.add(nextId++);
        change.put(delta.withId(logs.getLast()));
      }
      List<Long> current = isUnchanged ? record.knownDeletes().logs() : logs;
      change.put(
          record
              .withAttempts(TaskAttempts.none(TaskAttempts.MATCH))
              .withDeletes(new SegmentDeletes(upTo, current, result.rows(), result.quantiles())));
    }
    return change;
  }

  /// The result replaces the segment's delta logs, which are then deleted with those of the shard.
  /// A delete that it lacks is lost, and a count of all rows drops the segment without reading it.
  private void checkResult(SegmentRecord record, DeletesMatched.Result result) {
    Invariants invariants = deps.shared().loop().invariants();
    SegmentDeletes known = record.knownDeletes();
    invariants.check(
        known.rows() <= result.rows() && result.rows() <= record.meta().stats().rows(),
        "a match finds %d deleted rows in segment %s, which has %d rows and %d known deletes",
        result.rows(),
        record.id(),
        record.meta().stats().rows(),
        known.rows());
    long entries = result.logs().stream().mapToLong(DeltaLogMeta::entries).sum();
    invariants.check(
        result.rows() == (result.logs().isEmpty() ? known.rows() : entries),
        "a match logs %d deletes for the %d deleted rows of segment %s",
        entries,
        result.rows(),
        record.id());
  }

  @Override
  protected DbException classify(DbException error) {
    mustSplit =
        switch (error.code()) {
          case SEGMENT_LOAD_FAILED, DATA_INTEGRITY, IO_KEY_NOT_FOUND, MEMORY_LIMIT_EXCEEDED ->
              batch.inputs().size() > 1;
          default -> false;
        };
    return mustSplit ? AttemptTracker.asOutage(error) : error;
  }

  @Override
  protected boolean onFailure(DbException error, int times) {
    return CompactionDeps.waitsAfter(error, times);
  }
}
