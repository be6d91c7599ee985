package io.elanus.role.coord.datacoord;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.id.VChannel;
import io.elanus.base.loop.Duty;
import io.elanus.base.loop.Futures;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.time.HybridTs;
import io.elanus.role.coord.compaction.CompactionJobs;
import io.elanus.role.coord.compaction.CompactionPlan;
import io.elanus.role.coord.compaction.Compactions;
import io.elanus.role.coord.context.CatalogView;
import io.elanus.role.coord.context.CoordinatorContext;
import io.elanus.role.coord.context.MetadataGuard;
import io.elanus.role.coord.context.SubCoordinator;
import io.elanus.role.coord.context.Timeline;
import io.elanus.role.coord.gc.GarbageCollector;
import io.elanus.role.coord.index.IndexBuilds;
import io.elanus.role.coord.index.StructurePolicy;
import io.elanus.role.coord.runner.TaskRunner;
import io.elanus.role.coord.scrub.OnlineRepair;
import io.elanus.role.coord.scrub.Scrubber;
import io.elanus.role.coord.scrub.WalDamage;
import io.elanus.role.coord.segment.CollectionSegments;
import io.elanus.role.coord.segment.DataCoordConfig;
import io.elanus.role.coord.segment.ImportHolds;
import io.elanus.role.coord.segment.Reloader;
import io.elanus.role.coord.segment.SchedulerDeps;
import io.elanus.role.coord.segment.SegmentCatalog;
import io.elanus.role.coord.segment.SegmentChange;
import io.elanus.role.coord.segment.SegmentListener;
import io.elanus.role.coord.segment.SegmentRecord;
import io.elanus.role.coord.segment.SegmentSealer;
import io.elanus.role.coord.segment.SegmentUsage;
import io.elanus.role.coord.segment.SnapshotCapturer;
import io.elanus.role.coord.task.DataLoop;
import io.elanus.role.coord.task.IdPool;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.DatabaseMeta;
import io.elanus.wire.meta.DeltaLogMeta;
import io.elanus.wire.meta.ImportPhase;
import io.elanus.wire.meta.IndexMeta;
import io.elanus.wire.meta.PartitionMeta;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.meta.SnapshotMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DataCoordService;
import io.elanus.wire.service.Done;
import io.micrometer.core.instrument.Gauge;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// The coordinator's service for flushed data: segments, flushes, index builds, compaction and
/// garbage collection.
///
/// A segment is *live* until a compaction *replaces* it or it is *dropped*; see [SegmentRecord].
///
/// Reports from workers are idempotent, and durable before they are acknowledged. Background work
/// is derived from the persisted state, so it resumes after a restart.
///
/// The [DataCoordService] methods, lifecycle methods, catalog events and [#capture] are
/// thread-safe. The methods for `QueryCoord` and `ImportCoord` must be called on the [#loop].
public final class DataCoord implements DataCoordService, SubCoordinator {
  private static final int MAILBOX_CAPACITY = 100_000;

  private final DataLoop loop;
  private final CatalogView catalog;
  private final SegmentCatalog segments;
  private final TaskRunner runner;
  private final IndexBuilds indexing;
  private final Compactions compaction;
  private final CompactionJobs jobs;
  private final GarbageCollector gc;
  private final SegmentSealer sealer;
  private final SnapshotCapturer capturer;
  private final SegmentQueries queries;
  private final SegmentRetirement retirement;
  private final FlushReportHandler reports;
  private final SegmentTransfer transfer;
  private final Scrubber scrubber;
  private final OnlineRepair repair;
  private final DynamicKeyScan dynamicKeys;
  private Reloader loads = (_, change) -> change.get();
  private final MetadataGuard guard;
  private @Nullable WalDamage logs;
  private final WriteMetrics metrics;
  private final DataCoordConfig config;
  private final Supplier<Timeline> timeline;
  private final IdPool ids;
  private volatile SegmentListener listener = (_, _) -> {};
  private volatile SegmentUsage usage = (_, _, _) -> false;
  private volatile ImportHolds holds = ImportHolds.NONE;
  private boolean started;

