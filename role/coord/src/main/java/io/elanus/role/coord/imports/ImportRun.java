package io.elanus.role.coord.imports;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.time.HybridTs;
import io.elanus.base.time.Timers;
import io.elanus.role.coord.broadcast.AckedBroadcast;
import io.elanus.role.coord.segment.CollectionSegments;
import io.elanus.role.coord.segment.SegmentRecord;
import io.elanus.wire.message.Message;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.DeltaLogMeta;
import io.elanus.wire.meta.ImportPhase;
import io.elanus.wire.meta.ImportStatus;
import io.elanus.wire.meta.ReplicationState;
import io.elanus.wire.meta.RowSecurity;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.TsoService.AllocTimestamp;
import io.elanus.wire.service.TsoService.TimestampRange;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// The state machine of one import job; see [ImportPhase] for its states.
///
/// A *manual* job has `auto_commit=false` and waits for the client to commit or abort it.
///
/// In a cluster with secondaries, a job commits and fails through the WAL ([ImportLog]). Its
/// *replicated* counterpart on a secondary only collects the primary's segments until then. An
/// import into a collection with row policies also commits that way.
///
/// Each step is durable before the next begins, so a restart resumes after the last one. Output of
/// an interrupted step is left unreferenced. [FileTasks] plans the per-file work.
///
/// Confined to the coordinator's data loop, except for [#job()].
final class ImportRun {
  private static final Logger log = LoggerFactory.getLogger(ImportRun.class);
  private static final Duration SERVED_POLL_INTERVAL = Duration.ofMillis(100);

  /// Keeps the time short in which reads find both the old and the new row of a key.
  private static final Duration SWITCH_POLL_INTERVAL = Duration.ofMillis(10);

  private static final String DROPPED = "the collection was dropped";
  private static final String NOT_COMMITTED =
      "the former primary cluster did not commit the job; submit it again";
  private static final Duration STORE_RETRY_DELAY = Duration.ofSeconds(1);
  private static final Duration PUBLISH_TIMEOUT = Duration.ofMinutes(1);

  /// Keeps a transaction below etcd's limit of 128 operations.
  static final int MAX_SEGMENTS_PER_TXN = 100;

  private final ImportDeps deps;
  private final Collection<ImportRun> unfinished;
  private final Consumer<ImportRun> onFinished;
  private final ImportProgress progress = new ImportProgress();
  private final FileTasks files;
  private volatile ImportJob job;
  private @Nullable CompletableFuture<Void> timestampAssigned;

  /// The write of the job's record that is in flight, if any. No step runs until it completes.
  private @Nullable CompletableFuture<Void> pendingSave;

  private boolean commitRequested;
  private @Nullable String abortReason;

  /// The copies of the job's CommitImport message, once its callback has run.
  private @Nullable List<AckedBroadcast.Copy> commitCopies;

  private boolean publishing;
  private boolean registrationStarted;
  private boolean allSegmentsReady;
  private boolean allSegmentsServed;
  private boolean isComparingKeys;

  /// Whether the keys were found to be new, or else why not.
  private boolean hasNewKeys;

  private @Nullable String keyFailure;
  private boolean closed;
  private Timers.Cancellable stepTimer = () -> {};

  /// Creates the state machine, which is idle until the first [#step].
  ///
  /// @param unfinished a live view of all unfinished jobs
  /// @param onFinished called once, when the job's completion or failure is durable
  ImportRun(
      ImportDeps deps,
      ImportJob job,
      Collection<ImportRun> unfinished,
      Consumer<ImportRun> onFinished) {
    this.unfinished = unfinished;
    this.deps = deps;
    this.job = job;
    this.onFinished = onFinished;
    this.files = new FileTasks(deps, progress, this::job, this::step);
  }

  ImportJob job() {
    return job;
  }

  CollectionId collection() {
    return job.request().target().collectionId();
  }

  void recoverFile(ImportedFile file) {
    progress.put(file);
  }

  void recoverInFlightFile(InFlightFile file) {
    files.recover(file);
  }

  /// Recovers a commit or abort that a previous coordinator accepted but may not have applied.
  void recoverEndRequest(Message.EndImport request) {
    commitRequested = request.commit();
    abortReason = request.commit() ? null : reasonOf(request);
  }

  private static String reasonOf(Message.EndImport abort) {
    return Objects.requireNonNullElse(abort.reason(), ImportJob.ABORTED);
  }

  /// Recovers a commit through the WAL that may not have been applied.
  void recoverCommit(ImportJobStore.Commit commit) {
    commitCopies = commit.copies();
  }

