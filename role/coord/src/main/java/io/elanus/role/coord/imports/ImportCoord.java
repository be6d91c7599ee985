package io.elanus.role.coord.imports;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.NodeId;
import io.elanus.base.loop.Futures;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.storage.meta.Txn;
import io.elanus.role.coord.broadcast.AckCallback.Effect;
import io.elanus.role.coord.broadcast.AckCallbacks;
import io.elanus.role.coord.broadcast.AckedBroadcast;
import io.elanus.role.coord.context.ClusterVersionStore;
import io.elanus.role.coord.context.CoordinatorContext;
import io.elanus.role.coord.context.RestoreJobs;
import io.elanus.role.coord.context.SubCoordinator;
import io.elanus.role.coord.datacoord.DataCoord;
import io.elanus.role.coord.load.QueryCoord;
import io.elanus.role.coord.task.DataLoop;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.message.Message;
import io.elanus.wire.message.Message.CreateCollection.Restore;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.ImportPhase;
import io.elanus.wire.meta.ImportStatus;
import io.elanus.wire.meta.PartitionMeta;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.meta.SnapshotMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService.FindImports;
import io.elanus.wire.service.CatalogService.ImportList;
import io.elanus.wire.service.CatalogService.RestoreList;
import io.elanus.wire.service.CatalogService.RestoreStatus;
import io.elanus.wire.service.DataNodeService.StopImport;
import io.elanus.wire.service.ReplicationRequest;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.function.BiConsumer;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Manages import and snapshot restore jobs. The ack callback of an Import message creates a job,
/// which then runs to its end across any number of restarts.
///
/// Call [#open] before starting the [DataCoord], so that garbage collection sees the data that jobs
/// need.
///
/// Thread-safe. The jobs are confined to the coordinator's data loop.
public final class ImportCoord implements SubCoordinator, RestoreJobs {
  private static final Logger log = LoggerFactory.getLogger(ImportCoord.class);
  private static final Duration STOP_TIMEOUT = Duration.ofSeconds(10);
  private static final Duration EXPORT_POLL_INTERVAL = Duration.ofMillis(20);

  /// The heap that reading the records of a finished job takes, per stored byte.
  private static final int READ_EXPANSION = 4;

  private final ImportDeps deps;
  private final ImportConfig config;
  private final ClusterVersionStore version;
  private final ImportHistory history;

  /// The unfinished jobs.
  private final TreeMap<Long, ImportRun> runs = new TreeMap<>();

  /// The published state of each persisted job. Only the data loop writes it. An ack callback holds
  /// its resource keys until that write, so the next callback for the job sees it.
  private final Map<Long, Published> published = new ConcurrentSkipListMap<>();

  /// The state of a job as ack callbacks and DDL validation see it.
  ///
  /// @param decided whether its commit or abort has been broadcast. The first decision wins on
  ///   every cluster.
  /// @param restoring the local snapshot that it still reads, if any
  /// @param target its collection, while it is unfinished
  private record Published(
      boolean finished, boolean decided, @Nullable Long restoring, @Nullable CollectionId target) {
    Published asDecided() {
      return new Published(finished, /* decided= */ true, restoring, target);
    }

    Published asFinished() {
      return new Published(
          /* finished= */ true, decided, /* restoring= */ null, /* target= */ null);
    }
  }

  /// The phases of the unfinished restores, by target.
  private final Map<CollectionId, Supplier<ImportPhase>> restorePhases = new ConcurrentHashMap<>();

  /// The targets of the unfinished restores from a backup.
  private final Set<CollectionId> backupTargets = ConcurrentHashMap.newKeySet();

  private volatile @Nullable ImportLog outcomes;
  private volatile @Nullable BiFunction<CallContext, CollectionMeta, CompletableFuture<?>>
      dropCollection;
  private boolean started;

