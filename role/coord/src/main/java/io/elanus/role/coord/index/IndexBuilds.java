package io.elanus.role.coord.index;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.IndexId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.id.VChannel;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.time.ExponentialBackoff;
import io.elanus.role.coord.runner.AttemptLog;
import io.elanus.role.coord.runner.AttemptTracker;
import io.elanus.role.coord.runner.SegmentAttemptLog;
import io.elanus.role.coord.runner.Task;
import io.elanus.role.coord.runner.TaskKind;
import io.elanus.role.coord.runner.TaskRunner;
import io.elanus.role.coord.segment.DataCoordConfig;
import io.elanus.role.coord.segment.ObjectPaths;
import io.elanus.role.coord.segment.SchedulerDeps;
import io.elanus.role.coord.segment.SegmentChange;
import io.elanus.role.coord.segment.SegmentListener;
import io.elanus.role.coord.segment.SegmentRecord;
import io.elanus.role.coord.segment.TaskAttempts;
import io.elanus.role.coord.task.Coalescer;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.IndexMeta;
import io.elanus.wire.meta.IndexVersions;
import io.elanus.wire.meta.SegmentIndexMeta;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DataNodeService;
import io.elanus.wire.service.DataNodeService.BuildIndex;
import io.elanus.wire.service.DataNodeService.IndexBuilt;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Plans the builds of the missing index files of live segments. They are derived from the catalogs
/// alone, so they resume after a restart.
///
/// [Retired][io.elanus.wire.meta.IndexVersions] files are *rebuilt* one at a time on nodes that
/// have no other build, and so are files with [outdated lists][ShardLists] or an [unused
/// structure][StructurePolicy]. A rebuild takes no slot, and the old file serves until it is
/// replaced.
///
/// Confined to the coordinator's data loop.
public final class IndexBuilds {
  private static final Logger log = LoggerFactory.getLogger(IndexBuilds.class);
  private static final Duration RETRY_DELAY = Duration.ofSeconds(1);
  private static final Duration MAX_RETRY_DELAY = Duration.ofMinutes(1);

  /// A rebuild is not urgent, and an attempt on a DataNode of an older release costs a whole build.
  private static final Duration MAX_REBUILD_DELAY = Duration.ofHours(1);

  /// The number of builds per node that may exceed `tasksPerNode`.
  private static final int EXTRA_SLOTS = 6;

  /// Bounds a collection's queue, since it can need a build for each pair of segment and index.
  private static final int MAX_PLANNED = 1024;

  /// A segment gets no more index files than this while its collection has no room for records.
  private static final int MAX_FILES_WHEN_FULL = 64;

  private record Key(SegmentId segment, IndexId index) {}

  private record Shard(VChannel vchannel, IndexId index) {}

  private final SchedulerDeps deps;
  private final TaskRunner runner;
  private final int minRows;
  private final TaskKind builds;
  private final TaskKind rebuilds;
  private final SegmentListener listener;
  private final Consumer<String> onFileReplaced;
  private final StructurePolicy structures;
  private final Coalescer<CollectionId> scans;

  /// The unfinished builds. Has no empty maps.
  private final Map<CollectionId, Map<Key, Build>> planned = new HashMap<>();

  /// The lists of the shards of each collection with unfinished builds, as of its last plan. Asking
  /// the catalog for each build would take quadratic time.
  private final Map<CollectionId, Map<Shard, ShardLists>> knownLists = new HashMap<>();

  /// The collections that need more builds than are planned.
  private final Set<CollectionId> backlogged = new HashSet<>();

  /// Creates a planner without builds.
  ///
  /// @param listener is notified after a successful or failed build is recorded
  /// @param onFileReplaced receives the key of a retired file once no record refers to it
  public IndexBuilds(
      SchedulerDeps deps,
      TaskRunner runner,
      DataCoordConfig.Indexing config,
      SegmentListener listener,
      Consumer<String> onFileReplaced,
      StructurePolicy structures) {
    this.structures = structures;
    this.deps = deps;
    this.runner = runner;
    this.minRows = config.minRows();
    this.listener = listener;
    this.onFileReplaced = onFileReplaced;
    this.scans = new Coalescer<>(deps.loop(), deps.segments()::recordCount, this::plan);
    ExponentialBackoff backoff = new ExponentialBackoff(RETRY_DELAY, MAX_RETRY_DELAY);
    int slots = config.tasksPerNode();
    this.builds =
        new TaskKind(
            "index build",
            slots,
            slots + EXTRA_SLOTS,
            config.timeout(),
            backoff,
            /* after= */ null);
    this.rebuilds =
        new TaskKind(
            "index rebuild",
            /* slots= */ 1,
            /* maxSlots= */ 1,
            config.timeout(),
            new ExponentialBackoff(RETRY_DELAY, MAX_REBUILD_DELAY),
            builds);
  }

  /// Queues a build for every missing or retired index file of a collection. Idempotent.
  public void scheduleMissing(CollectionId id) {
    scans.request(id);
  }