  /// Creates the service and the data loop. Requests fail with SERVICE_NOT_READY until [#start]
  /// completes.
  public DataCoord(CoordinatorContext context, DataCoordConfig config) {
    this.loop =
        DataLoop.of(
            context.deps().runtime().threads(),
            "coord/data",
            MAILBOX_CAPACITY,
            context.store().invariants());
    this.config = config;
    this.catalog = context.catalog();
    this.timeline = context.timeline();
    this.segments = new SegmentCatalog(context.store(), loop);
    this.metrics = new WriteMetrics(context.deps().runtime().metrics(), segments);
    // QueryCoord attaches itself after construction, so these read the fields on every call.
    SegmentUsage attachedUsage = (id, vchannel, segment) -> usage.isUsed(id, vchannel, segment);
    SegmentListener attachedListener = (id, vchannel) -> listener.onSegmentsChanged(id, vchannel);
    this.ids = new IdPool(context.tso(), loop);
    SchedulerDeps deps =
        new SchedulerDeps(loop, catalog, segments, context.deps().nodes().dataNodes(), ids);
    this.sealer = new SegmentSealer(context.deps().wal());
    this.capturer = new SnapshotCapturer(loop, catalog, segments, sealer, () -> holds);
    this.gc =
        new GarbageCollector(
            deps, context.deps().stores(), config.gc(), attachedUsage, capturer, () -> holds);
    this.runner = new TaskRunner(deps);
    Gauge.builder("elanus_gc_held_orphans", gc, GarbageCollector::heldOrphans)
        .description("Unreferenced paths that are kept because the metadata may have lost them.")
        .register(context.deps().runtime().metrics());
    StructurePolicy structures =
        new StructurePolicy(
            catalog, context.deps().stores().version(), config.indexing().recallTarget());
    this.compaction =
        new Compactions(deps, runner, gc, config, new CompactionObserver(), () -> holds, context);
    this.indexing =
        new IndexBuilds(deps, runner, config.indexing(), attachedListener, gc::discard, structures);
    this.jobs = new CompactionJobs(context.store(), loop, segments, compaction, ids);
    this.queries =
        new SegmentQueries(catalog, segments, indexing, compaction, config.indexing().minRows());
    this.retirement =
        new SegmentRetirement(deps, indexing, runner, gc, attachedListener, attachedUsage);
    this.reports =
        new FlushReportHandler(
            segments, indexing, compaction, gc, attachedListener, retirement, metrics);
    this.transfer = new SegmentTransfer(deps, capturer, gc, indexing, compaction, () -> holds);
    this.dynamicKeys = new DynamicKeyScan(deps, capturer, transfer);
    this.scrubber =
        new Scrubber(
            context,
            deps,
            config.scrub(),
            (segment, path) ->
                onIndexCorrupt(segment.location().collectionId(), segment.id(), path));
    this.guard = context.deps().stores().guard();
    this.repair = new OnlineRepair(deps, context.deps().stores().objects(), scrubber);
  }

  /// Connects the component that loads segments. Must be called before [#start].
  public void attach(SegmentListener newListener, SegmentUsage newUsage) {
    listener = newListener;
    usage = newUsage;
  }

  /// Connects the component that reloads a repaired collection. Must be called before [#start].
  public void reloadWith(Reloader reloader) {
    loads = reloader;
  }

  /// Connects the component that runs imports. Must be called before [#start].
  public void attach(ImportHolds newHolds) {
    holds = newHolds;
  }

  /// Returns the data loop, which `QueryCoord` and `ImportCoord` share.
  public DataLoop loop() {
    return loop;
  }

  /// Returns the runner of background tasks, which may be used only on the data loop.
  public TaskRunner runner() {
    return runner;
  }

  /// Returns the segment catalog, which may be used only on the data loop.
  public SegmentCatalog segmentCatalog() {
    return segments;
  }

  @Override
  public CompletableFuture<Void> start() {
    CompletableFuture<Runnable> startScrubber = scrubber.open();
    return CompletableFuture.allOf(segments.open(), jobs.open(), startScrubber)
        .thenCompose(_ -> loop.run(() -> resumeBackgroundWork(startScrubber.join())));
  }

  /// Derives the pending index builds, drops and compactions from the recovered state.
  private void resumeBackgroundWork(Runnable startScrubber) {
    started = true;
    for (CollectionSegments state : List.copyOf(segments.all())) {
      resumeBackgroundWork(state.id());
    }
    jobs.resume();
    startScrubber.run();
  }

