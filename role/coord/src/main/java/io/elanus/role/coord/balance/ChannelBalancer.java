package io.elanus.role.coord.balance;

import io.elanus.base.id.NodeId;
import io.elanus.base.id.PChannel;
import io.elanus.base.loop.Futures;
import io.elanus.base.time.Clock;
import io.elanus.base.time.Deadline;
import io.elanus.engine.storage.meta.Txn;
import io.elanus.role.coord.balance.BalancePolicy.ChannelLoad;
import io.elanus.role.coord.context.CoordConfig;
import io.elanus.role.coord.context.FencedStore;
import io.elanus.wire.service.StreamingService.FindOpenChannels;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Starts the moves that the [BalancePolicy] proposes (rule W-14). A round first checks that the
/// nodes involved respond and reach the WAL, and that the metadata store accepts the coordinator's
/// writes, so that a working channel is not closed when it cannot be opened again.
///
/// Confined to the event loop of the [ChannelAssigner].
final class ChannelBalancer {
  private static final Logger log = LoggerFactory.getLogger(ChannelBalancer.class);
  private static final Duration PROBE_TIMEOUT = Duration.ofSeconds(5);

  /// A new coordinator must first measure the weights, and should not prolong the interruption.
  private static final Duration WEIGHING_TIME = Duration.ofSeconds(20);

  private final CoordConfig.Channels config;
  private final SortedMap<PChannel, Channel> channels;
  private final StreamingNodes nodes;
  private final FencedStore store;
  private final Clock clock;
  private final Executor loop;
  private final Consumer<Channel> handOver;
  private boolean probing;
  private @Nullable Deadline weighedAt;

  /// Whether the counts are uneven, or a round had to be skipped.
  private boolean unfinished;

  /// Creates a balancer of a live view of `channels`, which starts a move by calling `handOver`.
  ChannelBalancer(
      CoordConfig.Channels config,
      SortedMap<PChannel, Channel> channels,
      StreamingNodes nodes,
      FencedStore store,
      Clock clock,
      Executor loop,
      Consumer<Channel> handOver) {
    this.config = config;
    this.channels = channels;
    this.nodes = nodes;
    this.store = store;
    this.clock = clock;
    this.loop = loop;
    this.handOver = handOver;
  }

  /// Runs another round if the last one left work to do.
  void resume() {
    if (unfinished) {
      balance();
    }
  }

  /// Runs a round, unless one is running or a channel is changing owners.
  void balance() {
    unfinished = true;
    weighedAt = weighedAt == null ? Deadline.after(clock, WEIGHING_TIME) : weighedAt;
    if (!config.allowRebalance() || probing || !isStable()) {
      return;
    }
    List<NodeId> settled = nodes.settled();
    List<ChannelLoad> loads = channels.values().stream().map(each -> each.load(clock)).toList();
    SortedMap<PChannel, NodeId> byCount = BalancePolicy.evenCounts(settled, loads);
    SortedMap<PChannel, NodeId> moves =
        byCount.isEmpty()
            ? BalancePolicy.evenWeights(settled, loads)
            : BalancePolicy.rampUp(byCount, loads);
    unfinished = !byCount.isEmpty();
    if (moves.isEmpty() || (byCount.isEmpty() && !weighedAt.hasPassed(clock))) {
      return;
    }
    TreeSet<NodeId> involved = new TreeSet<>(moves.values());
    moving(moves).forEach(channel -> involved.add(channel.owner()));
    // The probes take time. A channel that changes its state meanwhile invalidates the whole plan,
    // since each move was chosen for the counts that the others leave.
    long version = version();
    probing = true;
    Futures.onComplete(
        Futures.allOf(involved, this::probe).thenCompose(_ -> store.commit(Txn.builder())),
        (_, failure) -> {
          probing = false;
          if (failure == null && version() == version) {
            start(moves, byCount.isEmpty());
          }
        },
        loop);
  }

  private boolean isStable() {
    return channels.values().stream().allMatch(each -> each.state() == Channel.State.ASSIGNED);
  }

  /// Returns a number that grows with every transition of any channel.
  private long version() {
    return channels.values().stream().mapToLong(Channel::version).sum();
  }

  private List<Channel> moving(SortedMap<PChannel, NodeId> moves) {
    List<Channel> moving = new ArrayList<>(channels.values());
    moving.removeIf(channel -> !moves.containsKey(channel.pchannel));
    return moving;
  }

  private CompletableFuture<?> probe(NodeId node) {
    FindOpenChannels request = new FindOpenChannels(/* checkWal= */ true);
    return nodes
        .call(node, PROBE_TIMEOUT, (client, context) -> client.openChannels(context, request))
        .whenCompleteAsync(
            (_, failure) -> {
              if (failure != null) {
                log.atWarn()
                    .addKeyValue("node", node)
                    .log("excluding a node from balancing: {}", Futures.unwrap(failure).toString());
                nodes.penalties.recordFailure(node);
              }
            },
            loop);
  }

  private void start(SortedMap<PChannel, NodeId> moves, boolean byWeight) {
    if (!new TreeSet<>(nodes.settled()).containsAll(moves.values())) {
      return;
    }
    log.atInfo()
        .addKeyValue("channels", moves.size())
        .addKeyValue("reason", byWeight ? "load" : "count")
        .log("moving channels to balance the StreamingNodes");
    for (Channel channel : moving(moves)) {
      channel.target = moves.get(channel.pchannel);
      if (byWeight) {
        channel.pinnedUntil = Deadline.after(clock, config.cooldown());
      }
      handOver.accept(channel);
    }
  }
}