  private void plan(CollectionId id) {
    CollectionMeta collection = deps.catalog().collection(id);
    if (collection == null) {
      return;
    }
    knownLists.remove(id);
    runner.cancelObsolete(id);
    List<IndexMeta> indexes = deps.catalog().indexesToBuild(id);
    int maxFiles = deps.segments().isFull(id) ? MAX_FILES_WHEN_FULL : Integer.MAX_VALUE;
    long count = plannedCount(id);
    for (SegmentRecord record : deps.segments().of(id).live()) {
      if (count >= MAX_PLANNED) {
        backlogged.add(id);
        break;
      }
      int room = maxFiles - record.meta().indexes().size();
      for (IndexMeta index : indexes) {
        TaskKind kind = kindOf(record, index, collection);
        if (kind != null
            && !isAbandoned(record, index)
            && !awaitsTraining(record.meta(), index, collection)
            && (IndexFilePolicy.builtIndex(record.meta(), index) != null || room-- > 0)) {
          count += submit(record, index, kind) && kind.equals(builds) ? 1 : 0;
        }
      }
    }
    if (!planned.containsKey(id)) {
      knownLists.remove(id);
    }
  }

  /// Returns whether a segment lacks the file of an index, or a structure that searches ask for.
  boolean isUnfinished(SegmentMeta segment, IndexMeta index, CollectionMeta collection) {
    SegmentIndexMeta file = IndexFilePolicy.builtIndex(segment, index);
    return file == null
        ? IndexFilePolicy.isMissing(segment, index, collection, minRows)
        : structures.lacksStructure(file, index, collection);
  }

  /// Returns the kind of build that a segment needs for an index, or null if it needs none.
  private @Nullable TaskKind kindOf(
      SegmentRecord record, IndexMeta index, CollectionMeta collection) {
    SegmentMeta segment = record.meta();
    if (isUnfinished(segment, index, collection)) {
      return builds;
    }
    SegmentIndexMeta file = IndexFilePolicy.builtIndex(segment, index);
    return file != null
            && (IndexFilePolicy.isRetired(file, index)
                || structures.hasUnusedStructure(file, index, collection)
                || (structures.sharesLists(index, collection)
                    && knownListsOf(segment, index).isOutdated(segment)))
        ? rebuilds
        : null;
  }

  private boolean awaitsTraining(SegmentMeta segment, IndexMeta index, CollectionMeta collection) {
    return structures.sharesLists(index, collection)
        && knownListsOf(segment, index).awaitsTraining(segment);
  }

  private ShardLists knownListsOf(SegmentMeta segment, IndexMeta index) {
    return knownLists
        .computeIfAbsent(segment.location().collectionId(), _ -> new HashMap<>())
        .computeIfAbsent(
            new Shard(segment.location().vchannel(), index.id()), _ -> listsOf(segment, index));
  }

  private ShardLists listsOf(SegmentMeta segment, IndexMeta index) {
    SegmentMeta.Location location = segment.location();
    return new ShardLists(
        index, deps.segments().of(location.collectionId()).recordsOf(location.vchannel()), minRows);
  }

  private SegmentAttemptLog attemptsOf(SegmentRecord record, IndexId index) {
    return new SegmentAttemptLog(deps, record, index.value());
  }

  private boolean isAbandoned(SegmentRecord record, IndexMeta index) {
    return runner.attempts().delayNanos(builds, attemptsOf(record, index.id()))
        == AttemptTracker.NEVER;
  }

  /// Rebuilds are not counted, so that they never keep a missing file from being planned.
  private long plannedCount(CollectionId id) {
    return planned.getOrDefault(id, Map.of()).values().stream()
        .filter(build -> build.kind().equals(builds))
        .count();
  }

  /// Returns false if the build is planned already.
  private boolean submit(SegmentRecord record, IndexMeta index, TaskKind kind) {
    CollectionId id = record.meta().location().collectionId();
    Key key = new Key(record.id(), index.id());
    Map<Key, Build> own = planned.computeIfAbsent(id, _ -> new HashMap<>());
    if (own.containsKey(key)) {
      return false;
    }
    Build build = new Build(kind, attemptsOf(record, index.id()), key, record.meta().location());
    own.put(key, build);
    deps.loop()
        .finish(
            runner.runWhenDue(build),
            (_, error) -> {
              own.remove(key);
              if (planned.remove(id, Map.of())) {
                knownLists.remove(id);
              }
              // A build that was cancelled may be needed again, as after an undrop. Codes may have
              // brought new lists, or been overtaken by a change of the recall target.
              if (error != null
                  || build.hasCodes
                  || (backlogged.contains(id) && plannedCount(id) < MAX_PLANNED / 2)) {
                backlogged.remove(id);
                scheduleMissing(id);
              }
            });
    return true;
  }

  /// Resets the attempts of an index's failed builds and queues them again.
  public void retry(IndexMeta index) {
    CollectionId id = index.collectionId();
    for (SegmentRecord record : deps.segments().of(id).live()) {
      if (failureOf(record, index.id()) != null) {
        deps.loop()
            .finish(runner.reset(attemptsOf(record, index.id())), (_, _) -> scheduleMissing(id));
      }
    }
  }

