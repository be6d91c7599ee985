package io.elanus.role.coord.datacoord;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.IndexId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.id.VChannel;
import io.elanus.base.loop.Threads;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.time.HybridTs;
import io.elanus.role.coord.compaction.CompactionJobs;
import io.elanus.role.coord.compaction.CompactionPlan;
import io.elanus.role.coord.compaction.CompactionScheduler;
import io.elanus.role.coord.context.CatalogView;
import io.elanus.role.coord.context.CoordinatorContext;
import io.elanus.role.coord.context.SubCoordinator;
import io.elanus.role.coord.gc.GarbageCollector;
import io.elanus.role.coord.index.IndexFilePolicy;
import io.elanus.role.coord.index.IndexProgress;
import io.elanus.role.coord.index.IndexScheduler;
import io.elanus.role.coord.segment.CollectionSegments;
import io.elanus.role.coord.segment.DataCoordConfig;
import io.elanus.role.coord.segment.ImportHolds;
import io.elanus.role.coord.segment.SchedulerDeps;
import io.elanus.role.coord.segment.SegmentCatalog;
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
import io.elanus.wire.meta.SegmentIndexMeta;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.meta.SegmentState;
import io.elanus.wire.meta.SnapshotMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DataCoordService;
import io.elanus.wire.service.Done;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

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
  private final DataCoordConfig config;
  private volatile SegmentListener listener = (_, _) -> {};
  private volatile SegmentUsage usage = (_, _, _) -> false;
  private volatile ImportHolds holds = ImportHolds.NONE;
  private boolean started;

  /// Makes its own loop on the threads of `context`.
  public DataCoord(CoordinatorContext context, DataCoordConfig config) {
    this(context, config, DataLoop.of(threads(context), "coord/data", MAILBOX_CAPACITY));
  }

  /// On a loop given from outside.
  public DataCoord(CoordinatorContext context, DataCoordConfig config, DataLoop loop) {
    this.loop = loop;
    this.config = config;
    this.catalog = context.catalog();
    this.segments = new SegmentCatalog(context.store(), loop);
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
            (collection, vchannel, segment) -> usage.isUsed(collection, vchannel, segment),
            capturer,
            () -> holds);
    this.compaction =
        new CompactionScheduler(
            deps, config.compaction(), new CompactionObserver(), () -> holds.unreadySegments());
    this.jobs = new CompactionJobs(context.store(), loop, segments, compaction, ids);
  }

  private static Threads threads(CoordinatorContext context) {
    return context.deps().runtime().threads();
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
      retire(state.id());
      dropGone(state.id());
      dropMissingIndexes(state.id());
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
    loop.post(() -> {
      cancelObsoleteTasks();
      gc.collectionDropped(collection.id());
    });
  }

  private void cancelObsoleteTasks() {
    indexing.cancelObsolete();
    compaction.cancelObsolete();
  }

  @Override
  public void partitionDropped(CollectionMeta collection, PartitionMeta partition) {
    loop.post(() -> dropGone(collection.id()));
  }

  @Override
  public void indexCreated(IndexMeta index) {
    loop.post(() -> {
      if (started) {
        indexing.scheduleMissing(index.collectionId());
        notifyAllShards(index.collectionId());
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
    loop.post(() -> dropMissingIndexes(index.collectionId()));
  }

  @Override
  public void snapshotDropped(CollectionId collection) {
    loop.post(() -> gc.collect(collection));
  }

  private void notifyAllShards(CollectionId id) {
    CollectionMeta collection = catalog.collection(id);
    if (collection != null) {
      collection.vchannels().forEach(vchannel -> listener.onSegmentsChanged(id, vchannel));
    }
  }

  /// Marks segments of partitions that are gone, and truncated ones, as dropped.
  private void dropGone(CollectionId id) {
    if (!started || catalog.collection(id) == null) {
      return;
    }
    loop.whenComplete(
        segments.change(
            id,
            (state, change) -> {
              int dropped = 0;
              for (SegmentRecord record : state.records()) {
                if (!record.isDropped()
                    && dropped < DataCoordConfig.Compaction.MAX_INPUTS
                    && isGone(state, record.meta())) {
                  change.put(record.dropped());
                  dropped++;
                }
              }
              return dropped;
            }),
        outcome -> {
          if (outcome instanceof CallOutcome.Success<Integer>(var dropped) && dropped > 0) {
            cancelObsoleteTasks();
            notifyAllShards(id);
            gc.collect(id);
            dropGone(id); // The rest, beyond the size of one transaction.
          }
        });
  }

  private boolean isGone(CollectionSegments state, SegmentMeta segment) {
    if (state.truncatedTo(segment.location().vchannel()).isAtLeast(segment.stats().maxTs())) {
      return true;
    }
    CollectionMeta collection = catalog.collection(segment.location().collectionId());
    return collection != null && collection.partition(segment.location().partitionId()) == null;
  }

  /// Takes indexes that are not defined any more off the segments.
  private void dropMissingIndexes(CollectionId id) {
    if (!started || catalog.collection(id) == null) {
      return;
    }
    List<String> paths = new ArrayList<>();
    loop.whenComplete(
        segments.change(
            id,
            (state, change) -> {
              TreeSet<IndexId> defined = new TreeSet<>();
              catalog.indexes(id).forEach(index -> defined.add(index.id()));
              int changed = 0;
              for (SegmentRecord record : state.records()) {
                List<SegmentIndexMeta> kept =
                    record.meta().indexes().stream()
                        .filter(index -> defined.contains(index.indexId()))
                        .toList();
                if (kept.size() < record.meta().indexes().size()
                    && changed < DataCoordConfig.Compaction.MAX_INPUTS) {
                  record.meta().indexes().stream()
                      .filter(index -> !kept.contains(index))
                      .forEach(index -> paths.add(index.path()));
                  change.put(record.withMeta(record.meta().withIndexes(kept)));
                  changed++;
                }
              }
              return changed;
            }),
        outcome -> {
          if (outcome instanceof CallOutcome.Success<Integer>(var changed) && changed > 0) {
            paths.forEach(gc::discard);
            notifyAllShards(id);
            dropMissingIndexes(id);
          }
        });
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
      retire(plan.collection());
      gc.collect(plan.collection());
    }

    @Override
    public void discard(String path) {
      gc.discard(path);
    }
  }

  /// Told when a segment that was in use no longer is; on the loop.
  public void onUsageChanged(CollectionId collection) {
    retire(collection);
  }

  /// Marks replaced segments that no view reads any more as dropped.
  private void retire(CollectionId id) {
    boolean any = segments.of(id).records().stream().anyMatch(record -> isRetirable(id, record));
    if (!any) {
      return;
    }
    loop.whenComplete(
        segments.change(
            id,
            (state, change) -> {
              int dropped = 0;
              for (SegmentRecord record : state.records()) {
                if (isRetirable(id, record) && dropped < DataCoordConfig.Compaction.MAX_INPUTS) {
                  change.put(record.dropped());
                  dropped++;
                }
              }
              return dropped;
            }),
        outcome -> {
          if (outcome instanceof CallOutcome.Success<Integer>(var dropped) && dropped > 0) {
            gc.collect(id);
            retire(id);
          }
        });
  }

  private boolean isRetirable(CollectionId id, SegmentRecord record) {
    return record.isReplaced()
        && !usage.isUsed(id, record.meta().location().vchannel(), record.id());
  }

  // What imports ask, on the loop.

  /// Size from which on a segment should take no more rows.
  public long maxSegmentBytes() {
    return config.compaction().targetBytes();
  }

  /// Makes segments live, all at once, together with the import's own record. Adds none to a
  /// collection that is being removed.
  public CompletableFuture<Done> addImported(
      CollectionId id, List<SegmentMeta> imported, String key, byte[] value) {
    CompletableFuture<Boolean> committed =
        segments.change(
            id,
            (state, change) -> {
              if (gc.isDropping(id)) {
                return false;
              }
              change.put(key, value);
              for (SegmentMeta segment : imported) {
                SegmentRecord record = SegmentRecord.live(segment);
                change.put(isGone(state, segment) ? record.dropped() : record);
              }
              return true;
            });
    loop.whenComplete(
        committed,
        outcome -> {
          if (outcome instanceof CallOutcome.Success<Boolean>(var added) && added) {
            indexing.scheduleMissing(id);
            notifyAllShards(id);
            gc.collect(id);
          }
        });
    return committed.thenApply(_ -> Done.INSTANCE);
  }

  /// The segments of an import are ready in all shards, which may now take them into their views.
  public void onImportReady(CollectionId id) {
    notifyAllShards(id);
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

  /// The segment with its finished indexes, those without a file included.
  public SegmentMeta withFinishedIndexes(SegmentRecord record) {
    CollectionId id = record.meta().location().collectionId();
    CollectionMeta collection = catalog.collection(id);
    return collection == null
        ? record.meta().withIndexes(List.of())
        : IndexFilePolicy.withFinishedIndexes(
            record.meta(), catalog.indexes(id), collection, config.indexing().minRows());
  }

  /// Segments that have to wait for others of their import before reads find them.
  public Set<SegmentId> waitingForImport() {
    return holds.unreadySegments();
  }

  /// Whether no index of the segment is still to come: each is built, needs no file, or fails.
  public boolean isIndexed(SegmentRecord record) {
    CollectionId id = record.meta().location().collectionId();
    CollectionMeta collection = catalog.collection(id);
    if (collection == null) {
      return true;
    }
    for (IndexMeta index : catalog.indexes(id)) {
      if (IndexFilePolicy.isMissing(record.meta(), index, collection, config.indexing().minRows())
          && indexing.failureOf(id, record.id(), index.id()) == null) {
        return false;
      }
    }
    return true;
  }

  /// An index file can't be read: it counts as not built from now on, and is built again.
  public void onIndexCorrupt(CollectionId collection, SegmentId segment, String path) {
    loop.whenComplete(
        segments.change(
            collection,
            (state, change) -> {
              SegmentRecord record = state.record(segment);
              if (record == null) {
                return false;
              }
              List<SegmentIndexMeta> sound =
                  record.meta().indexes().stream().filter(i -> !i.path().equals(path)).toList();
              if (sound.size() < record.meta().indexes().size()) {
                change.put(record.withMeta(record.meta().withIndexes(sound)));
                return true;
              }
              return false;
            }),
        outcome -> {
          if (outcome instanceof CallOutcome.Success<Boolean>(var changed) && changed) {
            gc.discard(path);
            indexing.scheduleMissing(collection);
            notifyAllShards(collection);
          }
        });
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

  private CollectionMeta requireCollection(CollectionId id) {
    CollectionMeta collection = catalog.collection(id);
    if (collection == null) {
      throw DbException.withFields(ErrorCode.COLLECTION_NOT_FOUND, "collection", id);
    }
    return collection;
  }

  private static <T> CompletableFuture<T> now(T value) {
    return CompletableFuture.completedFuture(value);
  }

  @Override
  public CompletableFuture<FlushReply> flush(CallContext context, FlushCollection request) {
    return serve(() -> {
      CollectionMeta collection = requireCollection(request.collectionId());
      return sealer
          .seal(context, collection)
          .thenCompose(sealed ->
              serve(() ->
                  now(
                      new FlushReply(
                          sealed.segments(),
                          flushedOf(collection.id(), sealed.segments()),
                          sealed.tick()))));
    });
  }

  /// Where all rows lie that were acknowledged before the call, for a snapshot that comes into the
  /// catalog soon.
  public CompletableFuture<SnapshotMeta.Contents> capture(
      CallContext context, CollectionMeta collection) {
    return serve(() -> capturer.capture(context, collection));
  }

  private List<SegmentId> flushedOf(CollectionId id, List<SegmentId> sealed) {
    return segments.of(id).live().stream()
        .map(SegmentRecord::id)
        .filter(segment -> !sealed.contains(segment))
        .toList();
  }

  @Override
  public CompletableFuture<FlushState> flushState(CallContext context, FindFlushState request) {
    return serve(() -> {
      @Nullable CollectionId id = request.collectionId();
      if (id.value() == 0) {
        // Clients that wait for a flush name the segments only.
        if (request.segmentIds().isEmpty()) {
          return now(new FlushState(true));
        }
        id = collectionOfAny(request.segmentIds());
        if (id == null) {
          return now(new FlushState(false));
        }
      }
      return now(new FlushState(isFlushed(requireCollection(id), request)));
    });
  }

  /// The collection that one of the segments is stored for; null while none is stored.
  private @Nullable CollectionId collectionOfAny(List<SegmentId> segmentIds) {
    for (CollectionSegments state : segments.all()) {
      for (SegmentId segment : segmentIds) {
        SegmentRecord record = state.record(segment);
        if (record != null) {
          return record.meta().location().collectionId();
        }
      }
    }
    return null;
  }

  private boolean isFlushed(CollectionMeta collection, FindFlushState request) {
    CollectionSegments state = segments.of(collection.id());
    for (VChannel vchannel : collection.vchannels()) {
      if (!state.checkpointTick(vchannel).isAtLeast(request.flushTs())) {
        return false;
      }
    }
    if (!request.flushTs().equals(HybridTs.ZERO)) {
      // A segment sealed at or before flushTs was stored when the checkpoint passed it; that it is
      // not known now means that it was compacted or dropped since.
      return true;
    }
    return request.segmentIds().stream().allMatch(id -> state.record(id) != null);
  }

  @Override
  public CompletableFuture<RowCount> countRows(CallContext context, CountRows request) {
    return serve(() -> {
      CollectionMeta collection = requireCollection(request.collectionId());
      long rows = 0;
      for (SegmentRecord record : segments.of(collection.id()).live()) {
        boolean matches =
            request.partitionId() == null
                || record.meta().location().partitionId().equals(request.partitionId());
        rows += matches ? record.meta().stats().rows() : 0;
      }
      return now(new RowCount(rows));
    });
  }

  @Override
  public CompletableFuture<Done> pinReads(CallContext context, PinReads request) {
    return serve(() -> {
      compaction.pinReads(requireCollection(request.collectionId()).id(), request.readTs());
      return now(Done.INSTANCE);
    });
  }

  @Override
  public CompletableFuture<StoredSizes> storedSizes(CallContext context, ListStoredSizes request) {
    return serve(() -> {
      List<StoredSize> sizes = new ArrayList<>();
      for (CollectionMeta collection : catalog.collections()) {
        sizes.addAll(segments.of(collection.id()).sizes(collection.owner().databaseName()));
      }
      return now(new StoredSizes(sizes));
    });
  }

  @Override
  public CompletableFuture<SegmentList> segments(CallContext context, ListSegments request) {
    return serve(() -> {
      CollectionMeta collection = requireCollection(request.collectionId());
      return now(
          new SegmentList(
              segments.of(collection.id()).live().stream()
                  .map(this::withFinishedIndexes)
                  .toList()));
    });
  }

  @Override
  public CompletableFuture<IndexList> indexes(CallContext context, ListIndexes request) {
    return serve(() -> {
      CollectionMeta collection = requireCollection(request.collectionId());
      IndexProgress progress =
          new IndexProgress(
              collection, segments.of(collection.id()), indexing, config.indexing().minRows());
      return now(
          new IndexList(
              catalog.indexes(collection.id()).stream()
                  .map(index -> progress.of(index, request.asOf()))
                  .toList()));
    });
  }

  @Override
  public CompletableFuture<CompactionStarted> compact(
      CallContext context, CompactCollection request) {
    return serve(() -> {
      CollectionMeta collection = requireCollection(request.collectionId());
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
    return serve(() -> now(jobs.status(request.compactionId())));
  }

  // Reports.

  @Override
  public CompletableFuture<Done> reportFlushed(CallContext context, SegmentMeta segment) {
    return serve(() -> {
      CollectionId id = segment.location().collectionId();
      if (gc.isDropping(id)) {
        return now(Done.INSTANCE); // Its files go with the rest of the collection.
      }
      rejectIfCollected(segment.path());
      CompletableFuture<Boolean> committed =
          segments.change(
              id,
              (state, change) -> {
                // A checkpoint passes rows that were reported only: what lies before it and is not
                // known was compacted or dropped, and comes from a replay.
                if (state.record(segment.id()) != null
                    || state
                        .checkpointTick(segment.location().vchannel())
                        .isAtLeast(segment.stats().maxTs())) {
                  return false;
                }
                SegmentRecord record = SegmentRecord.live(segment.withState(SegmentState.FLUSHED));
                change.put(isGone(state, segment) ? record.dropped() : record);
                return true;
              });
      loop.whenComplete(
          committed,
          outcome -> {
            if (outcome instanceof CallOutcome.Success<Boolean>(var isNew) && isNew) {
              indexing.scheduleMissing(id);
              listener.onSegmentsChanged(id, segment.location().vchannel());
              compaction.requestCheck(id);
              gc.collect(id);
            }
          });
      return committed.thenApply(_ -> Done.INSTANCE);
    });
  }

  private void rejectIfCollected(String path) {
    if (gc.wasRemovedAsOrphan(path)) {
      throw DbException.withFields(ErrorCode.IO_KEY_NOT_FOUND, "key", path);
    }
  }

  @Override
  public CompletableFuture<Done> reportDelta(CallContext context, DeltaLogMeta delta) {
    return serve(() -> {
      CollectionId id = delta.collectionId();
      if (gc.isDropping(id)) {
        return now(Done.INSTANCE);
      }
      rejectIfCollected(delta.path());
      CompletableFuture<Boolean> committed =
          segments.change(
              id,
              (state, change) -> {
                if (state.delta(delta.id()) != null) {
                  return false;
                }
                change.put(delta);
                return true;
              });
      loop.whenComplete(
          committed,
          outcome -> {
            if (outcome instanceof CallOutcome.Success<Boolean>(var isNew) && isNew) {
              listener.onSegmentsChanged(id, delta.vchannel());
              compaction.requestCheck(id);
            }
          });
      return committed.thenApply(_ -> Done.INSTANCE);
    });
  }

  @Override
  public CompletableFuture<Done> reportCheckpoint(
      CallContext context, ChannelCheckpoint checkpoint) {
    return serve(() -> {
      CollectionId id = VChannelLookup.collectionOf(checkpoint.vchannel());
      if (gc.isDropping(id)) {
        return now(Done.INSTANCE);
      }
      CompletableFuture<Boolean> committed =
          segments.change(
              id,
              (state, change) -> {
                ChannelCheckpoint before = state.checkpoint(checkpoint.vchannel());
                if (before != null && !isAhead(checkpoint, before)) {
                  return false;
                }
                change.put(
                    before == null
                        ? checkpoint
                        : checkpoint.raisedTo(before.truncatedTo(), before.emptiedTo()));
                return true;
              });
      loop.whenComplete(
          committed,
          outcome -> {
            if (outcome instanceof CallOutcome.Success<Boolean>(var moved) && moved) {
              listener.onSegmentsChanged(id, checkpoint.vchannel());
              gc.collect(id);
              if (!checkpoint.truncatedTo().equals(HybridTs.ZERO)) {
                dropGone(id);
              }
            }
          });
      return committed.thenApply(_ -> Done.INSTANCE);
    });
  }

  private static boolean isAhead(ChannelCheckpoint checkpoint, ChannelCheckpoint before) {
    return checkpoint.tick().isAfter(before.tick())
        && !before.position().isAfter(checkpoint.position());
  }

  @Override
  public CompletableFuture<ChannelRecovery> channelRecovery(
      CallContext context, FindChannelRecovery request) {
    return serve(() -> now(recovery(request.vchannel())));
  }

  /// Where a consumer of the channel starts and what is stored; on the loop. Replaced and dropped
  /// segments are listed too as long as a replay can meet their rows: they are not growing data.
  public ChannelRecovery recovery(VChannel vchannel) {
    CollectionId id = VChannelLookup.collectionOf(vchannel);
    CollectionMeta collection = requireCollection(id);
    CollectionSegments state = segments.of(id);
    @Nullable ChannelCheckpoint checkpoint = state.checkpoint(vchannel);
    if (checkpoint == null) {
      checkpoint = VChannelLookup.startOf(collection, catalog.startPositions(id), vchannel);
    }
    return new ChannelRecovery(
        collection,
        checkpoint,
        state.recordsOf(vchannel).stream().map(this::withFinishedIndexes).toList(),
        state.deltasOf(vchannel));
  }
}
