package io.elanus.role.query.load;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.Loop;
import io.elanus.base.loop.Tasks;
import io.elanus.base.loop.Threads;
import io.elanus.base.loop.WorkPool;
import io.elanus.base.time.Clock;
import io.elanus.base.time.Timers;
import io.elanus.role.query.QueryMetrics;
import io.elanus.wire.meta.SegmentIndexMeta;
import io.elanus.wire.service.Done;
import io.elanus.wire.service.QueryNodeService.HeldSegment;
import io.elanus.wire.service.QueryNodeService.ListHeldSegments;
import io.elanus.wire.service.QueryNodeService.LoadSegment;
import io.elanus.wire.service.QueryNodeService.ReleaseSegments;
import io.elanus.wire.service.QueryNodeService.SegmentLoaded;
import io.elanus.wire.service.QueryNodeService.SegmentState;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Future;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Owns the sealed segments of a QueryNode: loads, warms up and releases them, and hands out
/// references to readers. A released segment is freed when its last reference is dropped.
///
/// Thread-safe. All loads and releases of a segment run in order on one blocking loop, chosen by
/// segment id.
final class SealedSegmentManager implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(SealedSegmentManager.class);
  private static final int MIN_LOADERS = 4;

  /// Loads from a remote store mostly wait for it, so they should rarely share a loop. An idle loop
  /// has no thread, and the coordinator limits the concurrent loads.
  private static final int REMOTE_LOADERS = 251;

  private static final int LOADER_MAILBOX = 16_384;

  /// Bounds the delta log ids in one listing, because each segment may have thousands.
  private static final int MAX_LISTED_DELTAS = 100_000;

  private final SegmentLoader loader;
  private final QueryMetrics metrics;
  private final Clock clock;
  private final List<Loop> loops = new ArrayList<>();
  private final WorkPool warmups;
  private final Loop watchLoop;
  private final Timers.Cancellable watchTimer;
  private final Map<SegmentId, LoadedSegment> segments = new ConcurrentHashMap<>();

  /// The number of queued or running loads and releases of each segment. Guarded by `this`.
  private final Map<SegmentId, Integer> pending = new HashMap<>();

  /// The highest epoch of a coordinator that has listed the segments. Guarded by `this`.
  private long listedEpoch;

  SealedSegmentManager(SegmentLoader loader, Threads threads, QueryMetrics metrics) {
    this.loader = loader;
    this.metrics = metrics;
    this.clock = threads.clock();
    int loaders = loader.isRemote() ? REMOTE_LOADERS : Math.max(MIN_LOADERS, threads.cores());
    for (int i = 0; i < loaders; i++) {
      loops.add(threads.blockingLoop("query/load/" + i, LOADER_MAILBOX));
    }
    this.warmups = threads.pool("query/warmup", 1, LOADER_MAILBOX);
    this.watchLoop = threads.blockingLoop("query/watch", LOADER_MAILBOX);
    FileWatcher watcher = new FileWatcher(segments.values());
    this.watchTimer =
        loader.mapsFiles()
            ? threads.timers().every(FileWatcher.INTERVAL, watchLoop, watcher)
            : () -> {};
  }

  /// Loads a segment, or refreshes its indexes and deletes if it is already loaded.
  CompletableFuture<SegmentLoaded> load(LoadSegment request) {
    addPending(request.segment().id());
    return runPending(request.segment().id(), () -> loadNow(request));
  }

  /// Unloads segments, unless a later coordinator has listed them. Idempotent.
  CompletableFuture<Done> release(ReleaseSegments request) {
    synchronized (this) {
      if (request.epoch() < listedEpoch) {
        return CompletableFuture.failedFuture(
            DbException.withMessageSuffix(
                ErrorCode.SERVICE_UNAVAILABLE, "a later coordinator has taken over this node"));
      }
      request.segments().forEach(this::addPending);
    }
    return Futures.allOf(request.segments(), id -> runPending(id, () -> releaseNow(id)))
        .thenApply(_ -> Done.INSTANCE);
  }

  CompletableFuture<Done> quarantine(SegmentId id) {
    addPending(id);
    return runPending(
        id,
        () -> {
          LoadedSegment loaded = acquire(id);
          if (loaded != null) {
            try {
              loaded.segment().quarantineIfChanged();
            } finally {
              loaded.segment().release();
            }
          }
          return Done.INSTANCE;
        });
  }

  /// Lists the segments in order of id. One that is listed with its state stays loaded until this
  /// coordinator or a later one releases it.
  synchronized List<HeldSegment> list(ListHeldSegments request) {
    listedEpoch = Math.max(listedEpoch, request.epoch());
    List<HeldSegment> held = new ArrayList<>();
    long deltas = 0;
    for (LoadedSegment segment : new TreeMap<>(segments).values()) {
      SegmentState state = null;
      if (request.withState() && deltas < MAX_LISTED_DELTAS && !pending.containsKey(segment.id())) {
        state = segment.state();
        deltas += state.deltas().size();
      }
      held.add(
          new HeldSegment(
              segment.id(),
              segment.location(),
              state,
              List.copyOf(segment.corruptIndexes),
              segment.segment().setSuspect(false)));
    }
    return held;
  }

  /// Returns the loaded segments in no particular order, without acquiring them.
  Stream<LoadedSegment> stream() {
    return segments.values().stream();
  }

  /// Acquires a reference that the caller must release. Returns null if the segment is not loaded.
  @Nullable LoadedSegment acquire(SegmentId id) {
    LoadedSegment found = segments.get(id);
    return found != null && found.segment().retain() ? found : null;
  }

  /// Acquires those of the given segments that belong to `partitions`; an empty list selects all.
  ///
  /// @throws DbException `SEGMENT_NOT_LOADED` if any segment is missing; no references are kept
  ///   then
  List<LoadedSegment> acquireAll(List<SegmentId> ids, List<PartitionId> partitions) {
    List<LoadedSegment> acquired = new ArrayList<>(ids.size());
    for (SegmentId id : ids) {
      LoadedSegment segment = acquire(id);
      if (segment == null) {
        LoadedSegment.releaseAll(acquired);
        throw DbException.withFields(ErrorCode.SEGMENT_NOT_LOADED, "segment", id);
      }
      acquired.add(segment);
    }
    if (partitions.isEmpty()) {
      return acquired;
    }
    List<LoadedSegment> selected = new ArrayList<>(acquired.size());
    for (LoadedSegment segment : acquired) {
      if (partitions.contains(segment.partition())) {
        selected.add(segment);
      } else {
        segment.segment().release();
      }
    }
    return selected;
  }

  private Loop loopOf(SegmentId id) {
    return loops.get((int) Long.remainderUnsigned(id.value(), loops.size()));
  }

  private synchronized void addPending(SegmentId id) {
    pending.merge(id, 1, Integer::sum);
  }

  private synchronized void removePending(SegmentId id) {
    pending.computeIfPresent(id, (_, count) -> count == 1 ? null : count - 1);
  }

  /// Runs `work`, for which [#addPending] was called, on the segment's loop.
  private <T> CompletableFuture<T> runPending(SegmentId id, Supplier<T> work) {
    CompletableFuture<T> result = new CompletableFuture<>();
    Tasks.executeOrFail(
        loopOf(id),
        () -> {
          try {
            result.complete(runThenRemovePending(id, work));
          } catch (RuntimeException | InternalError e) {
            result.completeExceptionally(e);
          }
        },
        rejected -> {
          removePending(id);
          result.completeExceptionally(rejected);
        });
    return result;
  }

  private <T> T runThenRemovePending(SegmentId id, Supplier<T> work) {
    try {
      return work.get();
    } finally {
      removePending(id);
    }
  }

  private SegmentLoaded loadNow(LoadSegment request) {
    SegmentId id = request.segment().id();
    long start = clock.nanoTime();
    LoadedSegment existing = segments.get(id);
    if (existing != null) {
      loader.refresh(existing, request);
      warmUp(existing);
      return toResponse(existing);
    }
    LoadedSegment created = loader.load(request);
    created
        .segment()
        .enableInterimIndexes(
            request.segment().indexes().stream()
                .map(SegmentIndexMeta::fieldId)
                .collect(Collectors.toSet()),
            task -> runInBackground(created, List.of(task)));
    created.segment().enableAutomaticIndexes(task -> submit(created, task));
    created.reportedBytes = created.segment().memoryBytes();
    segments.put(id, created);
    warmUp(created);
    long nanos = clock.nanoTime() - start;
    metrics.addSegments(1, created.segment().rows(), created.reportedBytes);
    metrics.recordLoad(nanos);
    log.atInfo()
        .addKeyValue("segment", id)
        .addKeyValue("rows", created.segment().rows())
        .addKeyValue("tookUs", nanos / 1000)
        .log("segment loaded");
    return toResponse(created);
  }

  /// Schedules the segment's asynchronous warm-up. If the queue is full, files are read on first
  /// use instead.
  private void warmUp(LoadedSegment segment) {
    runInBackground(segment, segment.takeWarmups());
  }

  private void runInBackground(LoadedSegment segment, List<Runnable> reads) {
    if (reads.isEmpty()) {
      return;
    }
    if (!Tasks.tryExecute(warmups, () -> reads.forEach(read -> runIfLoaded(segment, read)))) {
      log.atInfo()
          .addKeyValue("segment", segment.id())
          .log("warm-up queue is full, skipping warm-up");
    }
  }

  /// Returns a future that completes when `read` has run, or is known never to run.
  private Future<?> submit(LoadedSegment segment, Runnable read) {
    CompletableFuture<Void> ended = new CompletableFuture<>();
    Runnable task =
        () -> {
          try {
            runIfLoaded(segment, read);
          } finally {
            ended.complete(null);
          }
        };
    Tasks.executeOrFail(warmups, task, ended::completeExceptionally);
    return ended;
  }

  private void runIfLoaded(LoadedSegment segment, Runnable read) {
    if (segments.get(segment.id()) != segment || !segment.segment().retain()) {
      return;
    }
    try (var _ = segment.segment().indexReads().pin()) {
      segment.files.restore();
      read.run();
    } catch (DbException | InternalError e) {
      // Logging is enough: reads that need this file fail with the same error.
      log.atWarn()
          .addKeyValue("segment", segment.id())
          .addKeyValue("reason", e.getMessage())
          .log("failed to warm up segment file");
    } finally {
      segment.segment().release();
    }
  }

  private static SegmentLoaded toResponse(LoadedSegment segment) {
    return new SegmentLoaded(
        segment.id(), segment.segment().rows(), segment.segment().memoryBytes());
  }

  private Done releaseNow(SegmentId id) {
    LoadedSegment removed = segments.remove(id);
    if (removed != null) {
      metrics.addSegments(-1, -removed.segment().rows(), -removed.reportedBytes);
      removed.segment().release();
      log.atInfo().addKeyValue("segment", id).log("segment released");
    }
    return Done.INSTANCE;
  }

  /// Releases all segments and stops the loader threads. Idempotent.
  @Override
  public void close() {
    watchTimer.cancel();
    watchLoop.close();
    warmups.cancel();
    List.copyOf(segments.keySet()).forEach(this::releaseNow);
    warmups.close();
    loops.forEach(Loop::close);
  }
}
