package io.elanus.role.coord.load;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.NodeId;
import io.elanus.base.id.SegmentId;
import io.elanus.role.coord.load.ReplicaPlacement.Placed;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.Done;
import io.elanus.wire.service.QueryCoordService.BalanceSegments;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Moves segments between the nodes of a replica, to even out their scores or on request.
///
/// A move only changes the [ReplicaPlacement]. The shard then loads and warms the new copy,
/// switches its query view, and releases the old copy, in that order (rule R-23).
///
/// Confined to the coordinator's data loop.
final class SegmentBalancer {
  private static final Logger log = LoggerFactory.getLogger(SegmentBalancer.class);

  /// The limit on automatic moves in flight, or one per QueryNode if that is more.
  static final int MAX_MOVES = 16;

  /// How many of a replica's heaviest nodes are tried as the source of a move.
  private static final int MAX_SOURCES = 16;

  private static final Duration MANUAL_SUSPENSION = Duration.ofMinutes(10);
  private static final Duration POLL_INTERVAL = Duration.ofMillis(20);

  private record Move(
      CollectionLoad load, ReplicaPlacement replica, NodeId source, Placed placed, long atNanos) {
    /// Returns whether the segment's placement has changed again, or it needs none any longer.
    boolean isSuperseded() {
      return !placed.node().equals(replica.nodeOf(placed.segment()));
    }

    boolean isFinished() {
      return isSuperseded() || load.isServed(replica, placed);
    }

    /// Returns whether the segment is back at its source because the target cannot load it.
    boolean isReverted() {
      return source.equals(replica.nodeOf(placed.segment()));
    }

    boolean hasLostTarget() {
      return !replica.nodes().contains(placed.node());
    }
  }

  private final LoadContext context;
  private final List<Move> inFlight = new ArrayList<>();

  SegmentBalancer(LoadContext context) {
    this.context = context;
  }

  /// Starts the moves that the replicas of `loads` need, as far as the limit allows.
  void balance(List<CollectionLoad> loads) {
    // A move that takes too long goes on in its shard, but must not block all others.
    inFlight.removeIf(move -> move.isFinished() || isOverdue(move));
    if (!context.config.autoBalance() || context.inventory.isSurveying()) {
      return;
    }
    int limit = Math.max(MAX_MOVES, context.topology.queryNodes().size());
    for (CollectionLoad load : loads) {
      int first = inFlight.size();
      for (ReplicaPlacement replica : load.balanceableReplicas()) {
        if (inFlight.size() < limit && load.isSmall()) {
          moveHome(load, replica);
        } else if (inFlight.size() < limit) {
          balance(load, replica, limit);
        }
      }
      if (inFlight.size() > first) {
        load.step();
      }
    }
  }

  /// Gathers the segments of a small collection on one node, or moves them together. Gathering
  /// starts at half of the limit, so that a collection near it does not alternate.
  private void moveHome(CollectionLoad load, ReplicaPlacement replica) {
    NodeId home = replica.home(/* fallback= */ null);
    NodeId target =
        replica.lowestScore(
            context.penalties.preferred(context.weights.candidates(replica.nodes())));
    List<NodeId> holders = replica.heaviestFirst();
    if (home != null && holders.size() > 1) {
      if (load.weighsLessThan(context.config.smallCollectionMb() << 19)
          && !context.penalties.isAvoided(home)) {
        holders.stream()
            .filter(node -> !node.equals(home))
            .flatMap(node -> replica.segmentsOn(node).stream())
            .filter(placed -> load.isServed(replica, placed))
            .forEach(placed -> inFlight.add(move(load, replica, placed, home)));
      }
    } else if (home != null
        && target != null
        && replica.isWorthMovingAll(home, target)
        && replica.segmentsOn(home).stream().allMatch(placed -> load.isServed(replica, placed))) {
      replica.segmentsOn(home).forEach(placed -> inFlight.add(move(load, replica, placed, target)));
    }
  }

  private boolean isOverdue(Move move) {
    return context.loop.nanoTime() - move.atNanos > context.config.segmentTimeout().toNanos();
  }

  private void balance(CollectionLoad load, ReplicaPlacement replica, int limit) {
    List<NodeId> heaviest = replica.heaviestFirst();
    List<NodeId> sources =
        new ArrayList<>(heaviest.subList(0, Math.min(MAX_SOURCES, heaviest.size())));
    while (!sources.isEmpty() && inFlight.size() < limit) {
      // Sources take turns, so that none gives away more than its surplus.
      NodeId source = sources.removeFirst();
      NodeId target =
          replica.lowestScore(
              context.penalties.preferred(context.weights.candidates(replica.nodes())));
      Placed segment = target == null ? null : choose(load, replica, source, target);
      if (target != null && segment != null) {
        inFlight.add(move(load, replica, segment, target));
        sources.add(source);
      }
    }
  }

