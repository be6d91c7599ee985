package io.elanus.role.coord.load;

import io.elanus.base.id.CollectionId;
import io.elanus.base.id.NodeId;
import io.elanus.base.id.VChannel;
import io.elanus.base.loop.Futures;
import io.elanus.wire.service.DelegatorService.Follower;
import io.elanus.wire.service.DelegatorService.ListFollowers;
import io.elanus.wire.service.DelegatorService.UnwatchShard;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;

/// Asks each QueryNode once for the followers that previous coordinators have left, which also
/// makes it reject their late watches. A follower is inherited by its replica, or else stopped.
///
/// The survey of a node is repeated until it succeeds or the node leaves, and collections with
/// several replicas wait for it. A follower that went unnoticed would miss views, and return rows
/// twice if a later coordinator inherited it.
///
/// Confined to the coordinator's data loop.
final class FollowerSurvey {
  private static final Duration TIMEOUT = Duration.ofSeconds(5);
  private static final Duration RETRY_DELAY = Duration.ofMillis(100);

  private final LoadContext context;
  private final Map<CollectionId, CollectionLoad> loads;
  private final Set<NodeId> known = new TreeSet<>();

  FollowerSurvey(LoadContext context, Map<CollectionId, CollectionLoad> loads) {
    this.context = context;
    this.loads = loads;
  }

  /// Surveys the nodes that have joined, and forgets those that have left.
  void setLiveNodes(Set<NodeId> live) {
    known.retainAll(live);
    context.unsurveyed.retainAll(live);
    for (NodeId node : live) {
      if (known.add(node) && context.supportsFollowers()) {
        context.unsurveyed.add(node);
        context.loop.finish(
            context
                .loop
                .scheduler()
                .retry(() -> survey(node), (_, _) -> known.contains(node) ? RETRY_DELAY : null),
            (_, _) -> onSurveyed(node));
      }
    }
  }

  private CompletableFuture<Void> survey(NodeId node) {
    ListFollowers all = new ListFollowers(/* collection= */ null, context.epoch);
    return context
        .loop
        .rpc(
            "followers of node " + node,
            TIMEOUT,
            call -> context.delegators.node(node).followers(call, all))
        .thenCompose(listed -> Futures.allOf(listed.followers(), each -> claimOrStop(node, each)));
  }

  private CompletableFuture<?> claimOrStop(NodeId node, Follower follower) {
    VChannel vchannel = follower.vchannel();
    int replica = follower.replica();
    CollectionLoad load = loads.get(vchannel.collection());
    ShardLoad shard = load == null ? null : load.shard(vchannel);
    if (!known.contains(node)
        || (shard != null
            && replica < shard.replicas().size()
            && shard.replicas().get(replica).session.claimFollower(node))) {
      return Futures.done();
    }
    UnwatchShard request = new UnwatchShard(vchannel, replica, context.nextVersion());
    return context.loop.rpc(
        "unwatch " + vchannel,
        TIMEOUT,
        call -> context.delegators.node(node).unwatch(call, request));
  }

  private void onSurveyed(NodeId node) {
    context.unsurveyed.remove(node);
    for (CollectionLoad load : List.copyOf(loads.values())) {
      if (load.meta().replicas() > 1 && !load.isClosed()) {
        load.shards().stream().filter(ShardLoad::needsDiscovery).forEach(ShardLoad::postStep);
      }
    }
  }
}
