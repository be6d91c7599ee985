package io.elanus.role.coord.resourcegroup;

import static java.util.stream.Collectors.toCollection;

import io.elanus.base.id.NodeId;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.TreeSet;

/// A division of one resource group's nodes among a number of replicas. All collections with that
/// many replicas in the group share it, so its size does not depend on the collections.
///
/// @param group the resource group
/// @param replicas the nodes of each replica; disjoint, and differing in size by one at most
record ReplicaSplit(String group, List<List<NodeId>> replicas) {
  static ReplicaSplit of(String group, int replicas, List<NodeId> nodes) {
    return new ReplicaSplit(group, Collections.nCopies(replicas, List.of())).withNodes(nodes);
  }

  boolean isFor(String groupName, int count) {
    return group.equals(groupName) && replicas.size() == count;
  }

  /// Returns the split of the group's current nodes that moves the fewest between replicas.
  ReplicaSplit withNodes(List<NodeId> nodes) {
    TreeSet<NodeId> unassigned = new TreeSet<>(nodes);
    List<TreeSet<NodeId>> next = new ArrayList<>();
    for (List<NodeId> before : replicas) {
      next.add(before.stream().filter(unassigned::remove).collect(toCollection(TreeSet::new)));
    }
    Comparator<TreeSet<NodeId>> bySize = Comparator.comparingInt(TreeSet::size);
    unassigned.forEach(node -> Collections.min(next, bySize).add(node));
    while (Collections.max(next, bySize).size() > Collections.min(next, bySize).size() + 1) {
      // The newest node tends to hold the fewest segments.
      Collections.min(next, bySize).add(Collections.max(next, bySize).removeLast());
    }
    return new ReplicaSplit(group, next.stream().<List<NodeId>>map(List::copyOf).toList());
  }
}
