package io.elanus.role.query.delegator;

import io.elanus.base.id.NodeId;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.SegmentId;
import java.util.ArrayList;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;

/// The sealed segments of a view that are on other nodes.
///
/// Thread-safe once published in a view; [#add] must not be called after that.
final class RemoteSegments {
  private final SortedMap<NodeId, List<SegmentId>> copies = new TreeMap<>();
  private final SortedMap<SegmentId, NodeId> nodeBySegment = new TreeMap<>();
  private final SortedMap<SegmentId, PartitionId> partitions = new TreeMap<>();

  void add(NodeId node, SegmentId segment, PartitionId partition) {
    partitions.put(segment, partition);
    copies.computeIfAbsent(node, _ -> new ArrayList<>()).add(segment);
    nodeBySegment.put(segment, node);
  }

  /// Returns the segments by node.
  SortedMap<NodeId, List<SegmentId>> copies() {
    return copies;
  }

  SortedMap<SegmentId, PartitionId> partitions() {
    return partitions;
  }

  boolean contains(NodeId node, SegmentId segment) {
    return node.equals(nodeBySegment.get(segment));
  }
}
