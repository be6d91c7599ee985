package io.elanus.server.node;

import io.elanus.base.loop.Threads;
import io.elanus.server.cluster.FailureDetector;
import io.elanus.server.cluster.HealthReport.State;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Presents a [ClusterProcess] to its [FailureDetector].
///
/// Thread-safe.
///
/// @param candidate returns the current candidate, or null without the coordinator role
/// @param failingDisks returns the names of the disks whose checks fail
record LocalHealth(
    Threads threads,
    Supplier<@Nullable CoordinatorCandidate> candidate,
    Supplier<List<String>> failingDisks)
    implements FailureDetector.Local {
  /// The time in one task after which an event loop is stalled.
  static final Duration STALL_LIMIT = Duration.ofSeconds(8);

  /// Recovering a large catalog has long tasks, which a successor would only repeat.
  private static final Duration RECOVERY_STALL_LIMIT = Duration.ofMinutes(1);

  /// Returns the subjects of the loops that have been running one task for `limit`.
  static Stream<String> stalledLoops(Threads threads, Duration limit) {
    return threads.stalledLoops(limit).stream().map(name -> "the event loop " + name);
  }

  @Override
  public boolean isLeader() {
    CoordinatorCandidate current = candidate.get();
    return current != null && current.isElected();
  }

  @Override
  public void resign() {
    Objects.requireNonNull(candidate.get()).depose();
  }

  @Override
  public Map<String, State> faults() {
    CoordinatorCandidate current = candidate.get();
    boolean isRecovering = current != null && current.isElected() && !current.isActive();
    Map<String, State> faults = new TreeMap<>();
    stalledLoops(threads, isRecovering ? RECOVERY_STALL_LIMIT : STALL_LIMIT)
        .forEach(loop -> faults.put(loop, State.STALLED));
    failingDisks.get().forEach(disk -> faults.put(disk, State.FAILING));
    return faults;
  }
}
