package io.elanus.role.coord.index;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.IndexId;
import io.elanus.base.id.NodeId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.time.ExponentialBackoff;
import io.elanus.base.time.Timers;
import io.elanus.role.coord.context.CatalogView;
import io.elanus.role.coord.segment.AttemptTracker;
import io.elanus.role.coord.segment.DataCoordConfig;
import io.elanus.role.coord.segment.ObjectPaths;
import io.elanus.role.coord.segment.SchedulerDeps;
import io.elanus.role.coord.segment.SegmentCatalog;
import io.elanus.role.coord.segment.SegmentRecord;
import io.elanus.role.coord.segment.TaskAttempts;
import io.elanus.role.coord.task.CallOutcome;
import io.elanus.role.coord.task.Coalescer;
import io.elanus.role.coord.task.DataLoop;
import io.elanus.role.coord.task.IdPool;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.IndexMeta;
import io.elanus.wire.meta.SegmentIndexMeta;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.service.DataNodeService;
import io.elanus.wire.service.DataNodeService.BuildIndex;
import io.elanus.wire.service.DataNodeService.IndexBuilt;
import io.elanus.wire.service.ServiceRegistry;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Builds the missing index files of live segments on DataNodes.
///
/// Pending builds are derived from the catalogs alone, so they resume after a restart.
/// [AttemptTracker] decides when a failed build is retried, and obsolete builds are cancelled.
///
/// Collections are served round-robin. If long builds occupy all slots of a node, a collection
/// without a running build gets an extra slot.
///
/// [Retired][io.elanus.wire.meta.IndexVersions] files are *rebuilt* one at a time on nodes that
/// have no other build. A rebuild takes no slot, and the old file serves until it is replaced.
///
/// Confined to the coordinator's data loop.
public final class IndexScheduler {
  private static final Logger log = LoggerFactory.getLogger(IndexScheduler.class);
  private static final Duration MAX_RETRY_DELAY = Duration.ofMinutes(1);
  private static final Duration NO_NODE_RETRY_DELAY = Duration.ofSeconds(1);

  /// The age after which a build no longer blocks other collections.
  private static final Duration LONG_BUILD = Duration.ofSeconds(5);

  /// The number of builds per node that may exceed `tasksPerNode` while long builds fill its slots.
  private static final int EXTRA_SLOTS = 6;

  /// Builds with this many failures start [#SUSPECT_GAP] apart, so that one that crashes the
  /// process does not exhaust the attempts of the others.
  private static final int SUSPECT_FAILURES = 2;

  private static final Duration SUSPECT_GAP = Duration.ofMinutes(1);

  /// Bounds a collection's queue, since it can need a build for each pair of segment and index.
  private static final int MAX_PENDING = 1024;

  /// A segment gets no more index files than this while its collection has no room for records.
  private static final int MAX_FILES_WHEN_FULL = 64;

  record Task(CollectionId collection, SegmentId segment, IndexId index)
      implements Comparable<Task> {
    @Override
    public int compareTo(Task other) {
      int order = segment.compareTo(other.segment);
      return order != 0 ? order : index.compareTo(other.index);
    }
  }

  private record Build(
      NodeId node,
      long startedNanos,
      boolean isSuspect,
      boolean isRebuild,
      Cancellation cancellation) {}

  private final DataLoop loop;
  private final CatalogView catalog;
  private final SegmentCatalog segments;
  private final ServiceRegistry<DataNodeService> nodes;
  private final IdPool ids;
  private final DataCoordConfig.Indexing config;
  private final BiConsumer<CollectionId, SegmentRecord> onBuildFinished;
  private final Consumer<String> onFileReplaced;
  private final AttemptTracker attempts;
  private final Coalescer<CollectionId> scans;

  /// Has no empty sets.
  private final TreeMap<CollectionId, TreeSet<Task>> pending = new TreeMap<>();

