package io.elanus.role.coord.imports;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.id.VChannel;
import io.elanus.base.time.HybridTs;
import io.elanus.role.coord.runner.AttemptLog;
import io.elanus.role.coord.runner.AttemptTracker;
import io.elanus.role.coord.runner.Task;
import io.elanus.role.coord.segment.CollectionSegments;
import io.elanus.role.coord.segment.ObjectPaths;
import io.elanus.role.coord.segment.SegmentRecord;
import io.elanus.role.coord.segment.TaskAttempts;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.DeltaLogMeta;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DataNodeService;
import io.elanus.wire.service.DataNodeService.MatchDeletes;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import java.util.stream.Gatherers;

/// Compares the keys of an import job with those of its collection (rule W-16), after flushing it.
///
/// For a job that has registered its segments, it adds delta logs that delete each row for which a
/// later one has the same key. Of two concurrent jobs, the one that registers last sees the other,
/// whichever has the later timestamp. Before the commit, it only fails if a key exists.
///
/// Repeating it is harmless, so nothing but the delta logs is persisted.
///
/// Confined to the coordinator's data loop.
final class ReplacedRows extends Task<List<DeltaLogMeta>> {
  private static final Duration FLUSH_TIMEOUT = Duration.ofMinutes(10);
  private static final Duration FLUSH_POLL_INTERVAL = Duration.ofMillis(20);

  /// Bounds the segments that a DataNode has open at a time.
  private static final int MAX_INPUTS = 48;

  private final ImportDeps deps;
  private final ImportJob job;
  private final CollectionMeta collection;
  private final List<SegmentMeta> imported;
  private final BooleanSupplier isNeeded;

  /// A committed job must complete, so its attempts are not counted.
  private record Uncounted(CollectionId collection, long job) implements AttemptLog {
    @Override
    public Map<?, TaskAttempts> read() {
      return Map.of(List.of(job), TaskAttempts.none(/* task= */ 0));
    }

    @Override
    public CompletableFuture<?> update(UnaryOperator<TaskAttempts> next) {
      return CompletableFuture.completedFuture(null);
    }
  }

  ReplacedRows(
      ImportDeps deps,
      ImportJob job,
      CollectionMeta collection,
      List<SegmentMeta> imported,
      BooleanSupplier isNeeded) {
    super(
        FileTasks.KIND,
        new Uncounted(collection.id(), job.id()),
        "compare the keys of job " + job.id());
    this.deps = deps;
    this.job = job;
    this.collection = collection;
    this.imported = imported;
    this.isNeeded = isNeeded;
  }

  private static String prefixOf(ImportJob job, VChannel shard) {
    return ObjectPaths.DELTAS
        + job.request().target().collectionId()
        + "/"
        + shard
        + "/"
        + job.id()
        + "-";
  }

  /// Returns whether `job` has added the delta log.
  static boolean isLogOf(ImportJob job, DeltaLogMeta delta) {
    return job.replacesRows()
        && delta.segment() == null
        && delta.path().startsWith(prefixOf(job, delta.vchannel()));
  }

  @Override
  protected boolean isNeeded() {
    return isNeeded.getAsBoolean();
  }

  private CollectionSegments stored() {
    return deps.dataCoord().segmentCatalog().of(collection.id());
  }

  @Override
  protected CompletableFuture<?> prepare(Cancellation cancellation) {
    return deps.loop()
        .rpc(
            "flush collection " + collection.id() + " for an import",
            FLUSH_TIMEOUT,
            cancellation,
            context ->
                deps.dataCoord()
                    .seal(context, collection)
                    // The call times out before the poll does.
                    .thenCompose(tick ->
                        deps.loop()
                            .poll(
                                FLUSH_POLL_INTERVAL,
                                FLUSH_TIMEOUT.multipliedBy(2),
                                () -> context.cancellation().isCancelled() || isFlushed(tick))));
  }

