package io.elanus.role.coord.datacoord;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.id.VChannel;
import io.elanus.base.schema.FieldSchema;
import io.elanus.role.coord.compaction.CompactionJobs;
import io.elanus.role.coord.compaction.CompactionPlan;
import io.elanus.role.coord.compaction.CompactionScheduler;
import io.elanus.role.coord.context.CatalogView;
import io.elanus.role.coord.context.CoordinatorContext;
import io.elanus.role.coord.context.SubCoordinator;
import io.elanus.role.coord.gc.GarbageCollector;
import io.elanus.role.coord.index.IndexScheduler;
import io.elanus.role.coord.segment.CollectionSegments;
import io.elanus.role.coord.segment.DataCoordConfig;
import io.elanus.role.coord.segment.ImportHolds;
import io.elanus.role.coord.segment.SchedulerDeps;
import io.elanus.role.coord.segment.SegmentCatalog;
import io.elanus.role.coord.segment.SegmentChange;
import io.elanus.role.coord.segment.SegmentListener;
import io.elanus.role.coord.segment.SegmentRecord;
import io.elanus.role.coord.segment.SegmentSealer;
import io.elanus.role.coord.segment.SegmentUsage;
import io.elanus.role.coord.segment.SnapshotCapturer;
import io.elanus.role.coord.task.CallOutcome;
import io.elanus.role.coord.task.DataLoop;
import io.elanus.role.coord.task.IdPool;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.DeltaLogMeta;
import io.elanus.wire.meta.IndexMeta;
import io.elanus.wire.meta.PartitionMeta;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.meta.SnapshotMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DataCoordService;
import io.elanus.wire.service.Done;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.function.Supplier;

/// Segments, flush, indexes and compaction of the active coordinator.
///
/// Reports of workers are durable before they are answered and may come any number of times. What
/// is derived from them (index builds, compactions, removals) starts at once and again after a
/// restart.
///
/// Thread-safe: every request runs on the data loop.
public final class DataCoord implements DataCoordService, SubCoordinator {
  private static final int MAILBOX_CAPACITY = 100_000;

  private final DataLoop loop;
  private final CatalogView catalog;
  private final SegmentCatalog segments;
  private final IndexScheduler indexing;
  private final CompactionScheduler compaction;
  private final CompactionJobs jobs;
  private final GarbageCollector gc;
  private final SegmentSealer sealer;
  private final SnapshotCapturer capturer;
  private final SegmentQueries queries;
  private final SegmentRetirement retirement;
  private final FlushReportHandler reports;
  private final DataCoordConfig config;
  private volatile SegmentListener listener = (_, _) -> {};
  private volatile SegmentUsage usage = (_, _, _) -> false;
  private volatile ImportHolds holds = ImportHolds.NONE;
  private boolean started;

  /// Makes its own loop on the threads of `context`.
  public DataCoord(CoordinatorContext context, DataCoordConfig config) {
    this.loop = DataLoop.of(context.deps().runtime().threads(), "coord/data", MAILBOX_CAPACITY);
    this.config = config;
    this.catalog = context.catalog();
    this.segments = new SegmentCatalog(context.store(), loop);
    // QueryCoord attaches itself after construction, so these read the fields on every call.
    SegmentUsage attachedUsage = (id, vchannel, segment) -> usage.isUsed(id, vchannel, segment);
    SegmentListener attachedListener = (id, vchannel) -> listener.onSegmentsChanged(id, vchannel);
    IdPool ids = new IdPool(context.tso(), loop);
    SchedulerDeps deps =
        new SchedulerDeps(loop, catalog, segments, context.deps().nodes().dataNodes(), ids);
    this.indexing = new IndexScheduler(deps, config.indexing(), this::onBuildFinished);
    this.sealer = new SegmentSealer(context.deps().wal());
    this.capturer =
        new SnapshotCapturer(loop, catalog, segments, sealer, () -> holds.unreadySegments());
    this.gc =
        new GarbageCollector(
            deps,
            context.deps().stores().objects(),
            config.gc(),
            attachedUsage,
            capturer,
            () -> holds);
    this.compaction =
        new CompactionScheduler(
            deps, config.compaction(), new CompactionObserver(), () -> holds.unreadySegments());
    this.jobs = new CompactionJobs(context.store(), loop, segments, compaction, ids);
    this.queries = new SegmentQueries(catalog, segments, indexing, config.indexing().minRows());
    this.retirement =
        new SegmentRetirement(deps, indexing, compaction, gc, attachedListener, attachedUsage);
    this.reports =
        new FlushReportHandler(deps, indexing, compaction, gc, attachedListener, retirement);
  }