  /// The collections that need more builds than are pending.
  private final Set<CollectionId> backlogged = new TreeSet<>();

  private final TreeSet<Task> pendingRebuilds = new TreeSet<>();
  private final TreeMap<Task, Build> running = new TreeMap<>();

  /// The collection whose build started last.
  private CollectionId lastServed = new CollectionId(0);

  private Timers.@Nullable Cancellable retry;
  private boolean closed;

  /// Creates an idle scheduler.
  ///
  /// @param onBuildFinished receives the segment after a successful or failed build is recorded
  /// @param onFileReplaced receives the key of a retired file once no record refers to it
  public IndexScheduler(
      SchedulerDeps deps,
      DataCoordConfig.Indexing config,
      BiConsumer<CollectionId, SegmentRecord> onBuildFinished,
      Consumer<String> onFileReplaced) {
    this.loop = deps.loop();
    this.catalog = deps.catalog();
    this.segments = deps.segments();
    this.nodes = deps.nodes();
    this.ids = deps.ids();
    this.config = config;
    this.onBuildFinished = onBuildFinished;
    this.onFileReplaced = onFileReplaced;
    this.scans = new Coalescer<>(loop, segments::recordCount, this::scheduleMissingNow);
    this.attempts =
        new AttemptTracker(deps, new ExponentialBackoff(config.retryDelay(), MAX_RETRY_DELAY));
  }

  /// Cancels all builds and starts no more.
  public void close() {
    closed = true;
    pending.clear();
    pendingRebuilds.clear();
    running.values().forEach(IndexScheduler::cancel);
    if (retry != null) {
      retry.cancel();
    }
  }

  /// Queues a build for every missing or retired index file of a collection. Idempotent.
  public void scheduleMissing(CollectionId id) {
    scans.request(id);
  }

  private void scheduleMissingNow(CollectionId id) {
    CollectionMeta collection = catalog.collection(id);
    if (collection == null || closed) {
      return;
    }
    cancelObsolete();
    List<IndexMeta> indexes = catalog.indexesToBuild(id);
    int maxFiles = segments.isFull(id) ? MAX_FILES_WHEN_FULL : Integer.MAX_VALUE;
    for (SegmentRecord record : segments.of(id).live()) {
      if (pendingCount(id) >= MAX_PENDING) {
        backlogged.add(id);
        break;
      }
      SegmentMeta segment = record.meta();
      Stream<IndexMeta> missing =
          indexes.stream()
              .filter(
                  index -> IndexFilePolicy.isMissing(segment, index, collection, config.minRows()))
              .filter(
                  index -> attempts.delayNanos(record, index.id().value()) != AttemptTracker.NEVER)
              .limit(Math.max(0, maxFiles - segment.indexes().size()));
      Stream<IndexMeta> retired =
          indexes.stream().filter(index -> IndexFilePolicy.isRetired(segment, index, collection));
      Stream.concat(missing, retired)
          .map(index -> new Task(id, record.id(), index.id()))
          .filter(task -> !running.containsKey(task))
          .forEach(this::enqueue);
    }
    dispatch();
  }

  private boolean needsBuild(SegmentRecord record, IndexMeta index, CollectionMeta collection) {
    return IndexFilePolicy.isMissing(record.meta(), index, collection, config.minRows())
        || IndexFilePolicy.isRetired(record.meta(), index, collection);
  }

  private boolean isRebuild(Task task) {
    SegmentRecord record = segments.of(task.collection()).record(task.segment());
    return record != null
        && record.meta().indexes().stream().anyMatch(built -> built.indexId().equals(task.index()));
  }

  /// Cancels the builds whose collection, segment or index no longer exists.
  public void cancelObsolete() {
    attempts.prune();
    running.forEach((task, build) -> {
      if (requiredBuild(task) == null) {
        cancel(build);
      }
    });
  }

  private static void cancel(Build build) {
    build
        .cancellation()
        .cancel(
            DbException.withMessageSuffix(
                ErrorCode.CANCELED, "the index build is no longer needed"));
  }