  /// Creates the service and attaches it to the [DataCoord], whose loop it shares.
  public ImportCoord(
      CoordinatorContext context, DataCoord dataCoord, QueryCoord queryCoord, ImportConfig config) {
    this.deps =
        new ImportDeps(
            dataCoord.loop(),
            new ImportJobStore(context.store()),
            new ImportAdmission(config.maxJobs(), context.store().budget()),
            context.catalog(),
            context.tso(),
            dataCoord,
            queryCoord,
            context.deps().nodes().dataNodes(),
            (call, id, collection, outcome) ->
                Objects.requireNonNull(outcomes)
                    .publish(call, collection, outcome, () -> isDecided(id)),
            context.deps().stores().objects(),
            (call, collection) -> Objects.requireNonNull(dropCollection).apply(call, collection));
    this.config = config;
    this.version = context.deps().stores().version();
    this.history =
        new ImportHistory(
            deps.loop(),
            config.effectiveRetention(context.deps().config().broadcasts()),
            context.store().budget(),
            this::isUnsent,
            // Best effort: a record that remains expires again after the next start.
            id -> Futures.detach("deleting an import job", forget(id)));
    dataCoord.attach(
        new JobHolds(
            runs.values(), history, this::isUnsent, this::lacksRestoredRows, this::mayHaveCommit));
  }

  /// Enables commits through the WAL. Must be called before [#start].
  public void attach(ImportLog importLog) {
    outcomes = importLog;
  }

  /// Sets the DDL that drops the collection of a failed restore from a backup. Must be called
  /// before [#start].
  public void dropFailedRestoresWith(
      BiFunction<CallContext, CollectionMeta, CompletableFuture<?>> drop) {
    dropCollection = drop;
  }

  /// Returns the current cluster version.
  public int clusterVersion() {
    return version.current();
  }

  public ImportConfig config() {
    return config;
  }

  /// Reads the persisted jobs. They do not resume until [#start].
  public CompletableFuture<Void> open() {
    ImportJobStore store = deps.store();
    DataLoop loop = deps.loop();
    return store
        .readJobs(loop, this::recoverJob)
        .thenCompose(_ -> store.readFiles(loop, this::recoverFile))
        .thenCompose(_ -> store.readInFlightFiles(loop, recover(ImportRun::recoverInFlightFile)))
        .thenCompose(
            _ -> store.readEndRequests(loop, recoverDecision(ImportRun::recoverEndRequest)))
        .thenCompose(_ -> store.readCommits(loop, recoverDecision(ImportRun::recoverCommit)));
  }

  private boolean recoverJob(long id, ImportJob job, int storedBytes) {
    if (job.phase().isFinished()) {
      published.put(
          id,
          new Published(
              /* finished= */ true,
              /* decided= */ false,
              /* restoring= */ null,
              /* target= */ null));
      history.recover(new FinishedJob(job, storedBytes));
      return false;
    }
    addRun(job);
    return true;
  }

  private boolean recoverFile(long id, ImportedFile file, int storedBytes) {
    FinishedJob finished = history.get(id);
    if (finished != null) {
      finished.add(file);
    }
    return recover(ImportRun::recoverFile).accept(id, file, storedBytes);
  }

  private <T> ImportJobStore.Reader<T> recoverDecision(BiConsumer<ImportRun, T> apply) {
    return (id, decision, storedBytes) -> {
      markDecided(id);
      return recover(apply).accept(id, decision, storedBytes);
    };
  }

  /// Returns a reader that applies each record to its job, if that is unfinished.
  private <T> ImportJobStore.Reader<T> recover(BiConsumer<ImportRun, T> apply) {
    return (id, value, _) -> {
      ImportRun run = runs.get(id);
      if (run != null) {
        apply.accept(run, value);
      }
      return run != null;
    };
  }

  private ImportRun addRun(ImportJob job) {
    ImportRun run = new ImportRun(deps, job, runs.values(), this::onJobFinished);
    runs.put(job.id(), run);
    admission().add(job.id(), run.collection());
    ImportJob.SnapshotSource source = job.source();
    if (source != null) {
      restorePhases.put(run.collection(), () -> run.job().phase());
    }
    if (job.parts() != null) {
      backupTargets.add(run.collection());
    }
    Long restoring = source != null && source.exported() == null ? source.snapshotId() : null;
    published.put(
        job.id(),
        new Published(
            /* finished= */ false,
            /* decided= */ false,
            restoring,
            job.request().target().collectionId()));
    return run;
  }

