package io.elanus.role.coord.compaction;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.NodeId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.id.VChannel;
import io.elanus.base.time.HybridTs;
import io.elanus.role.coord.segment.AttemptTracker;
import io.elanus.role.coord.segment.CollectionSegments;
import io.elanus.role.coord.segment.DataCoordConfig;
import io.elanus.role.coord.segment.ObjectPaths;
import io.elanus.role.coord.segment.SchedulerDeps;
import io.elanus.role.coord.segment.SegmentChange;
import io.elanus.role.coord.segment.SegmentDeletes;
import io.elanus.role.coord.segment.SegmentRecord;
import io.elanus.role.coord.segment.TaskAttempts;
import io.elanus.role.coord.task.CallOutcome;
import io.elanus.role.coord.task.DataLoop;
import io.elanus.role.coord.task.DataNodeSlots;
import io.elanus.wire.meta.DeltaLogMeta;
import io.elanus.wire.service.DataNodeService.DeletesMatched;
import io.elanus.wire.service.DataNodeService.MatchDeletes;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Queue;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Has DataNodes match the delta logs of shards against the keys of their segments, like the
/// level-zero compaction of Milvus, and records the [SegmentDeletes]. A shard's delta log becomes
/// obsolete once all segments are matched, without any of them being rewritten.
///
/// A collection has at most one *round* at a time, which matches its segments batch by batch. Each
/// result replaces the previous one, so a round can be repeated or interrupted at any point.
///
/// Confined to the coordinator's data loop.
final class DeleteMatchScheduler {
  private static final Logger log = LoggerFactory.getLogger(DeleteMatchScheduler.class);
  private static final Duration PAUSE_POLL_INTERVAL = Duration.ofMillis(200);
  private static final Duration TIMEOUT = Duration.ofHours(1);

  /// Keeps a transaction within the operation limit of the metadata store.
  private static final int MAX_RECORDS_PER_TXN = 100;

  private final SchedulerDeps deps;
  private final DataLoop loop;
  private final DataCoordConfig.Compaction config;
  private final CompactionScheduler.Observer observer;
  private final AttemptTracker attempts;
  private final Function<CollectionId, Set<SegmentId>> reserved;
  private final DataNodeSlots slots;
  private final Map<CollectionId, Round> rounds = new TreeMap<>();
  private boolean closed;

  /// Creates an idle scheduler.
  ///
  /// @param reserved returns the segments whose delta logs must not change, because a compaction
  ///   may be reading them
  DeleteMatchScheduler(
      SchedulerDeps deps,
      DataCoordConfig.Compaction config,
      CompactionScheduler.Observer observer,
      AttemptTracker attempts,
      Function<CollectionId, Set<SegmentId>> reserved) {
    this.deps = deps;
    this.loop = deps.loop();
    this.config = config;
    this.observer = observer;
    this.attempts = attempts;
    this.reserved = reserved;
    this.slots = new DataNodeSlots(loop, deps.nodes());
  }

  /// Cancels all rounds and starts no more.
  void close() {
    closed = true;
    slots.close();
    rounds.values().forEach(Round::cancel);
  }

  /// Cancels the rounds of dropped collections.
  void cancelObsolete() {
    List.copyOf(rounds.values()).stream()
        .filter(round -> deps.catalog().collection(round.collection) == null)
        .forEach(Round::cancel);
  }

  boolean isRunning(CollectionId id) {
    return rounds.containsKey(id);
  }

  /// Starts a round for a collection that has none.
  ///
  /// @param onFinished receives the first error, or null, in a later task of the loop
  void start(
      CollectionId id, List<SegmentRecord> segments, Consumer<@Nullable DbException> onFinished) {
    Round round = new Round(id, batchesOf(segments), onFinished);
    rounds.put(id, round);
    loop.post(round::next);
  }

