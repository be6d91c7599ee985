package io.elanus.role.coord.load;

import io.elanus.base.column.SegmentStats;
import io.elanus.base.id.NodeId;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.id.VChannel;
import io.elanus.base.time.HybridTs;
import io.elanus.role.coord.segment.CollectionSegments;
import io.elanus.role.coord.segment.SegmentRecord;
import io.elanus.wire.meta.IndexMeta;
import io.elanus.wire.service.DataCoordService.ChannelCheckpoint;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Predicate;

/// Computes the segments to load for a shard and the next query view for its delegator, such that
/// every row is served exactly once. It has no side effects; create one for each decision.
///
/// A flushed segment's *growing copy* is the growing segment with the same rows, which the
/// delegator serves from memory until a view replaces it.
///
/// Not thread-safe.
final class QueryViewPlanner {
  /// The load and index state of the shard's sealed segments.
  interface Availability {
    /// Returns the nodes whose copy of the segment may be part of a view.
    SortedSet<NodeId> readyNodes(SegmentRecord record);

    /// Returns whether any node holds the segment or has a call for it in flight.
    boolean isKnown(SegmentId segment);

    /// Returns whether a node that stays in the replica holds a copy that is not being released.
    boolean isLoaded(SegmentId segment);

    /// Returns whether no index build is pending for the segment.
    boolean isIndexed(SegmentRecord record);
  }

  /// The state that a shard should reach.
  ///
  /// @param partitions the existing partitions that the load requests
  /// @param segments the segments to load
  /// @param reliesOnGrowingCopies whether flushed rows are served from the delegator's memory while
  ///   their index is built
  record Target(
      SortedSet<PartitionId> partitions,
      List<SegmentRecord> segments,
      boolean reliesOnGrowingCopies) {}

  private final VChannel vchannel;
  private final CollectionSegments stored;
  private final QueryViewState views;
  private final Availability availability;

  QueryViewPlanner(
      VChannel vchannel,
      CollectionSegments stored,
      QueryViewState views,
      Availability availability) {
    this.vchannel = vchannel;
    this.stored = stored;
    this.views = views;
    this.availability = availability;
  }

  /// Selects the segments to load. A partition that is not served yet needs all its live segments.
  /// Later segments wait for their indexes, because compaction inputs or growing copies still serve
  /// their rows. Under memory pressure, segments with growing copies do not wait.
  Target target(SortedSet<PartitionId> partitions, boolean underMemoryPressure) {
    List<SegmentRecord> segments = new ArrayList<>();
    boolean reliesOnGrowingCopies = false;
    Set<SegmentId> replacingLost = successorsOfLostSegments();
    for (SegmentRecord record : stored.recordsOf(vchannel)) {
      PartitionId partition = partitionOf(record);
      if (!record.isLive() || !partitions.contains(partition)) {
        continue;
      }
      boolean loadNow =
          !views.serves(partition)
              || views.mayContain(record.id())
              || availability.isKnown(record.id())
              || availability.isIndexed(record)
              || replacingLost.contains(record.id());
      boolean isGrowing = !loadNow && isServedFromGrowingCopies(record.id());
      if (loadNow || (isGrowing && underMemoryPressure)) {
        segments.add(record);
      }
      reliesOnGrowingCopies |= isGrowing;
    }
    return new Target(partitions, segments, reliesOnGrowingCopies);
  }

  /// Returns whether a segment outside the view is served from its own growing copy or from that of
  /// one of its compaction inputs.
  private boolean isServedFromGrowingCopies(SegmentId segment) {
    List<SegmentId> inputs = stored.inputsOf(segment);
    return inputs.isEmpty()
        || inputs.stream().anyMatch(input -> !views.mayContain(input) && mayHaveGrowingCopy(input));
  }

  /// Returns whether the delegator may still hold a growing copy of a replaced segment. If so, the
  /// segment's record must be kept, so that a later view can list it as replaced.
  boolean mayHaveGrowingCopy(SegmentId segment) {
    SegmentRecord record = stored.record(segment);
    return record != null && record.isReplaced() && !views.acked().replaced().contains(segment);
  }

  /// Returns the segments that replace those of the view that have no loaded copy left.
  private Set<SegmentId> successorsOfLostSegments() {
    Set<SegmentId> successors = new TreeSet<>();
    for (SegmentId segment : views.segments()) {
      if (!availability.isLoaded(segment)) {
        successors.addAll(stored.successors(segment));
      }
    }
    return successors;
  }

