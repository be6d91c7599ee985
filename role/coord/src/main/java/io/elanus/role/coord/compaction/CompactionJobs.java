package io.elanus.role.coord.compaction;

import io.elanus.base.error.DbException;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.FieldId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.loop.Futures;
import io.elanus.base.work.FairQueue;
import io.elanus.engine.storage.meta.KeyValue;
import io.elanus.role.coord.context.FencedStore;
import io.elanus.role.coord.context.MetadataBudget;
import io.elanus.role.coord.segment.CollectionSegments;
import io.elanus.role.coord.segment.SegmentCatalog;
import io.elanus.role.coord.segment.SegmentChange;
import io.elanus.role.coord.segment.SegmentRecord;
import io.elanus.role.coord.task.DataLoop;
import io.elanus.role.coord.task.IdPool;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.service.DataCoordService.CompactionStarted;
import io.elanus.wire.service.DataCoordService.CompactionStatus;
import io.elanus.wire.service.DataCoordService.MergedSegments;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/// Starts manual compactions and reports their status.
///
/// A job is persisted before its id is returned. Each step is marked as done in the transaction
/// that swaps its segments, and unfinished steps run again after a restart.
///
/// Confined to the coordinator's data loop.
public final class CompactionJobs {
  private static final String KEY_PREFIX = "segments/compaction/";
  private static final int MAX_FINISHED = 1000;

  /// The response when no job is created.
  private static final CompactionStarted NOTHING_TO_DO =
      new CompactionStarted(/* compactionId= */ -1, /* plans= */ 0);

  private final FencedStore store;
  private final DataLoop loop;
  private final SegmentCatalog segments;
  private final Compactions compactions;
  private final IdPool ids;
  private final TreeMap<Long, CompactionJob> jobs = new TreeMap<>();

  public CompactionJobs(
      FencedStore store,
      DataLoop loop,
      SegmentCatalog segments,
      Compactions compactions,
      IdPool ids) {
    this.store = store;
    this.loop = loop;
    this.segments = segments;
    this.compactions = compactions;
    this.ids = ids;
  }

  /// Reads the persisted jobs. Call [#resume] afterwards to continue them.
  public CompletableFuture<Void> open() {
    return store
        .prefix(KEY_PREFIX)
        .thenCompose(range ->
            loop.run(() -> {
              for (KeyValue entry : range.entries()) {
                CompactionJob job = WireJson.read(entry.value(), CompactionJob.class);
                jobs.put(job.id(), job);
              }
            }));
  }

  /// Resubmits the unfinished steps. A step fails if one of its inputs is no longer live.
  public void resume() {
    List<CompactionJob> ordered = new ArrayList<>(jobs.values());
    // Planned jobs come first, so that the others do not take their segments.
    ordered.sort(Comparator.comparing(job -> !job.isPlanned()));
    for (CompactionJob job : ordered) {
      CollectionSegments state = segments.of(job.collectionId());
      if (!job.isPlanned()) {
        resumeUnplanned(job);
        continue;
      }
      for (int i = 0; i < job.steps().size(); i++) {
        CompactionJob.Step step = job.steps().get(i);
        if (step.state() != CompactionJob.State.EXECUTING) {
          continue;
        }
        List<SegmentRecord> live =
            step.inputs().stream()
                .map(state::record)
                .filter(record -> record != null && record.isLive())
                .toList();
        if (live.size() == step.inputs().size()) {
          runStep(
              job.id(),
              i,
              hook -> compactions.resume(job.collectionId(), live, job.sortedBy(), hook));
        } else {
          CompactionJob current = jobs.getOrDefault(job.id(), job);
          save(current.failed(i, "its segments were compacted or dropped"));
        }
      }
    }
  }

  /// Fails the job if its match has no attempts left, because that may be what stops the server.
  private void resumeUnplanned(CompactionJob job) {
    String failure = compactions.matchFailure(job.collectionId());
    if (failure == null) {
      compactions.whenIdle(job.collectionId(), error -> planDeferred(job, error));
    } else {
      save(job.with(List.of()).withFailure(failure));
    }
  }

  /// Starts merging small segments and purging deleted and expired rows and dropped fields. If
  /// there are such fields or deletes to match, planning waits like that of [#startClustering], and
  /// may then find nothing to do.
  ///
  /// @return the job's id once it is durable, or id -1 if there is nothing to compact
  public CompletableFuture<CompactionStarted> start(CollectionId collection) {
    if (compactions.mustAwaitIdle(collection)) {
      // The first waiting job may be matching already, and would miss the latest deletes.
      List<CompactionJob> joinable =
          jobs.values().stream()
              .filter(job -> job.collectionId().equals(collection))
              .filter(job -> job.regular() && !job.isPlanned())
              .skip(1)
              .toList();
      return startWhenIdle(
          collection, /* sortedBy= */ null, /* regular= */ true, joinable::contains);
    }
    if (compactions.manualPlans(collection, CompactionPlanner.Mode.MANUAL).isEmpty()) {
      return CompletableFuture.completedFuture(NOTHING_TO_DO);
    }
    return ids.next(1).thenCompose(id -> startPlanned(id, collection));
  }