  private void markDecided(long id) {
    published.computeIfPresent(id, (_, job) -> job.asDecided());
  }

  private boolean isDecided(long id) {
    Published job = published.get(id);
    return job != null && job.decided();
  }

  @Override
  public CompletableFuture<Void> start() {
    DataLoop loop = deps.loop();
    return loop.submit(this::assignTimestamps).thenCompose(_ -> loop.run(this::resume));
  }

  private CompletableFuture<Void> assignTimestamps() {
    started = true;
    return Futures.allOf(runs.values(), ImportRun::assignTimestamp);
  }

  private void resume() {
    history.start();
    List.copyOf(runs.values()).forEach(ImportRun::step);
  }

  @Override
  public void close() {
    deps.loop().post(() -> runs.values().forEach(ImportRun::close));
  }

  /// Describes the unfinished jobs that do not wait for a client. Must be called on the data loop.
  public List<String> pendingWork() {
    return runs.values().stream()
        .map(ImportRun::job)
        .filter(job -> !awaitsClient(job))
        .map(job -> "finish import job " + job.id() + ", which is " + job.phase().text())
        .toList();
  }

  /// A secondary does not know the phase of its primary's job.
  private boolean awaitsClient(ImportJob job) {
    return job.needsExplicitCommit()
        && !isDecided(job.id())
        && (job.replicated() || job.phase() == ImportPhase.UNCOMMITTED);
  }

  // Broadcast callbacks.

  /// Registers the ack callbacks of the Import, EndImport and CommitImport messages.
  public void register(AckCallbacks registry) {
    registry
        .on(Message.Import.class, this::onImportAcked)
        .on(Message.CommitImport.class, this::onCommitAcked)
        .on(Message.EndImport.class, (message, _) -> onEndImportAcked(message));
  }

  /// Persists the job, and assigns its timestamp before the client receives the job id. Runs on the
  /// broadcaster's loop.
  Effect onImportAcked(Message.Import message, AckedBroadcast acked) {
    ImportJob job = ImportJob.pending(requestOf(message), /* source= */ null, isSecondary());
    Txn.Builder txn = Txn.builder();
    putIfNew(job, txn);
    return new Effect(txn, () -> onJobPersisted(job));
  }

  private boolean isSecondary() {
    return !deps.catalog().replicationState().isPrimary();
  }

  private void putIfNew(ImportJob job, Txn.Builder txn) {
    // A repeated ack callback must not reset the job.
    if (!published.containsKey(job.id())) {
      ImportJobStore.addJob(job, txn::put);
    }
  }

  /// Creates the restore job in the transaction that creates its target collection.
  @Override
  public Supplier<CompletableFuture<Void>> begin(
      CollectionMeta collection, Restore restore, Txn.Builder txn) {
    var source =
        new ImportJob.SnapshotSource(
            restore.source(), restore.snapshotId(), restore.snapshotName(), restore.exported());
    SnapshotMeta snapshot = source.find(deps.catalog());
    List<SegmentMeta> segments = snapshot == null ? List.of() : snapshot.contents().segments();
    ImportJob job =
        ImportJob.pending(
            new ImportJob.Request(
                restore.jobId(),
                new ImportStatus.Target(collection.id(), collection.name()),
                Message.Import.HASHED,
                segments.stream().map(segment -> List.of(segment.path())).toList(),
                Map.of(),
                deps.loop().wallMs(),
                /* deadlineMs= */ 0),
            source,
            isSecondary());
    if (job.parts() != null && !published.containsKey(job.id())) {
      backupTargets.add(collection.id()); // The collection becomes visible before the job runs.
    }
    putIfNew(job, txn);
    return () -> onJobPersisted(job);
  }

  @Override
  public void announce(CollectionId collection, long jobId) {
    if (!published.containsKey(jobId)) {
      restorePhases.putIfAbsent(collection, () -> ImportPhase.PENDING);
    }
  }