  /// Resets the attempts of an index's failed builds and queues them again.
  public void retry(IndexMeta index) {
    CollectionId id = index.collectionId();
    for (SegmentRecord record : segments.of(id).live()) {
      Task task = new Task(id, record.id(), index.id());
      if (!running.containsKey(task) && failureOf(id, record.id(), index.id()) != null) {
        attempts.reset(id, List.of(record.id()), index.id().value(), () -> scheduleMissing(id));
      }
    }
  }

  /// Returns why the build of a missing index file is reported as failed, or null if it is not.
  public @Nullable String failureOf(CollectionId collection, SegmentId segment, IndexId index) {
    SegmentRecord record = segments.of(collection).record(segment);
    return record == null
        ? null
        : attempts.failureOf(
            record, index.value(), running.containsKey(new Task(collection, segment, index)));
  }

  /// Starts due builds while nodes have free slots, then arms a timer for the remaining ones.
  private void dispatch() {
    if (closed) {
      return;
    }
    List<NodeId> liveNodes = nodes.nodes();
    for (Task task = nextDueTask(); task != null; task = nextDueTask()) {
      NodeId node = nodeFor(task, liveNodes);
      if (node == null) {
        scheduleDispatch(NO_NODE_RETRY_DELAY);
        return;
      }
      dequeue(task);
      start(task, node);
    }
    liveNodes.forEach(this::startRebuildIfIdle);
    // The end of a running build dispatches again, so rebuilds need a timer only without one.
    LongStream rebuildDelays =
        running.isEmpty()
            ? pendingRebuilds.stream()
                .mapToLong(task -> Math.max(NO_NODE_RETRY_DELAY.toNanos(), delayNanos(task)))
            : LongStream.empty();
    LongStream.concat(
            pending.values().stream().flatMap(TreeSet::stream).mapToLong(this::delayNanos),
            rebuildDelays)
        .min()
        .ifPresent(delay -> scheduleDispatch(Duration.ofNanos(delay)));
  }

  private int pendingCount(CollectionId id) {
    TreeSet<Task> tasks = pending.get(id);
    return tasks == null ? 0 : tasks.size();
  }

  private void startRebuildIfIdle(NodeId node) {
    if (running.values().stream().anyMatch(build -> build.node().equals(node))) {
      return;
    }
    List<Task> obsolete = new ArrayList<>();
    Task task = firstDue(pendingRebuilds, obsolete);
    obsolete.forEach(this::dequeue);
    if (task != null) {
      dequeue(task);
      start(task, node);
    }
  }

  private void enqueue(Task task) {
    if (isRebuild(task)) {
      pendingRebuilds.add(task);
    } else {
      pending.computeIfAbsent(task.collection(), _ -> new TreeSet<>()).add(task);
    }
  }

  private void dequeue(Task task) {
    pendingRebuilds.remove(task);
    pending.computeIfPresent(
        task.collection(), (_, tasks) -> tasks.remove(task) && tasks.isEmpty() ? null : tasks);
    if (pendingCount(task.collection()) < MAX_PENDING / 2 && backlogged.remove(task.collection())) {
      loop.post(() -> scheduleMissing(task.collection()));
    }
  }

  /// Returns the next due build, preferring collections with fewer running builds and breaking ties
  /// round-robin. It stops at the first collection without a running build, so its cost does not
  /// grow with the backlog. Removes the builds it meets that will never be due.
  private @Nullable Task nextDueTask() {
    Map<CollectionId, Integer> runningCounts = new HashMap<>();
    running.keySet().forEach(task -> runningCounts.merge(task.collection(), 1, Integer::sum));
    List<Task> obsolete = new ArrayList<>();
    Task best = null;
    int fewest = Integer.MAX_VALUE;
    CollectionId id = lastServed;
    for (int left = pending.size(); left > 0 && fewest > 0; left--) {
      id = Objects.requireNonNullElse(pending.higherKey(id), pending.firstKey());
      int count = runningCounts.getOrDefault(id, 0);
      Task due =
          count < fewest ? firstDue(Objects.requireNonNull(pending.get(id)), obsolete) : null;
      if (due != null) {
        best = due;
        fewest = count;
      }
    }
    obsolete.forEach(this::dequeue);
    return best;
  }

