package io.elanus.dist.local;

import io.elanus.base.config.Settings;
import java.nio.file.Path;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/// The configuration of a local cluster.
///
/// @param data the directory for the stores and the logs
/// @param processes the number of processes, at least 1, by the command of each role
/// @param usesKafka whether the WAL is in Kafka rather than in the object store
/// @param settings the user's settings from all sources
/// @param launcher the command line that runs `elanus`
/// @param roleArguments the options that pass the user's settings on to each role
/// @param environment locates the programs, and is inherited by the roles
public record ClusterSpec(
    Path data,
    Map<String, Integer> processes,
    boolean usesKafka,
    Settings settings,
    List<String> launcher,
    List<String> roleArguments,
    Map<String, String> environment) {
  /// The command of a process with all roles.
  public static final String NODE = "node";

  static final String PROXY = "proxy";
  static final String COORDINATOR = "coordinator";

  public ClusterSpec {
    data = data.toAbsolutePath().normalize();
    processes = Collections.unmodifiableMap(new TreeMap<>(processes));
    launcher = List.copyOf(launcher);
    roleArguments = List.copyOf(roleArguments);
    environment = Map.copyOf(environment);
  }

  /// Omits the settings and the environment, which may contain secrets.
  @Override
  public String toString() {
    return "local cluster " + processes + " in " + data;
  }
}