  /// Returns whether a restore has yet to add rows to a collection.
  public boolean lacksRestoredRows(CollectionId collection) {
    Supplier<ImportPhase> phase = restorePhases.get(collection);
    return phase != null && phase.get().lacksRows();
  }

  /// Returns whether the restore of a collection can still fail and drop it. Until then it must not
  /// accept rows, which would be lost.
  public boolean mayBeDropped(CollectionId collection) {
    return backupTargets.contains(collection) && lacksRestoredRows(collection);
  }

  @Override
  public boolean isRestoring(long snapshotId) {
    return published.values().stream().anyMatch(job -> Objects.equals(job.restoring(), snapshotId));
  }

  /// Returns whether an unfinished job restores the snapshot below the key prefix `directory`.
  public CompletableFuture<Boolean> isReading(String directory) {
    return deps.loop()
        .supply(() ->
            runs.values().stream()
                .map(ImportRun::job)
                .anyMatch(job -> job.fileCount() > 0 && job.unit(0).name().startsWith(directory)));
  }

  /// Persists a commit or abort in the broadcast's final transaction, so that the next coordinator
  /// applies it if this one crashes.
  Effect onEndImportAcked(Message.EndImport message) {
    Published job = published.get(message.jobId());
    if (job != null && job.decided()) {
      return Effect.none();
    }
    Txn.Builder txn = Txn.builder();
    if (job != null) {
      ImportJobStore.addEndRequest(message, txn::put);
    }
    return new Effect(txn, () -> decide(message.jobId(), run -> run.end(message)));
  }

  private Effect onCommitAcked(Message.CommitImport message, AckedBroadcast acked) {
    Published job = published.get(message.jobId());
    if (job == null || job.decided()) {
      return Effect.none();
    }
    Txn.Builder txn = Txn.builder();
    ImportJobStore.addCommit(message.jobId(), new ImportJobStore.Commit(acked.copies()), txn::put);
    return new Effect(txn, () -> decide(message.jobId(), run -> run.commitAt(acked.copies())));
  }

  private CompletableFuture<Void> decide(
      long jobId, Function<ImportRun, CompletableFuture<Void>> apply) {
    return deps.loop()
        .submit(() -> {
          ImportRun run = runs.get(jobId);
          if (run == null) {
            deps.store().unload(jobId); // The job finished before the decision was stored.
            return CompletableFuture.completedFuture(null);
          }
          markDecided(jobId);
          return apply.apply(run);
        });
  }

  private ImportJob.Request requestOf(Message.Import message) {
    CollectionMeta collection = deps.catalog().collection(message.collectionId());
    long now = deps.loop().wallMs();
    long timeoutMs = ImportRequestValidator.timeout(message.options()).toMillis();
    return new ImportJob.Request(
        message.jobId(),
        new ImportStatus.Target(
            message.collectionId(), collection == null ? "" : collection.name()),
        message.partitionId(),
        message.files(),
        message.options(),
        now,
        timeoutMs == 0 ? 0 : now + timeoutMs);
  }

  private CompletableFuture<Void> onJobPersisted(ImportJob job) {
    return deps.loop()
        .submit(() -> {
          if (history.get(job.id()) != null) {
            return CompletableFuture.completedFuture(null);
          }
          ImportRun existing = runs.get(job.id());
          // Add the run first: it retains all delta logs until its timestamp is known.
          ImportRun run = existing == null ? addRun(job) : existing;
          return run.assignTimestamp().thenRun(() -> stepLater(run));
        });
  }

  private void stepLater(ImportRun run) {
    deps.loop()
        .post(() -> {
          if (started) {
            run.step();
          }
        });
  }

  // Job completion and expiry.