  private @Nullable Task firstDue(SortedSet<Task> tasks, List<Task> obsolete) {
    for (Task task : tasks) {
      long delay = delayNanos(task);
      if (delay == 0) {
        return task;
      }
      if (delay == AttemptTracker.NEVER) {
        obsolete.add(task);
      }
    }
    return null;
  }

  /// Returns the time until a pending build may start: zero for now, or [AttemptTracker#NEVER].
  private long delayNanos(Task task) {
    SegmentRecord record = segments.of(task.collection()).record(task.segment());
    if (record == null || requiredBuild(task) == null) {
      return AttemptTracker.NEVER;
    }
    long delay = attempts.delayNanos(record, task.index().value());
    for (Build build : running.values()) {
      if (build.isSuspect() && isSuspect(task)) {
        delay = Math.max(delay, SUSPECT_GAP.toNanos() - ageNanos(build));
      }
    }
    return delay;
  }

  private boolean isSuspect(Task task) {
    SegmentRecord record = segments.of(task.collection()).record(task.segment());
    return record != null
        && record.attemptsOf(task.index().value()).assumingStopped().failures() >= SUSPECT_FAILURES;
  }

  private long ageNanos(Build build) {
    return loop.nanoTime() - build.startedNanos();
  }

  private void scheduleDispatch(Duration delay) {
    if (retry != null) {
      retry.cancel();
    }
    retry = loop.schedule(delay, this::dispatch);
  }

  /// Returns the least busy node that has a slot for `task`.
  private @Nullable NodeId nodeFor(Task task, List<NodeId> liveNodes) {
    Map<NodeId, List<Build>> byNode =
        running.values().stream()
            .filter(build -> !build.isRebuild())
            .collect(Collectors.groupingBy(Build::node));
    boolean hasNoBuild =
        running.entrySet().stream()
            .noneMatch(other ->
                !other.getValue().isRebuild()
                    && other.getKey().collection().equals(task.collection()));
    NodeId best = null;
    long least = (long) config.tasksPerNode() + EXTRA_SLOTS;
    for (NodeId node : liveNodes) {
      List<Build> builds = byNode.getOrDefault(node, List.of());
      boolean hasSlot =
          builds.size() < config.tasksPerNode()
              || (hasNoBuild
                  && builds.stream().allMatch(build -> ageNanos(build) >= LONG_BUILD.toNanos()));
      if (hasSlot && builds.size() < least) {
        least = builds.size();
        best = node;
      }
    }
    return best;
  }

  private void start(Task task, NodeId node) {
    lastServed = task.collection();
    running.put(
        task,
        new Build(node, loop.nanoTime(), isSuspect(task), isRebuild(task), new Cancellation()));
    ids.next(
        buildId -> begin(task, node, buildId),
        error -> onFailed(task, AttemptTracker.asOutage(error)));
  }

  private void begin(Task task, NodeId node, long buildId) {
    attempts.begin(
        task.collection(),
        List.of(task.segment()),
        task.index().value(),
        () -> send(task, node, buildId),
        error -> onFailed(task, error));
  }

  /// Returns the build request, without an output path, or null if the build is obsolete.
  private @Nullable BuildIndex requiredBuild(Task task) {
    CollectionMeta collection = catalog.collection(task.collection());
    SegmentRecord record = segments.of(task.collection()).record(task.segment());
    if (collection == null || record == null || !record.isLive()) {
      return null;
    }
    for (IndexMeta index : catalog.indexesToBuild(task.collection())) {
      if (index.id().equals(task.index()) && needsBuild(record, index, collection)) {
        return new BuildIndex(record.meta(), collection, index, /* path= */ "");
      }
    }
    return null;
  }