  private void resumeBackgroundWork(CollectionId id) {
    indexing.scheduleMissing(id);
    retirement.dropReplaced(id);
    retirement.dropObsolete(id);
    retirement.detachDroppedIndexes(id);
    compaction.requestCheck(id);
  }

  /// Enables garbage collection. Call it only after the catalog contains every snapshot whose
  /// creation began before this coordinator started.
  ///
  /// @param isChanging tests whether a collection has a broadcast that the catalog does not reflect
  ///   yet
  public void startGarbageCollection(Predicate<CollectionId> isChanging) {
    loop.post(() -> gc.start(isChanging));
  }

  @Override
  public void close() {
    loop.post(() -> {
      runner.close();
      compaction.close();
      gc.close();
      scrubber.stop();
    });
    loop.close();
  }

  /// Describes the unfinished tasks, index replacements and changes of segments. Must be called on
  /// the data loop.
  public List<String> pendingWork() {
    List<String> work = new ArrayList<>(runner.pendingWork());
    for (CollectionMeta collection : catalog.collections()) {
      if (catalog.indexes(collection.id()).stream()
          .anyMatch(index -> index.replacement() != null)) {
        work.add("replace an index of collection " + collection.id());
      }
    }
    if (segments.isChanging() || loop.hasPendingEvents()) {
      work.add("update the coordinator's state");
    }
    return work;
  }

  /// Like [#pendingWork], after checking for compactions without the usual delay. Only that check
  /// can tell whether one is due.
  public List<String> startDueWork() {
    List<String> work = new ArrayList<>();
    compaction.checkNow().forEach(id -> work.add("flush collection " + id + " for a compaction"));
    work.addAll(pendingWork());
    return work;
  }

  // Catalog events.

  /// Discards an event that precedes [#start], which derives the same work from the catalogs.
  private void postIfStarted(Runnable event) {
    loop.post(() -> {
      if (started) {
        event.run();
      }
    });
  }

  /// Checks for compactions and builds, because the TTL, the schema, the compaction setting or the
  /// recall target may have changed.
  @Override
  public void collectionAltered(CollectionMeta collection) {
    postIfStarted(() -> {
      compaction.onAltered(collection);
      indexing.scheduleMissing(collection.id());
    });
  }

  @Override
  public void databaseAltered(DatabaseMeta database) {
    reviewIndexes(collection -> collection.owner().databaseId().equals(database.id()));
  }

  /// Rebuilds the index files that a higher cluster version improves. May be called on any thread.
  public void onVersionRaised() {
    reviewIndexes(_ -> true);
  }

  private void reviewIndexes(Predicate<CollectionMeta> isAffected) {
    postIfStarted(() ->
        catalog.collections().stream()
            .filter(isAffected)
            .forEach(collection -> {
              indexing.scheduleMissing(collection.id());
              compaction.onIndexCreated(collection.id());
            }));
  }

  @Override
  public void collectionDropped(CollectionMeta collection) {
    boolean isRetained = catalog.storedCollection(collection.id()) != null;
    loop.post(
        isRetained
            ? () -> runner.cancelObsolete(collection.id())
            : () -> retirement.dropCollection(collection.id()));
  }

  @Override
  public void collectionPurged(CollectionId id) {
    loop.post(() -> gc.collectionPurged(id));
  }

  @Override
  public void collectionUndropped(CollectionId id) {
    loop.post(() -> resumeBackgroundWork(id));
  }

  @Override
  public void partitionDropped(CollectionMeta collection, PartitionMeta partition) {
    postIfStarted(() -> retirement.dropObsolete(collection.id()));
  }

  @Override
  public void indexCreated(IndexMeta index) {
    postIfStarted(() -> {
      indexing.scheduleMissing(index.collectionId());
      listener.notifyAllShards(catalog.collection(index.collectionId()));
      compaction.onIndexCreated(index.collectionId());
    });
  }

  @Override
  public void indexAltered(IndexMeta index) {
    loop.post(() -> {
      indexing.retry(index);
      indexCreated(index);
    });
  }

  @Override
  public void indexDropped(IndexMeta index) {
    loop.post(() -> runner.cancelObsolete(index.collectionId()));
    postIfStarted(() -> retirement.detachDroppedIndexes(index.collectionId()));
  }

  @Override
  public void snapshotDropped(CollectionId collection) {
    loop.post(() -> gc.collect(collection));
  }