  /// Returns whether every target segment has a ready copy, as [#initialView] requires.
  boolean isReady(Target target) {
    return target.segments().stream()
        .noneMatch(record -> availability.readyNodes(record).isEmpty());
  }

  /// Returns the view for a delegator that starts consuming the WAL at `checkpoint`.
  PlannedView initialView(
      Target target,
      boolean wholeCollection,
      List<IndexMeta> indexes,
      ChannelCheckpoint checkpoint) {
    TreeMap<SegmentId, SortedSet<NodeId>> segments = new TreeMap<>();
    target.segments().forEach(record -> segments.put(record.id(), availability.readyNodes(record)));
    SortedSet<SegmentId> replaced = nonLiveSegments();
    if (!wholeCollection) {
      Set<PartitionId> served = target.partitions();
      replaced.addAll(replacedIn(segments.keySet(), served::contains));
    }
    return new PlannedView(
        segments,
        replaced,
        target.partitions(),
        wholeCollection,
        indexes,
        checkpoint.tick(),
        checkpoint.truncationTick());
  }

  /// Returns the view closest to `target` that a watched shard can serve with the ready copies.
  ///
  /// @param waitingForImport imported segments that must not join a served partition yet
  /// @param serviceTime the tick up to which the delegator is known to have consumed the WAL
  PlannedView nextView(
      Target target,
      boolean wholeCollection,
      List<IndexMeta> indexes,
      Set<SegmentId> waitingForImport,
      HybridTs serviceTime) {
    SortedSet<PartitionId> servable = servablePartitions(target);
    TreeMap<SegmentId, SortedSet<NodeId>> next = new TreeMap<>();
    for (SegmentRecord record : target.segments()) {
      SegmentId id = record.id();
      SortedSet<NodeId> current = views.nodesOf(id);
      SortedSet<NodeId> ready = availability.readyNodes(record);
      boolean isHeldBack =
          current == null && waitingForImport.contains(id) && views.serves(partitionOf(record));
      boolean joins = servable.contains(partitionOf(record)) && !ready.isEmpty() && !isHeldBack;
      if (joins) {
        next.put(id, ready);
      } else if (current != null) {
        // Its node was lost. Keep it, so that reads fail instead of missing its rows.
        next.put(id, current);
      }
    }
    SortedSet<SegmentId> inView = views.segments();
    removeIncompleteOutputs(next, inView);
    for (SegmentId id : inView) {
      SortedSet<NodeId> current = views.nodesOf(id);
      SegmentRecord record = stored.record(id);
      if (current != null
          && record != null
          && !next.containsKey(id)
          && staysInView(record, inView, next.keySet(), target.partitions())) {
        SortedSet<NodeId> ready = availability.readyNodes(record);
        next.put(id, ready.isEmpty() ? current : ready);
      }
    }
    boolean servesAll = wholeCollection && servable.containsAll(target.partitions());
    return new PlannedView(
        next,
        replacedIn(next.keySet(), partition -> servesAll || servable.contains(partition)),
        servable,
        servesAll,
        indexes,
        nextDeltaTick(serviceTime),
        stored.truncationTick(vchannel));
  }

  /// Returns the partitions that are already served or whose segments are all ready.
  private SortedSet<PartitionId> servablePartitions(Target target) {
    SortedSet<PartitionId> servable = new TreeSet<>(target.partitions());
    for (SegmentRecord record : target.segments()) {
      if (!views.serves(partitionOf(record)) && availability.readyNodes(record).isEmpty()) {
        servable.remove(partitionOf(record));
      }
    }
    return servable;
  }

  /// Removes the outputs of a compaction from `next` unless all of them are in it. Until then the
  /// inputs or their growing copies stay, and an output would duplicate their rows.
  private void removeIncompleteOutputs(
      SortedMap<SegmentId, SortedSet<NodeId>> next, Set<SegmentId> current) {
    boolean changed;
    do {
      changed = false;
      for (SegmentId id : nonLiveSegments()) {
        SortedSet<SegmentId> successors = stored.successors(id);
        if (!next.keySet().containsAll(successors) && !stored.isCovered(id, current)) {
          successors.removeAll(current);
          changed |= next.keySet().removeAll(successors);
        }
      }
    } while (changed);
  }

