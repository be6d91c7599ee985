package io.elanus.role.coord.load;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.error.ErrorText;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.NodeId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.loop.RetryPolicy;
import io.elanus.base.work.FairKey;
import io.elanus.role.coord.load.SegmentDistribution.CopyId;
import io.elanus.role.coord.load.SegmentDistribution.LoadFailure;
import io.elanus.role.coord.load.SegmentDistribution.LoadedCopy;
import io.elanus.role.coord.load.SegmentDistribution.LoadedFiles;
import io.elanus.role.coord.segment.CollectionSegments;
import io.elanus.role.coord.segment.ImportHolds.LogUse;
import io.elanus.role.coord.segment.SegmentRecord;
import io.elanus.role.coord.task.Repeat;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.DeltaLogMeta;
import io.elanus.wire.meta.IndexMeta;
import io.elanus.wire.meta.LoadModes;
import io.elanus.wire.meta.SegmentIndexMeta;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.service.QueryNodeService.LoadSegment;
import io.elanus.wire.service.QueryNodeService.ReleaseSegments;
import io.elanus.wire.service.QueryNodeService.SegmentLoaded;
import io.elanus.wire.service.QueryNodeService.SegmentState;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Loads and releases the sealed segments of one shard on QueryNodes. It serves all replicas,
/// because a node that changes its replica holds one copy for both.
///
/// A *copy* is a sealed segment loaded on one QueryNode. The *view* is the shard's query view,
/// which lists the copies that its delegator reads.
///
/// If a node's error names an unreadable index file, the segment is loaded without it and the index
/// is rebuilt. Any other failure is reported and retried with backoff, and raises the node's
/// [#handicap].
///
/// Confined to the coordinator's data loop.
final class SegmentLoadScheduler {
  private static final Logger log = LoggerFactory.getLogger(SegmentLoadScheduler.class);

  /// A node keeps a copy through this many failures to update it, because a move loses its cache.
  private static final int TOLERATED_FAILURES = 3;

  private final LoadContext loadContext;
  private final CollectionId collection;
  private final ShardLoad shard;
  final SegmentDistribution distribution = new SegmentDistribution();

  /// The segments that the last [#ensureLoaded] found due and that wait for a slot, by node.
  private final TreeMap<NodeId, Queue<SegmentId>> queued = new TreeMap<>();

  /// The copies that the last [#ensureLoaded] was asked for.
  private final Set<CopyId> targetCopies = new TreeSet<>();

  /// A copy that a replica needs.
  ///
  /// @param receivesDeletes whether that replica's delegator forwards deletes to it
  record TargetCopy(SegmentRecord record, NodeId node, boolean receivesDeletes) {}

  SegmentLoadScheduler(LoadContext loadContext, CollectionId collection, ShardLoad shard) {
    this.loadContext = loadContext;
    this.collection = collection;
    this.shard = shard;
  }

  /// Starts loading each copy that is missing, has outdated indexes or lacks delta logs. Copies in
  /// the view are not reloaded for new delta logs, because the delegator forwards deletes to them.
  void ensureLoaded(List<TargetCopy> targets) {
    queued.clear();
    long now = loadContext.loop.nanoTime();
    targetCopies.clear();
    Set<SegmentId> unfinished = new TreeSet<>();
    for (TargetCopy target : targets) {
      CopyId copy = new CopyId(target.record.id(), target.node);
      targetCopies.add(copy);
      if (distribution.isBusy(copy.segment(), copy.node())) {
        unfinished.add(copy.segment());
      } else if (!isComplete(target, copy) && !tryAdopt(target.record, copy)) {
        unfinished.add(copy.segment());
        enqueueIfDue(copy, now);
      }
    }
    // A segment that moves on must remember where it has failed.
    distribution
        .failures
        .keySet()
        .removeIf(copy -> !targetCopies.contains(copy) && !unfinished.contains(copy.segment()));
    startQueuedLoads();
  }

  /// Returns how unfit a node is for a segment (rule R-29), which is positive if the segment should
  /// move to a node with a lower value. Nodes on which it keeps failing thus take turns, but each
  /// finds it corrupt only once.
  int handicap(SegmentId segment, NodeId node) {
    LoadFailure failure = distribution.failures.get(new CopyId(segment, node));
    int failures = failure == null ? 0 : failure.count();
    if (failure != null && failures > 0 && isCorruption(failure.error())) {
      return Integer.MAX_VALUE;
    }
    int tolerated = distribution.copyOn(node, segment) == null ? 0 : TOLERATED_FAILURES;
    return 2 * (failures - tolerated) + (loadContext.penalties.isAvoided(node) ? 1 : 0);
  }

