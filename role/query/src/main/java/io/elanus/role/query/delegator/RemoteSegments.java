package io.elanus.role.query.delegator;

import io.elanus.base.id.NodeId;
import io.elanus.base.id.SegmentId;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicInteger;

/// The routing table for a view's sealed segments on other nodes. Deletes go to every copy, while a
/// read uses one copy of each segment.
///
/// Thread-safe once published in a view; [#add] must not be called after that.
final class RemoteSegments {
  private final Set<SegmentId> local;
  private final SortedMap<NodeId, List<SegmentId>> copies = new TreeMap<>();
  private final SortedMap<SegmentId, List<NodeId>> nodesBySegment = new TreeMap<>();
  private final AtomicInteger roundRobin = new AtomicInteger();

  /// Creates an empty table. Segments in `local` have a copy in this process and are never read
  /// remotely.
  RemoteSegments(Set<SegmentId> local) {
    this.local = local;
  }

  void add(NodeId node, SegmentId segment) {
    copies.computeIfAbsent(node, _ -> new ArrayList<>()).add(segment);
    nodesBySegment.computeIfAbsent(segment, _ -> new ArrayList<>(1)).add(node);
  }

  /// Returns all remote copies by node.
  SortedMap<NodeId, List<SegmentId>> copies() {
    return copies;
  }

  boolean contains(NodeId node, SegmentId segment) {
    return nodesBySegment.getOrDefault(segment, List.of()).contains(node);
  }

  /// Assigns each non-local segment to a node for one read, round-robin over its copies. A node
  /// outside `liveNodes` is chosen only if there is no other.
  SortedMap<NodeId, List<SegmentId>> route(Collection<NodeId> liveNodes) {
    int turn = roundRobin.getAndIncrement();
    SortedMap<NodeId, List<SegmentId>> route = new TreeMap<>();
    nodesBySegment.forEach((segment, nodes) -> {
      if (!local.contains(segment)) {
        route.computeIfAbsent(choose(nodes, turn, liveNodes), _ -> new ArrayList<>()).add(segment);
      }
    });
    return route;
  }

  private static NodeId choose(List<NodeId> nodes, int turn, Collection<NodeId> liveNodes) {
    for (int i = 0; i < nodes.size(); i++) {
      NodeId node = nodes.get(Math.floorMod(turn + i, nodes.size()));
      if (liveNodes.contains(node)) {
        return node;
      }
    }
    return nodes.getFirst();
  }
}
