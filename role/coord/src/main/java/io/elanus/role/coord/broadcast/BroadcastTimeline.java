package io.elanus.role.coord.broadcast;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/// The times at which a broadcast has completed its phases on this coordinator. The phases that a
/// replicated or recovered task skips take no time.
///
/// Confined to the broadcaster's event loop.
final class BroadcastTimeline {
  /// The phases of rules B-10 to B-15, in order.
  enum Phase {
    LOCK,
    PERSIST,
    APPEND,
    FAST_ACK,
    ACK_CALLBACK,
    TOMBSTONE
  }

  private final long startNanos;
  private final List<Duration> completed = new ArrayList<>();
  private long lastNanos;

  BroadcastTimeline(long startNanos) {
    this.startNanos = startNanos;
    this.lastNanos = startNanos;
  }

  /// Records the end of `phase`, unless it has ended before.
  @SuppressWarnings("EnumOrdinal") // The constants are declared in order.
  void complete(Phase phase, long nowNanos) {
    while (completed.size() < phase.ordinal()) {
      completed.add(Duration.ZERO);
    }
    if (completed.size() == phase.ordinal()) {
      completed.add(Duration.ofNanos(nowNanos - lastNanos));
      lastNanos = nowNanos;
    }
  }

  long startNanos() {
    return startNanos;
  }

  /// Returns the durations of the completed phases.
  List<Duration> phases() {
    return List.copyOf(completed);
  }
}