  /// Returns whether new deletes may apply to the job's rows. Those before the commit do not if the
  /// rows take its timestamp.
  boolean needsDeltaLogs() {
    return !job.phase().isFinished()
        && (!job.isOrderedByCommit() || commitRequested || job.isCommitted() || isCommittedByLog());
  }

  /// Such a job's timestamps exist before this coordinator learns of them.
  private boolean isCommittedByLog() {
    CollectionMeta collection = deps.catalog().storedCollection(collection());
    return job.replicated()
        || commitCopies != null
        || deps.catalog().replicationState().hasSecondaries()
        || (job.source() == null && collection != null && RowSecurity.of(collection).isEnabled());
  }

  /// Returns whether the job's rows have their final timestamps but are not all registered.
  boolean isRegistering() {
    return !job.phase().isFinished()
        && job.phase() != ImportPhase.INDEX_BUILDING
        && (commitRequested || commitCopies != null || registrationStarted || job.isCommitted());
  }

  /// Returns whether reads may miss rows of the job that precede their timestamp.
  boolean isCommitting() {
    return !job.phase().isFinished() && (publishing || isRegistering() || job.isCommitted());
  }

  void close() {
    closed = true;
    files.cancel();
    stepTimer.cancel();
  }

  /// Allocates and persists the job's timestamp. Idempotent.
  CompletableFuture<Void> assignTimestamp() {
    if (timestampAssigned == null || timestampAssigned.isCompletedExceptionally()) {
      timestampAssigned =
          job.ts().equals(HybridTs.ZERO)
              ? allocateTimestamp()
                  .thenCompose(range -> persistTimestamp(job.withTimestamp(range.last())))
              : CompletableFuture.completedFuture(null);
    }
    return timestampAssigned;
  }

  private CompletableFuture<TimestampRange> allocateTimestamp() {
    return deps.tso()
        .allocTimestamp(
            CallContext.background("import"),
            new AllocTimestamp(Message.CommitImport.RESERVED_TICKS + 1, /* tickFor= */ null));
  }

  private CompletableFuture<Void> persistTimestamp(ImportJob next) {
    return deps.store().putJob(next).thenCompose(_ -> deps.loop().run(() -> job = next));
  }

  /// Starts the next action of the current phase. It is safe to call at any time.
  void step() {
    if (closed
        || pendingSave != null
        || job.phase().isFinished()
        || job.ts().equals(HybridTs.ZERO)) {
      return;
    }
    // A job in a retained collection ends in the usual way, so that all clusters agree after an
    // undrop.
    CollectionMeta collection = deps.catalog().storedCollection(collection());
    if (collection == null) {
      finish(ImportPhase.FAILED, DROPPED);
      return;
    }
    if (!job.isCommitted() && !registrationStarted && stepBeforeCommit(collection)) {
      return;
    }
    switch (job.phase()) {
      case PENDING -> save(job.withPhase(ImportPhase.PRE_IMPORTING));
      case PRE_IMPORTING -> {
        if (files.ensureValidated(collection)) {
          save(job.withPhase(ImportPhase.IMPORTING));
        }
      }
      case IMPORTING -> {
        if (files.ensureWritten(collection)) {
          stepWhenWritten(collection);
        }
      }
      case UNCOMMITTED -> {
        if (commitRequested) {
          commit();
        }
      }
      case COMMITTING -> {
        if (!needsStamps() || files.ensureStamped(collection)) {
          registerSegments(collection);
        }
      }
      case INDEX_BUILDING -> completeWhenServed();
      case COMPLETED, FAILED -> {}
    }
  }

  private void stepWhenWritten(CollectionMeta collection) {
    if (job.needsExplicitCommit()) {
      save(job.withPhase(ImportPhase.UNCOMMITTED));
    } else if (registrationStarted || job.isCommitted()) {
      registerSegments(collection);
    } else if (unfinished.stream().anyMatch(other -> job.awaits(other.job))) {
      scheduleStep(SERVED_POLL_INTERVAL);
    } else if (job.needsNewKeys() && !hasNewKeys) {
      compareKeys(collection, () -> hasNewKeys = true);
    } else if (isCommittedByLog()) {
      publish(collection, new Message.CommitImport(job.id(), collection.id()));
    } else if (job.isOrderedByCommit()) {
      commit();
    } else if (needsStamps() && !progress.unstamped(job).isEmpty()) {
      save(job.withPhase(ImportPhase.COMMITTING));
    } else {
      registerSegments(collection);
    }
  }

  /// Restored rows keep the timestamps of the snapshot, and live ones those that they have.
  private boolean needsStamps() {
    return job.source() == null && job.registered() == 0;
  }

