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

/// The segments of a view on other nodes. Deletes go to every copy, a read asks for one of each.
///
/// Thread-safe: nothing is added once it is in a view.
final class RemoteSegments {
  private final Set<SegmentId> local;
  private final SortedMap<NodeId, List<SegmentId>> copies = new TreeMap<>();
  private final SortedMap<SegmentId, List<NodeId>> nodesBySegment = new TreeMap<>();
  private final AtomicInteger roundRobin = new AtomicInteger();

  /// `local` are segments that have a copy in this process too.
  RemoteSegments(Set<SegmentId> local) {
    this.local = local;
  }

  void add(NodeId node, SegmentId segment) {
    copies.computeIfAbsent(node, _ -> new ArrayList<>()).add(segment);
    nodesBySegment.computeIfAbsent(segment, _ -> new ArrayList<>(1)).add(node);
  }

  /// All copies, by node.
  SortedMap<NodeId, List<SegmentId>> copies() {
    return copies;
  }

  boolean contains(NodeId node, SegmentId segment) {
    List<SegmentId> onNode = copies.get(node);
    return onNode != null && onNode.contains(segment);
  }

  /// What the next read asks each node for: what is not here, from each of its nodes in turn, and
  /// from one that is not `liveNodes` only when no other has it.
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