  private void send(Task task, NodeId node, long buildId) {
    BuildIndex required = requiredBuild(task);
    if (required == null) {
      finish(task);
      return;
    }
    String path = ObjectPaths.index(task.collection(), task.segment(), task.index(), buildId);
    BuildIndex request =
        new BuildIndex(required.segment(), required.collection(), required.index(), path);
    loop.callTask(
        "build index " + task.index() + " of segment " + task.segment(),
        config.timeout(),
        Objects.requireNonNull(running.get(task)).cancellation(),
        context -> nodes.node(node).buildIndex(context, request),
        (CallOutcome<IndexBuilt> outcome) -> {
          switch (outcome) {
            case CallOutcome.Success<IndexBuilt>(var built) -> onBuilt(task, built.index());
            case CallOutcome.Failure<IndexBuilt>(var error) ->
                onFailed(task, withTimeoutHint(error));
          }
        });
  }

  private static DbException withTimeoutHint(DbException error) {
    return error.code() == ErrorCode.DEADLINE_EXCEEDED
        ? error.inContext("the build timed out (see dataCoord.index.taskTimeout)")
        : error;
  }

  private void onBuilt(Task task, SegmentIndexMeta index) {
    List<String> replacedPaths = new ArrayList<>();
    loop.whenComplete(
        segments.change(
            task.collection(),
            (state, change) -> {
              SegmentRecord record = state.record(task.segment());
              // The garbage collector removes an obsolete file as an orphan.
              if (record == null || record.isDropped() || requiredBuild(task) == null) {
                return Optional.<SegmentRecord>empty();
              }
              List<SegmentIndexMeta> all = new ArrayList<>();
              for (SegmentIndexMeta other : record.meta().indexes()) {
                if (other.indexId().equals(task.index())) {
                  replacedPaths.add(other.path());
                } else {
                  all.add(other);
                }
              }
              all.add(index);
              SegmentRecord updated =
                  record
                      .withMeta(record.meta().withIndexes(all))
                      .withAttempts(TaskAttempts.none(task.index().value()));
              change.put(updated);
              return Optional.of(updated);
            }),
        outcome -> {
          switch (outcome) {
            case CallOutcome.Failure<Optional<SegmentRecord>>(var error) -> onFailed(task, error);
            case CallOutcome.Success<Optional<SegmentRecord>>(var record) -> {
              attempts.recordSuccess(task.collection(), task.segment(), task.index().value());
              finish(task);
              if (record.isPresent()) {
                log.atInfo()
                    .addKeyValue("segment", task.segment())
                    .addKeyValue("index", task.index())
                    .addKeyValue("rows", index.rows())
                    .log(replacedPaths.isEmpty() ? "index built" : "retired index rebuilt");
                replacedPaths.forEach(onFileReplaced);
                onBuildFinished.accept(task.collection(), record.get());
              }
            }
          }
        });
  }

  private void onFailed(Task task, DbException error) {
    if (requiredBuild(task) == null) {
      finish(task);
      return;
    }
    log.atWarn()
        .addKeyValue("segment", task.segment())
        .addKeyValue("index", task.index())
        .addKeyValue("reason", error.getMessage())
        .log("index build failed");
    NodeId node = Objects.requireNonNull(running.get(task)).node();
    attempts.recordFailure(
        task.collection(),
        List.of(task.segment()),
        task.index().value(),
        node,
        error,
        () -> {
          enqueue(task);
          finish(task);
          SegmentRecord record = segments.of(task.collection()).record(task.segment());
          if (record != null) {
            // A load that waits for the index must learn that it has failed.
            onBuildFinished.accept(task.collection(), record);
          }
        });
  }

  private void finish(Task task) {
    running.remove(task);
    dispatch();
  }
}
