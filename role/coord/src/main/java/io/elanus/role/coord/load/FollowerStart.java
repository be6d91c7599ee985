package io.elanus.role.coord.load;

import io.elanus.base.id.NodeId;
import io.elanus.base.time.Timers;
import io.elanus.base.work.FairKey;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/// A replica's turn to start its follower on a node.
///
/// Each follower replays the unflushed WAL of its shard. A drain would otherwise start all those of
/// a node at once, typically in the JVM that has just restarted, and a shard that has no other
/// replica would stay unreadable until its replay has competed with all of them.
///
/// Confined to the coordinator's data loop.
final class FollowerStart {
  static final int PER_NODE = 4;

  /// A long or failing replay goes on without its slot, so that it cannot block other shards.
  static final Duration MAX_HOLD = Duration.ofSeconds(3);

  private final LoadContext context;
  private final ShardLoad shard;

  /// The node on which this replica holds a slot.
  private @Nullable NodeId held;

  private Timers.Cancellable expiry = () -> {};

  FollowerStart(LoadContext context, ShardLoad shard) {
    this.context = context;
    this.shard = shard;
  }

  /// Returns whether the follower may start on `host` now. If not, the shard takes a step in its
  /// turn.
  boolean tryAcquire(NodeId host, FairKey owner) {
    if (host.equals(held)) {
      return true;
    }
    release();
    if (!context.followerSlots.tryAcquire(host, owner, shard)) {
      return false;
    }
    held = host;
    expiry = context.loop.schedule(MAX_HOLD, this::release);
    return true;
  }

  /// Frees the slot, if there is one. The next shard's step is posted, because it may be this one.
  void release() {
    NodeId host = held;
    held = null;
    expiry.cancel();
    if (host != null) {
      context.loop.post(() -> context.followerSlots.release(host));
    }
  }
}
