package io.elanus.role.coord.load;

import io.elanus.base.id.NodeId;
import io.elanus.wire.meta.LoadMeta;
import java.util.Collections;
import java.util.List;

/// Assigns QueryNodes to the replicas of a load.
///
/// Thread-safe.
@FunctionalInterface
public interface ReplicaNodes {
  /// Returns the nodes of each replica of `load`, in the order of [LoadMeta#replicaGroups]. The
  /// sets are disjoint, and depend on nothing else of `load`.
  List<NodeSet> of(LoadMeta load);

  /// The nodes of one replica.
  ///
  /// @param nodes in ascending order; empty if the group has fewer nodes than replicas
  record NodeSet(String resourceGroup, List<NodeId> nodes) {
    static final NodeSet EMPTY = new NodeSet("", List.of());

    public NodeSet {
      nodes = nodes.stream().sorted().toList();
    }

    boolean contains(NodeId node) {
      return Collections.binarySearch(nodes, node) >= 0;
    }
  }
}