  // Events from compactions and from QueryCoord.

  private final class CompactionObserver implements Compactions.Observer {
    @Override
    public void onSwapped(CompactionPlan plan, List<SegmentMeta> outputs) {
      metrics.onCompacted(outputs);
      indexing.scheduleMissing(plan.collection());
      listener.onSegmentsChanged(plan.collection(), plan.location().vchannel());
      retirement.dropReplaced(plan.collection());
      gc.collect(plan.collection());
    }

    @Override
    public void onDeletesMatched(CollectionId collection) {
      listener.notifyAllShards(catalog.collection(collection));
      gc.collect(collection);
    }

    @Override
    public boolean isPaused() {
      return transfer.isCompactionPaused();
    }

    /// A failure is only logged, because the next check repeats the request.
    @Override
    public void requestFlush(CollectionMeta collection) {
      Futures.detach(
          "flushing for a compaction",
          loop.rpc(
              "flush collection " + collection.id() + " for a compaction",
              Duration.ofSeconds(10),
              context -> sealer.seal(context, collection)));
    }

    @Override
    public CompletableFuture<HybridTs> flush(
        CallContext context, CollectionMeta collection, VChannel shard) {
      return sealer.seal(context, collection, List.of(shard)).thenApply(SegmentSealer.Sealed::tick);
    }
  }

  /// Drops the replaced segments of a collection that are no longer in use.
  public void onUsageChanged(CollectionId collection) {
    retirement.dropReplaced(collection);
  }

  /// Returns the operations through which replication exports and adopts segments.
  public SegmentTransfer transfer() {
    return transfer;
  }

  public Scrubber scrubber() {
    return scrubber;
  }

  /// Returns the recurring work. May be called on any thread.
  public List<Duty> duties() {
    return List.of(gc.duty(), scrubber.duty());
  }

  // Methods for ImportCoord.

  /// Returns the size in bytes at which an imported segment is closed.
  public long maxSegmentBytes() {
    return config.compaction().targetBytes();
  }

  /// Atomically makes imported segments live. Writes nothing if the collection has been dropped.
  ///
  /// @param addJobRecord adds the import job's record to the same transaction
  /// @return a future that completes once the transaction is durable
  public CompletableFuture<Done> addImported(
      CollectionId id, List<SegmentMeta> imported, Consumer<SegmentChange> addJobRecord) {
    return segments.changeThen(
        id,
        (state, change) -> {
          if (gc.isDropping(id)) {
            return false;
          }
          addJobRecord.accept(change);
          for (SegmentMeta segment : imported) {
            change.put(retirement.initialRecord(state, segment));
          }
          return true;
        },
        () -> {
          metrics.onImported(imported);
          indexing.scheduleMissing(id);
          listener.notifyAllShards(catalog.collection(id));
          gc.collect(id);
        });
  }

  /// Atomically adds the delta logs with which an import job deletes the rows that it replaces.
  ///
  /// @return completes once the transaction is durable; fails if one of the files is gone
  public CompletableFuture<Done> addImportedDeletes(CollectionId id, List<DeltaLogMeta> logs) {
    return ids.next(logs.size()).thenCompose(first -> addDeltas(id, logs, first));
  }

  private CompletableFuture<Done> addDeltas(
      CollectionId id, List<DeltaLogMeta> logs, long firstId) {
    return segments.changeThen(
        id,
        (_, change) -> {
          if (logs.stream().map(DeltaLogMeta::path).anyMatch(gc::wasRemovedAsOrphan)) {
            throw DbException.withMessageSuffix(
                ErrorCode.SERVICE_UNAVAILABLE, "a new delta log was removed as an orphan");
          }
          for (int i = 0; i < logs.size() && !gc.isDropping(id); i++) {
            change.put(logs.get(i).ofShard(firstId + i));
          }
          return true;
        },
        () -> listener.notifyAllShards(catalog.collection(id)));
  }

  /// Admits the segments of an import to views and compaction, once they are ready in all shards.
  public void onImportReady(CollectionId id) {
    listener.notifyAllShards(catalog.collection(id));
    compaction.requestCheck(id);
  }

  /// Garbage collects the delta logs that only the finished import needed.
  public void onImportFinished(CollectionId id) {
    compaction.requestCheck(id);
    gc.collect(id);
  }

