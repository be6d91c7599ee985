package io.elanus.role.coord.load;

import io.elanus.base.id.NodeId;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.time.HybridTs;
import java.util.SortedSet;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/// The coordinator's knowledge of the query view that a delegator serves.
///
/// An unacknowledged view may or may not be installed. It counts as installed wherever the opposite
/// could lose a row, because the delegator may have dropped growing segments for it. It counts as
/// not installed wherever the opposite could lose a delete.
///
/// @param acked the last acknowledged view
/// @param unacked the merge of all views sent since, or null if there are none
record QueryViewState(PlannedView acked, @Nullable PlannedView unacked) {
  static final QueryViewState EMPTY = of(PlannedView.EMPTY);

  static QueryViewState of(PlannedView acked) {
    return new QueryViewState(acked, /* unacked= */ null);
  }

  QueryViewState afterSending(PlannedView next) {
    return new QueryViewState(acked, unacked == null ? next : next.mergedWith(unacked));
  }

  /// Returns whether the partition is served, whichever view is installed.
  boolean serves(PartitionId partition) {
    return acked.serves(partition) && (unacked == null || unacked.serves(partition));
  }

  /// Returns the segment's nodes in the latest view that contains it, or null if none does.
  @Nullable SortedSet<NodeId> nodesOf(SegmentId segment) {
    SortedSet<NodeId> nodes = unacked == null ? null : unacked.segments().get(segment);
    return nodes == null ? acked.segments().get(segment) : nodes;
  }

  boolean mayContain(SegmentId segment) {
    return nodesOf(segment) != null;
  }

  boolean mayContain(SegmentId segment, NodeId node) {
    return acked.contains(segment, node) || (unacked != null && unacked.contains(segment, node));
  }

  /// Returns a new set of all segments that the delegator may be reading.
  SortedSet<SegmentId> segments() {
    SortedSet<SegmentId> segments = new TreeSet<>(acked.segments().keySet());
    if (unacked != null) {
      segments.addAll(unacked.segments().keySet());
    }
    return segments;
  }

  /// Returns whether the delegator forwards deletes to this copy, whichever view is installed.
  boolean receivesDeletes(SegmentId segment, NodeId node) {
    return acked.contains(segment, node)
        && (unacked == null
            || !unacked.segments().containsKey(segment)
            || unacked.contains(segment, node));
  }

  /// Returns the highest [delta tick][PlannedView#deltaTick] that the delegator may have received:
  /// the tick up to which a view's segments have every delete.
  HybridTs deltaTick() {
    return unacked == null
        ? acked.deltaTick()
        : HybridTs.max(acked.deltaTick(), unacked.deltaTick());
  }
}