  private void onJobFinished(ImportRun run) {
    if (!admission().remove(run.job().id())) {
      return; // A resync has discarded the job.
    }
    published.computeIfPresent(run.job().id(), (_, job) -> job.asFinished());
    // Registered segments belong to the collection and must not be deleted.
    if (run.job().registered() == 0) {
      run.discardAll();
    }
    if (run.job().phase() == ImportPhase.FAILED) {
      stopWriting(run.job().ts());
    }
    removeRun(run.job().id());
    deps.store().unload(run.job().id());
    FinishedJob finished = new FinishedJob(run.job(), WireJson.write(run.job()).length);
    run.files().forEach(finished::add);
    history.add(finished);
    deps.dataCoord().onImportFinished(run.collection());
  }

  /// Stops the job's writes on all DataNodes. Embedding a file could otherwise take hours more.
  private void stopWriting(HybridTs ts) {
    for (NodeId node : deps.nodes().nodes()) {
      // Best effort: the result of a task that keeps running is ignored.
      Futures.detach(
          "stopping an import",
          deps.loop()
              .rpc(
                  "stop import",
                  STOP_TIMEOUT,
                  context -> deps.nodes().node(node).stopImport(context, new StopImport(ts))));
    }
  }

  private void removeRun(long id) {
    ImportRun run = runs.remove(id);
    if (run != null) {
      run.close();
      if (run.job().source() != null) {
        restorePhases.remove(run.collection());
        backupTargets.remove(run.collection());
      }
    }
  }

  private CompletableFuture<Void> forget(long id) {
    removeRun(id);
    history.remove(id);
    published.remove(id);
    admission().remove(id);
    return deps.store().delete(id);
  }

  private boolean isUnsent(ImportJob job) {
    ImportLog known = outcomes;
    return known != null && !job.replicated() && known.isUnsent(job.commit());
  }

  private boolean mayHaveCommit(CollectionId collection) {
    ImportLog known = outcomes;
    return known != null && known.mayHaveCommit(collection);
  }

  // Replication.

  /// The record `job` as JSON, and the results for its `files`.
  public record Export(String job, List<ReplicationRequest.StagedFile> files) {}

  /// Returns the results of a job whose CommitImport message is in the log, once its segments no
  /// longer change. They have no files if the job has failed. Fails with SERVICE_UNAVAILABLE if the
  /// job is still committing after `maxWait`.
  public CompletableFuture<Export> export(long jobId, Duration maxWait) {
    return deps.loop()
        .poll(EXPORT_POLL_INTERVAL, maxWait, () -> isSettled(runs.get(jobId)))
        .thenCompose(settled -> {
          if (!settled) {
            throw DbException.withMessageSuffix(
                ErrorCode.SERVICE_UNAVAILABLE, "import job " + jobId + " is still committing");
          }
          return deps.loop().submit(() -> exportSettled(jobId));
        });
  }

  private CompletableFuture<Export> exportSettled(long jobId) {
    ImportRun run = runs.get(jobId);
    return run == null
        ? deps.store().read(jobId).thenApply(found -> exportOf(found.orElse(null)))
        : CompletableFuture.completedFuture(
            exportOf(new ImportJobStore.Records(run.job(), run.files())));
  }

  private static Export exportOf(ImportJobStore.@Nullable Records records) {
    if (records == null || records.job().phase() == ImportPhase.FAILED) {
      return new Export("", List.of());
    }
    return new Export(
        new String(WireJson.write(records.job()), StandardCharsets.UTF_8),
        records.files().stream()
            .filter(ImportedFile::written)
            .map(file ->
                new ReplicationRequest.StagedFile(
                    file.index(), file.sizeBytes(), file.rows(), file.segments()))
            .toList());
  }

  private static boolean isSettled(@Nullable ImportRun run) {
    return run == null || run.job().phase() == ImportPhase.INDEX_BUILDING;
  }

