package io.elanus.role.coord.load;

import io.elanus.base.id.NodeId;
import io.elanus.base.id.PartitionId;
import io.elanus.role.coord.segment.SegmentRecord;
import java.util.List;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.function.Predicate;

/// Tracks which partitions of a shard are fully replicated: each segment has one copy per replica,
/// or per node if there are fewer nodes. A partition stays complete if a copy is lost or moves
/// later.
///
/// A *copy* is a sealed segment loaded on one QueryNode.
///
/// Confined to the coordinator's data loop.
final class ReplicaProgress {
  private final SegmentLoadScheduler loader;
  private final SortedSet<PartitionId> complete = new TreeSet<>();

  ReplicaProgress(SegmentLoadScheduler loader) {
    this.loader = loader;
  }

  /// The number of copies that a segment should have, and how many of them are loaded.
  record Copies(int loaded, int target) {}

  /// Counts a segment's copies. The target is at least one, even if no node is available.
  Copies of(SegmentRecord record) {
    SortedSet<NodeId> nodes = loader.targetNodes(record.id());
    int target = Math.max(1, nodes.size());
    nodes.retainAll(loader.distribution.copiesOf(record.id()).keySet());
    return new Copies(nodes.size(), target);
  }

  /// Returns whether the partition has been fully replicated at some point.
  boolean isComplete(PartitionId partition) {
    return complete.contains(partition);
  }

  /// Marks the requested partitions that are served and fully replicated as complete.
  void update(
      SortedSet<PartitionId> requested,
      Predicate<PartitionId> served,
      List<SegmentRecord> targetSegments) {
    complete.retainAll(requested);
    if (complete.size() == requested.size()) {
      return;
    }
    SortedSet<PartitionId> completed = new TreeSet<>(requested);
    completed.removeIf(served.negate());
    for (SegmentRecord record : targetSegments) {
      Copies copies = of(record);
      if (copies.loaded() < copies.target()) {
        completed.remove(record.meta().location().partitionId());
      }
    }
    complete.addAll(completed);
  }

  /// Restarts the tracking after the replica configuration has changed.
  void reset() {
    complete.clear();
  }
}