  /// Seals the growing segments of a collection, and returns the tick that its checkpoints reach.
  public CompletableFuture<HybridTs> seal(CallContext context, CollectionMeta collection) {
    return sealer.seal(context, collection).thenApply(SegmentSealer.Sealed::tick);
  }

  /// Schedules the deletion of the unreferenced files under `path`.
  public void discard(String path) {
    gc.discard(path);
  }

  // Methods for QueryCoord.

  /// Returns the segments that must stay out of views until the rest of their import is ready.
  public Set<SegmentId> waitingForImport() {
    return holds.unreadySegments();
  }

  /// Returns whether a running import job may have delta logs in the collection.
  public boolean importAddsDeletes(CollectionId id) {
    return !holds.deleteHorizon(id).equals(HybridTs.MAX);
  }

  /// See [ImportHolds#importCommitIn].
  public @Nullable ImportPhase importCommitIn(CollectionId id) {
    return holds.importCommitIn(id);
  }

  /// See [ImportHolds#useOf].
  public ImportHolds.LogUse useOf(DeltaLogMeta delta) {
    return holds.useOf(delta);
  }

  /// Returns whether a load must wait for rows that an import or a restore has yet to register.
  public boolean importDelaysLoad(CollectionId id) {
    return holds.delaysLoad(id);
  }

  /// Returns the segment with its finished indexes, including those that need no file.
  public SegmentMeta withFinishedIndexes(SegmentRecord record) {
    return queries.withFinishedIndexes(record);
  }

  /// Returns whether every index of the segment is built, needs no file, or has failed.
  public boolean isIndexed(SegmentRecord record) {
    return queries.isIndexed(record);
  }

  /// Discards the unreadable index file at `path` and schedules a rebuild.
  public void onIndexCorrupt(CollectionId collection, SegmentId segment, String path) {
    retirement.detachCorruptIndex(collection, segment, path);
  }

  /// Returns the position from which to replay a channel, and the data already flushed.
  ///
  /// @throws DbException COLLECTION_NOT_FOUND if its collection does not exist, or
  ///   CHANNEL_NOT_FOUND if it is not a shard of a collection
  public ChannelRecovery recovery(VChannel vchannel) {
    return queries.recovery(vchannel);
  }

  public Timeline timeline() {
    return timeline.get();
  }

  // Requests.

  /// Runs a request on the loop. Fails with SERVICE_NOT_READY until the segment catalog is loaded.
  private <T> CompletableFuture<T> serve(Supplier<CompletableFuture<T>> request) {
    return loop.submit(() -> {
      if (!started) {
        throw DbException.withMessageSuffix(
            ErrorCode.SERVICE_NOT_READY, "the coordinator is recovering segment metadata");
      }
      return request.get();
    });
  }

  private <T> CompletableFuture<T> serveValue(Supplier<T> request) {
    return serve(() -> CompletableFuture.completedFuture(request.get()));
  }

  @Override
  public CompletableFuture<FlushResponse> flush(CallContext context, FlushCollection request) {
    return serve(() -> {
      CollectionMeta collection = queries.requireCollection(request.collectionId());
      return sealer
          .seal(context, collection)
          .thenCompose(sealed ->
              serveValue(() -> {
                compaction.onFlushRequested(collection, sealed.tick());
                return new FlushResponse(
                    sealed.segments(),
                    queries.liveIdsExcept(collection.id(), sealed.segments()),
                    sealed.tick());
              }));
    });
  }

  /// Flushes the collection and returns the segments and delta logs that contain all writes
  /// acknowledged before this call. They are protected until [SegmentTransfer#unpin]. See
  /// [SnapshotCapturer#capture] for the errors.
  public CompletableFuture<SnapshotMeta.Contents> capture(
      CallContext context, CollectionMeta collection, @Nullable HybridTs asOf) {
    return serve(() -> capturer.capture(context, collection, asOf));
  }

  /// Fails with PARAMETER_INVALID if `field`, which is about to be added, could not show the value
  /// of a row's dynamic key. Flushes the collection unless it is empty.
  public CompletableFuture<Void> checkDynamicKey(
      CallContext context, CollectionMeta collection, FieldSchema field) {
    return countRows(context, new CountRows(collection.id(), /* partitionId= */ null))
        .thenCompose(count ->
            count.rows() == 0
                ? Futures.done()
                : serve(() -> dynamicKeys.run(context, collection, field)));
  }