  /// Returns whether a segment of the current view must stay because nothing replaces its rows yet.
  private boolean staysInView(
      SegmentRecord record,
      Set<SegmentId> current,
      Set<SegmentId> next,
      Set<PartitionId> requested) {
    if (record.isDropped() || !requested.contains(partitionOf(record))) {
      return false;
    }
    // Once its successors were sent, even without an acknowledgment, a segment never returns. The
    // delegator may have stopped forwarding deletes to it, and the successors stay in any case.
    return !stored.isCovered(record.id(), current) && !stored.isCovered(record.id(), next);
  }

  /// Returns the segments whose growing copies the delegator can drop: their rows are in `next`,
  /// were all deleted, or belong to a partition that is not served.
  private SortedSet<SegmentId> replacedIn(Set<SegmentId> next, Predicate<PartitionId> isServed) {
    SortedSet<SegmentId> replaced = new TreeSet<>();
    for (SegmentRecord record : stored.recordsOf(vchannel)) {
      SegmentId id = record.id();
      boolean isRedundant =
          !isServed.test(partitionOf(record)) || (!record.isLive() && stored.isCovered(id, next));
      if (isRedundant && !next.contains(id)) {
        replaced.add(id);
      }
    }
    return replaced;
  }

  private SortedSet<SegmentId> nonLiveSegments() {
    SortedSet<SegmentId> ids = new TreeSet<>();
    for (SegmentRecord record : stored.recordsOf(vchannel)) {
      if (!record.isLive()) {
        ids.add(record.id());
      }
    }
    return ids;
  }

  /// Returns the tick up to which every segment has all deletes. Joining segments have them up to
  /// the checkpoint, from delta logs. Segments already in the view receive them from the delegator,
  /// so the tick advances to the checkpoint only once the delegator has consumed that far.
  private HybridTs nextDeltaTick(HybridTs serviceTime) {
    HybridTs checkpoint = stored.checkpointTick(vchannel);
    return canTrimDeleteBuffer() && serviceTime.isAtLeast(checkpoint)
        ? HybridTs.max(views.deltaTick(), checkpoint)
        : views.deltaTick();
  }

  /// Returns whether delta logs were flushed after the acknowledged view, so that a higher delta
  /// tick would let the delegator evict their deletes from its buffer.
  boolean canTrimDeleteBuffer() {
    HybridTs deltaTick = views.acked().deltaTick();
    return stored.checkpointTick(vchannel).isAfter(deltaTick)
        && stored.deltasOf(vchannel).stream().anyMatch(delta -> delta.maxTs().isAfter(deltaTick));
  }

  /// Returns the earliest timestamp at which a read of `next` finds all its rows.
  HybridTs readableFrom(PlannedView next) {
    HybridTs from = stored.readableFrom(vchannel);
    for (SegmentId id : next.segments().keySet()) {
      SegmentRecord record = stored.record(id);
      if (record != null) {
        from = HybridTs.max(from, record.meta().deletesAppliedTs());
      }
    }
    return from;
  }

  /// Returns the id of a segment's partition, or 0 if the segment is no longer stored.
  long partitionOf(SegmentId id) {
    SegmentRecord record = stored.record(id);
    return record == null ? 0 : record.meta().location().partitionId().value();
  }

  /// Returns the ServiceTime that the delegator must reach before it receives `next`. A compacted
  /// segment lacks the rows deleted up to some tick. A delegator that reads below that tick would
  /// miss the old version of an upserted row without seeing the new one. Imported rows, which share
  /// one timestamp, are not in the WAL: a read without the TSO (rule C-09) finds them only if
  /// ServiceTime has passed that timestamp.
  HybridTs requiredServiceTime(PlannedView next) {
    HybridTs required = stored.readableFrom(vchannel);
    for (SegmentId id : next.segments().keySet()) {
      SegmentRecord record = stored.record(id);
      if (record != null && !views.acked().segments().containsKey(id)) {
        required = HybridTs.max(required, record.meta().deletesAppliedTs());
        SegmentStats stats = record.meta().stats();
        if (stats.minTs().equals(stats.maxTs())
            && stats.maxTs().isAfter(stored.checkpointTick(vchannel))) {
          required = HybridTs.max(required, stats.maxTs());
        }
      }
    }
    for (SegmentId id : views.segments()) {
      SegmentRecord record = stored.record(id);
      if (record != null && record.isReplaced() && stored.successors(id).isEmpty()) {
        required = HybridTs.max(required, stored.checkpointTick(vchannel));
      }
    }
    return required;
  }

  private static PartitionId partitionOf(SegmentRecord record) {
    return record.meta().location().partitionId();
  }
}
