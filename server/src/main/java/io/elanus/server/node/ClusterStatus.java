package io.elanus.server.node;

import io.elanus.base.id.NodeId;
import io.elanus.role.coord.Coordinator;
import io.elanus.server.cluster.ReplicaReadiness;
import io.elanus.server.cluster.Role;
import io.elanus.server.status.DutyMonitor;
import io.elanus.server.status.NodeStatus;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// The status of a cluster member (rule R-24). It needs no RPC, so health checks respond at once
/// during any outage.
///
/// Thread-safe.
record ClusterStatus(
    ClusterProcess process, ServerRuntime runtime, ReplicaReadiness replicas, DutyMonitor duties)
    implements NodeStatus {
  /// Longer than a handover, which must not take every proxy out of a load balancer.
  private static final Duration LEADER_GRACE = Duration.ofSeconds(2);

  @Override
  public NodeId id() {
    return process.id();
  }

  @Override
  public @Nullable Coordinator activeCoordinator() {
    return process.isLeader() ? process.coordinatorOrNull() : null;
  }

  @Override
  public boolean isStopping() {
    return process.isStopping();
  }

  @Override
  public List<String> problems() {
    List<String> problems = new ArrayList<>(runtime.faults());
    problems.addAll(process.detector().readinessProblems());
    if (!process.failsafe().isReady()) {
      problems.add("no valid session in the metadata store");
    } else if (isProxy() && process.isAlive()) {
      // Once its caches are filled, a proxy can serve reads without a coordinator.
      if (!process.leader().hadLeaderWithin(ChronoUnit.FOREVER.getDuration())) {
        problems.add("no coordinator has been active yet");
      }
      if (process.members().withRole(Role.STREAMING_NODE).isEmpty()) {
        problems.add("no streamingnode is running");
      }
    }
    return problems;
  }

  @Override
  public List<String> readinessProblems() {
    List<String> problems = NodeStatus.super.readinessProblems();
    return problems.isEmpty() ? replicas.problems() : problems;
  }

  @Override
  public List<String> storageProblems() {
    List<String> problems = new ArrayList<>(process.detector().problems());
    problems.removeAll(process.detector().readinessProblems());
    problems.addAll(runtime.storageMonitor().problems());
    problems.addAll(process.walDamage());
    problems.addAll(duties.problems());
    if (!process.isAlive() && process.failsafe().isReady()) {
      problems.add("no valid session in the metadata store; only reads are served");
    }
    return problems;
  }

  @Override
  public List<String> outages() {
    List<String> outages = new ArrayList<>();
    if (isProxy() && !process.leader().hadLeaderWithin(LEADER_GRACE)) {
      outages.add("no coordinator is active");
    }
    if (isProxy() && process.members().withRole(Role.QUERY_NODE).isEmpty()) {
      outages.add("no querynode is running");
    }
    return outages;
  }

  private boolean isProxy() {
    return process.proxyNode() != null;
  }
}
