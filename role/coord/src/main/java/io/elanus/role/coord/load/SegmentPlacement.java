package io.elanus.role.coord.load;

import com.dynatrace.hash4j.hashing.Hasher64;
import com.dynatrace.hash4j.hashing.Hashing;
import io.elanus.base.id.NodeId;
import io.elanus.base.id.SegmentId;
import java.util.List;
import java.util.SortedSet;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/// Assigns segments to QueryNodes by rendezvous (highest random weight) hashing. Each replica gets
/// a distinct node of its resource group. The result is deterministic, and a node that joins or
/// leaves moves only its own share of the segments.
///
/// Thread-safe.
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