  /// Returns whether the last attempt to load or update a copy has failed.
  boolean hasFailed(SegmentId segment, NodeId node) {
    LoadFailure failure = distribution.failures.get(new CopyId(segment, node));
    return failure != null && failure.count() > 0;
  }

  /// Records a copy as loaded if its node's survey shows that a load would change nothing. Like the
  /// response to a load, this covers only the delta logs; delegators replay later deletes.
  private boolean tryAdopt(SegmentRecord record, CopyId copy) {
    SegmentState state = loadContext.inventory.takeState(copy.segment(), copy.node());
    if (state == null) {
      return false;
    }
    LoadedFiles files =
        new LoadedFiles(new TreeSet<>(state.indexPaths()), new TreeSet<>(state.deltas()));
    if (!files.indexPaths().equals(pathsOf(loadContext.dataCoord.withFinishedIndexes(record)))
        || !hasAllDeltas(record, files)) {
      return false;
    }
    distribution.onLoadFinished(
        copy.segment(), copy.node(), new LoadedCopy(files, state.rows(), state.memoryBytes()));
    return true;
  }

  private void enqueueIfDue(CopyId copy, long now) {
    LoadFailure failure = distribution.failures.get(copy);
    if (failure != null && failure.notBeforeNanos() - now > 0) {
      shard.scheduleStep(Duration.ofNanos(failure.notBeforeNanos() - now));
    } else {
      queued.computeIfAbsent(copy.node(), _ -> new ArrayDeque<>()).add(copy.segment());
    }
  }

  /// Starts queued loads while their nodes have free slots.
  void startQueuedLoads() {
    CollectionMeta meta = loadContext.catalog.collection(collection);
    if (meta == null) {
      return;
    }
    FairKey owner = new FairKey(meta.owner().databaseId(), collection);
    CollectionSegments stored = loadContext.dataCoord.segmentCatalog().of(collection);
    queued.forEach((node, segments) -> {
      for (; !segments.isEmpty(); segments.remove()) {
        SegmentRecord record = stored.record(segments.element());
        // The change that made a queued load obsolete has also requested a step.
        if (record == null || !record.isLive() || distribution.isBusy(record.id(), node)) {
          continue;
        }
        if (!loadContext.slots.tryAcquire(node, owner, shard)) {
          return;
        }
        CopyId copy = new CopyId(record.id(), node);
        SegmentMeta indexed = loadContext.dataCoord.withFinishedIndexes(record);
        load(record, withoutCorruptIndexes(indexed, copy), copy);
      }
    });
  }

  private boolean isComplete(TargetCopy target, CopyId copy) {
    LoadedCopy current = distribution.copyOn(copy.node(), copy.segment());
    SegmentMeta indexed = loadContext.dataCoord.withFinishedIndexes(target.record);
    return current != null
        && current.files().indexPaths().equals(pathsOf(withoutCorruptIndexes(indexed, copy)))
        && isReady(target)
        && hasImportedDeletes(target.record, current);
  }

  /// Returns whether a copy has the deletes of import jobs, which no delegator forwards.
  boolean hasImportedDeletes(SegmentRecord record, LoadedCopy copy) {
    return !loadContext.dataCoord.importAddsDeletes(collection)
        || deltasToLoad(record).stream()
            .filter(delta -> loadContext.dataCoord.useOf(delta) == LogUse.IMPORTED)
            .allMatch(delta -> copy.files().deltas().contains(delta.id()));
  }

  /// A shard's first view has all imported segments, and so needs all their deletes.
  private List<DeltaLogMeta> deltasToLoad(SegmentRecord record) {
    boolean isWatched = shard.replicas().stream().anyMatch(each -> each.session.isWatched());
    return shard.stored().deltasFor(record.meta()).stream()
        .filter(delta -> !isWatched || loadContext.dataCoord.useOf(delta) != LogUse.WITHHELD)
        .toList();
  }

  /// Returns whether the copy is loaded and either has or will receive all its deletes.
  boolean isReady(TargetCopy copy) {
    return distribution.copiesOf(copy.record.id()).containsKey(copy.node)
        && (copy.receivesDeletes || hasAllDeltas(copy.record, copy.node));
  }