  /// Returns why the build of a missing index file is reported as failed, or null if it is not.
  public @Nullable String failureOf(SegmentRecord record, IndexId index) {
    return runner.attempts().failureOf(attemptsOf(record, index));
  }

  private final class Build extends Task<IndexBuilt> {
    private final Key key;
    private final SegmentMeta.Location location;

    /// Whether an attempt was for an index that has clustered codes.
    private boolean hasCodes;

    Build(TaskKind kind, AttemptLog attempts, Key key, SegmentMeta.Location location) {
      super(kind, attempts, "build index " + key.index() + " of segment " + key.segment());
      this.key = key;
      this.location = location;
    }

    /// Returns the index to build, or null if the build is obsolete.
    private @Nullable IndexMeta neededIndex() {
      CollectionId id = location.collectionId();
      CollectionMeta collection = deps.catalog().collection(id);
      SegmentRecord record = deps.segments().of(id).record(key.segment());
      if (collection == null || record == null || !record.isLive()) {
        return null;
      }
      for (IndexMeta index : deps.catalog().indexesToBuild(id)) {
        if (index.id().equals(key.index()) && kind().equals(kindOf(record, index, collection))) {
          return index;
        }
      }
      return null;
    }

    @Override
    protected boolean isNeeded() {
      return neededIndex() != null;
    }

    @Override
    protected CompletableFuture<IndexBuilt> send(
        DataNodeService node, CallContext context, long buildId) {
      String path = ObjectPaths.index(location.collectionId(), key.segment(), key.index(), buildId);
      CollectionId id = location.collectionId();
      CollectionMeta collection = Objects.requireNonNull(deps.catalog().collection(id));
      SegmentMeta segment =
          Objects.requireNonNull(deps.segments().of(id).record(key.segment())).meta();
      IndexMeta index = Objects.requireNonNull(neededIndex());
      FieldSchema field = collection.schema().field(index.fieldId());
      hasCodes = field != null && IndexVersions.suitsCodes(index, field);
      BuildIndex request =
          new BuildIndex(
              segment,
              collection,
              index,
              path,
              structures.isCodesOnly(index, collection),
              structures.sharesLists(index, collection)
                  ? listsOf(segment, index).offerFor(segment, buildId)
                  : null);
      CompletableFuture<IndexBuilt> response = node.buildIndex(context, request);
      return kind().equals(builds)
          ? response
          : response.thenApply(built -> requireCurrent(built, request));
    }

    /// Fails a rebuild that would have to be repeated, so that it moves to another node or waits.
    private static IndexBuilt requireCurrent(IndexBuilt built, BuildIndex request) {
      if (IndexFilePolicy.isRetired(built.index(), request.index())) {
        throw DbException.withMessageSuffix(
            ErrorCode.SERVICE_UNAVAILABLE, "the DataNode builds a retired version of the index");
      }
      if (request.lists() != null
          && built.index().lists() == null
          && !built.index().path().isEmpty()) {
        throw DbException.withMessageSuffix(
            ErrorCode.SERVICE_UNAVAILABLE,
            "the DataNode could not read or train the shard's lists");
      }
      return built;
    }

    @Override
    protected CompletableFuture<?> commit(IndexBuilt built) {
      return deps.segments()
          .change(
              location.collectionId(),
              (state, change) -> {
                SegmentRecord record = state.record(key.segment());
                // The garbage collector removes an obsolete file as an orphan.
                if (record != null && isNeeded()) {
                  put(change, record, built.index());
                }
                return true;
              })
          .thenRun(this::notifyListener);
    }

    private void put(SegmentChange change, SegmentRecord record, SegmentIndexMeta built) {
      List<SegmentIndexMeta> kept = new ArrayList<>();
      for (SegmentIndexMeta other : record.meta().indexes()) {
        if (other.indexId().equals(key.index())) {
          change.afterCommit(() -> onFileReplaced.accept(other.path()));
        } else {
          kept.add(other);
        }
      }
      kept.add(built);
      change.put(
          record
              .withMeta(record.meta().withIndexes(kept))
              .withAttempts(TaskAttempts.none(key.index().value())));
      change.afterCommit(() ->
          log.atInfo()
              .addKeyValue("segment", key.segment())
              .addKeyValue("index", key.index())
              .addKeyValue("rows", built.rows())
              .log(kind().equals(builds) ? "index built" : "index rebuilt"));
    }

    @Override
    protected DbException classify(DbException error) {
      return error.code() == ErrorCode.DEADLINE_EXCEEDED
          ? error.inContext("the build timed out (see dataCoord.index.taskTimeout)")
          : error;
    }

    @Override
    protected boolean onFailure(DbException error, int times) {
      notifyListener(); // A load that waits for the index must learn that it has failed.
      if (hasCodes) {
        scheduleMissing(location.collectionId()); // Other builds may wait for its training.
      }
      return true;
    }

    private void notifyListener() {
      listener.onSegmentsChanged(location.collectionId(), location.vchannel());
    }
  }
}