  @Override
  public CompletableFuture<FlushState> flushState(CallContext context, FindFlushState request) {
    return serveValue(() -> queries.flushState(request));
  }

  @Override
  public CompletableFuture<RowCount> countRows(CallContext context, CountRows request) {
    if (request.flushedOnly()) {
      return serveValue(() -> queries.countRows(request, Map.of()));
    }
    // The catalog is read last, so that a segment that is flushed meanwhile is not missed.
    return serve(() -> sealer.unflushed(context, queries.requireCollection(request.collectionId())))
        .thenCompose(unflushed -> serveValue(() -> queries.countRows(request, unflushed)));
  }

  @Override
  public CompletableFuture<Done> pinReads(CallContext context, PinReads request) {
    return serveValue(() -> {
      CollectionMeta collection = queries.requireCollection(request.collectionId());
      compaction.pinReads(collection, request.readTs(), request.fromClient());
      return Done.INSTANCE;
    });
  }

  @Override
  public CompletableFuture<StoredSizes> storedSizes(CallContext context, ListStoredSizes request) {
    return serveValue(queries::storedSizes);
  }

  @Override
  public CompletableFuture<ScrubStatus> scrub(CallContext context, PollScrub request) {
    return serveValue(() -> {
      if (request.start()) {
        guard.verifyCheckpoint();
      }
      ScrubStatus status = scrubber.poll(request.start());
      return logs == null ? status : logs.addTo(status);
    });
  }

  /// Includes the WAL in verifications and repairs. Must be called before [#start].
  public void attach(WalDamage damage) {
    logs = damage;
  }

  @Override
  public CompletableFuture<Done> repair(CallContext context, RepairFile request) {
    WalDamage damage = logs;
    if (damage != null && WalDamage.isLog(request.path())) {
      return serve(() -> damage.requestRepair(request.path()));
    }
    return serve(() -> repair.discard(request.path(), loads))
        .thenCompose(id ->
            serveValue(() -> {
              runner.cancelObsolete(id);
              listener.notifyAllShards(catalog.collection(id));
              gc.collect(id);
              return Done.INSTANCE;
            }));
  }

  @Override
  public CompletableFuture<SegmentList> segments(CallContext context, ListSegments request) {
    return serveValue(() -> queries.liveSegments(request.collectionId()));
  }

  @Override
  public CompletableFuture<IndexList> indexes(CallContext context, ListIndexes request) {
    return serveValue(() -> queries.indexes(request));
  }

  @Override
  public CompletableFuture<CompactionStarted> compact(
      CallContext context, CompactCollection request) {
    return serve(() -> {
      CollectionMeta collection = queries.requireCollection(request.collectionId());
      if (request.targetSizeMb() != 0) {
        return jobs.startForceMerge(collection.id(), request.targetSizeMb());
      }
      if (!request.major()) {
        return jobs.start(collection.id());
      }
      for (FieldSchema field : collection.schema().fields()) {
        if (field.flags().clusteringKey()) {
          return jobs.startClustering(collection.id(), field.id());
        }
      }
      throw DbException.withMessageSuffix(
          ErrorCode.COMPACTION_CLUSTERING_UNSUPPORTED,
          "collection " + collection.name() + " has no clustering key");
    });
  }

  @Override
  public CompletableFuture<CompactionStatus> compactionStatus(
      CallContext context, FindCompaction request) {
    return serveValue(() -> jobs.status(request.compactionId()));
  }

  // Channel recovery and reports from StreamingNodes.

  @Override
  public CompletableFuture<ChannelRecovery> channelRecovery(
      CallContext context, FindChannelRecovery request) {
    return serveValue(() -> queries.recovery(request.vchannel()));
  }

  @Override
  public CompletableFuture<Done> reportFlushed(CallContext context, SegmentMeta segment) {
    return serve(() -> reports.onSegment(segment));
  }

  @Override
  public CompletableFuture<Done> reportDelta(CallContext context, DeltaLogMeta delta) {
    return serve(() -> reports.onDelta(delta));
  }

  @Override
  public CompletableFuture<Done> reportCheckpoint(
      CallContext context, ChannelCheckpoint checkpoint) {
    return serve(() -> reports.onCheckpoint(checkpoint));
  }
}