  /// Returns whether the copy was loaded with every delta log that may affect it.
  private boolean hasAllDeltas(SegmentRecord record, NodeId node) {
    LoadedCopy loaded = distribution.copyOn(node, record.id());
    return loaded != null && hasAllDeltas(record, loaded.files());
  }

  private boolean hasAllDeltas(SegmentRecord record, LoadedFiles files) {
    for (DeltaLogMeta delta : deltasToLoad(record)) {
      if (!files.deltas().contains(delta.id())) {
        return false;
      }
    }
    return true;
  }

  private SegmentMeta withoutCorruptIndexes(SegmentMeta target, CopyId copy) {
    LoadFailure failure = distribution.failures.get(copy);
    if (failure == null || failure.skippedIndexes().isEmpty()) {
      return target;
    }
    return target.withIndexes(
        target.indexes().stream()
            .filter(
                index -> index.path().isEmpty() || !failure.skippedIndexes().contains(index.path()))
            .toList());
  }

  private static Set<String> pathsOf(SegmentMeta segment) {
    Set<String> paths = new TreeSet<>();
    for (SegmentIndexMeta index : segment.indexes()) {
      if (!index.path().isEmpty()) {
        paths.add(index.path());
      }
    }
    return paths;
  }

  private void load(SegmentRecord record, SegmentMeta target, CopyId copy) {
    SegmentId id = record.id();
    NodeId node = copy.node();
    LoadSegment request = new LoadSegment(target, deltasToLoad(record), modes(record, copy));
    distribution.onLoadStarted(id, node);
    long gigabytes = Math.max(1, record.meta().stats().sizeBytes() >> 30);
    loadContext.loop.finish(
        loadContext.loop.rpc(
            "load segment " + id,
            loadContext.config.segmentTimeout().multipliedBy(gigabytes),
            context -> loadContext.queryNodes.node(node).load(context, request)),
        (response, error) -> {
          if (error == null) {
            loadContext.penalties.recordSuccess(node);
            onLoaded(request, copy, response);
          } else {
            distribution.onLoadFinished(id, node, /* loaded= */ null);
            onLoadFailed(request, copy, error);
          }
          shard.postStep();
          loadContext.slots.release(node);
        });
  }

  /// Returns the mmap and warm-up settings with which to load a copy.
  private LoadModes modes(SegmentRecord record, CopyId copy) {
    CollectionMeta meta = loadContext.catalog.collection(collection);
    if (meta == null) {
      return LoadModes.UNSPECIFIED;
    }
    List<IndexMeta> indexes = loadContext.catalog.indexes(collection);
    LoadModes modes = LoadModes.of(meta, indexes);
    LoadFailure failure = distribution.failures.get(copy);
    // Fall back to mmap: until the load succeeds, the delegator must keep the rows in a growing
    // segment. A collection that reopens was admitted before others took its memory.
    return failure != null
            && failure.error().code() == ErrorCode.MEMORY_LIMIT_EXCEEDED
            && (shard.serves(record.meta().location().partitionId()) || shard.wasClosed())
        ? modes.withAllMapped(meta, indexes)
        : modes;
  }

  private void onLoaded(LoadSegment request, CopyId copy, SegmentLoaded response) {
    Set<Long> deltas = new TreeSet<>();
    request.deltas().forEach(delta -> deltas.add(delta.id()));
    LoadedCopy previous = distribution.copyOn(copy.node(), copy.segment());
    if (previous != null) {
      deltas.addAll(previous.files().deltas());
    }
    LoadedFiles files = new LoadedFiles(pathsOf(request.segment()), deltas);
    distribution.onLoadFinished(
        copy.segment(),
        copy.node(),
        new LoadedCopy(files, response.rows(), response.memoryBytes()));
    LoadFailure failure = distribution.failures.remove(copy);
    if (failure != null && !failure.skippedIndexes().isEmpty()) {
      // Keep skipping the corrupt files until they are removed from the segment's record.
      distribution.failures.put(
          copy,
          new LoadFailure(
              /* count= */ 0,
              failure.error(),
              loadContext.loop.nanoTime(),
              failure.skippedIndexes()));
    }
  }