  /// Divides segments into batches of one shard that are no larger than the inputs of a compaction.
  /// A segment whose match has failed is matched alone, so that it does not use up the attempts of
  /// the others.
  private Deque<List<SegmentId>> batchesOf(List<SegmentRecord> segments) {
    Deque<List<SegmentId>> batches = new ArrayDeque<>();
    List<SegmentRecord> byShard = new ArrayList<>(segments);
    byShard.sort(Comparator.comparing(DeleteMatchScheduler::shardOf));
    List<SegmentId> batch = new ArrayList<>();
    VChannel shard = null;
    long bytes = 0;
    for (SegmentRecord record : byShard) {
      if (record.attemptsOf(TaskAttempts.MATCH).assumingStopped().failures() > 0) {
        batches.add(List.of(record.id()));
        continue;
      }
      bytes += record.meta().stats().sizeBytes();
      if (!shardOf(record).equals(shard)
          || bytes > config.targetBytes()
          || batch.size() == DataCoordConfig.Compaction.MAX_INPUTS) {
        batch = new ArrayList<>();
        batches.add(batch);
        shard = shardOf(record);
        bytes = record.meta().stats().sizeBytes();
      }
      batch.add(record.id());
    }
    return batches;
  }

  private static VChannel shardOf(SegmentRecord record) {
    return record.meta().location().vchannel();
  }

  /// Returns whether a batch can fail like this although most of its segments would succeed alone.
  private static boolean mayConcernOneSegment(DbException error) {
    return switch (error.code()) {
      case SEGMENT_LOAD_FAILED, DATA_INTEGRITY, IO_KEY_NOT_FOUND, MEMORY_LIMIT_EXCEEDED -> true;
      default -> false;
    };
  }

  private final class Round {
    final CollectionId collection;
    final Deque<List<SegmentId>> batches;
    final Consumer<@Nullable DbException> onFinished;
    Cancellation cancellation = new Cancellation();
    List<SegmentId> batch = List.of();
    @Nullable NodeId node;
    int memoryWaits;
    @Nullable DbException firstError;

    Round(
        CollectionId collection,
        Deque<List<SegmentId>> batches,
        Consumer<@Nullable DbException> onFinished) {
      this.collection = collection;
      this.batches = batches;
      this.onFinished = onFinished;
    }

    void cancel() {
      batches.clear();
      cancellation.cancel(
          DbException.withMessageSuffix(ErrorCode.CANCELED, "the deletes are no longer needed"));
    }

    void next() {
      if (closed) {
        return;
      }
      if (batches.isEmpty()) {
        rounds.remove(collection);
        attempts.prune();
        onFinished.accept(firstError);
        return;
      }
      batch = batches.remove();
      cancellation = new Cancellation();
      slots.submit(collection, this::begin);
    }

    private void begin(NodeId assigned) {
      node = assigned;
      Consumer<DbException> onError =
          error -> {
            slots.release(collection, assigned);
            onFailed(AttemptTracker.asOutage(error));
          };
      deps.ids()
          .next(
              id ->
                  attempts.begin(
                      collection, batch, TaskAttempts.MATCH, () -> send(assigned, id), onError),
              onError);
    }

    private void onFailed(DbException error) {
      log.atWarn()
          .addKeyValue("collection", collection)
          .addKeyValue("segments", batch)
          .addKeyValue("reason", error.getMessage())
          .log("failed to match deletes");
      boolean isSplit = batch.size() > 1 && mayConcernOneSegment(error);
      // A DataNode reports RATE_LIMIT while other tasks hold the memory that this one needs.
      boolean waits =
          error.code() == ErrorCode.RATE_LIMIT
              && ++memoryWaits <= CompactionScheduler.MAX_MEMORY_WAITS;
      if (isSplit) {
        batch.forEach(segment -> batches.add(List.of(segment)));
      } else if (waits) {
        batches.addFirst(batch);
      } else if (firstError == null) {
        firstError = error;
      }
      Duration delay =
          waits ? CompactionScheduler.BACKOFF.delayAfterFailures(memoryWaits) : Duration.ZERO;
      attempts.recordFailure(
          collection,
          batch,
          TaskAttempts.MATCH,
          Objects.requireNonNull(node),
          isSplit ? AttemptTracker.asOutage(error) : error,
          () -> loop.schedule(delay, this::next));
    }

