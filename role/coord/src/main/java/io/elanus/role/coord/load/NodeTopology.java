package io.elanus.role.coord.load;

import io.elanus.base.id.NodeId;
import io.elanus.base.id.PChannel;
import io.elanus.role.coord.load.ReplicaNodes.NodeSet;
import io.elanus.wire.meta.LoadMeta;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/// A snapshot of the nodes that loads depend on: the QueryNodes, their assignment to replicas, and
/// the owners of PChannels. Loads with the same resource groups share one [Layout], so the cost of
/// detecting a change does not depend on the number of loads.
///
/// Confined to the coordinator's data loop.
final class NodeTopology {
  /// The nodes on which the replicas of a load may place segments.
  ///
  /// @param borrowed whether the load's groups have no nodes, so that its first replica may use any
  record Layout(List<NodeSet> replicas, boolean borrowed) {}

  private record Cached(LoadMeta sample, List<NodeSet> assigned, Layout layout) {}

  private final LoadContext context;
  private final Map<PChannel, Optional<NodeId>> owners = new LinkedHashMap<>();
  private final Map<List<String>, Cached> layouts = new LinkedHashMap<>();
  private SortedSet<NodeId> queryNodes = new TreeSet<>();
  private SortedSet<NodeId> stopping = new TreeSet<>();
  private Set<NodeId> streamingNodes = new TreeSet<>();

  NodeTopology(LoadContext context) {
    this.context = context;
  }

  /// Returns the live QueryNodes, including those that are stopping.
  SortedSet<NodeId> queryNodes() {
    return queryNodes;
  }

  SortedSet<NodeId> stoppingNodes() {
    return stopping;
  }

  /// Returns the live owner of a channel, or null. The next [#refresh] detects a change of it.
  @Nullable NodeId owner(PChannel pchannel) {
    Optional<NodeId> owner = ownerOf(pchannel);
    owners.putIfAbsent(pchannel, owner);
    return owner.filter(streamingNodes::contains).orElse(null);
  }

  private Optional<NodeId> ownerOf(PChannel pchannel) {
    return Optional.ofNullable(context.owners.owner(pchannel));
  }

  Layout layoutOf(LoadMeta load) {
    return layouts.computeIfAbsent(
            load.replicaGroups(),
            _ -> {
              List<NodeSet> assigned = context.replicaNodes.of(load);
              return new Cached(load, assigned, usable(assigned));
            })
        .layout;
  }

  private Layout usable(List<NodeSet> assigned) {
    List<NodeSet> sets = new ArrayList<>();
    assigned.forEach(set -> sets.add(new NodeSet(set.resourceGroup(), usableOf(set.nodes()))));
    boolean borrowed = sets.stream().allMatch(set -> set.nodes().isEmpty());
    if (borrowed) {
      List<NodeId> any = usableOf(queryNodes);
      sets.set(
          0,
          new NodeSet(
              sets.getFirst().resourceGroup(), any.isEmpty() ? List.copyOf(queryNodes) : any));
    }
    return new Layout(sets, borrowed);
  }

  private List<NodeId> usableOf(Collection<NodeId> nodes) {
    return nodes.stream()
        .filter(node -> queryNodes.contains(node) && !stopping.contains(node))
        .toList();
  }

  /// Takes a new snapshot and returns whether it differs. If so, every load must ask for its layout
  /// and owners again.
  boolean refresh() {
    SortedSet<NodeId> query = new TreeSet<>(context.queryNodes.nodes());
    SortedSet<NodeId> draining = new TreeSet<>(query);
    draining.removeIf(node -> !context.queryNodes.isStopping(node));
    SortedSet<NodeId> streaming = new TreeSet<>(context.delegators.nodes());
    boolean changed =
        !query.equals(queryNodes)
            || !draining.equals(stopping)
            || !streaming.equals(streamingNodes)
            || owners.entrySet().stream().anyMatch(e -> !ownerOf(e.getKey()).equals(e.getValue()))
            || layouts.values().stream()
                .anyMatch(
                    cached -> !context.replicaNodes.of(cached.sample).equals(cached.assigned));
    if (changed) {
      queryNodes = query;
      stopping = draining;
      streamingNodes = streaming;
      owners.clear();
      layouts.clear();
    }
    return changed;
  }
}
