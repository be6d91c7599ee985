package io.elanus.server.cluster;

import io.elanus.base.id.CollectionId;
import io.elanus.base.id.NodeId;
import io.elanus.base.loop.Futures;
import io.elanus.base.time.Clock;
import io.elanus.base.time.Deadline;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DelegatorService;
import io.elanus.wire.service.DelegatorService.Follower;
import io.elanus.wire.service.DelegatorService.ListFollowers;
import io.elanus.wire.service.QueryCoordService.Shard;
import io.elanus.wire.service.QueryCoordService.ShardList;
import io.elanus.wire.service.ServiceRegistry;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import java.util.stream.IntStream;

/// Finds the delegators of a collection without a coordinator (rule C-09). A replica's is on the
/// QueryNode that reports a follower for it, or else on the owner of the channel.
///
/// Thread-safe.
///
/// @param owners gives a shard the current owner of its channel as its leader
public record ShardLocator(
    UnaryOperator<Shard> owners, ServiceRegistry<DelegatorService> queryNodes, Clock clock) {
  private static final Duration TIMEOUT = Duration.ofSeconds(1);

  /// Returns the shards of `known` with their current leaders. Never fails.
  CompletableFuture<List<Shard>> locate(CollectionId collection, ShardList known) {
    int replicas = known.replicas().size();
    List<Shard> owned = known.shards().stream().map(owners).toList();
    if (replicas <= 1 && known.shards().stream().allMatch(shard -> shard.leaders().isEmpty())) {
      return CompletableFuture.completedFuture(owned);
    }
    CallContext context = new CallContext(Deadline.after(clock, TIMEOUT), "locate");
    ListFollowers request = new ListFollowers(collection, /* epoch= */ 0);
    Map<Follower, NodeId> found = new ConcurrentHashMap<>();
    Function<NodeId, CompletableFuture<?>> ask =
        node ->
            Futures.call(() -> queryNodes.node(node).followers(context, request))
                .thenAccept(listed -> listed.followers().forEach(each -> found.put(each, node)));
    return Futures.allOf(queryNodes.nodes(), ask)
        .handle(
            (_, _) -> owned.stream().map(shard -> withFollowers(shard, replicas, found)).toList());
  }

  private static Shard withFollowers(Shard shard, int replicas, Map<Follower, NodeId> found) {
    List<NodeId> leaders =
        IntStream.range(0, replicas)
            .mapToObj(replica ->
                found.getOrDefault(new Follower(shard.vchannel(), replica), shard.leader()))
            .toList();
    return new Shard(shard.vchannel(), shard.leader(), leaders);
  }
}
