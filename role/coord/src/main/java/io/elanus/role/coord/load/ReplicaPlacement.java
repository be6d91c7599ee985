package io.elanus.role.coord.load;

import io.elanus.base.id.CollectionId;
import io.elanus.base.id.NodeId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.id.VChannel;
import io.elanus.base.random.Rng;
import io.elanus.role.coord.load.ReplicaNodes.NodeSet;
import io.elanus.role.coord.segment.SegmentRecord;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/// The node on which one replica of a collection should hold each of its segments. A segment stays
/// where it is until its node leaves the replica or it is [moved][#move].
///
/// A node's *score* is the [weight][NodeWeights] of this replica's segments on it, plus a tenth of
/// the weight of all its segments. Preferring low scores spreads each collection, and also evens
/// out many small ones. A [small][CollectionLoad#isSmall] collection is not spread, but has a
/// [#home].
///
/// Confined to the coordinator's data loop.
final class ReplicaPlacement {
  /// Scores are scaled by this factor to stay integers.
  private static final long OWN_FACTOR = 10;

  /// The hysteresis: nodes are balanced if their scores differ by at most a fifth.
  private static final long TOLERANCE_DIVISOR = 5;

  /// A segment of the shard `vchannel` with its `weight` and `node`.
  record Placed(SegmentId segment, VChannel vchannel, long weight, NodeId node) {}

  private static final class Share {
    final TreeMap<SegmentId, Placed> segments = new TreeMap<>();
    long weight;
  }

  private final CollectionId collection;
  private final int number;
  private final NodeWeights weights;
  private final TreeMap<SegmentId, Placed> bySegment = new TreeMap<>();
  private final TreeMap<NodeId, Share> byNode = new TreeMap<>();
  private NodeSet nodes = NodeSet.EMPTY;

  /// The time until which the balancer must leave this replica alone, or null.
  private @Nullable Long suspendedUntilNanos;

  ReplicaPlacement(CollectionId collection, int number, NodeWeights weights) {
    this.collection = collection;
    this.number = number;
    this.weights = weights;
  }

  /// Returns the replica's number within its collection.
  int number() {
    return number;
  }

  NodeSet nodes() {
    return nodes;
  }

  /// Changes the replica's nodes, and unplaces the segments of those that have left it.
  ///
  /// @return whether the shards have to react
  boolean setNodes(NodeSet next) {
    NodeSet before = nodes;
    nodes = next;
    if (suspendedUntilNanos != null && !next.equals(before)) {
      suspendedUntilNanos = null;
    }
    List<NodeId> left = byNode.keySet().stream().filter(node -> !next.contains(node)).toList();
    left.forEach(node -> segmentsOn(node).forEach(placed -> remove(placed.segment)));
    return !left.isEmpty() || before.nodes().isEmpty() != next.nodes().isEmpty();
  }

  /// Returns the node with the largest part of the replica, or `fallback` if it has no segments.
  @Nullable NodeId home(@Nullable NodeId fallback) {
    return byNode.entrySet().stream()
        .max(Comparator.comparingLong(share -> share.getValue().weight))
        .map(Map.Entry::getKey)
        .orElse(fallback);
  }

  /// Returns the node for the delegator of a shard, or null without nodes. Those of a small
  /// collection are with its segments, and the others are spread evenly. A hash spreads the
  /// collections.
  ///
  /// @param current is preferred, because a move replays the WAL
  /// @param others the nodes of the other shards' delegators
  @Nullable NodeId hostOf(
      @Nullable NodeId current, List<NodeId> others, boolean isSmall, Predicate<NodeId> isAvoided) {
    return nodes.nodes().stream()
        .min(
            Comparator.<NodeId, Boolean>comparing(isAvoided::test)
                .thenComparingInt(node ->
                    isSmall
                        ? (byNode.containsKey(node) ? 0 : 1)
                        : Collections.frequency(others, node))
                .thenComparing(node -> !node.equals(current))
                .thenComparingLong(node ->
                    new Rng(Long.rotateLeft(collection.value(), 32) ^ node.value()).nextLong()))
        .orElse(null);
  }