  /// Applies a decision about a job that is not committed yet. Returns whether the job must not
  /// continue with its current phase.
  private boolean stepBeforeCommit(CollectionMeta collection) {
    ReplicationState replication = deps.catalog().replicationState();
    if (abortReason != null) {
      finish(ImportPhase.FAILED, abortReason);
    } else if (commitCopies != null && progress.written().size() == job.fileCount()) {
      save(job.committedAt(commitCopies));
    } else if (job.replicated() && (commitCopies != null || replication.isPrimary())) {
      if (!publishing && !dropsCollectionFirst(collection, NOT_COMMITTED)) {
        finish(ImportPhase.FAILED, NOT_COMMITTED);
      }
    } else if (!job.replicated() && !publishing) {
      String failure = checkForFailure(collection);
      if (failure == null) {
        return false;
      }
      if (dropsCollectionFirst(collection, failure)) {
        return true;
      }
      if (replication.hasSecondaries()) {
        publish(
            collection,
            new Message.EndImport(job.id(), collection.id(), /* commit= */ false, failure));
      } else {
        finish(ImportPhase.FAILED, failure);
      }
    }
    return true;
  }

  /// The collection of a failed restore from a backup would pass for a restored one, so the job
  /// persists its `failure` and drops the collection before it ends. Returns whether either remains
  /// to be done.
  private boolean dropsCollectionFirst(CollectionMeta collection, String failure) {
    if (job.parts() == null
        || deps.catalog().collection(collection.id()) == null
        || !deps.catalog().replicationState().isPrimary()) {
      return false;
    }
    if (job.reason().isEmpty()) {
      save(job.withReason(failure));
    } else {
      files.cancel();
      publish(context -> deps.dropCollection().apply(context, collection));
    }
    return true;
  }

  /// Broadcasts the job's outcome, whose callback continues the job.
  private void publish(CollectionMeta collection, Message.Broadcast outcome) {
    publish(context -> deps.outcomes().publish(context, job.id(), collection, outcome));
  }

  private void publish(Function<CallContext, CompletableFuture<?>> broadcast) {
    publishing = true;
    deps.loop()
        .finish(
            deps.loop().rpc("end import " + job.id(), PUBLISH_TIMEOUT, broadcast::apply),
            (_, _) -> {
              publishing = false;
              if (!closed && !job.isCommitted() && !job.phase().isFinished()) {
                scheduleStep(STORE_RETRY_DELAY);
              }
            });
  }

  /// Returns why the job must fail, or null if it can continue, and arms the timer for its
  /// deadline.
  private @Nullable String checkForFailure(CollectionMeta collection) {
    if (!job.reason().isEmpty()) {
      return job.reason();
    }
    if (!commitRequested && deps.catalog().collection(collection.id()) == null) {
      return DROPPED;
    }
    if (job.source() != null && job.snapshot(deps.catalog()) == null) {
      return "the snapshot was dropped";
    }
    boolean hasExplicitPartition = !job.request().partitionId().equals(Message.Import.HASHED);
    if (hasExplicitPartition && collection.partition(job.request().partitionId()) == null) {
      return "the partition was dropped";
    }
    String failure = keyFailure == null ? files.failure() : keyFailure;
    if (failure == null && job.phase() == ImportPhase.IMPORTING) {
      failure = deps.admission().whyNoRoom(collection.id());
    }
    long deadlineMs = job.request().deadlineMs();
    if (deadlineMs > 0 && failure == null) {
      long remainingMs = deadlineMs - deps.loop().wallMs();
      if (remainingMs <= 0) {
        return "import timeout";
      }
      scheduleStep(Duration.ofMillis(remainingMs));
    }
    return failure;
  }

  private void scheduleStep(Duration delay) {
    stepTimer.cancel();
    stepTimer = deps.loop().schedule(delay, this::step);
  }

  // Manual commit and abort.

  /// Commits or aborts the job, unless its phase does not allow that. The future completes once the
  /// new phase is durable.
  CompletableFuture<Void> end(Message.EndImport request) {
    boolean commit = request.commit();
    if (pendingSave != null && !job.phase().isFinished()) {
      return pendingSave.thenCompose(_ -> end(request));
    }
    if (commit && job.phase() == ImportPhase.UNCOMMITTED) {
      return commit();
    }
    if (!commit && !job.phase().isFinished() && !job.isCommitted()) {
      abortReason = reasonOf(request);
      return finish(ImportPhase.FAILED, abortReason);
    }
    return CompletableFuture.completedFuture(null);
  }