  /// Returns the segment to move: preferably one that `target` still holds, and otherwise the one
  /// that comes closest to equal scores. Returns null if no move is worthwhile.
  private @Nullable Placed choose(
      CollectionLoad load, ReplicaPlacement replica, NodeId source, NodeId target) {
    long limit = replica.movableWeight(source, target);
    if (limit == 0) {
      return null;
    }
    return replica.segmentsOn(source).stream()
        .filter(placed -> placed.weight() < limit && load.isServed(replica, placed))
        .min(
            Comparator.comparing((Placed placed) ->
                    !context.inventory.holders(placed.segment()).contains(target))
                .thenComparingLong(placed -> Math.abs(placed.weight() - limit / 2)))
        .orElse(null);
  }

  private Move move(CollectionLoad load, ReplicaPlacement replica, Placed placed, NodeId target) {
    log.atInfo()
        .addKeyValue("collection", load.id())
        .addKeyValue("segment", placed.segment())
        .addKeyValue("from", placed.node())
        .addKeyValue("to", target)
        .log("moving segment");
    return new Move(
        load, replica, placed.node(), replica.move(placed, target), context.loop.nanoTime());
  }

  /// Executes a LoadBalance request on a loaded collection. The errors have Milvus's wording.
  CompletableFuture<Done> balance(CallContext call, CollectionLoad load, BalanceSegments request) {
    NodeId source = request.source();
    ReplicaPlacement replica = load.replicaOf(source);
    if (replica == null) {
      throw nodeNotFound(source, "source node not found in any replica of collection " + load.id());
    }
    for (NodeId target : request.targets()) {
      if (!replica.nodes().contains(target)) {
        throw nodeNotFound(target, "destination node not found in the same replica");
      }
    }
    List<Placed> segments = requested(load, replica, request);
    SortedSet<NodeId> targets =
        new TreeSet<>(request.targets().isEmpty() ? replica.nodes().nodes() : request.targets());
    targets.remove(source);
    List<Move> moves = new ArrayList<>();
    for (Placed placed : segments) {
      NodeId target = replica.lowestScore(targets);
      if (target != null) { // Otherwise the source is the only choice.
        moves.add(move(load, replica, placed, target));
      }
    }
    if (!moves.isEmpty()) {
      replica.suspendBalancing(context.loop.nanoTime() + MANUAL_SUSPENSION.toNanos());
      load.step();
    }
    return await(call, moves);
  }

  private static List<Placed> requested(
      CollectionLoad load, ReplicaPlacement replica, BalanceSegments request) {
    List<Placed> placed = replica.segmentsOn(request.source());
    Set<SegmentId> named = new TreeSet<>(request.segments());
    for (SegmentId segment : named) {
      // A copy that is being replaced or moved already is on the node, but has no placement there.
      if (!request.source().equals(replica.nodeOf(segment))
          && !load.reads(replica, segment, request.source())) {
        throw DbException.withFields(ErrorCode.SEGMENT_NOT_FOUND, "segment", segment)
            .inContext("segment not found in source node");
      }
    }
    return placed.stream().filter(p -> named.isEmpty() || named.contains(p.segment())).toList();
  }

  private CompletableFuture<Done> await(CallContext call, List<Move> moves) {
    return context
        .loop
        .scheduler()
        .poll(
            POLL_INTERVAL,
            () -> haveEnded(moves),
            () -> call.cancellation().isCancelled() || isOverdue(moves.getFirst()))
        .thenApply(_ -> outcomeOf(moves));
  }

  /// Returns whether a move has become impossible or all are finished, and removes finished ones.
  private static boolean haveEnded(List<Move> moves) {
    if (moves.stream()
        .anyMatch(move -> move.load.isReleasing() || move.hasLostTarget() || move.isReverted())) {
      return true;
    }
    moves.removeIf(Move::isFinished);
    return moves.isEmpty();
  }

  private static Done outcomeOf(List<Move> remaining) {
    for (Move move : remaining) {
      if (move.load.isReleasing()) {
        throw DbException.withFields(ErrorCode.COLLECTION_NOT_LOADED, "collection", move.load.id());
      }
      if (move.hasLostTarget()) {
        throw nodeNotFound(move.placed.node(), "destination node left the replica");
      }
      if (move.isReverted()) {
        throw DbException.withFields(ErrorCode.NODE_NOT_AVAILABLE, "node", move.placed.node())
            .inContext("destination node fails to load segments");
      }
    }
    if (!remaining.isEmpty()) {
      throw DbException.withMessageSuffix(
          ErrorCode.DEADLINE_EXCEEDED, remaining.size() + " segments are still being moved");
    }
    return Done.INSTANCE;
  }

  private static DbException nodeNotFound(NodeId node, String reason) {
    return DbException.withFields(ErrorCode.NODE_NOT_FOUND, "node", node).inContext(reason);
  }
}
