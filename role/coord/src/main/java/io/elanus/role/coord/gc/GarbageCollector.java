package io.elanus.role.coord.gc;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.loop.Duty;
import io.elanus.base.loop.Futures;
import io.elanus.base.time.Timers;
import io.elanus.engine.storage.object.ObjectStat;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.role.coord.context.CatalogView;
import io.elanus.role.coord.context.CoordinatorDeps;
import io.elanus.role.coord.context.Invariants;
import io.elanus.role.coord.context.MetadataGuard;
import io.elanus.role.coord.segment.CollectionSegments;
import io.elanus.role.coord.segment.DataCoordConfig;
import io.elanus.role.coord.segment.ImportHolds;
import io.elanus.role.coord.segment.ObjectPaths;
import io.elanus.role.coord.segment.SchedulerDeps;
import io.elanus.role.coord.segment.SegmentCatalog;
import io.elanus.role.coord.segment.SegmentRecord;
import io.elanus.role.coord.segment.SegmentUsage;
import io.elanus.role.coord.segment.SnapshotCapturer;
import io.elanus.role.coord.task.Coalescer;
import io.elanus.role.coord.task.DataLoop;
import io.elanus.role.coord.task.Repeat;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.DeltaLogMeta;
import io.elanus.wire.meta.FileResourceMeta;
import io.elanus.wire.meta.SegmentIndexMeta;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.meta.SnapshotMeta;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.SequencedSet;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Deletes the files of dropped segments, collections and indexes, obsolete delta logs, and
/// orphans, which are objects that no catalog entry references.
///
/// Deletions wait for the *drop tolerance*, the setting `dataCoord.gc.dropTolerance`.
///
/// Files that a snapshot references are kept, with their segment records, until it is dropped.
///
/// A delta log is obsolete when both of these hold:
///
/// - No live or replaced segment [needs][CollectionSegments#isNeeded] it, nor a running import.
/// - The shard's checkpoint has passed it. Until then, older rows may still be flushed from the
///   WAL.
///
/// A dropped segment's record outlives its files until the checkpoint has passed its rows, so that
/// a WAL replay does not treat them as growing. It also outlives the records of its compaction
/// inputs, whose `replacedBy` chains lead through it.
///
/// Orphans are *held* instead of deleted while the metadata may have lost them: if the
/// [MetadataGuard] says so, if they trip the [OrphanBreaker], or if the files of a live segment are
/// missing, since an orphan may be the segment that replaced it.
///
/// Confined to the coordinator's data loop, except for [#heldOrphans] and [#duty].
public final class GarbageCollector {
  private static final Logger log = LoggerFactory.getLogger(GarbageCollector.class);
  private static final Duration RETRY_DELAY = Duration.ofSeconds(30);
  private static final Duration ERASE_RETRY_DELAY = Duration.ofSeconds(1);
  private static final int MAX_REMOVED_ORPHANS = 10_000;
  private static final int MAX_REMOVED_COLLECTIONS = 50_000;

  /// The number of path components that identify a segment, index or delta log; see [ObjectPaths].
  private static final int DATA_PATH_DEPTH = 4;

  /// The number of path components in `file-resources/<id>`.
  private static final int FILE_RESOURCE_PATH_DEPTH = 2;

  /// Every key that the server writes has an id as its second component.
  private static final Pattern OWN_KEY = Pattern.compile("[^/]+/[0-9]+/.+");

  /// The task of the scan for orphans. Each deletion is a task too.
  private static final String SCAN = "scan";

  private final DataLoop loop;
  private final Duty duty;
  private final Invariants invariants;
  private final CatalogView catalog;
  private final SegmentCatalog segments;
  private final ObjectStore objects;
  private final MetadataGuard guard;
  private final DataCoordConfig.GarbageCollection config;
  private final SegmentUsage usage;
  private final SnapshotCapturer capturer;
  private final Supplier<ImportHolds> holds;
  private final Coalescer<CollectionId> passes;

  /// Dropped segments whose files are scheduled for deletion.
  private final TreeSet<SegmentId> pendingDeletion = new TreeSet<>();

  /// Dropped segments of which only the record remains.
  private final TreeSet<SegmentId> filesDeleted = new TreeSet<>();

  private final TreeSet<CollectionId> dropping = new TreeSet<>();

  /// The time, in nanoseconds, at which each unreferenced path was first seen.
  private final TreeMap<String, Long> orphans = new TreeMap<>();

  /// The dropped collections whose files are being deleted right now.
  private final TreeSet<CollectionId> deleting = new TreeSet<>();

