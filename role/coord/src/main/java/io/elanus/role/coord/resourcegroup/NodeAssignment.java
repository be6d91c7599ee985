package io.elanus.role.coord.resourcegroup;

import io.elanus.base.id.NodeId;
import io.elanus.wire.meta.ResourceGroupMeta;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/// Gives nodes to resource groups. A node stays in its group until that has more than its limit, or
/// another one has fewer nodes than it requests:
///
/// | who | gets a node from, or gives it to |
/// | --- | --- |
/// | new node | the group that misses most, else that with most room below its limit |
/// | group that misses some | one above its limit, else one of its `transfer_from`, else the one with most to spare |
/// | group above its limit | one that misses some, else one of its `transfer_to`, else the one with most room |
///
/// What nobody has room for is in the default group. Of equal groups the older one counts first.
///
/// Confined to the caller.
public final class NodeAssignment {
  /// More than there are nodes: what comes first decides before any number of nodes does.
  private static final long TIER = 1L << 32;

  private final List<ResourceGroupMeta> groups;
  private final Map<String, TreeSet<NodeId>> assigned = new TreeMap<>();

  private NodeAssignment(List<ResourceGroupMeta> groups) {
    this.groups = new ArrayList<>(groups);
    this.groups.sort(
        Comparator.comparing(ResourceGroupMeta::createdTs).thenComparing(ResourceGroupMeta::name));
    groups.forEach(group -> assigned.put(group.name(), new TreeSet<>()));
  }

  /// The nodes of each group, by its name, when the nodes `liveNodes` are there and `before` is
  /// where they were. Every group is in it.
  public static Map<String, List<NodeId>> rebalance(
      List<ResourceGroupMeta> groups, List<NodeId> liveNodes, Map<String, List<NodeId>> before) {
    NodeAssignment next = new NodeAssignment(groups);
    List<NodeId> unassigned = new ArrayList<>(liveNodes);
    for (ResourceGroupMeta group : next.groups) {
      for (NodeId node : before.getOrDefault(group.name(), List.of())) {
        if (acceptsNodes(group) && unassigned.remove(node)) {
          next.nodesOf(group).add(node);
        }
      }
    }
    unassigned.forEach(next::assignNewNode);
    next.groups.forEach(next::fillDeficit);
    next.groups.forEach(next::shedExcess);
    Map<String, List<NodeId>> nodes = new TreeMap<>();
    next.assigned.forEach((group, members) -> nodes.put(group, List.copyOf(members)));
    return nodes;
  }

  private void assignNewNode(NodeId node) {
    ResourceGroupMeta neediest = highestRanked(this::deficit);
    ResourceGroupMeta target = neediest == null ? highestRanked(this::headroom) : neediest;
    nodesOf(target == null ? ResourceGroupMeta.DEFAULT : target).add(node);
  }

  private void fillDeficit(ResourceGroupMeta group) {
    while (deficit(group) > 0) {
      ResourceGroupMeta source =
          highestRanked(other -> {
            if (other.equals(group) || spare(other) == 0) {
              return 0;
            }
            boolean preferred = group.config().transferFrom().contains(other.name());
            return excess(other) > 0
                ? 2 * TIER + excess(other)
                : (preferred ? TIER : 0) + spare(other);
          });
      if (source == null) {
        return;
      }
      nodesOf(group).add(nodesOf(source).removeFirst());
    }
  }

  private void shedExcess(ResourceGroupMeta group) {
    while (excess(group) > 0) {
      ResourceGroupMeta target =
          highestRanked(other -> {
            if (other.equals(group) || headroom(other) == 0) {
              return 0;
            }
            boolean preferred = group.config().transferTo().contains(other.name());
            return deficit(other) > 0
                ? 2 * TIER + deficit(other)
                : (preferred ? TIER : 0) + headroom(other);
          });
      if (target == null && group.isDefault()) {
        return;
      }
      nodesOf(target == null ? ResourceGroupMeta.DEFAULT : target)
          .add(nodesOf(group).removeFirst());
    }
  }

  private SortedSet<NodeId> nodesOf(ResourceGroupMeta group) {
    return assigned.computeIfAbsent(group.name(), _ -> new TreeSet<>());
  }

  /// Nodes have no labels, so a group that asks for some gets none; the default one never asks.
  private static boolean acceptsNodes(ResourceGroupMeta group) {
    return group.isDefault() || group.config().nodeLabels().isEmpty();
  }

  private int deficit(ResourceGroupMeta group) {
    return acceptsNodes(group) ? Math.max(0, group.config().requests() - nodesOf(group).size()) : 0;
  }

  private int headroom(ResourceGroupMeta group) {
    return acceptsNodes(group) ? Math.max(0, group.config().limits() - nodesOf(group).size()) : 0;
  }

  private int spare(ResourceGroupMeta group) {
    return Math.max(0, nodesOf(group).size() - group.config().requests());
  }

  private int excess(ResourceGroupMeta group) {
    return Math.max(0, nodesOf(group).size() - group.config().limits());
  }

  /// The oldest group of the highest rank above 0.
  private @Nullable ResourceGroupMeta highestRanked(ToLongFunction<ResourceGroupMeta> rank) {
    ResourceGroupMeta best = null;
    long highest = 0;
    for (ResourceGroupMeta group : groups) {
      long groupRank = rank.applyAsLong(group);
      if (groupRank > highest) {
        best = group;
        highest = groupRank;
      }
    }
    return best;
  }
}
