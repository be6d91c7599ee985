package io.elanus.role.coord.load;

import io.elanus.base.id.NodeId;
import io.elanus.wire.meta.LoadMeta;
import java.util.List;

/// Resolves the resource groups of a load's replicas to QueryNodes.
///
/// Thread-safe.
@FunctionalInterface
public interface ReplicaNodes {
  /// Returns one assignment per resource group that has replicas of `load`, ordered by name.
  List<GroupAssignment> of(LoadMeta load);

  /// The replicas that share the nodes of one resource group.
  ///
  /// @param nodes the group's current nodes, which may be fewer than `replicas`, or none
  record GroupAssignment(String resourceGroup, int replicas, List<NodeId> nodes) {}
}