  /// Who follows what is stored, and who knows what is still read. Before [#start].
  public void attach(SegmentListener newListener, SegmentUsage newUsage) {
    listener = newListener;
    usage = newUsage;
  }

  /// Who knows what imports need. Before [#start].
  public void attach(ImportHolds newHolds) {
    holds = newHolds;
  }

  /// The loop that owns this part and those that look into it.
  public DataLoop loop() {
    return loop;
  }

  /// What is stored; on the loop only.
  public SegmentCatalog segmentCatalog() {
    return segments;
  }

  @Override
  public CompletableFuture<Void> start() {
    return CompletableFuture.allOf(segments.open(), jobs.open())
        .thenCompose(_ ->
            loop.submit(() -> {
              resumeBackgroundWork();
              return CompletableFuture.completedFuture(Done.INSTANCE);
            }))
        .thenAccept(_ -> {});
  }

  private void resumeBackgroundWork() {
    started = true;
    for (CollectionSegments state : List.copyOf(segments.all())) {
      indexing.scheduleMissing(state.id());
      retirement.dropReplaced(state.id());
      retirement.dropObsolete(state.id());
      retirement.detachDroppedIndexes(state.id());
      compaction.requestCheck(state.id());
    }
    jobs.resume();
  }

  /// Once the catalog has every snapshot whose creation had begun before the start. `isChanging`
  /// says of which collections a broadcast is under way that the catalog doesn't know yet.
  public void startGarbageCollection(Predicate<CollectionId> isChanging) {
    loop.post(() -> gc.start(isChanging));
  }

  @Override
  public void close() {
    loop.post(() -> {
      indexing.close();
      compaction.close();
      gc.close();
    });
    loop.close();
  }

  // Events of the catalog.

  /// Its rows may expire now, or be compacted.
  @Override
  public void collectionAltered(CollectionMeta collection) {
    loop.post(() -> {
      if (started) {
        compaction.requestCheck(collection.id());
      }
    });
  }

  @Override
  public void collectionDropped(CollectionMeta collection) {
    loop.post(() -> retirement.dropCollection(collection.id()));
  }

  @Override
  public void partitionDropped(CollectionMeta collection, PartitionMeta partition) {
    loop.post(() -> {
      if (started) {
        retirement.dropObsolete(collection.id());
      }
    });
  }