  /// Stores a result that the primary cluster has uploaded. Creates the job if it began before the
  /// initial copy. Fails with SERVICE_UNAVAILABLE until the job's collection is in the catalog.
  public CompletableFuture<Void> stage(String json, ReplicationRequest.StagedFile file) {
    ImportJob remote = WireJson.read(json.getBytes(StandardCharsets.UTF_8), ImportJob.class);
    ImportJob job = ImportJob.pending(remote.request(), remote.source(), /* replicated= */ true);
    if (file.index() < 0 || file.index() >= job.fileCount()) {
      throw DbException.outOfRange("file index", file.index(), 0, job.fileCount() - 1);
    }
    if (deps.catalog().storedCollection(job.request().target().collectionId()) == null) {
      throw DbException.withMessageSuffix(
          ErrorCode.SERVICE_UNAVAILABLE,
          "the collection of import job " + job.id() + " is being created");
    }
    ImportedFile staged =
        new ImportedFile(
            file.index(), file.sizeBytes(), file.rows(), /* written= */ true, file.segments());
    // Assigning the timestamp persists a job that is new.
    return onJobPersisted(job)
        .thenCompose(_ ->
            deps.loop()
                .submit(() -> {
                  ImportRun run = runs.get(require(job.id()).id());
                  return run == null ? CompletableFuture.completedFuture(null) : run.stage(staged);
                }));
  }

  /// Deletes all jobs, because a resync replaces the data that they refer to.
  public CompletableFuture<Void> forgetAll() {
    return deps.loop()
        .submit(() ->
            Futures.forEach(
                jobs().map(ImportJob::id).toList(), id -> deps.loop().submit(() -> forget(id))));
  }

  /// Returns the ids of the jobs that have been neither committed nor aborted.
  public List<Long> undecidedJobs() {
    return published.entrySet().stream()
        .filter(job -> !job.getValue().finished() && !job.getValue().decided())
        .map(Map.Entry::getKey)
        .toList();
  }

  /// Returns whether a job of a collection has been neither committed nor aborted.
  public boolean hasUndecidedJob(CollectionId collection) {
    return published.values().stream()
        .anyMatch(job -> collection.equals(job.target()) && !job.decided());
  }

  @Override
  public void replicationChanged() {
    stepAll(_ -> true);
  }

  // Catalog events.

  @Override
  public void collectionDropped(CollectionMeta collection) {
    stepAll(collection.id()::equals);
  }

  @Override
  public void partitionDropped(CollectionMeta collection, PartitionMeta partition) {
    stepAll(collection.id()::equals);
  }

  @Override
  public void collectionPurged(CollectionId id) {
    stepAll(id::equals);
  }

  private void stepAll(Predicate<CollectionId> collections) {
    deps.loop()
        .post(() -> {
          for (ImportRun run : List.copyOf(runs.values())) {
            if (started && collections.test(run.collection())) {
              run.step();
            }
          }
        });
  }

  // Requests.

  public ImportAdmission admission() {
    return deps.admission();
  }

  /// Logs the state of the job whose id was returned to a retry. Retries receive that id even if
  /// the job has failed (rule B-24).
  public void logDuplicateRequest(long jobId) {
    deps.loop()
        .post(() -> {
          ImportJob job = find(jobId);
          log.atInfo()
              .addKeyValue("job", jobId)
              .addKeyValue("phase", job == null ? "forgotten" : job.phase())
              .addKeyValue("reason", job == null ? "" : job.reason())
              .log("duplicate import request returned the original job");
        });
  }

  /// Validates a request to commit or abort a job.
  ///
  /// @return the job's collection, or empty if the request would have no effect. Fails with
  ///   IMPORT_FAILED if the job does not allow it, or IMPORT_SYSTEM_FAILED if the job is unknown.
  public CompletableFuture<Optional<CollectionId>> validateEnd(long jobId, boolean commit) {
    return deps.loop()
        .supply(() -> {
          ImportJob job = require(jobId);
          return job.validateEnd(commit)
              ? Optional.of(job.request().target().collectionId())
              : Optional.empty();
        });
  }

  /// Returns the record of an unfinished job or the summary of a finished one, or null.
  private @Nullable ImportJob find(long jobId) {
    ImportRun run = runs.get(jobId);
    FinishedJob finished = history.get(jobId);
    return run != null ? run.job() : finished == null ? null : finished.summary();
  }

  private ImportJob require(long jobId) {
    ImportJob job = find(jobId);
    if (job == null) {
      throw DbException.withMessagePrefix(
          ErrorCode.IMPORT_SYSTEM_FAILED, "job " + jobId + " not found");
    }
    return job;
  }

