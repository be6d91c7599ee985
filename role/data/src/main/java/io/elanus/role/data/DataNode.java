package io.elanus.role.data;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.loop.Tasks;
import io.elanus.base.loop.Threads;
import io.elanus.base.loop.WorkPool;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.memory.Reservation;
import io.elanus.base.memory.Workspace;
import io.elanus.base.time.Clock;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.role.data.bulkimport.FileImporter;
import io.elanus.role.data.bulkimport.ImportEmbedder;
import io.elanus.role.data.bulkimport.LocalImportFiles;
import io.elanus.role.data.bulkimport.ObjectStoreImportFiles;
import io.elanus.role.data.compaction.Compactor;
import io.elanus.role.data.compaction.DeleteMatcher;
import io.elanus.role.data.compaction.DynamicKeyCheck;
import io.elanus.role.data.compaction.EmbeddingBackfill;
import io.elanus.role.data.compaction.SegmentChecksum;
import io.elanus.role.data.compaction.SegmentRestorer;
import io.elanus.role.data.indexbuild.IndexBuildTask;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DataNodeService;
import io.elanus.wire.service.Done;
import io.micrometer.core.instrument.MeterRegistry;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Runs the coordinator's background tasks, each kind on a separate thread pool. Every build has
/// one dedicated thread and shares helper threads with other builds. Builds and compactions have a
/// lower priority than searches. A task runs in a [Workspace] and stops when its call is cancelled.
///
/// | error | cause |
/// | --- | --- |
/// | TOO_MANY_REQUESTS | the queue is full |
/// | DEADLINE_EXCEEDED | the deadline passed while the task was queued |
/// | SEGMENT_LOAD_FAILED, DATA_INTEGRITY | an input is missing or corrupt |
/// | INDEX_NOT_SUPPORTED | the index type is unknown |
/// | RATE_LIMIT | other tasks hold the memory |
/// | MEMORY_LIMIT_EXCEEDED | the task can never fit in the memory budget |
/// | IO_FAILED | the object store failed |
///
/// Thread-safe.
public final class DataNode implements DataNodeService, AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(DataNode.class);

  /// The coordinator limits concurrent builds. The pool is larger so that none queues behind a long
  /// one.
  private static final int MIN_BUILD_SLOTS = 16;

  private final Clock clock;
  private final ObjectStore store;
  private final MemoryBudget memory;

  /// Cancelled by [#close], which in turn cancels every running task.
  private final Cancellation stopping = new Cancellation();

  private final List<Lane> lanes = new ArrayList<>();
  private final Lane builds;
  private final Lane compactions;
  private final Lane matches;
  private final Lane imports;
  private final Lane checksums;
  private final WorkPool buildHelpers;
  private final int buildThreads;
  private final FileImporter importer;
  private final EmbeddingBackfill backfill;

  /// The threads and metrics of one kind of task. Kinds share no threads, so that a task to which
  /// the coordinator has given a slot never waits for those of another kind.
  private record Lane(WorkPool pool, TaskMetrics metrics) {}

  /// Creates the node and its thread pools, which [#close] shuts down.
  public DataNode(
      Threads threads,
      ObjectStore store,
      DataConfig config,
      ImportEmbedder embedder,
      MemoryBudget memory,
      MeterRegistry registry) {
    this.memory = memory;
    this.clock = threads.clock();
    this.store = store;
    this.backfill = new EmbeddingBackfill(embedder, threads, config.backfillRowsPerSecond());
    this.buildThreads = config.threadsForBuilds(threads.cores());
    int queue = config.queueLength();
    this.builds =
        addLane(
            threads.backgroundPool("data/build", Math.max(MIN_BUILD_SLOTS, buildThreads), queue),
            new TaskMetrics(registry, "index", "milvus_indexnode_build_index_latency"));
    this.compactions =
        addLane(
            threads.backgroundPool("data/compaction", config.compactionThreads(), queue),
            new TaskMetrics(registry, "compaction", "milvus_datanode_compaction_latency"));
    this.matches =
        addLane(
            threads.backgroundPool("data/match", MAX_CONCURRENT_TASKS, queue),
            new TaskMetrics(registry, "match", "elanus_datanode_match_duration"));
    // The restore of a backup uses these threads without taking a slot.
    this.imports =
        addLane(
            threads.pool("data/import", 2 * MAX_CONCURRENT_TASKS, queue),
            new TaskMetrics(registry, "import", "elanus_datanode_import_duration"));
    this.checksums =
        addLane(
            threads.backgroundPool("data/checksum", MAX_CONCURRENT_TASKS, queue),
            new TaskMetrics(registry, "checksum", "elanus_datanode_checksum_duration"));
    this.buildHelpers =
        threads.backgroundPool(
            "data/build-helper", Math.max(1, buildThreads - 1), 4 * buildThreads);
    this.importer =
        new FileImporter(
            config.importDirectory().isEmpty()
                ? new ObjectStoreImportFiles(store)
                : new LocalImportFiles(Path.of(config.importDirectory())),
            store,
            embedder,
            FileImporter.Limits.of(config.maxImportFileBytes(), memory));
  }

  private Lane addLane(WorkPool pool, TaskMetrics metrics) {
    lanes.add(new Lane(pool, metrics));
    return lanes.getLast();
  }

  @Override
  public CompletableFuture<IndexBuilt> buildIndex(CallContext context, BuildIndex request) {
    return run(
        builds,
        request.collection().owner().databaseId(),
        context,
        workspace ->
            new IndexBuilt(
                new IndexBuildTask(store, buildHelpers, buildThreads, workspace).run(request)));
  }

  @Override
  public CompletableFuture<Compacted> compact(CallContext context, Compact request) {
    return run(
        compactions,
        request.collection().owner().databaseId(),
        context,
        workspace ->
            new Compacted(
                new Compactor(
                        store,
                        workspace,
                        backfill.step(request.collection().schema(), context.deadline(), workspace))
                    .run(request)));
  }

  @Override
  public CompletableFuture<DeletesMatched> matchDeletes(CallContext context, MatchDeletes request) {
    return run(
        matches,
        /* owner= */ matches,
        context,
        workspace -> new DeleteMatcher(store, workspace).run(request));
  }

  @Override
  public CompletableFuture<FileChecked> checkFile(CallContext context, CheckFile request) {
    return run(
        imports,
        request.collection().owner().databaseId(),
        context,
        workspace -> importer.check(request, workspace));
  }

  @Override
  public CompletableFuture<FileImported> importFile(CallContext context, ImportFile request) {
    return run(
        imports,
        request.collection().owner().databaseId(),
        context,
        workspace -> new FileImported(importer.write(request, context.deadline(), workspace)));
  }

  @Override
  public CompletableFuture<FileProgress> fileProgress(
      CallContext context, FindFileProgress request) {
    return CompletableFuture.completedFuture(
        new FileProgress(importer.progress(request.collectionId(), request.file())));
  }

  @Override
  public CompletableFuture<Done> stopImport(CallContext context, StopImport request) {
    importer.stop(request.ts());
    return CompletableFuture.completedFuture(Done.INSTANCE);
  }

  @Override
  public CompletableFuture<FileImported> stampSegments(CallContext context, StampSegments request) {
    return run(
        imports,
        request.collection().owner().databaseId(),
        context,
        workspace -> new FileImported(importer.stamp(request, workspace)));
  }

  @Override
  public CompletableFuture<FileImported> restoreSegment(
      CallContext context, RestoreSegment request) {
    return run(
        imports,
        request.collection().owner().databaseId(),
        context,
        workspace -> new FileImported(new SegmentRestorer(store, workspace).run(request)));
  }

  @Override
  public CompletableFuture<RowChecksum> checksumSegment(
      CallContext context, RestoreSegment.Origin request) {
    return run(
        checksums,
        request.collection().owner().databaseId(),
        context,
        workspace -> SegmentChecksum.of(store, workspace, request));
  }

  @Override
  public CompletableFuture<Done> checkDynamicKey(CallContext context, CheckDynamicKey request) {
    return run(
        checksums,
        request.rows().collection().owner().databaseId(),
        context,
        workspace -> DynamicKeyCheck.run(store, workspace, request));
  }

  /// Queues a task whose heap counts toward the share of `owner`, which is its database if the
  /// request names one.
  private <T> CompletableFuture<T> run(
      Lane lane, Object owner, CallContext context, Function<Workspace, T> task) {
    CompletableFuture<T> response = new CompletableFuture<>();
    Tasks.executeOrFail(
        lane.pool(),
        () -> {
          if (context.deadline().hasPassed(clock)) {
            response.completeExceptionally(
                DbException.withMessageSuffix(ErrorCode.DEADLINE_EXCEEDED, context.requestId()));
            return;
          }
          execute(context, owner, task, lane.metrics(), response);
        },
        response::completeExceptionally);
    return response;
  }

  /// Runs a task on the current thread. Its memory is released before `response` completes.
  private <T> void execute(
      CallContext context,
      Object owner,
      Function<Workspace, T> task,
      TaskMetrics metrics,
      CompletableFuture<T> response) {
    long startNanos = clock.nanoTime();
    Cancellation cancellation = new Cancellation();
    T value;
    metrics.onStarted();
    try (var _ = context.cancellation().onCancel(cancellation::cancel);
        var _ = stopping.onCancel(cancellation::cancel);
        Workspace workspace =
            Workspace.open(memory, "the task '" + context.requestId() + "'", cancellation);
        Reservation heap = workspace.heap();
        var _ = WorkScope.of(workspace)) {
      heap.assignTo(owner);
      workspace.checkCancelled();
      value = task.apply(workspace);
    } catch (DbException e) {
      metrics.onFailed(cancellation.isCancelled());
      response.completeExceptionally(e);
      return;
    } catch (RuntimeException | Error e) {
      // Tasks share no state, so even an Error fails only the task and leaves the process healthy.
      log.atError().addKeyValue("task", context.requestId()).setCause(e).log("task failed");
      metrics.onFailed(/* wasCancelled= */ false);
      response.completeExceptionally(DbException.unexpected(e.toString(), e));
      return;
    }
    Duration elapsed = Duration.ofNanos(clock.nanoTime() - startNanos);
    metrics.onSucceeded(elapsed);
    log.atInfo()
        .addKeyValue("task", context.requestId())
        .addKeyValue("ms", elapsed.toMillis())
        .log("task done");
    response.complete(value);
  }

  /// Rejects new tasks and cancels running ones. This is safe because their output is unreferenced
  /// and the coordinator retries them. Idempotent.
  @Override
  public void close() {
    stopping.cancel(
        DbException.withMessageSuffix(ErrorCode.SERVICE_UNAVAILABLE, "the DataNode is stopping"));
    lanes.forEach(lane -> lane.pool().cancel());
    lanes.forEach(lane -> lane.pool().close());
    buildHelpers.close();
  }
}
