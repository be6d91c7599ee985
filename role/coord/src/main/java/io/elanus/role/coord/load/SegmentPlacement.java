package io.elanus.role.coord.load;

import com.dynatrace.hash4j.hashing.Hasher64;
import com.dynatrace.hash4j.hashing.Hashing;
import io.elanus.base.id.NodeId;
import io.elanus.base.id.SegmentId;
import java.util.List;
import java.util.SortedSet;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/// Where a segment is loaded: for each replica on another node of its group, those with the largest
/// hashes of both ids. The same nodes give the same answer, so a node that comes or goes moves only
/// its own share.
///
/// Thread-safe: stateless.
final class SegmentPlacement {
  private static final Hasher64 HASHER = Hashing.komihash5_0();

  private SegmentPlacement() {}

  static SortedSet<NodeId> of(SegmentId segment, List<ReplicaNodes.GroupAssignment> assignments) {
    SortedSet<NodeId> chosen = new TreeSet<>();
    for (ReplicaNodes.GroupAssignment assignment : assignments) {
      int copies = Math.min(assignment.replicas(), assignment.nodes().size());
      for (int i = 0; i < copies; i++) {
        NodeId best = highestWeight(segment, assignment.nodes(), chosen);
        if (best != null) {
          chosen.add(best);
        }
      }
    }
    return chosen;
  }

  private static @Nullable NodeId highestWeight(
      SegmentId segment, List<NodeId> nodes, SortedSet<NodeId> excluded) {
    NodeId best = null;
    long bestWeight = 0;
    for (NodeId node : nodes) {
      long weight = HASHER.hashLongLongToLong(segment.value(), node.value());
      if (!excluded.contains(node)
          && (best == null || Long.compareUnsigned(weight, bestWeight) > 0)) {
        best = node;
        bestWeight = weight;
      }
    }
    return best;
  }
}