  /// Returns what [#find] returns for each job, in id order.
  private Stream<ImportJob> jobs() {
    return Stream.concat(
            runs.values().stream().map(ImportRun::job),
            history.all().stream().map(FinishedJob::summary))
        .sorted(Comparator.comparingLong(ImportJob::id));
  }

  /// Returns the matching import jobs. Only a request by id lists the files of a finished job.
  /// Fails with IMPORT_SYSTEM_FAILED for an unknown job id.
  public CompletableFuture<ImportList> list(CallContext context, FindImports request) {
    return deps.loop()
        .submit(() -> {
          List<ImportJob> found =
              select(request, /* restoreJobs= */ false, "import job does not exist, jobID=");
          ImportList listed = new ImportList(found.stream().map(this::status).toList());
          FinishedJob finished = history.get(request.jobId());
          return finished == null || found.isEmpty()
              ? CompletableFuture.completedFuture(listed)
              : context
                  .reserve(READ_EXPANSION * finished.storedBytes())
                  .thenCompose(_ -> deps.store().read(request.jobId()))
                  .thenApply(records -> records.map(this::describe).orElse(listed));
        });
  }

  private ImportList describe(ImportJobStore.Records finished) {
    ImportProgress progress = new ImportProgress();
    finished.files().forEach(progress::put);
    return new ImportList(
        List.of(progress.status(finished.job(), targetOf(finished.job()), _ -> true)));
  }

  private ImportStatus status(ImportJob job) {
    ImportRun run = runs.get(job.id());
    return run != null
        ? run.status(targetOf(job))
        : Objects.requireNonNull(history.get(job.id())).status(targetOf(job));
  }

  /// Returns the job's collection under its current name.
  private ImportStatus.Target targetOf(ImportJob job) {
    CollectionMeta collection = collectionOf(job);
    return collection == null
        ? job.request().target()
        : new ImportStatus.Target(collection.id(), collection.name());
  }

  private @Nullable CollectionMeta collectionOf(ImportJob job) {
    return deps.catalog().collection(job.request().target().collectionId());
  }

  /// Returns the matching restore jobs. Fails with IMPORT_SYSTEM_FAILED for an unknown job id.
  public CompletableFuture<RestoreList> restores(FindImports request) {
    return deps.loop()
        .supply(() ->
            new RestoreList(
                select(request, /* restoreJobs= */ true, "restore job not found: jobID=").stream()
                    .map(this::restoreStatus)
                    .toList()));
  }

  private RestoreStatus restoreStatus(ImportJob job) {
    CollectionMeta collection = collectionOf(job);
    ImportJob.SnapshotSource source = job.source();
    return new RestoreStatus(
        status(job),
        collection == null ? "" : collection.owner().databaseName(),
        source == null ? "" : source.name());
  }

  /// Returns the matching restore or import jobs. A job id of 0, a null collection and an empty
  /// database each match all.
  private List<ImportJob> select(FindImports request, boolean restoreJobs, String notFoundMessage) {
    CollectionId collectionId = request.collectionId();
    List<ImportJob> found =
        (request.jobId() == 0 ? jobs() : Stream.ofNullable(find(request.jobId())))
            .filter(job -> (job.source() != null) == restoreJobs)
            .toList();
    if (found.isEmpty() && request.jobId() != 0) {
      throw DbException.withMessagePrefix(
          ErrorCode.IMPORT_SYSTEM_FAILED, notFoundMessage + request.jobId());
    }
    return found.stream()
        .filter(job ->
            collectionId == null || job.request().target().collectionId().equals(collectionId))
        .filter(job -> isInDatabase(request.database(), job))
        .toList();
  }

  /// The database of a dropped collection is unknown, so its jobs match every database.
  private boolean isInDatabase(String database, ImportJob job) {
    CollectionMeta collection = collectionOf(job);
    return database.isEmpty()
        || collection == null
        || collection.owner().databaseName().equals(database);
  }
}
