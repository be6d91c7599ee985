package io.elanus.role.coord.load;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.NodeId;
import io.elanus.base.id.SegmentId;
import io.elanus.role.coord.load.LoadedSegments.Loaded;
import io.elanus.role.coord.load.LoadedSegments.Place;
import io.elanus.role.coord.load.LoadedSegments.Trouble;
import io.elanus.role.coord.load.LoadedSegments.With;
import io.elanus.role.coord.segments.Outcome;
import io.elanus.role.coord.segments.SegmentRecord;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.DeltaLogMeta;
import io.elanus.wire.meta.IndexMeta;
import io.elanus.wire.meta.LoadModes;
import io.elanus.wire.meta.SegmentIndexMeta;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.service.Done;
import io.elanus.wire.service.QueryNodeService.LoadSegment;
import io.elanus.wire.service.QueryNodeService.ReleaseSegments;
import io.elanus.wire.service.QueryNodeService.SegmentLoaded;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Loads and releases the sealed segments of one shard.
///
/// An index file that can't be read doesn't hold up its segment: the node names it, the segment is
/// loaded with its other indexes and that one is built again. Anything else that can't be read is
/// reported, and tried again after a pause.
///
/// Owned by: the coordinator's data loop.
final class SegmentLoader {
  private static final Logger LOG = LoggerFactory.getLogger(SegmentLoader.class);

  private final LoadWorld world;
  private final CollectionId collection;
  private final ShardLoad shard;
  final LoadedSegments state = new LoadedSegments();
  private List<ReplicaNodes.Share> shares = List.of();

  SegmentLoader(LoadWorld world, CollectionId collection, ShardLoad shard) {
    this.world = world;
    this.collection = collection;
    this.shard = shard;
  }

  /// Loads what is not loaded where it should be, or loaded with other indexes or fewer delta logs
  /// than it should have. Deletes reach copies that the delegator reads through that.
  void bringUp(Collection<SegmentRecord> wanted) {
    state.forgetLost(new TreeSet<>(world.queryNodes.nodes()));
    if (world.catalog.collection(collection) == null) {
      return;
    }
    shares = shard.shares();
    long now = world.work.nanoTime();
    Set<Place> places = new TreeSet<>();
    for (SegmentRecord record : wanted) {
      SegmentMeta indexed = world.segments.withFinishedIndexes(record);
      for (NodeId node : placesOf(record.id())) {
        Place place = new Place(record.id(), node);
        places.add(place);
        SegmentMeta target = usable(indexed, place);
        if (!state.isBusy(record.id(), node) && !isComplete(record, target, node)) {
          bringUp(record, target, place, now);
        }
      }
    }
    state.troubles.keySet().retainAll(places);
  }

  private void bringUp(SegmentRecord record, SegmentMeta target, Place place, long now) {
    Trouble trouble = state.troubles.get(place);
    if (trouble != null && trouble.notBeforeNanos() - now > 0) {
      shard.wakeIn(Duration.ofNanos(trouble.notBeforeNanos() - now));
    } else if (world.slots.take(place.node(), shard)) {
      load(record, target, place);
    }
  }

  private boolean isComplete(SegmentRecord record, SegmentMeta target, NodeId node) {
    Loaded current = state.on(node, record.id());
    return current != null
        && current.with().indexPaths().equals(pathsOf(target))
        && isReady(record, node);
  }

  /// Where a segment should be: on nodes of the replicas' groups. While these have none, it stays
  /// where it is, or comes to any node: what is loaded is read, whatever becomes of its groups.
  SortedSet<NodeId> placesOf(SegmentId segment) {
    SortedSet<NodeId> places = Placement.of(segment, shares);
    if (places.isEmpty()) {
      places.addAll(state.of(segment).keySet());
    }
    return places.isEmpty()
        ? Placement.of(segment, List.of(new ReplicaNodes.Share("", 1, world.queryNodes.nodes())))
        : places;
  }

