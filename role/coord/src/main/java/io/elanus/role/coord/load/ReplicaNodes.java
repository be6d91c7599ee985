package io.elanus.role.coord.load;

import io.elanus.base.id.NodeId;
import io.elanus.wire.meta.LoadMeta;
import java.util.List;

/// Which QueryNodes the replicas of a load may be on now: those of their resource groups.
///
/// Thread-safe.
@FunctionalInterface
public interface ReplicaNodes {
  /// One for each resource group that has replicas of `load`, by name.
  List<GroupAssignment> of(LoadMeta load);

  /// `replicas` replicas that share the `nodes` of a group, which may be fewer, or none.
  record GroupAssignment(String resourceGroup, int replicas, List<NodeId> nodes) {}
}