  /// Applies a CommitImport message. The future completes once no write of the job is in flight.
  CompletableFuture<Void> commitAt(List<AckedBroadcast.Copy> copies) {
    commitCopies = copies;
    step();
    return pendingSave == null ? CompletableFuture.completedFuture(null) : pendingSave;
  }

  /// Persists a result that the primary cluster has sent, unless the job has moved on.
  CompletableFuture<Void> stage(ImportedFile file) {
    if (commitCopies != null || job.isCommitted() || job.phase().isFinished()) {
      return CompletableFuture.completedFuture(null);
    }
    return deps.store()
        .putFile(job.id(), file)
        .thenCompose(_ ->
            deps.loop()
                .run(() -> {
                  if (commitCopies == null) {
                    progress.put(file);
                  }
                }));
  }

  List<ImportedFile> files() {
    return progress.all();
  }

  /// Gives the job a new timestamp, so that earlier deletes do not apply to its rows.
  @CanIgnoreReturnValue // onSaveFailed handles a failure.
  private CompletableFuture<Void> commit() {
    // Set before the allocation, so that no delta log above the new timestamp is collected.
    commitRequested = true;
    CompletableFuture<Void> saved = beginSave();
    deps.loop()
        .finish(
            allocateTimestamp(),
            (range, error) -> {
              if (error == null) {
                save(job.withTimestamp(range.last()).withPhase(ImportPhase.COMMITTING));
              } else {
                endSave(job, error);
              }
            });
    return saved;
  }

  // Persistence of the job's record.

  @CanIgnoreReturnValue // onSaveFailed handles a failure.
  private CompletableFuture<Void> finish(ImportPhase terminalPhase, String reason) {
    return save(
        job.finished(
            terminalPhase, job.reason().isEmpty() ? reason : job.reason(), deps.loop().wallMs()));
  }

  /// Persists `next` and then makes it current. After a failed write the step runs again, unless
  /// this coordinator has been deposed.
  @CanIgnoreReturnValue // onSaveFailed handles a failure.
  private CompletableFuture<Void> save(ImportJob next) {
    CompletableFuture<Void> saved = beginSave();
    deps.loop().finish(deps.store().putJob(next), (_, error) -> endSave(next, error));
    return saved;
  }

  /// Blocks [#step] until [#endSave], and returns the future that the latter completes.
  @CanIgnoreReturnValue // onSaveFailed handles a failure.
  private CompletableFuture<Void> beginSave() {
    if (pendingSave == null) {
      pendingSave = new CompletableFuture<>();
    }
    return pendingSave;
  }

  private void endSave(ImportJob next, @Nullable DbException error) {
    CompletableFuture<Void> saved = Objects.requireNonNull(pendingSave);
    pendingSave = null;
    if (error != null) {
      onSaveFailed(error);
      saved.completeExceptionally(error);
    } else {
      transitionTo(next);
      saved.complete(null);
    }
  }

  private void onSaveFailed(DbException error) {
    log.atWarn()
        .addKeyValue("job", job.id())
        .addKeyValue("reason", error.getMessage())
        .log("failed to persist import job");
    if (!deps.store().isDeposed() && !closed) {
      scheduleStep(STORE_RETRY_DELAY);
    }
  }

  private void transitionTo(ImportJob next) {
    boolean phaseChanged = next.phase() != job.phase();
    job = next;
    if (phaseChanged) {
      log.atInfo()
          .addKeyValue("job", job.id())
          .addKeyValue("collection", collection())
          .addKeyValue("phase", job.phase())
          .addKeyValue("reason", job.reason())
          .log("import job changed phase");
    }
    if (job.phase().isFinished()) {
      files.cancel();
      onFinished.accept(this);
    } else {
      step();
    }
  }

  // The job's segments.

  List<SegmentMeta> segments() {
    return progress.segments();
  }

  /// Schedules the deletion of everything that a failed job has written.
  void discardAll() {
    files.discard(segments());
  }

  /// Makes up to [#MAX_SEGMENTS_PER_TXN] more segments live, atomically with the job's record.
  private void registerSegments(CollectionMeta collection) {
    List<SegmentMeta> all = segments();
    boolean replaces = job.replacesRows() && !all.isEmpty();
    if (replaces && job.registered() == all.size()) {
      compareKeys(collection, () -> save(job.withPhase(ImportPhase.INDEX_BUILDING)));
      return;
    }
    int to = Math.min(all.size(), job.registered() + MAX_SEGMENTS_PER_TXN);
    ImportJob registered = job.withRegistered(to);
    ImportJob next =
        to == all.size() && !replaces
            ? registered.withPhase(ImportPhase.INDEX_BUILDING)
            : registered;
    beginSave();
    registrationStarted = true; // Even if the write reports a failure, the rows may be live.
    deps.loop()
        .finish(
            deps.dataCoord()
                .addImported(
                    collection(),
                    all.subList(job.registered(), to),
                    change -> ImportJobStore.addJob(next, change::put)),
            (_, error) -> endSave(next, error));
  }

