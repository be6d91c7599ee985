package io.elanus.server.status;

import io.elanus.base.id.NodeId;
import io.elanus.base.id.PChannel;
import io.elanus.base.id.VChannel;
import io.elanus.base.time.Clock;
import io.elanus.base.time.Deadline;
import io.elanus.base.time.HybridTs;
import io.elanus.role.coord.Coordinator;
import io.elanus.role.coord.balance.ChannelView;
import io.elanus.role.coord.broadcast.BroadcastTaskView;
import io.elanus.role.coord.broadcast.LockView;
import io.elanus.role.coord.broadcast.LockWaitView;
import io.elanus.server.management.ManagementHandler;
import io.elanus.server.management.ManagementHandler.Broadcasts;
import io.elanus.server.management.NodeState.Broadcast;
import io.elanus.server.management.NodeState.Channel;
import io.elanus.server.management.NodeState.Copy;
import io.elanus.server.management.NodeState.Lock;
import io.elanus.server.management.NodeState.Progress;
import io.elanus.server.management.NodeState.Shard;
import io.elanus.server.management.NodeState.Waiting;
import io.elanus.wire.message.ResourceKey;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DelegatorService.ShardStatus;
import io.elanus.wire.service.DelegatorService.WaitingReads;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;

/// Converts the active coordinator's broadcasts, locks and channels to the records of the
/// management API.
///
/// Thread-safe.
public record ClusterView(Coordinator coordinator, Clock clock)
    implements ManagementHandler.Cluster {
  /// Short, so that an unresponsive node does not delay the status of the others.
  private static final Duration TIMEOUT = Duration.ofSeconds(1);

  @Override
  public CompletableFuture<Broadcasts> broadcasts() {
    return coordinator
        .broadcaster()
        .tasks()
        .thenCombine(
            coordinator.broadcaster().lockWaits(),
            (tasks, waiting) ->
                new Broadcasts(
                    tasks.stream().map(ClusterView::broadcast).toList(),
                    waiting.stream().map(ClusterView::waiting).toList()));
  }

  private static Broadcast broadcast(BroadcastTaskView task) {
    BroadcastTaskView.Progress progress = task.progress();
    return new Broadcast(
        task.id().value(),
        task.type().toString(),
        task.phase().toString().toLowerCase(Locale.ROOT),
        task.request(),
        task.age().toMillis(),
        names(task.keys()),
        new Progress(
            progress.copies().stream()
                .map(copy -> new Copy(copy.vchannel().name(), copy.appended(), copy.acked()))
                .toList(),
            progress.appendRetries(),
            progress.callbackRetries(),
            progress.lastError()));
  }

  private static Waiting waiting(LockWaitView view) {
    return new Waiting(
        view.request(), view.age().toMillis(), names(view.holds()), name(view.waitsFor()));
  }

  private static List<String> names(List<ResourceKey> keys) {
    return keys.stream().map(ClusterView::name).toList();
  }

  public static String name(ResourceKey key) {
    return key.domain() + ":" + key.key();
  }

  @Override
  public CompletableFuture<List<Lock>> locks() {
    return coordinator
        .broadcaster()
        .heldLocks()
        .thenApply(locks -> locks.stream().map(ClusterView::lock).toList());
  }

  private static Lock lock(LockView view) {
    return new Lock(view.key(), view.heldExclusively(), view.heldBy(), view.waitedForBy());
  }

  @Override
  public CompletableFuture<List<Channel>> channels() {
    CallContext context = new CallContext(Deadline.after(clock, TIMEOUT), "channels page");
    return coordinator.channels().thenCombine(coordinator.shards(context), this::channels);
  }

  private List<Channel> channels(List<ChannelView> channels, List<ShardStatus> shards) {
    long now = clock.wallMs();
    Map<PChannel, List<Shard>> byChannel =
        shards.stream()
            .collect(
                Collectors.groupingBy(
                    shard -> shard.vchannel().pchannel(),
                    TreeMap::new,
                    Collectors.mapping(shard -> shard(shard, now), Collectors.toList())));
    return channels.stream()
        .map(channel -> channel(channel, byChannel.getOrDefault(channel.pchannel(), List.of())))
        .toList();
  }

  private Shard shard(ShardStatus status, long now) {
    HybridTs serviceTime = status.serviceTime();
    VChannel vchannel = status.vchannel();
    WaitingReads waiting = status.waiting();
    CollectionMeta collection = coordinator.catalogView().collection(vchannel.collection());
    return new Shard(
        vchannel.name(),
        collection == null ? null : collection.owner().databaseName() + "." + collection.name(),
        serviceTime.toString(),
        Math.max(0, now - serviceTime.physicalMs()),
        waiting == null ? 0 : waiting.count(),
        waiting == null ? null : waiting.highestGuarantee().toString());
  }

  private static Channel channel(ChannelView view, List<Shard> shards) {
    NodeId node = view.node();
    HybridTs tick = view.lastTick();
    return new Channel(
        view.pchannel().name(),
        node != null,
        node == null ? null : node.value(),
        view.term(),
        tick == null ? null : tick.toString(),
        shards.isEmpty() ? null : shards.stream().mapToLong(Shard::lagMs).max().orElseThrow(),
        shards);
  }
}
