package io.elanus.role.coord.balance;

import io.elanus.base.id.NodeId;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.Loop;
import io.elanus.base.loop.Scheduler;
import io.elanus.base.loop.Threads;
import io.elanus.base.time.Deadline;
import io.elanus.role.coord.task.NodePenalties;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.ServiceRegistry;
import io.elanus.wire.service.StreamingService;
import io.elanus.wire.service.StreamingService.FindOpenChannels;
import io.elanus.wire.service.StreamingService.OpenChannels;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/// Calls the StreamingNodes, and tracks which of them are live and fit to take channels.
///
/// Confined to the event loop of the [ChannelAssigner], except for [#call].
final class StreamingNodes {
  private static final Duration POLL_TIMEOUT = Duration.ofSeconds(5);

  private static final class Node {
    final Deadline settledAt;
    boolean polling;

    Node(Deadline settledAt) {
      this.settledAt = settledAt;
    }
  }

  private final ServiceRegistry<StreamingService> registry;
  private final Threads threads;
  private final Loop loop;
  private final Scheduler scheduler;
  private final Duration settleTime;
  private final TreeMap<NodeId, Node> live = new TreeMap<>();
  final NodePenalties penalties;

  /// Creates an empty view. A node takes part in balancing `settleTime` after it was first seen.
  StreamingNodes(
      ServiceRegistry<StreamingService> registry, Threads threads, Loop loop, Duration settleTime) {
    this.registry = registry;
    this.threads = threads;
    this.loop = loop;
    this.scheduler = Scheduler.onLoop(threads, loop);
    this.settleTime = settleTime;
    this.penalties = new NodePenalties(threads.clock()::nanoTime);
  }

  /// Reads the membership and returns whether a node has joined.
  boolean update() {
    List<NodeId> members = registry.nodes();
    live.keySet().retainAll(new HashSet<>(members));
    int known = live.size();
    for (NodeId id : members) {
      live.computeIfAbsent(id, _ -> new Node(Deadline.after(threads.clock(), settleTime)));
    }
    return live.size() > known;
  }

  boolean isLive(@Nullable NodeId id) {
    return id != null && live.containsKey(id);
  }

  boolean isStopping(NodeId id) {
    return registry.isStopping(id);
  }

  /// Returns the best nodes there are for a channel that needs an owner: those that are neither
  /// stopping nor avoided, else those that are not stopping, else all.
  List<NodeId> candidates() {
    List<NodeId> running = penalties.preferred(running(_ -> true));
    return running.isEmpty() ? List.copyOf(live.keySet()) : running;
  }

  /// Returns the nodes among which channels may be balanced.
  List<NodeId> settled() {
    return running(node -> node.settledAt.hasPassed(threads.clock())).stream()
        .filter(id -> !penalties.isAvoided(id))
        .toList();
  }

  private List<NodeId> running(Predicate<Node> condition) {
    return live.entrySet().stream()
        .filter(entry -> !isStopping(entry.getKey()) && condition.test(entry.getValue()))
        .map(Map.Entry::getKey)
        .toList();
  }

  /// Asks a node what it serves, unless the previous poll is still in flight. `onResponse` runs on
  /// the loop, and only if the node responds.
  void poll(NodeId id, Consumer<OpenChannels> onResponse) {
    Node node = live.get(id);
    if (node == null || node.polling) {
      return;
    }
    node.polling = true;
    Futures.onComplete(
        call(
            id,
            POLL_TIMEOUT,
            (client, context) -> client.openChannels(context, FindOpenChannels.ALL)),
        (response, failure) -> {
          node.polling = false;
          if (failure == null) {
            onResponse.accept(response);
          }
        },
        loop.unlessClosed());
  }

  /// Calls a node. The future fails if the node has left, and at the latest after `timeout`.
  <T> CompletableFuture<T> call(
      NodeId id,
      Duration timeout,
      BiFunction<StreamingService, CallContext, CompletableFuture<T>> call) {
    Deadline deadline = Deadline.after(threads.clock(), timeout);
    CallContext context = new CallContext(deadline, "channels");
    return scheduler.withDeadline(
        deadline, Futures.call(() -> call.apply(registry.node(id), context)));
  }
}