  @Override
  public void indexCreated(IndexMeta index) {
    loop.post(() -> {
      if (started) {
        indexing.scheduleMissing(index.collectionId());
        listener.notifyAllShards(catalog.collection(index.collectionId()));
      }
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
    loop.post(indexing::cancelObsolete);
    loop.post(() -> {
      if (started) {
        retirement.detachDroppedIndexes(index.collectionId());
      }
    });
  }

  @Override
  public void snapshotDropped(CollectionId collection) {
    loop.post(() -> gc.collect(collection));
  }

  // Events of the loop's own workers.

  private void onBuildFinished(CollectionId collection, SegmentRecord record) {
    listener.onSegmentsChanged(collection, record.meta().location().vchannel());
  }

  private final class CompactionObserver implements CompactionScheduler.Observer {
    @Override
    public void onSwapped(CompactionPlan plan) {
      indexing.scheduleMissing(plan.collection());
      listener.onSegmentsChanged(plan.collection(), plan.place().vchannel());
      retirement.dropReplaced(plan.collection());
      gc.collect(plan.collection());
    }

    @Override
    public void discard(String path) {
      gc.discard(path);
    }
  }

  /// Told when a segment that was in use no longer is; on the loop.
  public void onUsageChanged(CollectionId collection) {
    retirement.dropReplaced(collection);
  }

  // What imports ask, on the loop.

  /// Size from which on a segment should take no more rows.
  public long maxSegmentBytes() {
    return config.compaction().targetBytes();
  }

  /// Makes segments live, all at once, together with the import's own record. Adds none to a
  /// collection that is being removed.
  public CompletableFuture<Done> addImported(
      CollectionId id, List<SegmentMeta> imported, Consumer<SegmentChange> addJobRecord) {
    CompletableFuture<Boolean> committed =
        segments.change(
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
            });
    loop.whenComplete(
        committed,
        outcome -> {
          if (outcome instanceof CallOutcome.Success<Boolean>(var added) && added) {
            indexing.scheduleMissing(id);
            listener.notifyAllShards(catalog.collection(id));
            gc.collect(id);
          }
        });
    return committed.thenApply(_ -> Done.INSTANCE);
  }

  /// The segments of an import are ready in all shards, which may now take them into their views.
  public void onImportReady(CollectionId id) {
    listener.notifyAllShards(catalog.collection(id));
    compaction.requestCheck(id);
  }

  /// An import has ended: what only it needed may go.
  public void onImportFinished(CollectionId id) {
    gc.collect(id);
  }

  /// Removes the files under `path`, which nothing names.
  public void discard(String path) {
    gc.discard(path);
  }

  // What the load part asks, on the loop.

  /// Segments that have to wait for others of their import before reads find them.
  public Set<SegmentId> waitingForImport() {
    return holds.unreadySegments();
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
  /// @throws DbException COLLECTION_NOT_FOUND or CHANNEL_NOT_FOUND
  public ChannelRecovery recovery(VChannel vchannel) {
    return queries.recovery(vchannel);
  }

  // Requests.

  /// Runs a request on the loop; error 1 until the stored state is read.
  private <T> CompletableFuture<T> serve(Supplier<CompletableFuture<T>> request) {
    return loop.submit(() -> {
      if (!started) {
        throw DbException.described(
            ErrorCode.SERVICE_NOT_READY, "the coordinator is reading its segments");
      }
      return request.get();
    });
  }

  private <T> CompletableFuture<T> serveValue(Supplier<T> request) {
    return serve(() -> CompletableFuture.completedFuture(request.get()));
  }

  @Override
  public CompletableFuture<FlushReply> flush(CallContext context, FlushCollection request) {
    return serve(() -> {
      CollectionMeta collection = queries.requireCollection(request.collectionId());
      return sealer
          .seal(context, collection)
          .thenCompose(sealed ->
              serveValue(() ->
                  new FlushReply(
                      sealed.segments(),
                      queries.liveIdsExcept(collection.id(), sealed.segments()),
                      sealed.tick())));
    });
  }

  /// Where all rows lie that were acknowledged before the call, for a snapshot that comes into the
  /// catalog soon.
  public CompletableFuture<SnapshotMeta.Contents> capture(
      CallContext context, CollectionMeta collection) {
    return serve(() -> capturer.capture(context, collection));
  }

  @Override
  public CompletableFuture<FlushState> flushState(CallContext context, FindFlushState request) {
    return serveValue(() -> queries.flushState(request));
  }

  @Override
  public CompletableFuture<RowCount> countRows(CallContext context, CountRows request) {
    return serveValue(() -> queries.countRows(request));
  }

  @Override
  public CompletableFuture<Done> pinReads(CallContext context, PinReads request) {
    return serveValue(() -> {
      compaction.pinReads(queries.requireCollection(request.collectionId()).id(), request.readTs());
      return Done.INSTANCE;
    });
  }

  @Override
  public CompletableFuture<StoredSizes> storedSizes(CallContext context, ListStoredSizes request) {
    return serveValue(queries::storedSizes);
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
      if (!request.major()) {
        return jobs.start(collection.id());
      }
      for (FieldSchema field : collection.schema().fields()) {
        if (field.flags().clusteringKey()) {
          return jobs.startClustering(collection.id(), field.id());
        }
      }
      throw DbException.described(
          ErrorCode.COMPACTION_CLUSTERING_UNSUPPORTED,
          "collection " + collection.name() + " has no clustering key");
    });
  }

  @Override
  public CompletableFuture<CompactionStatus> compactionStatus(
      CallContext context, FindCompaction request) {
    return serveValue(() -> jobs.status(request.compactionId()));
  }

  // Reports.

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