    private void send(NodeId node, long taskId) {
      CollectionSegments state = deps.segments().of(collection);
      List<MatchDeletes.Input> inputs = new ArrayList<>();
      Map<Long, DeltaLogMeta> deltas = new TreeMap<>();
      for (SegmentId id : batch) {
        SegmentRecord record = state.record(id);
        if (record != null && record.isLive()) {
          inputs.add(new MatchDeletes.Input(record.meta(), record.knownDeletes().rows()));
          state.deltasFor(record.meta()).forEach(delta -> deltas.put(delta.id(), delta));
        }
      }
      if (inputs.isEmpty()) {
        slots.release(collection, node);
        loop.post(this::next);
        return;
      }
      VChannel shard = inputs.getFirst().segment().location().vchannel();
      // Only the checkpoint guarantees that no earlier delete is still to be reported.
      HybridTs upTo = state.checkpointTick(shard);
      MatchDeletes request =
          new MatchDeletes(
              inputs,
              deltas.values().stream().filter(delta -> upTo.isAtLeast(delta.minTs())).toList(),
              upTo,
              ObjectPaths.DELTAS + collection + "/" + shard + "/" + taskId + "-");
      loop.callTask(
          "match the deletes of segments " + batch,
          TIMEOUT,
          cancellation,
          context -> deps.nodes().node(node).matchDeletes(context, request),
          (CallOutcome<DeletesMatched> outcome) -> {
            slots.release(collection, node);
            switch (outcome) {
              case CallOutcome.Success<DeletesMatched>(var matched) ->
                  commitNext(new ArrayDeque<>(matched.results()), upTo);
              case CallOutcome.Failure<DeletesMatched>(var error) -> onFailed(error);
            }
          });
    }

    /// Commits as many results as fit in a transaction, and then the remaining ones.
    private void commitNext(Queue<DeletesMatched.Result> remaining, HybridTs upTo) {
      if (remaining.isEmpty() || closed) {
        next();
        return;
      }
      List<DeletesMatched.Result> results = new ArrayList<>();
      int logs = 0;
      while (!remaining.isEmpty()
          && results.size() + logs + remaining.element().logs().size() < MAX_RECORDS_PER_TXN) {
        logs += remaining.element().logs().size();
        results.add(remaining.remove());
      }
      deps.ids()
          .next(
              logs,
              ids -> commit(results, ids, upTo, () -> commitNext(remaining, upTo)),
              error -> onFailed(AttemptTracker.asOutage(error)));
    }

    private void commit(
        List<DeletesMatched.Result> results, List<Long> ids, HybridTs upTo, Runnable then) {
      // A segment's delta logs must not mix deletes from both sides of a sync point.
      if (observer.isPaused() && !closed) {
        loop.schedule(PAUSE_POLL_INTERVAL, () -> commit(results, ids, upTo, then));
        return;
      }
      loop.whenComplete(
          deps.segments()
              .change(
                  collection,
                  (state, change) -> {
                    Queue<Long> unused = new ArrayDeque<>(ids);
                    Set<SegmentId> busy = reserved.apply(collection);
                    for (DeletesMatched.Result result : results) {
                      SegmentRecord record = state.record(result.segment());
                      boolean isLost =
                          result.logs().stream()
                              .map(DeltaLogMeta::path)
                              .anyMatch(observer::wasRemovedAsOrphan);
                      if (record != null && record.isLive()) {
                        record = record.withAttempts(TaskAttempts.none(TaskAttempts.MATCH));
                        if (!isLost && !busy.contains(record.id())) {
                          put(change, record, result, unused, upTo);
                          continue;
                        }
                        change.put(record);
                      }
                      result.logs().forEach(delta -> observer.discard(delta.path()));
                    }
                    return true;
                  }),
          outcome -> {
            if (outcome instanceof CallOutcome.Failure<Boolean>(var error)) {
              onFailed(AttemptTracker.asOutage(error));
            } else {
              results.forEach(result ->
                  attempts.recordSuccess(collection, result.segment(), TaskAttempts.MATCH));
              observer.onDeletesMatched(collection);
              then.run();
            }
          });
    }
  }

  private static void put(
      SegmentChange change,
      SegmentRecord record,
      DeletesMatched.Result result,
      Queue<Long> ids,
      HybridTs upTo) {
    List<Long> logs = new ArrayList<>();
    for (DeltaLogMeta delta : result.logs()) {
      logs.add(ids.remove());
      change.put(delta.withId(logs.getLast()));
    }
    boolean isUnchanged = result.rows() > 0 && logs.isEmpty();
    change.put(
        record.withDeletes(
            new SegmentDeletes(
                upTo,
                isUnchanged ? record.knownDeletes().logs() : logs,
                result.rows(),
                result.quantiles())));
  }
}
