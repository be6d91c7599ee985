package io.elanus.role.coord.datacoord;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.PChannel;
import io.elanus.base.id.SegmentId;
import io.elanus.base.time.HybridTs;
import io.elanus.role.coord.compaction.Compactions;
import io.elanus.role.coord.context.CatalogView;
import io.elanus.role.coord.gc.GarbageCollector;
import io.elanus.role.coord.index.IndexBuilds;
import io.elanus.role.coord.segment.ImportHolds;
import io.elanus.role.coord.segment.ImportHolds.Jobs;
import io.elanus.role.coord.segment.SchedulerDeps;
import io.elanus.role.coord.segment.SegmentCatalog;
import io.elanus.role.coord.segment.SegmentRecord;
import io.elanus.role.coord.segment.SnapshotCapturer;
import io.elanus.role.coord.task.DataLoop;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.DeltaLogMeta;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.meta.SnapshotMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DataCoordService.ChannelCheckpoint;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import java.util.function.Supplier;

/// Exports the segments that precede a sync point, and adopts those of another cluster.
///
/// Thread-safe. The work runs on the coordinator's data loop.
public final class SegmentTransfer {
  /// The maximum number of records per [#register], which keeps it within one etcd transaction.
  public static final int MAX_RECORDS = 100;

  private static final Duration POLL_INTERVAL = Duration.ofMillis(20);

  /// Bounds the time for which a sync point keeps DDL waiting on an import.
  private static final Duration MAX_IMPORT_WAIT = Duration.ofMinutes(1);

  private static final Duration MAX_RECLAIM_WAIT = Duration.ofSeconds(20);

  private final DataLoop loop;
  private final CatalogView catalog;
  private final SegmentCatalog segments;
  private final SnapshotCapturer capturer;
  private final GarbageCollector gc;
  private final IndexBuilds indexing;
  private final Compactions compaction;
  private final Supplier<ImportHolds> imports;
  private final AtomicInteger pauses = new AtomicInteger();

  SegmentTransfer(
      SchedulerDeps deps,
      SnapshotCapturer capturer,
      GarbageCollector gc,
      IndexBuilds indexing,
      Compactions compaction,
      Supplier<ImportHolds> imports) {
    this.loop = deps.loop();
    this.catalog = deps.catalog();
    this.segments = deps.segments();
    this.capturer = capturer;
    this.gc = gc;
    this.indexing = indexing;
    this.compaction = compaction;
    this.imports = imports;
  }

  /// Keeps compactions from taking effect until [#resumeCompaction], so that none mixes data from
  /// both sides of a sync point.
  public void pauseCompaction() {
    pauses.incrementAndGet();
  }

  /// Undoes one [#pauseCompaction].
  public void resumeCompaction() {
    pauses.decrementAndGet();
  }

  /// An initial copy pauses compaction too: a repeated [#register] must find the earlier records.
  boolean isCompactionPaused() {
    return pauses.get() > 0 || catalog.replicationState().copyId() != 0;
  }

  /// Waits briefly until `jobs` have added their rows to all collections; see
  /// [SnapshotCapturer#awaitJobs].
  public CompletableFuture<Void> awaitJobs(CallContext context, Jobs jobs) {
    return capturer.awaitJobs(context, catalog::collections, jobs);
  }

  /// Returns the files of each collection at a sync point, and protects them until [#unpin].
  ///
  /// @param ticks the time tick of the sync point on each PChannel
  /// @return fails with SERVICE_UNAVAILABLE if a committed import does not finish in time, and with
  ///   PARAMETER_INVALID if the files would lack the rows of one of `jobs`
  public CompletableFuture<Map<CollectionId, SnapshotMeta.Contents>> pin(
      List<CollectionMeta> collections, Map<PChannel, HybridTs> ticks, Jobs jobs) {
    return pinAfterCommits(
        collections,
        ticks,
        collection -> {
          DbException obstacle =
              imports.get().isRegistering(collection.id())
                  ? DbException.withMessageSuffix(
                      ErrorCode.SERVICE_UNAVAILABLE, "an import is still committing")
                  : imports.get().copyObstacle(collection, jobs);
          if (obstacle != null) {
            throw obstacle;
          }
          return true;
        });
  }