  /// The most recent dropped collections that have been removed completely, oldest first.
  private final SequencedSet<CollectionId> removed = new LinkedHashSet<>();

  /// The collections that have segment records but no catalog entry, and are held like orphans.
  private final TreeSet<CollectionId> heldCollections = new TreeSet<>();

  private volatile int heldOrphans;
  private final TreeSet<String> removedOrphans = new TreeSet<>();
  private Timers.Cancellable scanTimer = () -> {};
  private boolean started;
  private volatile boolean closed;

  /// Creates a collector. Until [#start] it removes only dropped collections and discarded paths.
  public GarbageCollector(
      SchedulerDeps deps,
      CoordinatorDeps.Stores stores,
      DataCoordConfig.GarbageCollection config,
      SegmentUsage usage,
      SnapshotCapturer capturer,
      Supplier<ImportHolds> holds) {
    this.loop = deps.loop();
    this.duty = new Duty(Duty.Kind.GARBAGE_COLLECTION, loop.clock());
    this.invariants = loop.invariants();
    this.catalog = deps.catalog();
    this.segments = deps.segments();
    this.objects = stores.objects();
    this.guard = stores.guard();
    this.config = config;
    this.usage = usage;
    this.capturer = capturer;
    this.holds = holds;
    this.passes = new Coalescer<>(loop, segments::recordCount, this::collectNow);
    // The term does not fence the object store, so deletions must not wait for close to end them.
    invariants.onViolation(_ -> closed = true);
  }

  /// Starts collecting segments, delta logs and orphans. The catalog must contain all snapshots.
  ///
  /// @param isChanging identifies collections that may be missing from the catalog only because
  ///   they are still being created
  public void start(Predicate<CollectionId> isChanging) {
    started = true;
    for (CollectionSegments state : List.copyOf(segments.all())) {
      // A broadcast adds its collection to the catalog and then stops counting as a change. In the
      // opposite order, these two reads could miss both, and a new collection would be deleted.
      boolean changing = isChanging.test(state.id());
      if (catalog.storedCollection(state.id()) != null) {
        collect(state.id());
      } else if (!changing && guard.keepsOrphans()) {
        heldCollections.add(state.id());
      } else if (!changing) {
        collectionDropped(state.id());
      }
    }
    scheduleScan(config.interval());
  }

  public Duty duty() {
    return duty;
  }

  /// Stops scanning and starts no further deletions.
  public void close() {
    closed = true;
    scanTimer.cancel();
  }

  /// Returns whether `path` was deleted as an orphan, in which case a late report of it must be
  /// rejected.
  public boolean wasRemovedAsOrphan(String path) {
    return removedOrphans.contains(ObjectPaths.asDirectory(path));
  }

  /// Returns whether the collection has been dropped. This stays true long after its data is
  /// removed.
  public boolean isDropping(CollectionId collection) {
    return dropping.contains(collection);
  }

  /// Deletes the segment or the single file at `path` after the drop tolerance.
  public void discard(String path) {
    if (!path.isEmpty()) { // An index that needs no file has an empty path.
      loop.schedule(config.dropTolerance(), () -> deletePath(path));
    }
  }

  /// Deletes a delta log, an index file or a directory. With a hierarchical namespace, Azure may
  /// refuse to list a file as a directory.
  private void deletePath(String path) {
    if (path.startsWith(ObjectPaths.DELTAS) || path.startsWith(ObjectPaths.INDEXES)) {
      delete(List.of(), List.of(path), () -> {});
    } else {
      delete(List.of(ObjectPaths.asDirectory(path)), List.of(path), () -> {});
    }
  }

  /// Deletes the `keys` and everything under the `prefixes` off the loop, retrying failures, and
  /// then runs `onDeleted`.
  private void delete(List<String> prefixes, List<String> keys, Runnable onDeleted) {
    Object task = new Object();
    Supplier<Boolean> deletion =
        () -> {
          List<String> listed = new ArrayList<>();
          prefixes.forEach(prefix -> objects.list(prefix).forEach(stat -> listed.add(stat.key())));
          listed.addAll(keys);
          for (String key : listed) {
            // The guard and each deletion can take seconds. If this coordinator was deposed
            // meanwhile, its successor may have copied a collection to the same keys.
            if (closed) {
              throw DbException.of(ErrorCode.CANCELED);
            }
            objects.delete(key);
            duty.progress(task);
          }
          loop.post(onDeleted);
          return true;
        };
    Repeat.untilDone(
        loop.scheduler(),
        "deleting " + prefixes,
        RETRY_DELAY,
        () ->
            closed
                ? CompletableFuture.completedFuture(true)
                : duty.track(task, guard.beforeDelete().thenCompose(_ -> loop.blocking(deletion))));
  }

