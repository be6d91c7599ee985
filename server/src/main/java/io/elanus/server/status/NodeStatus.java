package io.elanus.server.status;

import io.elanus.base.id.NodeId;
import io.elanus.role.coord.Coordinator;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// The changing state of a server, from which its health checks and reports are derived.
///
/// Thread-safe. No method blocks.
public interface NodeStatus {
  /// Returns the current node id.
  NodeId id();

  /// Returns this process's coordinator if it is the active one, and otherwise null.
  @Nullable Coordinator activeCoordinator();

  /// Returns whether the process is draining.
  default boolean isStopping() {
    return false;
  }

  /// Returns the reasons for which the process can serve nothing; empty if it can serve.
  List<String> problems();

  /// Describes the stores and, in a cluster, the links that are stalled or failing, and the duties
  /// that are failing or overdue. Reads of loaded data may not need them.
  List<String> storageProblems();

  /// Returns the outages of other roles that keep this process from serving some requests.
  default List<String> outages() {
    return List.of();
  }

  /// Returns the reasons for which the process should not receive requests.
  default List<String> readinessProblems() {
    return isStopping() ? List.of("the process is stopping") : problems();
  }

  /// Returns the reasons for which the process cannot serve every request.
  default List<String> healthProblems() {
    Coordinator active = activeCoordinator();
    List<String> damage = active == null ? List.of() : active.damage();
    return Stream.of(readinessProblems(), storageProblems(), outages(), damage)
        .flatMap(List::stream)
        .toList();
  }
}