  @Nullable NodeId nodeOf(SegmentId segment) {
    Placed placed = bySegment.get(segment);
    return placed == null ? null : placed.node;
  }

  List<Placed> segmentsOn(NodeId node) {
    Share share = byNode.get(node);
    return share == null ? List.of() : List.copyOf(share.segments.values());
  }

  /// Places a segment on the best of those `candidates` that belong to the replica, and returns
  /// whether there was one.
  boolean place(SegmentRecord record, Collection<NodeId> candidates) {
    NodeId node = lowestScore(candidates);
    if (node != null) {
      add(
          new Placed(
              record.id(), record.meta().location().vchannel(), NodeWeights.of(record), node));
    }
    return node != null;
  }

  /// Returns the node with the lowest score among those `candidates` that belong to the replica.
  @Nullable NodeId lowestScore(Collection<NodeId> candidates) {
    return candidates.stream()
        .filter(nodes::contains)
        .min(Comparator.comparingLong(this::score))
        .orElse(null);
  }

  /// Places a segment on another node, and returns its new placement.
  Placed move(Placed placed, NodeId target) {
    remove(placed.segment);
    Placed moved = new Placed(placed.segment, placed.vchannel, placed.weight, target);
    add(moved);
    return moved;
  }

  private void add(Placed placed) {
    bySegment.put(placed.segment, placed);
    Share share = byNode.computeIfAbsent(placed.node, _ -> new Share());
    share.segments.put(placed.segment, placed);
    share.weight += placed.weight;
    weights.add(placed.node, placed.weight);
  }

  void remove(SegmentId segment) {
    Placed placed = bySegment.remove(segment);
    if (placed == null) {
      return;
    }
    Share share = Objects.requireNonNull(byNode.get(placed.node));
    share.segments.remove(segment);
    share.weight -= placed.weight;
    if (share.segments.isEmpty()) {
      byNode.remove(placed.node);
    }
    weights.add(placed.node, -placed.weight);
  }

  private long score(NodeId node) {
    Share share = byNode.get(node);
    return (share == null ? 0 : OWN_FACTOR * share.weight) + weights.of(node);
  }

  /// Returns the nodes that have segments of this replica, highest score first.
  List<NodeId> heaviestFirst() {
    return byNode.keySet().stream()
        .sorted(Comparator.comparingLong(this::score).reversed())
        .toList();
  }

  /// Returns the weight below which a segment is worth moving from `source` to `target`, or 0 if
  /// they are balanced. Such a move narrows the gap between their scores, so moves never cycle.
  long movableWeight(NodeId source, NodeId target) {
    long gap = score(source) - score(target);
    // A move shifts each score by OWN_FACTOR + 1 times its weight. The extra half rules out moves
    // that gain next to nothing.
    return gap <= score(source) / TOLERANCE_DIVISOR ? 0 : (long) (gap / (OWN_FACTOR + 1.5));
  }

  /// Returns whether moving all of the replica's segments on `source` to `target` narrows a
  /// significant gap between the nodes' weights.
  boolean isWorthMovingAll(NodeId source, NodeId target) {
    long gap = weights.of(source) - weights.of(target);
    return gap > weights.of(source) / TOLERANCE_DIVISOR
        && gap > 1.5 * Objects.requireNonNull(byNode.get(source)).weight;
  }

  /// Keeps the balancer away at least until the given time, or until the replica's nodes change.
  void suspendBalancing(long untilNanos) {
    if (!isBalancingSuspended(untilNanos)) {
      suspendedUntilNanos = untilNanos;
    }
  }

  boolean isBalancingSuspended(long nowNanos) {
    return suspendedUntilNanos != null && suspendedUntilNanos - nowNanos > 0;
  }
}