  /// Schedules the removal of a collection's dropped segments and obsolete delta logs. Idempotent.
  public void collect(CollectionId id) {
    passes.request(id);
  }

  private void collectNow(CollectionId id) {
    if (!started || closed || dropping.contains(id)) {
      return;
    }
    CollectionSegments state = segments.of(id);
    SnapshotCapturer.References references = capturer.references(id);
    for (SegmentRecord record : List.copyOf(state.records())) {
      if (!record.isDropped() || references.segments().contains(record.id())) {
        continue;
      }
      if (filesDeleted.contains(record.id())) {
        removeRecord(id, record.id());
      } else if (pendingDeletion.add(record.id())) {
        loop.schedule(config.dropTolerance(), () -> removeFiles(id, record.id()));
      }
    }
    for (DeltaLogMeta delta : List.copyOf(state.deltas())) {
      if (!references.deltas().contains(delta.id()) && isObsolete(state, delta)) {
        removeDelta(id, delta);
      }
    }
  }

  /// Deletes a dropped segment's data and index files, unless a snapshot or a node still needs
  /// them.
  private void removeFiles(CollectionId collection, SegmentId segment) {
    SegmentRecord record = segments.of(collection).record(segment);
    if (closed || record == null) {
      pendingDeletion.remove(segment);
      return;
    }
    // The decision is as old as the drop tolerance, and a deletion cannot be undone. It still
    // holds because no segment id is used twice, not even by a resync or a restore.
    invariants.check(
        record.isDropped(), "the files of segment %s are deleted before its drop", segment);
    SegmentMeta meta = record.meta();
    if (capturer.isReferenced(collection, segment)) {
      pendingDeletion.remove(segment); // Dropping a snapshot triggers another pass.
      return;
    }
    if (usage.isUsed(collection, meta.location().vchannel(), segment)
        || holds.get().unsentSegments(collection).contains(segment)) {
      loop.schedule(config.dropTolerance(), () -> removeFiles(collection, segment));
      return;
    }
    delete(
        List.of(ObjectPaths.asDirectory(meta.path()), ObjectPaths.indexes(collection, segment)),
        List.of(),
        () -> {
          pendingDeletion.remove(segment);
          filesDeleted.add(segment);
          removeRecord(collection, segment);
        });
  }

  /// Removes a segment's record if the checkpoint has passed its rows and no record refers to it.
  private void removeRecord(CollectionId collection, SegmentId segment) {
    Futures.detach(
        "removing the record of a segment",
        segments.changeThen(
            collection,
            (state, change) -> {
              SegmentRecord record = state.record(segment);
              if (record == null) {
                return true;
              }
              SegmentMeta meta = record.meta();
              if (!state
                  .checkpointTick(meta.location().vchannel())
                  .isAtLeast(meta.stats().maxTs())) {
                return false;
              }
              if (!state.inputsOf(segment).isEmpty()) {
                return false;
              }
              change.remove(segment);
              return true;
            },
            () -> {
              if (filesDeleted.remove(segment)) {
                collect(collection); // The record of its successor may be removable now.
              }
            }));
  }

  /// Returns whether the delta log is no longer needed, disregarding snapshots.
  private boolean isObsolete(CollectionSegments state, DeltaLogMeta delta) {
    // An initial copy registers delta logs before the segments that they apply to. So does a
    // restore on a secondary, whose shards can flush before the catalog has their collection.
    return catalog.replicationState().copyId() == 0
        && catalog.storedCollection(delta.collectionId()) != null
        && !state.isNeeded(delta)
        && !holds.get().needsDelta(delta)
        && state.checkpointTick(delta.vchannel()).isAtLeast(delta.maxTs());
  }

  private void removeDelta(CollectionId collection, DeltaLogMeta delta) {
    Futures.detach(
        "removing the record of a delta log",
        segments.changeThen(
            collection,
            (state, change) -> {
              // This runs after the changes that were queued before it, which may have added a
              // segment
              // that needs the log. A snapshot may have captured it meanwhile too.
              if (state.delta(delta.id()) == null
                  || capturer.isReferenced(delta)
                  || !isObsolete(state, delta)) {
                return false;
              }
              change.removeDelta(delta.id());
              return true;
            },
            () -> discard(delta.path())));
  }

  /// Removes all files and records of a collection after the drop tolerance.
  public void collectionDropped(CollectionId id) {
    if (!closed && dropping.add(id)) {
      loop.schedule(config.dropTolerance(), () -> removeCollection(id));
    }
  }

