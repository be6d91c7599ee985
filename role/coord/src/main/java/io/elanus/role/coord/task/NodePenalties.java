package io.elanus.role.coord.task;

import io.elanus.base.id.NodeId;
import io.elanus.base.time.ExponentialBackoff;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.LongSupplier;

/// Remembers the nodes of one role on which work has failed, so that channels, segments and tasks
/// go to others for a while (rule R-29). A node is *avoided* for 5 seconds, and after each relapse
/// for twice as long, up to 2 minutes.
///
/// Not thread-safe.
public final class NodePenalties {
  private static final ExponentialBackoff BACKOFF =
      new ExponentialBackoff(Duration.ofSeconds(5), Duration.ofMinutes(2));

  /// How long an expired penalty is kept. This also removes the nodes that have left.
  private static final long MEMORY_NANOS = Duration.ofMinutes(10).toNanos();

  private record Penalty(int relapses, long untilNanos) {}

  private final LongSupplier nanoTime;
  private final Map<NodeId, Penalty> penalties = new TreeMap<>();

  public NodePenalties(LongSupplier nanoTime) {
    this.nanoTime = nanoTime;
  }

  /// Starts to avoid a node. Failures during the penalty do not extend it.
  public void recordFailure(NodeId node) {
    if (!isAvoided(node)) {
      long now = nanoTime.getAsLong();
      penalties.values().removeIf(penalty -> now - penalty.untilNanos > MEMORY_NANOS);
      Penalty last = penalties.get(node);
      int relapses = last == null ? 0 : last.relapses + 1;
      penalties.put(node, new Penalty(relapses, now + BACKOFF.delay(relapses).toNanos()));
    }
  }

  public void recordSuccess(NodeId node) {
    penalties.remove(node);
  }

  public boolean isAvoided(NodeId node) {
    Penalty penalty = penalties.get(node);
    return penalty != null && penalty.untilNanos - nanoTime.getAsLong() > 0;
  }

  /// Returns those of `nodes` that are not avoided, or all if there is none.
  public List<NodeId> preferred(List<NodeId> nodes) {
    List<NodeId> preferred = nodes.stream().filter(node -> !isAvoided(node)).toList();
    return preferred.isEmpty() ? nodes : preferred;
  }
}