  /// Like [#pin], but omits the collections that are being restored or whose committed import does
  /// not finish in time. The rows of other imports are not visible yet, so their absence is
  /// correct.
  public CompletableFuture<Map<CollectionId, SnapshotMeta.Contents>> pinComplete(
      List<CollectionMeta> collections, Map<PChannel, HybridTs> ticks) {
    return pinAfterCommits(collections, ticks, each -> !imports.get().delaysLoad(each.id()));
  }

  /// Pins in the same task of the loop that ends the wait, so that no further commit can intervene.
  private CompletableFuture<Map<CollectionId, SnapshotMeta.Contents>> pinAfterCommits(
      List<CollectionMeta> collections,
      Map<PChannel, HybridTs> ticks,
      Predicate<CollectionMeta> isIncluded) {
    BooleanSupplier areCommitted =
        () -> collections.stream().map(CollectionMeta::id).noneMatch(imports.get()::isRegistering);
    return loop.submit(() ->
        loop.poll(POLL_INTERVAL, MAX_IMPORT_WAIT, areCommitted)
            .thenApply(_ -> {
              // The predicate may throw, which must leave nothing pinned.
              List<CollectionMeta> included = collections.stream().filter(isIncluded).toList();
              Map<CollectionId, SnapshotMeta.Contents> contents = new TreeMap<>();
              included.forEach(each -> contents.put(each.id(), capturer.pin(each, ticks)));
              return contents;
            }));
  }

  /// Releases the result of [#pin].
  public void unpin(Map<CollectionId, SnapshotMeta.Contents> pinned) {
    loop.post(() ->
        pinned.forEach((id, contents) -> {
          capturer.unpin(id, contents);
          gc.collect(id);
        }));
  }

  /// Removes what remains of a dropped collection, so that its id can be used again. Fails with
  /// SERVICE_UNAVAILABLE if that takes long; the removal continues.
  public CompletableFuture<Void> reclaim(CollectionId id) {
    return poll(
        "collection " + id + " is still being removed", MAX_RECLAIM_WAIT, () -> gc.reclaim(id));
  }

  /// Rejects reads as of a time before a copied collection was created here, because the copy does
  /// not tell when truncations and compactions removed rows (rule C-10). Idempotent.
  public CompletableFuture<?> beginHistory(CollectionId id) {
    return loop.submit(() ->
        segments.change(
            id,
            (state, change) -> {
              for (ChannelCheckpoint start : catalog.startPositions(id)) {
                change.put(
                    Objects.requireNonNullElse(state.checkpoint(start.vchannel()), start)
                        .withTicksAtLeast(HybridTs.ZERO, start.tick()));
              }
              return true;
            }));
  }

  /// Returns whether [#register] has added a segment.
  public CompletableFuture<Boolean> isRegistered(CollectionId collection, SegmentId id) {
    return loop.supply(() -> segments.of(collection).record(id) != null);
  }

  /// Adds segments and delta logs whose files have been uploaded. Idempotent.
  public CompletableFuture<?> register(
      CollectionId id, List<SegmentMeta> added, List<DeltaLogMeta> deltas) {
    return loop.submit(() ->
            segments.change(
                id,
                (state, change) -> {
                  deltas.forEach(change::put);
                  added.stream()
                      .filter(segment -> state.record(segment.id()) == null)
                      .forEach(segment -> change.put(SegmentRecord.live(segment)));
                  return true;
                }))
        .thenRun(() -> loop.post(() -> indexing.scheduleMissing(id)));
  }

  /// Starts the compactions and backfills that the registered segments need. Call it once a copy is
  /// complete, because they must see all its delta logs.
  public void checkCompactions() {
    loop.post(() -> segments.all().forEach(state -> compaction.requestCheck(state.id())));
  }

  private CompletableFuture<Void> poll(
      String obstacle, Duration maxWait, BooleanSupplier condition) {
    return loop.poll(POLL_INTERVAL, maxWait, condition)
        .thenAccept(met -> {
          if (!met) {
            throw DbException.withMessageSuffix(ErrorCode.SERVICE_UNAVAILABLE, obstacle);
          }
        });
  }
}
