package io.elanus.role.coord.load;

import io.elanus.base.id.NodeId;
import io.elanus.base.id.PartitionId;
import io.elanus.role.coord.segment.SegmentRecord;
import java.util.List;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.function.Predicate;

/// Counts the copies of one shard's segments: a load has ended when there are as many as there are
/// replicas, or nodes for them. A copy that is lost later, or moves, unloads nothing.
///
/// Owned by: the coordinator's data loop.
final class ReplicaProgress {
  private final SegmentLoadScheduler loader;
  private final SortedSet<PartitionId> complete = new TreeSet<>();

  ReplicaProgress(SegmentLoadScheduler loader) {
    this.loader = loader;
  }

  /// How many copies there should be, and how many of these are loaded.
  record Copies(int loaded, int target) {}

  /// At least one is asked for, though there may be no node for it.
  Copies of(SegmentRecord record) {
    SortedSet<NodeId> nodes = loader.targetNodes(record.id());
    int target = Math.max(1, nodes.size());
    nodes.retainAll(loader.distribution.copiesOf(record.id()).keySet());
    return new Copies(nodes.size(), target);
  }

  /// Whether the partition had all its copies once.
  boolean isComplete(PartitionId partition) {
    return complete.contains(partition);
  }

  /// Looks which of the partitions `requested` are complete now; only those that are served can be.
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

  /// The replicas are others now.
  void reset() {
    complete.clear();
  }
}