  /// Plans the job again, because the segments may have changed while its id was allocated.
  private CompletableFuture<CompactionStarted> startPlanned(long id, CollectionId collection) {
    List<CompactionPlan> plans = compactions.manualPlans(collection, CompactionPlanner.Mode.MANUAL);
    if (plans.isEmpty()) {
      return CompletableFuture.completedFuture(NOTHING_TO_DO);
    }
    CompactionJob job =
        new CompactionJob(id, collection, List.of(), /* sortedBy= */ null, /* regular= */ true)
            .with(plans);
    CompletableFuture<CompactionStarted> persisted = persistNew(job);
    // At once, so that no other compaction takes the inputs while the job is written. The swaps are
    // queued behind that write, and without the job they are merely compactions that nobody awaits.
    submit(job, plans);
    return persisted;
  }

  private CompletableFuture<CompactionStarted> persistNew(CompactionJob job) {
    // The job is registered before it is durable, so that an equivalent request that arrives during
    // the write joins it instead of starting another.
    jobs.put(job.id(), job);
    return segments
        .change(job.collectionId(), (_, change) -> change.put(keyOf(job), WireJson.write(job)))
        .whenComplete((_, failure) -> {
          if (failure != null) {
            jobs.remove(job.id());
          }
        })
        .thenApply(_ -> {
          if (!job.isPlanned()) {
            compactions.whenIdle(job.collectionId(), error -> planDeferred(job, error));
          }
          prune();
          return new CompactionStarted(job.id(), job.steps().size());
        });
  }

  private void submit(CompactionJob job, List<CompactionPlan> plans) {
    for (int i = 0; i < plans.size(); i++) {
      CompactionPlan plan = plans.get(i);
      runStep(job.id(), i, hook -> compactions.submitRequested(plan, hook));
    }
  }

  /// Starts sorting the rows of each shard and partition by the clustering key. Planning waits for
  /// running compactions, so that their outputs are included.
  ///
  /// @return the new job, the collection's running clustering job if there is one, or id -1 if the
  ///   collection has no segments
  public CompletableFuture<CompactionStarted> startClustering(
      CollectionId collection, FieldId clusteringKey) {
    return startWhenIdle(
        collection,
        clusteringKey,
        /* regular= */ false,
        job -> job.sortedBy() != null && job.count(CompactionJob.State.EXECUTING) > 0);
  }

  /// Starts merging the segments of each shard and partition into as few as their maximum size
  /// allows. Planning waits like that of [#startClustering]. Clients check that the job's steps
  /// cover every segment, so those that need no change are listed as their own output.
  ///
  /// @param targetSizeMb at least the maximum segment size, to which it is lowered
  /// @return the new job, a force merge that is not planned yet, or id -1 if the collection has no
  ///   segments
  /// @throws DbException `PARAMETER_INVALID` if the target size is too small
  public CompletableFuture<CompactionStarted> startForceMerge(
      CollectionId collection, long targetSizeMb) {
    if (targetSizeMb < compactions.maxSegmentMb()) {
      throw DbException.invalid(
          "targetSize %d MB must be at least dataCoord.segment.maxSize, which is %d MB"
              .formatted(targetSizeMb, compactions.maxSegmentMb()));
    }
    return startWhenIdle(
        collection,
        /* sortedBy= */ null,
        /* regular= */ false,
        job -> job.sortedBy() == null && !job.regular() && !job.isPlanned());
  }

  /// Starts a job that is planned later, unless the collection has one that `isEquivalent`.
  private CompletableFuture<CompactionStarted> startWhenIdle(
      CollectionId collection,
      @Nullable FieldId sortedBy,
      boolean regular,
      Predicate<CompactionJob> isEquivalent) {
    for (CompactionJob job : jobs.values()) {
      if (job.collectionId().equals(collection) && isEquivalent.test(job)) {
        return CompletableFuture.completedFuture(
            new CompactionStarted(job.id(), job.steps().size()));
      }
    }
    // A location is a shard and partition. Each gets a placeholder step until the job is planned.
    long groups =
        segments.of(collection).live().stream().map(r -> r.meta().location()).distinct().count();
    if (groups == 0) {
      return CompletableFuture.completedFuture(NOTHING_TO_DO);
    }
    List<CompactionJob.Step> steps =
        Collections.nCopies((int) groups, CompactionJob.Step.UNPLANNED);
    return ids.next(1)
        .thenApply(id -> new CompactionJob(id, collection, steps, sortedBy, regular))
        .thenCompose(this::persistNew);
  }