  private boolean isFlushed(HybridTs tick) {
    return collection.vchannels().stream()
        .allMatch(shard -> stored().checkpointTick(shard).isAtLeast(tick));
  }

  @Override
  protected CompletableFuture<List<DeltaLogMeta>> send(
      DataNodeService node, CallContext context, long taskId) {
    List<MatchDeletes> requests = new ArrayList<>();
    collection.vchannels().forEach(shard -> plan(shard, prefixOf(job, shard) + taskId, requests));
    List<DeltaLogMeta> logs = new ArrayList<>();
    CompletableFuture<Void> done = CompletableFuture.completedFuture(null);
    for (MatchDeletes request : requests) {
      done =
          done.thenCompose(_ -> node.matchDeletes(context, request))
              .thenAccept(matched -> matched.results().forEach(each -> logs.addAll(each.logs())));
    }
    return done.thenApply(_ -> logs);
  }

  private void plan(VChannel shard, String prefix, List<MatchDeletes> requests) {
    List<SegmentMeta> own =
        imported.stream().filter(segment -> segment.location().vchannel().equals(shard)).toList();
    Set<SegmentId> ownIds = own.stream().map(SegmentMeta::id).collect(Collectors.toSet());
    List<SegmentMeta> live =
        stored().recordsOf(shard).stream()
            .filter(SegmentRecord::isLive)
            .map(record -> record.meta().withIndexes(List.of()))
            .toList();
    plan(live, own, prefix, requests);
    if (job.isCommitted()) {
      plan(
          live.stream().filter(segment -> ownIds.contains(segment.id())).toList(),
          live.stream().filter(segment -> !ownIds.contains(segment.id())).toList(),
          prefix,
          requests);
    }
  }

  /// Adds the requests that find the rows of `inputs` which `sources` replace.
  private void plan(
      List<SegmentMeta> inputs,
      List<SegmentMeta> sources,
      String prefix,
      List<MatchDeletes> requests) {
    boolean isCheck = !job.isCommitted();
    for (List<SegmentMeta> batch :
        inputs.stream().gather(Gatherers.windowFixed(MAX_INPUTS)).toList()) {
      HybridTs oldest =
          batch.stream().map(input -> input.stats().minTs()).reduce(HybridTs.MAX, HybridTs::min);
      List<SegmentMeta> newer =
          sources.stream().filter(each -> isCheck || each.stats().maxTs().isAfter(oldest)).toList();
      if (!newer.isEmpty()) {
        requests.add(
            new MatchDeletes(
                batch.stream()
                    .map(input -> new MatchDeletes.Input(input, /* deletedRows= */ 0))
                    .toList(),
                isCheck ? deltasFor(batch) : List.of(),
                HybridTs.MAX,
                prefix + "-" + requests.size() + "-",
                new MatchDeletes.Replacing(newer, isCheck ? collection : null)));
      }
    }
  }

  private List<DeltaLogMeta> deltasFor(List<SegmentMeta> segments) {
    return segments.stream().flatMap(each -> stored().deltasFor(each).stream()).distinct().toList();
  }

  @Override
  protected CompletableFuture<?> commit(List<DeltaLogMeta> logs) {
    CompletableFuture<?> done = CompletableFuture.completedFuture(null);
    for (List<DeltaLogMeta> batch :
        logs.stream().gather(Gatherers.windowFixed(ImportRun.MAX_SEGMENTS_PER_TXN)).toList()) {
      done = done.thenCompose(_ -> deps.dataCoord().addImportedDeletes(collection.id(), batch));
    }
    return done;
  }

  @Override
  protected DbException classify(DbException error) {
    return error.code() == ErrorCode.IMPORT_FAILED ? error : AttemptTracker.asOutage(error);
  }

  @Override
  protected boolean onFailure(DbException error, int times) {
    return error.code() != ErrorCode.IMPORT_FAILED;
  }
}