  /// Records a failed load. After an unreadable index file the load is due again at once, without
  /// that file, and likewise after an obsolete delta log. Other failures back off.
  private void onLoadFailed(LoadSegment request, CopyId copy, DbException error) {
    LoadFailure previous = distribution.failures.get(copy);
    String reason = String.valueOf(error.getMessage());
    Set<String> skipped = new TreeSet<>(previous == null ? Set.of() : previous.skippedIndexes());
    String corruptPath = isCorruption(error) ? error.objectKey() : null;
    if (corruptPath != null && pathsOf(request.segment()).contains(corruptPath)) {
      skipped.add(corruptPath);
      loadContext.reportCorruptIndex(collection, copy.segment(), corruptPath, reason);
      int count = previous == null ? 0 : previous.count();
      distribution.failures.put(
          copy, new LoadFailure(count, error, loadContext.loop.nanoTime(), skipped));
      return;
    }
    CollectionSegments stored = loadContext.dataCoord.segmentCatalog().of(collection);
    if (isCorruption(error)
        && request.deltas().stream().anyMatch(delta -> stored.delta(delta.id()) == null)) {
      return; // A match has replaced a delta log meanwhile, so its file may be deleted.
    }
    int count = previous == null ? 1 : previous.count() + 1;
    if (isCorruption(error) && RetryPolicy.isWorthLogging(count)) {
      loadContext.dataCoord.scrubber().suspect(collection, request, error);
    }
    if (!isCorruption(error) && error.code() != ErrorCode.MEMORY_LIMIT_EXCEEDED) {
      loadContext.penalties.recordFailure(copy.node()); // Other segments would fail there too.
    }
    Duration delay = LoadContext.BACKOFF.delayAfterFailures(count);
    distribution.failures.put(
        copy,
        new LoadFailure(count, error, loadContext.loop.nanoTime() + delay.toNanos(), skipped));
    if (RetryPolicy.isWorthLogging(count)) {
      log.atWarn()
          .addKeyValue("collection", collection)
          .addKeyValue("segment", copy.segment())
          .addKeyValue("node", copy.node())
          .addKeyValue("failures", count)
          .addKeyValue("reason", reason)
          .log("failed to load segment; retrying");
    }
  }

  private static boolean isCorruption(DbException error) {
    return error.code() == ErrorCode.SEGMENT_LOAD_FAILED
        || error.code() == ErrorCode.DATA_INTEGRITY
        || error.code() == ErrorCode.IO_KEY_NOT_FOUND;
  }

  /// Returns the failures on the nodes where the segments are placed now.
  private List<LoadFailure> currentFailures() {
    return distribution.failures.entrySet().stream()
        .filter(entry -> targetCopies.contains(entry.getKey()))
        .map(Map.Entry::getValue)
        .toList();
  }

  /// Returns the error message of a failing segment load, or null if there is none.
  @Nullable String failureReason() {
    for (LoadFailure failure : currentFailures()) {
      if (failure.count() > 0) {
        return ErrorText.ofLoad(failure.error());
      }
    }
    return null;
  }

  /// Returns whether a load fails because of corrupt or missing data rather than an outage.
  boolean hasCorruptData() {
    return currentFailures().stream()
        .anyMatch(failure -> failure.count() > 0 && isCorruption(failure.error()));
  }

  /// Returns the message of a load that was rejected for lack of memory, or null if there is none.
  @Nullable String memoryRejection() {
    for (LoadFailure failure : currentFailures()) {
      if (failure.error().code() == ErrorCode.MEMORY_LIMIT_EXCEEDED) {
        return failure.error().getMessage();
      }
    }
    return null;
  }

  /// Releases copies, retrying failures. `callback` runs once per node, when the node has released
  /// them or has left the cluster.
  void release(Map<NodeId, List<SegmentId>> copies, Runnable callback) {
    copies.forEach((node, segments) ->
        segments.forEach(segment -> {
          distribution.onReleaseStarted(segment, node);
          loadContext.inventory.forget(segment, node);
        }));
    copies.forEach((node, segments) ->
        loadContext.loop.finish(
            Repeat.untilDone(
                loadContext.loop.scheduler(),
                "releasing segments " + segments + " on node " + node,
                LoadContext.BACKOFF::delayAfterFailures,
                () -> tryRelease(node, segments)),
            (_, _) -> {
              segments.forEach(segment -> distribution.onReleased(segment, node));
              callback.run();
            }));
  }

  private CompletableFuture<Boolean> tryRelease(NodeId node, List<SegmentId> segments) {
    if (!loadContext.topology.queryNodes().contains(node)) {
      return CompletableFuture.completedFuture(true);
    }
    ReleaseSegments request = new ReleaseSegments(segments, loadContext.epoch);
    return loadContext
        .loop
        .rpc(
            "release segments " + segments,
            loadContext.config.segmentTimeout(),
            context -> loadContext.queryNodes.node(node).release(context, request))
        .thenApply(_ -> true);
  }
}