  /// A failed match is reported as a failed step. It does not keep other segments from being
  /// compacted.
  private void planDeferred(CompactionJob job, @Nullable DbException matchError) {
    CollectionId collection = job.collectionId();
    FieldId clusteringKey = job.sortedBy();
    CompactionPlanner.Mode mode =
        job.regular() ? CompactionPlanner.Mode.MANUAL : CompactionPlanner.Mode.FORCE_MERGE;
    List<CompactionPlan> plans =
        clusteringKey == null
            ? compactions.manualPlans(collection, mode)
            : compactions.clusteringPlans(collection, clusteringKey);
    Set<SegmentId> unchanged = new TreeSet<>(compactions.unreservedSegments(collection));
    plans.forEach(plan -> plan.inputs().forEach(unchanged::remove));
    CompactionJob planned =
        job.with(plans).withUnchanged(job.regular() ? List.of() : List.copyOf(unchanged));
    save(
        matchError == null
            ? planned
            : planned.withFailure(String.valueOf(matchError.getMessage())));
    submit(planned, plans);
  }

  /// Deletes finished jobs, from the database that has the most, while there are more than
  /// [#MAX_FINISHED] jobs or they exceed their share of the [MetadataBudget].
  private void prune() {
    MetadataBudget budget = store.budget();
    FairQueue<CompactionJob> finished = new FairQueue<>(job -> 1L + job.steps().size());
    jobs.values().stream()
        .filter(job -> job.count(CompactionJob.State.EXECUTING) == 0)
        .forEach(job -> finished.add(budget.ownerOf(job.collectionId()), job));
    MetadataBudget.Share share = MetadataBudget.Share.COMPACTIONS;
    while (!finished.isEmpty()
        && (jobs.size() > MAX_FINISHED || budget.usedBytes(share) > budget.limitBytes(share))) {
      CompactionJob job = finished.pollLargest();
      jobs.remove(job.id());
      Futures.detach("deleting a compaction job", store.delete(keyOf(job)));
    }
  }

  private static String keyOf(CompactionJob job) {
    return KEY_PREFIX + FencedStore.idInKey(job.id());
  }

  private void save(CompactionJob job) {
    jobs.put(job.id(), job);
    // Best effort: if the write is lost, a restart reevaluates the step.
    Futures.detach("storing a compaction job", store.put(keyOf(job), WireJson.write(job)));
  }

  /// Returns the status of a job. As in Milvus, an unknown or evicted id is reported as completed.
  public CompactionStatus status(long id) {
    CompactionJob job = jobs.get(id);
    if (job == null) {
      return new CompactionStatus(
          /* collectionId= */ null,
          /* completed= */ true,
          /* executing= */ 0,
          /* failed= */ 0,
          /* done= */ 0,
          List.of(),
          /* failReason= */ "");
    }
    int executing = job.count(CompactionJob.State.EXECUTING);
    List<MergedSegments> merges =
        job.steps().stream()
            .filter(step -> step.state() == CompactionJob.State.DONE)
            .map(step -> new MergedSegments(step.inputs(), step.target()))
            .toList();
    return new CompactionStatus(
        job.collectionId(),
        executing == 0,
        executing,
        job.count(CompactionJob.State.FAILED),
        merges.size(),
        merges,
        job.failReason());
  }

  /// Runs one step and records its outcome in its job.
  private void runStep(
      long id, int step, Function<Compactions.SwapHook, CompletableFuture<Void>> run) {
    loop.finish(
        run.apply((change, outputs) -> markDone(id, step, change, outputs)),
        (_, error) -> {
          CompactionJob job = jobs.get(id);
          if (error != null && job != null) {
            save(job.failed(step, String.valueOf(error.getMessage())));
          }
        });
  }

  private void markDone(long id, int step, SegmentChange change, List<SegmentId> outputs) {
    CompactionJob job = jobs.get(id);
    if (job != null) {
      CompactionJob changed = job.with(step, outputs, CompactionJob.State.DONE);
      // Update the latest record, because another step may fail during the commit.
      change
          .put(keyOf(changed), WireJson.write(changed))
          .afterCommit(() ->
              jobs.computeIfPresent(
                  id, (_, current) -> current.with(step, outputs, CompactionJob.State.DONE)));
    }
  }
}
