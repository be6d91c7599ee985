package io.elanus.role.coord.load;

import io.elanus.base.id.NodeId;
import io.elanus.base.work.FairKey;
import io.elanus.base.work.FairQueue;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.Consumer;

/// Limits the number of concurrent segment loads, warm-ups or follower starts on each QueryNode.
/// Waiting shards take turns by database, and then by collection.
///
/// Confined to the coordinator's data loop.
final class LoadSlots {
  private final int perNode;
  private final Consumer<ShardLoad> onTurn;
  private final TreeMap<NodeId, Integer> inUse = new TreeMap<>();
  private final TreeMap<NodeId, FairQueue<ShardLoad>> waiting = new TreeMap<>();

  /// Creates slots that pass a waiting shard to `onTurn`, which acquires one if it still needs it.
  LoadSlots(int perNode, Consumer<ShardLoad> onTurn) {
    this.onTurn = onTurn;
    this.perNode = perNode;
  }

  /// Acquires a slot on `node`. If none is free, returns false and queues the shard.
  boolean tryAcquire(NodeId node, FairKey owner, ShardLoad shard) {
    int busy = inUse.getOrDefault(node, 0);
    if (busy >= perNode) {
      waiting.computeIfAbsent(node, _ -> new FairQueue<>()).add(owner, shard);
      return false;
    }
    inUse.put(node, busy + 1);
    return true;
  }

  void release(NodeId node) {
    inUse.computeIfPresent(node, (_, busy) -> busy == 1 ? null : busy - 1);
    while (inUse.getOrDefault(node, 0) < perNode && waiting.containsKey(node)) {
      FairQueue<ShardLoad> shards = waiting.get(node);
      ShardLoad next = Objects.requireNonNull(shards.poll());
      if (shards.isEmpty()) {
        waiting.remove(node);
      }
      onTurn.accept(next);
    }
  }
}
