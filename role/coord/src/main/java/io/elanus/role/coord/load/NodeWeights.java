package io.elanus.role.coord.load;

import io.elanus.base.column.SegmentStats;
import io.elanus.base.id.NodeId;
import io.elanus.role.coord.segment.SegmentRecord;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/// The total weight of the segments that are placed on each QueryNode, over all collections.
///
/// A segment's *weight* stands for both its memory and its search cost: it is its size in bytes
/// plus a fixed amount per row.
///
/// Confined to the coordinator's data loop.
final class NodeWeights {
  private static final long WEIGHT_PER_ROW = 512;

  /// The number of nodes that [#candidates] takes from each of its two sources.
  private static final int SAMPLE_SIZE = 16;

  private final TreeMap<NodeId, Long> weights = new TreeMap<>();
  private final TreeSet<NodeId> lightestFirst =
      new TreeSet<>(
          Comparator.<NodeId>comparingLong(this::of).thenComparing(Comparator.naturalOrder()));
  private int cursor;

  static long of(SegmentRecord record) {
    SegmentStats stats = record.meta().stats();
    return Math.max(1, stats.sizeBytes() + WEIGHT_PER_ROW * stats.rows());
  }

  long of(NodeId node) {
    return weights.getOrDefault(node, 0L);
  }

  void add(NodeId node, long weight) {
    boolean isLive = lightestFirst.remove(node);
    weights.merge(node, weight, (a, b) -> a + b == 0 ? null : a + b);
    if (isLive) {
      lightestFirst.add(node);
    }
  }

  void setLiveNodes(Set<NodeId> nodes) {
    lightestFirst.clear();
    lightestFirst.addAll(nodes);
  }

  /// Returns the nodes of `set` that are worth comparing for one placement. Of a large set, these
  /// are a rotating sample and those among the cluster's lightest, so that the cost is constant.
  List<NodeId> candidates(ReplicaNodes.NodeSet set) {
    List<NodeId> nodes = set.nodes();
    if (nodes.size() <= 2 * SAMPLE_SIZE) {
      return nodes;
    }
    List<NodeId> candidates = new ArrayList<>(2 * SAMPLE_SIZE);
    lightestFirst.stream().limit(SAMPLE_SIZE).filter(set::contains).forEach(candidates::add);
    for (int i = 0; i < SAMPLE_SIZE; i++) {
      candidates.add(nodes.get(Math.floorMod(cursor++, nodes.size())));
    }
    return candidates;
  }
}
