package io.elanus.role.coord.segments;

import io.elanus.base.error.DbException;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.FieldId;
import io.elanus.base.id.SegmentId;
import io.elanus.engine.storage.meta.KeyValue;
import io.elanus.engine.storage.meta.RangeResult;
import io.elanus.role.coord.context.FencedStore;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.service.DataCoordService.CompactionStarted;
import io.elanus.wire.service.DataCoordService.CompactionStatus;
import io.elanus.wire.service.DataCoordService.MergedSegments;
import java.util.Collections;
import java.util.List;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;

/// Compactions that clients asked for and ask after. A job is stored before it is answered; its
/// steps change in the transactions of their swaps, and those that a restart finds unfinished run
/// again.
///
/// Owned by: the coordinator's data loop.
final class CompactionJobs {
  private static final String KEY_PREFIX = "segments/compaction/";
  private static final int MAX_FINISHED = 1000;
  private static final CompactionStarted NOTHING_TO_DO = new CompactionStarted(-1, 0);

  private final FencedStore store;
  private final LoopWork work;
  private final SegmentCatalog segments;
  private final CompactionScheduler scheduler;
  private final IdSource ids;
  private final TreeMap<Long, CompactionJob> jobs = new TreeMap<>();

  CompactionJobs(
      FencedStore store,
      LoopWork work,
      SegmentCatalog segments,
      CompactionScheduler scheduler,
      IdSource ids) {
    this.store = store;
    this.work = work;
    this.segments = segments;
    this.scheduler = scheduler;
    this.ids = ids;
  }

  /// Reads the jobs; [#resume] goes on with them.
  CompletableFuture<Void> open() {
    CompletableFuture<Void> done = new CompletableFuture<>();
    work.then(
        store.prefix(KEY_PREFIX),
        outcome -> {
          switch (outcome) {
            case Outcome.Failed<RangeResult>(var error) -> done.completeExceptionally(error);
            case Outcome.Done<RangeResult>(var range) -> {
              for (KeyValue entry : range.entries()) {
                CompactionJob job = WireJson.read(entry.value(), CompactionJob.class);
                jobs.put(job.id(), job);
              }
              done.complete(null);
            }
          }
        });
    return done;
  }

  /// Runs unfinished steps again. A step whose inputs are not all live was overtaken: their rows
  /// are compacted or dropped.
  void resume() {
    for (CompactionJob job : List.copyOf(jobs.values())) {
      CollectionSegments state = segments.of(job.collectionId());
      if (!job.isPlanned()) {
        scheduler.whenIdle(job.collectionId(), () -> planSorted(job));
        continue;
      }
      for (int i = 0; i < job.steps().size(); i++) {
        CompactionJob.Step step = job.steps().get(i);
        if (step.state() != CompactionJob.State.EXECUTING) {
          continue;
        }
        SegmentRecord first = state.record(step.inputs().getFirst());
        boolean live =
            first != null
                && step.inputs().stream()
                    .map(state::record)
                    .allMatch(record -> record != null && record.isLive());
        if (live && first != null) {
          CompactionPlan plan =
              new CompactionPlan(
                  first.meta().place(),
                  step.inputs(),
                  state.storedTo(first.meta().place().vchannel()),
                  job.sortedBy());
          scheduler.resume(plan, new Step(job.id(), i));
        } else {
          CompactionJob now = jobs.getOrDefault(job.id(), job);
          save(now.failed(i, "its segments were compacted or dropped"));
        }
      }
    }
  }

  CompletableFuture<CompactionStarted> start(CollectionId collection) {
    CompletableFuture<CompactionStarted> reply = new CompletableFuture<>();
    if (scheduler.manualPlans(collection, null).isEmpty()) {
      reply.complete(NOTHING_TO_DO);
      return reply;
    }
    ids.next(id -> store(id, collection, reply), reply::completeExceptionally);
    return reply;
  }

  private void store(long id, CollectionId collection, CompletableFuture<CompactionStarted> reply) {
    List<CompactionPlan> plans = scheduler.manualPlans(collection, null);
    if (plans.isEmpty()) {
      reply.complete(NOTHING_TO_DO);
      return;
    }
    CompactionJob job = new CompactionJob(id, collection, List.of(), null).with(plans);
    store(job, reply, () -> submit(job, plans));
  }

