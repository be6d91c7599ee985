package io.elanus.role.coord.load;

import io.elanus.base.id.NodeId;
import io.elanus.base.id.SegmentId;
import io.elanus.role.coord.load.WarmupScheduler.Warmup;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// Finds the warm-ups that one replica of a shard waits for. Before reads shift from one copy of a
/// segment to another, the node of the latter fetches what that of the former has cached.
///
/// | change | source | warmed | delayed |
/// | --- | --- | --- | --- |
/// | a segment moves | its [holder][#holderOf] | the placed copy | the switch of the view |
/// | the replica starts | each serving replica | the placed copy | `watch` |
/// | its delegator moves or stops | its holder | each serving replica | `unwatch` |
///
/// The last is necessary because proxies may have sent nearly all reads to this replica.
///
/// Confined to the coordinator's data loop.
final class ReplicaWarmup {
  private final LoadContext context;
  private final CollectionLoad load;
  private final ShardLoad shard;
  private final ReplicaPlacement placement;
  private final DelegatorSession session;

  /// The views as of the last step in which the replica was watched, or null. Unlike those of the
  /// session, they outlast the move of a delegator.
  private @Nullable QueryViewState lastViews;

  /// The result of the last [#plan], and those of its warm-ups that belong to moves.
  private final List<Warmup> awaited = new ArrayList<>();

  private final TreeMap<SegmentId, Warmup> moves = new TreeMap<>();

  ReplicaWarmup(
      LoadContext context,
      CollectionLoad load,
      ShardLoad shard,
      ReplicaPlacement placement,
      DelegatorSession session) {
    this.context = context;
    this.load = load;
    this.shard = shard;
    this.placement = placement;
    this.session = session;
  }

  /// Takes note of the views, and forgets the last plan. Must precede the [#plan] of any replica.
  void reset(boolean isIdle) {
    if (session.isWatched()) {
      lastViews = session.views();
    } else if (isIdle && lastViews != null) {
      lastViews = QueryViewState.EMPTY;
    }
    awaited.clear();
    moves.clear();
  }

  /// Returns the warm-ups that the replica needs for `segments`.
  ///
  /// @param serving the other replicas that serve reads
  /// @param isLeaving whether the replica's delegator serves reads, but is due to stop
  List<Warmup> plan(Set<SegmentId> segments, List<ReplicaWarmup> serving, boolean isLeaving) {
    boolean isStarting = session.leader() == null && !session.needsDiscovery();
    for (SegmentId segment : segments) {
      NodeId placed = placement.nodeOf(segment);
      NodeId holder = holderOf(segment);
      if (add(segment, placed, holder)) {
        moves.put(segment, awaited.getLast());
      }
      for (ReplicaWarmup other : serving) {
        if (isLeaving) {
          add(segment, other.readNodeOf(segment), readNodeOf(segment));
        } else if (isStarting && holder == null) {
          add(segment, placed, other.readNodeOf(segment));
        }
      }
    }
    return awaited;
  }

  private boolean add(SegmentId segment, @Nullable NodeId node, @Nullable NodeId source) {
    return node != null
        && source != null
        && !node.equals(source)
        && awaited.add(new Warmup(segment, node, source));
  }

  /// Returns the live node from which the replica reads a segment or last did, or null. A new
  /// coordinator has no view yet, and takes a copy that the replica may be reading for that one.
  private @Nullable NodeId holderOf(SegmentId segment) {
    if (lastViews != null) {
      SortedSet<NodeId> nodes = lastViews.nodesOf(segment);
      return nodes != null && isHeld(segment, nodes.first()) ? nodes.first() : null;
    }
    return context.inventory.holders(segment).stream()
        .filter(node -> !node.equals(placement.nodeOf(segment)))
        .filter(node ->
            session.isInherited()
                ? session.viewNodes().contains(node)
                : placement.nodes().contains(node) || load.replicaOf(node) == null)
        .findFirst()
        .orElse(null);
  }

  private boolean isHeld(SegmentId segment, NodeId node) {
    return shard.loader().distribution.copiesOf(segment).containsKey(node);
  }

  private @Nullable NodeId readNodeOf(SegmentId segment) {
    NodeId holder = holderOf(segment);
    return holder == null && lastViews == null ? placement.nodeOf(segment) : holder;
  }

  /// Returns the node that goes on serving a segment until its placed copy is warm, or null.
  @Nullable NodeId interimNodeOf(SegmentId segment) {
    Warmup move = moves.get(segment);
    return move != null && shard.warmups().isPending(move) ? move.source() : null;
  }

  boolean isPending() {
    return awaitsSurvey() || awaited.stream().anyMatch(shard.warmups()::isPending);
  }

  /// Returns whether a new coordinator may still learn of a holder. Its first view would otherwise
  /// switch to the cold copies of the moves that its predecessor had begun.
  boolean awaitsSurvey() {
    return lastViews == null
        && context.hasBlockCaches()
        && context.inventory.isSurveying()
        && (session.isInherited() || !context.topology.stoppingNodes().isEmpty());
  }
}