  /// Runs [ReplacedRows] unless it is running, and then `next` if it has succeeded.
  private void compareKeys(CollectionMeta collection, Runnable next) {
    if (isComparingKeys) {
      return;
    }
    isComparingKeys = true;
    BooleanSupplier isNeeded =
        () ->
            !closed
                && !job.phase().isFinished()
                && deps.catalog().storedCollection(collection.id()) != null;
    deps.loop()
        .finish(
            deps.dataCoord()
                .runner()
                .run(new ReplacedRows(deps, job, collection, segments(), isNeeded)),
            (_, error) -> {
              isComparingKeys = false;
              if (error == null && isNeeded.getAsBoolean() && pendingSave == null) {
                next.run();
              } else if (error != null && error.code() == ErrorCode.IMPORT_FAILED) {
                keyFailure = error.getMessage();
              }
              scheduleStep(error == null || keyFailure != null ? Duration.ZERO : STORE_RETRY_DELAY);
            });
  }

  /// Admits the segments to query views once all are indexed and loaded, and completes the job once
  /// the views contain them and have lost the rows that they replace. Polls until then.
  ///
  /// The old rows go last, so that no read misses a key. They must be in sealed segments of the
  /// views by then, because only those can load a delta log.
  private void completeWhenServed() {
    List<SegmentRecord> outdated = segmentsWithReplacedRows();
    Set<SegmentId> waiting = outdated.isEmpty() ? Set.of() : deps.dataCoord().waitingForImport();
    if (!allSegmentsReady
        && segments().stream().allMatch(this::isReady)
        && outdated.stream()
            .filter(record -> !waiting.contains(record.id()))
            .allMatch(
                record -> deps.queryCoord().isServed(record.meta().location(), record.id()))) {
      allSegmentsReady = true;
      deps.dataCoord().onImportReady(collection());
    }
    if (allSegmentsReady && !allSegmentsServed && segments().stream().allMatch(this::isServed)) {
      allSegmentsServed = true;
      deps.dataCoord().onImportReady(collection());
    }
    if (allSegmentsServed && outdated.stream().allMatch(deps.queryCoord()::isServedWithDeletes)) {
      finish(ImportPhase.COMPLETED, /* reason= */ "");
    } else {
      scheduleStep(
          allSegmentsReady && !outdated.isEmpty() ? SWITCH_POLL_INTERVAL : SERVED_POLL_INTERVAL);
    }
  }

  /// Returns the live segments from which the job's delta logs may delete rows.
  private List<SegmentRecord> segmentsWithReplacedRows() {
    CollectionSegments stored = deps.dataCoord().segmentCatalog().of(collection());
    List<DeltaLogMeta> logs =
        stored.deltas().stream().filter(delta -> ReplacedRows.isLogOf(job, delta)).toList();
    return logs.isEmpty()
        ? List.of()
        : stored.live().stream()
            .filter(record ->
                logs.stream()
                    .anyMatch(delta -> CollectionSegments.mayDeleteFrom(delta, record.meta())))
            .toList();
  }

  /// Returns whether all views have been found to contain the job's segments.
  boolean isServed() {
    return allSegmentsServed;
  }

  /// Returns the job's segments until all of them are indexed and loaded. They are kept out of
  /// views, so that the rows appear in all shards at nearly the same time.
  List<SegmentMeta> unreadySegments() {
    return allSegmentsReady || job.phase().isFinished() ? List.of() : segments();
  }

  /// Returns the live segments that currently hold the rows of `segment`.
  private List<SegmentRecord> successorsOf(SegmentMeta segment) {
    CollectionSegments stored = deps.dataCoord().segmentCatalog().of(collection());
    return stored.successors(segment.id()).stream()
        .map(stored::record)
        .filter(Objects::nonNull)
        .toList();
  }

  private boolean isReady(SegmentMeta segment) {
    return successorsOf(segment).stream()
        .allMatch(
            record -> deps.dataCoord().isIndexed(record) && deps.queryCoord().isReady(record));
  }

  private boolean isServed(SegmentMeta segment) {
    return deps.queryCoord().isServed(segment.location(), segment.id())
        || successorsOf(segment).stream()
            .allMatch(record -> deps.queryCoord().isServed(segment.location(), record.id()));
  }

  ImportStatus status(ImportStatus.Target target) {
    return progress.status(job, target, this::isReady);
  }
}