  private void store(CompactionJob job, CompletableFuture<CompactionStarted> reply, Runnable then) {
    // Taken before the job is stored, so that a second request doesn't plan the same segments.
    jobs.put(job.id(), job);
    work.then(
        segments.change(
            job.collectionId(), (_, change) -> change.put(keyOf(job), WireJson.write(job)) != null),
        outcome -> {
          if (outcome instanceof Outcome.Failed<Boolean>(var error)) {
            jobs.remove(job.id());
            reply.completeExceptionally(error);
            return;
          }
          then.run();
          prune();
          reply.complete(new CompactionStarted(job.id(), job.steps().size()));
        });
  }

  private void submit(CompactionJob job, List<CompactionPlan> plans) {
    for (int i = 0; i < plans.size(); i++) {
      scheduler.submitRequested(plans.get(i), new Step(job.id(), i));
    }
  }

  /// Puts the rows of each shard and partition in the order of a field. Compactions that are under
  /// way end first, so that none of their segments is left out; a request while another one like it
  /// runs answers that one.
  CompletableFuture<CompactionStarted> startSorted(CollectionId collection, FieldId by) {
    for (CompactionJob job : jobs.values()) {
      if (job.collectionId().equals(collection)
          && job.sortedBy() != null
          && job.count(CompactionJob.State.EXECUTING) > 0) {
        return CompletableFuture.completedFuture(
            new CompactionStarted(job.id(), job.steps().size()));
      }
    }
    long places =
        segments.of(collection).live().stream().map(r -> r.meta().place()).distinct().count();
    if (places == 0) {
      return CompletableFuture.completedFuture(NOTHING_TO_DO);
    }
    CompletableFuture<CompactionStarted> reply = new CompletableFuture<>();
    ids.next(
        id -> {
          List<CompactionJob.Step> steps =
              Collections.nCopies((int) places, CompactionJob.Step.UNPLANNED);
          CompactionJob job = new CompactionJob(id, collection, steps, by);
          store(job, reply, () -> scheduler.whenIdle(collection, () -> planSorted(job)));
        },
        reply::completeExceptionally);
    return reply;
  }

  private void planSorted(CompactionJob job) {
    List<CompactionPlan> plans = scheduler.manualPlans(job.collectionId(), job.sortedBy());
    CompactionJob planned = job.with(plans);
    save(planned);
    submit(planned, plans);
  }

  private void prune() {
    for (CompactionJob job : List.copyOf(jobs.values())) {
      if (jobs.size() <= MAX_FINISHED) {
        return;
      }
      if (job.count(CompactionJob.State.EXECUTING) == 0) {
        jobs.remove(job.id());
        store.delete(keyOf(job));
      }
    }
  }

  private static String keyOf(CompactionJob job) {
    return KEY_PREFIX + FencedStore.idInKey(job.id());
  }

  private void save(CompactionJob job) {
    jobs.put(job.id(), job);
    // A lost write only makes a restart look at the step again.
    store.put(keyOf(job), WireJson.write(job));
  }

  /// An id that is not known (any more) has nothing left to execute: completed, as Milvus answers.
  CompactionStatus status(long id) {
    CompactionJob job = jobs.get(id);
    if (job == null) {
      return new CompactionStatus(null, true, 0, 0, 0, List.of(), "");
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

  /// A step's part in the swap.
  private final class Step implements CompactionScheduler.Ending {
    private final long id;
    private final int step;

    Step(long id, int step) {
      this.id = id;
      this.step = step;
    }

    @Override
    public void prepare(SegmentChange change, List<SegmentId> outputs) {
      CompactionJob job = jobs.get(id);
      if (job != null) {
        CompactionJob changed = job.with(step, outputs, CompactionJob.State.DONE);
        // Another step may have ended while this is stored.
        change
            .put(keyOf(changed), WireJson.write(changed))
            .afterCommit(() ->
                jobs.computeIfPresent(
                    id, (_, now) -> now.with(step, outputs, CompactionJob.State.DONE)));
      }
    }

    @Override
    public void failed(DbException error) {
      CompactionJob job = jobs.get(id);
      if (job != null) {
        save(job.failed(step, String.valueOf(error.getMessage())));
      }
    }
  }
}
