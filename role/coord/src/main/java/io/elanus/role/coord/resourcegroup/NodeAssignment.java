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

/// Assigns QueryNodes to resource groups. A node moves only if its group exceeds its `limits` or
/// another group is below its `requests`.
///
/// `requests` and `limits` are a group's minimum and maximum number of nodes.
///
/// | case | the other group, in order of preference |
/// | --- | --- |
/// | new node | largest deficit, most headroom |
/// | group below its requests | above its limit, in `transfer_from`, most spare nodes |
/// | group above its limit | has a deficit, in `transfer_to`, most headroom |
///
/// Nodes that fit nowhere go to the default group. The older group wins ties.
///
/// Not thread-safe.
public final class NodeAssignment {
  /// The weight of one preference level. It exceeds any node count, so counts only break ties.
  private static final long TIER = 1L << 32;

  private final List<ResourceGroupMeta> groups;
  private final Map<String, TreeSet<NodeId>> assigned = new TreeMap<>();

  private NodeAssignment(List<ResourceGroupMeta> groups) {
    this.groups = new ArrayList<>(groups);
    this.groups.sort(
        Comparator.comparing(ResourceGroupMeta::createdTs).thenComparing(ResourceGroupMeta::name));
    groups.forEach(group -> assigned.put(group.name(), new TreeSet<>()));
  }

  /// Computes the next assignment from the previous one, `before`.
  ///
  /// @return the nodes by group name, with an entry for every group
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

  /// Nodes have no labels, so a group with a label filter gets none. The default group ignores its
  /// filter.
  private static boolean acceptsNodes(ResourceGroupMeta group) {
    return group.isDefault() || group.config().nodeLabels().isEmpty();
  }

  /// Returns how many nodes the group lacks to meet its `requests`.
  private int deficit(ResourceGroupMeta group) {
    return acceptsNodes(group) ? Math.max(0, group.config().requests() - nodesOf(group).size()) : 0;
  }

  /// Returns how many more nodes the group's `limits` allow.
  private int headroom(ResourceGroupMeta group) {
    return acceptsNodes(group) ? Math.max(0, group.config().limits() - nodesOf(group).size()) : 0;
  }

  /// Returns how many nodes the group has beyond its `requests`.
  private int spare(ResourceGroupMeta group) {
    return Math.max(0, nodesOf(group).size() - group.config().requests());
  }

  /// Returns how many nodes the group has beyond its `limits`.
  private int excess(ResourceGroupMeta group) {
    return Math.max(0, nodesOf(group).size() - group.config().limits());
  }

  /// Returns the oldest group with the highest positive rank, or null if no rank is positive.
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
