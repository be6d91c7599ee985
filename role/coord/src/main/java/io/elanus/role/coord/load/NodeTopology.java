package io.elanus.role.coord.load;

import io.elanus.base.id.NodeId;
import io.elanus.base.id.PChannel;
import io.elanus.wire.meta.LoadMeta;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/// Detects changes of the nodes that loads depend on: the QueryNodes, their resource groups and the
/// owners of PChannels. The cost of a check does not depend on the number of loads.
///
/// Confined to the coordinator's data loop.
final class NodeTopology {
  private final LoadContext context;
  private final Map<PChannel, Optional<NodeId>> owners = new LinkedHashMap<>();

  /// One sample load for each distinct list of replica groups.
  private final Map<List<String>, Placement> placements = new LinkedHashMap<>();

  private List<NodeId> queryNodes = List.of();

  private record Placement(LoadMeta sample, List<ReplicaNodes.GroupAssignment> assignments) {}

  NodeTopology(LoadContext context) {
    this.context = context;
  }

  /// Makes the next [#pollChange] cover the nodes of `load`.
  void track(CollectionLoad load) {
    placements.computeIfAbsent(
        load.meta().replicaGroups(), _ -> new Placement(load.meta(), load.assignments()));
    for (ShardLoad shard : load.shards()) {
      owners.computeIfAbsent(shard.vchannel().pchannel(), this::ownerOf);
    }
  }

  /// Returns whether any tracked nodes have changed. If so, nothing is tracked any longer.
  boolean pollChange() {
    List<NodeId> before = queryNodes;
    queryNodes = List.copyOf(context.queryNodes.nodes());
    boolean changed =
        !queryNodes.equals(before)
            || owners.entrySet().stream().anyMatch(e -> !ownerOf(e.getKey()).equals(e.getValue()))
            || placements.values().stream()
                .anyMatch(p -> !context.replicaNodes.of(p.sample).equals(p.assignments));
    if (changed) {
      owners.clear();
      placements.clear();
    }
    return changed;
  }

  private Optional<NodeId> ownerOf(PChannel pchannel) {
    return Optional.ofNullable(context.owners.owner(pchannel));
  }
}
