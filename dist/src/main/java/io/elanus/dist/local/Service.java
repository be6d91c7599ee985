package io.elanus.dist.local;

import java.util.List;
import java.util.Map;

/// One process of a local cluster.
///
/// @param name unique in the cluster, such as `etcd` or `proxy-1`; also names the log file
/// @param environment the complete environment of the process
/// @param port the port for clients, or -1
/// @param managementPort the management port of a role, or -1 for a store
record Service(
    String name,
    List<String> command,
    Map<String, String> environment,
    int port,
    int managementPort) {
  Service {
    command = List.copyOf(command);
    environment = Map.copyOf(environment);
  }

  boolean isStore() {
    return managementPort < 0;
  }

  /// Omits the command and the environment, which may contain secrets.
  @Override
  public String toString() {
    return name;
  }
}