  /// Deletes the files of a retained collection without delay. The usual removal follows, and finds
  /// what cancelled tasks have written since.
  public void collectionPurged(CollectionId id) {
    if (dropping.add(id)) {
      eraseFiles(id);
    }
  }

  private void eraseFiles(CollectionId id) {
    if (closed || !dropping.contains(id) || removed.contains(id)) {
      return;
    }
    if (isUsed(id)) {
      loop.schedule(ERASE_RETRY_DELAY, () -> eraseFiles(id));
    } else if (deleting.add(id)) {
      deleteFilesOf(
          id,
          () -> {
            deleting.remove(id);
            loop.schedule(config.dropTolerance(), () -> removeCollection(id));
          });
    }
  }

  private void deleteFilesOf(CollectionId id, Runnable onDeleted) {
    // A retained collection can be undropped (rule S-06), and a resync creates a collection under
    // the id of a dropped one, so an earlier drop alone does not make these files garbage.
    invariants.check(
        catalog.storedCollection(id) == null,
        "the files of collection %s are deleted while the catalog has it",
        id);
    delete(
        List.of(
            ObjectPaths.SEGMENTS + id + "/",
            ObjectPaths.INDEXES + id + "/",
            ObjectPaths.DELTAS + id + "/"),
        List.of(),
        onDeleted);
  }

  private void removeCollection(CollectionId id) {
    if (closed || !dropping.contains(id) || removed.contains(id)) {
      return;
    }
    if (catalog.storedCollection(id) != null) {
      dropping.remove(id); // The collection was still being created when its segments were found.
    } else if (isUsed(id)) {
      loop.schedule(config.dropTolerance(), () -> removeCollection(id));
    } else {
      deleteCollection(id);
    }
  }

  private boolean isUsed(CollectionId id) {
    return capturer.isPinned(id)
        || !holds.get().unsentSegments(id).isEmpty()
        || segments.of(id).records().stream()
            .anyMatch(record -> usage.isUsed(id, record.meta().location().vchannel(), record.id()));
  }

  /// Removes the remains of a dropped collection without the usual delay, so that a resync can
  /// create it again with the same id.
  ///
  /// @return whether the id is free now; otherwise the caller must try again later
  public boolean reclaim(CollectionId id) {
    if (heldCollections.remove(id)) {
      dropping.add(id);
    }
    if (started && (removed.remove(id) || !dropping.contains(id))) {
      dropping.remove(id);
      return true;
    }
    if (started && !isUsed(id)) {
      deleteCollection(id);
    }
    return false;
  }

  private void deleteCollection(CollectionId id) {
    if (!deleting.add(id)) {
      return;
    }
    // The records go last, because after a crash they are what tells a successor to continue.
    deleteFilesOf(
        id,
        () ->
            loop.finish(
                segments.change(id, (_, change) -> change.removeAll()),
                (_, error) -> {
                  deleting.remove(id);
                  if (error == null) {
                    removed.add(id);
                    if (removed.size() > MAX_REMOVED_COLLECTIONS) {
                      dropping.remove(removed.removeFirst());
                    }
                    log.atInfo().addKeyValue("collection", id).log("dropped collection removed");
                  } else if (!closed) {
                    loop.schedule(RETRY_DELAY, () -> removeCollection(id));
                  }
                }));
  }

  private void scheduleScan(Duration delay) {
    if (!closed) {
      scanTimer = loop.schedule(delay, this::scan);
    }
  }

  /// Lists the data in the object store, removes the orphans that are due, and schedules the next
  /// scan.
  private void scan() {
    Set<String> expected = livePaths();
    duty.begin(SCAN);
    loop.finish(
        loop.blocking(() -> {
          TreeMap<String, Long> found = new TreeMap<>();
          list(ObjectPaths.SEGMENTS, DATA_PATH_DEPTH, found);
          list(ObjectPaths.INDEXES, DATA_PATH_DEPTH, found);
          list(ObjectPaths.DELTAS, DATA_PATH_DEPTH, found);
          list(FileResourceMeta.DIRECTORY, FILE_RESOURCE_PATH_DEPTH, found);
          return found;
        }),
        (found, error) -> {
          duty.end(SCAN, error);
          // The listing takes time, during which segments come and go. Only one that was live both
          // before and after it must have been listed, and only the catalog as of now has the
          // references to all the files that it found.
          if (error == null) {
            expected.retainAll(livePaths());
            removeOrphans(found, /* hasMissing= */ !found.keySet().containsAll(expected));
          }
          scheduleScan(
              error == null
                  ? config.interval()
                  : Collections.min(List.of(config.interval(), RETRY_DELAY)));
        });
  }