  /// Whether a view may name this copy: all deletes that concern it are there, or come.
  boolean isReady(SegmentRecord record, NodeId node) {
    return state.of(record.id()).containsKey(node)
        && (shard.isSteady(record.id(), node) || isFresh(record, node));
  }

  /// Whether every delta log that concerns the segment is loaded with this copy.
  private boolean isFresh(SegmentRecord record, NodeId node) {
    Loaded loaded = state.on(node, record.id());
    if (loaded == null) {
      return false;
    }
    for (DeltaLogMeta delta : world.segments.stored().of(collection).deltasFor(record.meta())) {
      if (!loaded.with().deltas().contains(delta.id())) {
        return false;
      }
    }
    return true;
  }

  private SegmentMeta usable(SegmentMeta target, Place place) {
    Trouble trouble = state.troubles.get(place);
    if (trouble == null || trouble.skipped().isEmpty()) {
      return target;
    }
    return target.withIndexes(
        target.indexes().stream()
            .filter(index -> index.path().isEmpty() || !trouble.skipped().contains(index.path()))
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

  private void load(SegmentRecord record, SegmentMeta target, Place place) {
    SegmentId id = record.id();
    NodeId node = place.node();
    List<DeltaLogMeta> deltas = world.segments.stored().of(collection).deltasFor(record.meta());
    LoadSegment request = new LoadSegment(target, deltas, modes(record, place));
    state.loading(id, node);
    world.work.call(
        "load segment " + id,
        world.config.segmentTimeout(),
        context -> world.queryNodes.node(node).load(context, request),
        (Outcome<SegmentLoaded> outcome) -> {
          switch (outcome) {
            case Outcome.Done<SegmentLoaded>(var answer) -> loaded(request, place, answer);
            case Outcome.Failed<SegmentLoaded>(var error) -> {
              state.loaded(id, node, null);
              failed(request, place, error);
            }
          }
          shard.step();
          world.slots.giveBack(node);
        });
  }

  private LoadModes modes(SegmentRecord record, Place place) {
    CollectionMeta meta = world.catalog.collection(collection);
    if (meta == null) {
      return LoadModes.UNSAID;
    }
    List<IndexMeta> indexes = world.catalog.indexes(collection);
    LoadModes modes = LoadModes.of(meta, indexes);
    Trouble trouble = state.troubles.get(place);
    // Until it is loaded, rows of a served partition stay in memory that nobody limits.
    return trouble != null
            && trouble.error().code() == ErrorCode.MEMORY_LIMIT_EXCEEDED
            && shard.serves(record.meta().place().partitionId())
        ? modes.mapped(meta, indexes)
        : modes;
  }

  private void loaded(LoadSegment request, Place place, SegmentLoaded answer) {
    Set<Long> deltas = new TreeSet<>();
    request.deltas().forEach(delta -> deltas.add(delta.id()));
    Loaded before = state.on(place.node(), place.segment());
    if (before != null) {
      deltas.addAll(before.with().deltas());
    }
    With with = new With(pathsOf(request.segment()), deltas);
    state.loaded(
        place.segment(), place.node(), new Loaded(with, answer.rows(), answer.memoryBytes()));
    Trouble trouble = state.troubles.remove(place);
    if (trouble != null && !trouble.skipped().isEmpty()) {
      // Until the catalog has taken the files off the segment, they must not be tried again.
      state.troubles.put(
          place, new Trouble(0, trouble.error(), world.work.nanoTime(), trouble.skipped()));
    }
  }

  private void damaged(SegmentId segment, String path, String reason) {
    LOG.atWarn()
        .addKeyValue("segment", segment)
        .addKeyValue("path", path)
        .addKeyValue("reason", reason)
        .log("index file can't be read, it is built again");
    world.segments.indexDamaged(collection, segment, path);
  }

  private void failed(LoadSegment request, Place place, DbException error) {
    Trouble before = state.troubles.get(place);
    String reason = String.valueOf(error.getMessage());
    Set<String> skipped = new TreeSet<>(before == null ? Set.of() : before.skipped());
    String culprit = isDamage(error) ? culprit(pathsOf(request.segment()), reason) : null;
    if (culprit != null) {
      skipped.add(culprit);
      damaged(place.segment(), culprit, reason);
      int failures = before == null ? 0 : before.failures();
      state.troubles.put(place, new Trouble(failures, error, world.work.nanoTime(), skipped));
      return;
    }
    int failures = before == null ? 1 : before.failures() + 1;
    Duration pause = world.backoff.delayAfterFailures(failures);
    state.troubles.put(
        place, new Trouble(failures, error, world.work.nanoTime() + pause.toNanos(), skipped));
    if (Integer.bitCount(failures) == 1) {
      // Each doubling once: a segment that never loads must not fill the log.
      LOG.atWarn()
          .addKeyValue("collection", collection)
          .addKeyValue("segment", place.segment())
          .addKeyValue("node", place.node())
          .addKeyValue("failures", failures)
          .addKeyValue("reason", reason)
          .log("segment can't be loaded, will try again");
    }
  }

  private static boolean isDamage(DbException error) {
    return error.code() == ErrorCode.SEGMENT_LOAD_FAILED
        || error.code() == ErrorCode.DATA_INTEGRITY
        || error.code() == ErrorCode.IO_KEY_NOT_FOUND;
  }

  private static @Nullable String culprit(Set<String> paths, String reason) {
    for (String path : paths) {
      if (reason.contains(path)) {
        return path;
      }
    }
    return null;
  }

  /// Why the load does not get on; null when nothing is wrong.
  @Nullable String trouble() {
    for (Trouble trouble : state.troubles.values()) {
      if (trouble.failures() > 0) {
        return String.valueOf(trouble.error().getMessage());
      }
    }
    return null;
  }

  /// Whether the load doesn't get on for what is stored, and not for a node's or a store's trouble.
  boolean isDamaged() {
    return state.troubles.values().stream()
        .anyMatch(trouble -> trouble.failures() > 0 && isDamage(trouble.error()));
  }

  /// Why a node has no memory for a segment; null when none said so.
  @Nullable String refusal() {
    for (Trouble trouble : state.troubles.values()) {
      if (trouble.error().code() == ErrorCode.MEMORY_LIMIT_EXCEEDED) {
        return trouble.error().getMessage();
      }
    }
    return null;
  }

  /// Releases loaded copies, given by node; `done` runs when a node has answered, or is gone.
  void release(Map<NodeId, List<SegmentId>> copies, Runnable done) {
    copies.forEach((node, segments) -> segments.forEach(segment -> state.releasing(segment, node)));
    copies.forEach((node, segments) -> release(node, segments, 1, done));
  }

  private void release(NodeId node, List<SegmentId> segments, int attempt, Runnable done) {
    if (!world.queryNodes.nodes().contains(node)) {
      released(node, segments, done);
      return;
    }
    world.work.call(
        "release segments " + segments,
        world.config.segmentTimeout(),
        context -> world.queryNodes.node(node).release(context, new ReleaseSegments(segments)),
        (Outcome<Done> outcome) -> {
          switch (outcome) {
            case Outcome.Done<Done> _ -> released(node, segments, done);
            case Outcome.Failed<Done>(var error) -> {
              LOG.atWarn()
                  .addKeyValue("node", node)
                  .addKeyValue("segments", segments)
                  .addKeyValue("reason", error.getMessage())
                  .log("release failed, will try again");
              world.work.after(
                  world.backoff.delayAfterFailures(attempt),
                  () -> release(node, segments, attempt + 1, done));
            }
          }
        });
  }

  private void released(NodeId node, List<SegmentId> segments, Runnable done) {
    segments.forEach(segment -> state.released(segment, node));
    done.run();
  }
}