  private Set<String> livePaths() {
    Set<String> live = new HashSet<>();
    for (CollectionMeta collection : catalog.storedCollections()) {
      for (SegmentRecord record : segments.of(collection.id()).live()) {
        live.add(ObjectPaths.asDirectory(record.meta().path()));
      }
    }
    return live;
  }

  /// Adds the paths under `prefix` to `sizes`, omitting the files of other applications.
  private void list(String prefix, int depth, Map<String, Long> sizes) {
    for (ObjectStat stat : objects.list(prefix)) {
      if (OWN_KEY.matcher(stat.key()).matches()) {
        sizes.merge(directoryOf(stat.key(), depth), stat.sizeBytes(), Long::sum);
      }
    }
    duty.progress(SCAN);
  }

  /// Returns the number of orphaned paths that the last scan would have deleted, but held.
  public int heldOrphans() {
    return heldOrphans;
  }

  /// Returns the first `depth` path components of a key, with a trailing slash.
  private static String directoryOf(String key, int depth) {
    int slash = -1;
    for (int i = 0; i < depth; i++) {
      int next = key.indexOf('/', slash + 1);
      if (next < 0) {
        return key + "/";
      }
      slash = next;
    }
    return key.substring(0, slash + 1);
  }

  /// Deletes the listed paths that have been unreferenced for `missingTolerance`. Each ends in a
  /// slash but may denote a single object, so it is deleted both as a prefix and as a key.
  private void removeOrphans(Map<String, Long> listed, boolean hasMissing) {
    Set<String> referenced = referencedPaths();
    long now = loop.nanoTime();
    orphans.keySet().retainAll(listed.keySet());
    List<String> due = new ArrayList<>();
    for (String directory : listed.keySet()) {
      if (referenced.contains(directory)) {
        orphans.remove(directory);
        continue;
      }
      Long since = orphans.putIfAbsent(directory, now);
      if (since != null && now - since >= config.missingTolerance().toNanos()) {
        due.add(directory);
      }
    }
    boolean held =
        guard.keepsOrphans()
            || (!config.forceOrphanRemoval() && (hasMissing || OrphanBreaker.trips(listed, due)));
    heldOrphans = held ? due.size() : 0;
    if (heldOrphans > 0) {
      log.atError()
          .addKeyValue("orphans", due.size())
          .addKeyValue("paths", listed.size())
          .addKeyValue("missingSegments", hasMissing)
          .addKeyValue("first", due.getFirst())
          .log(
              "not deleting unreferenced objects, because the metadata may have lost them; restore"
                  + " the metadata, or set elanus.gc.forceOrphanRemoval=true to delete them");
      return;
    }
    for (String directory : due) {
      log.atInfo().addKeyValue("path", directory).log("removing orphaned objects");
      orphans.remove(directory);
      if (removedOrphans.size() >= MAX_REMOVED_ORPHANS) {
        removedOrphans.pollFirst();
      }
      removedOrphans.add(directory);
      deletePath(directory.substring(0, directory.length() - 1));
    }
  }

  private Set<String> referencedPaths() {
    TreeSet<String> referenced = new TreeSet<>();
    holds.get().writtenPaths().forEach(path -> referenced.add(ObjectPaths.asDirectory(path)));
    for (FileResourceMeta resource : catalog.fileResources()) {
      referenced.add(directoryOf(resource.contentPath(), FILE_RESOURCE_PATH_DEPTH));
    }
    for (CollectionMeta collection : catalog.storedCollections()) {
      // The files of a replicated snapshot have no records.
      for (SnapshotMeta snapshot : catalog.snapshots(collection.id())) {
        for (SegmentMeta segment : snapshot.contents().segments()) {
          referenced.add(ObjectPaths.asDirectory(segment.path()));
        }
        for (DeltaLogMeta delta : snapshot.contents().deltas()) {
          referenced.add(directoryOf(delta.path(), DATA_PATH_DEPTH));
        }
      }
    }
    for (CollectionSegments state : segments.all()) {
      for (SegmentRecord record : state.records()) {
        referenced.add(ObjectPaths.asDirectory(record.meta().path()));
        for (SegmentIndexMeta index : record.meta().indexes()) {
          referenced.add(directoryOf(index.path(), DATA_PATH_DEPTH));
        }
      }
      for (DeltaLogMeta delta : state.deltas()) {
        referenced.add(directoryOf(delta.path(), DATA_PATH_DEPTH));
      }
    }
    return referenced;
  }
}
