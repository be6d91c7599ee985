package io.elanus.dist;

import io.elanus.server.cluster.Role;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/// The commands that run a server.
enum ServerKind {
  STANDALONE("Runs a complete server in one process.", null),
  CLUSTER("Runs a cluster on this machine, with its own etcd, S3 server and WAL.", null),
  NODE("Runs all roles in one process of a cluster, over etcd and a bucket.", null),
  COORDINATOR(
      "Runs a coordinator. One per cluster is active; the others are on standby.",
      Role.COORDINATOR),
  PROXY("Runs a proxy, which serves gRPC and REST clients.", Role.PROXY),
  STREAMINGNODE(
      "Runs a streaming node, which writes the WAL and searches growing segments.",
      Role.STREAMING_NODE),
  QUERYNODE("Runs a query node, which searches sealed segments.", Role.QUERY_NODE),
  DATANODE(
      "Runs a data node, which executes index builds, compactions and imports.", Role.DATA_NODE);

  private final String description;

  /// Null for the commands that run all roles.
  private final @Nullable Role role;

  ServerKind(String description, @Nullable Role role) {
    this.description = description;
    this.role = role;
  }

  /// Returns the command's name.
  String command() {
    return name().toLowerCase(Locale.ROOT);
  }

  static Optional<ServerKind> of(String command) {
    return Arrays.stream(values()).filter(kind -> kind.command().equals(command)).findFirst();
  }

  /// Returns the commands that run one process of a cluster.
  static List<ServerKind> members() {
    return Arrays.stream(values()).filter(kind -> kind == NODE || kind.role != null).toList();
  }

  /// Returns the summary shown by `--help`.
  String description() {
    return description;
  }

  List<Role> roles() {
    return role == null ? List.of(Role.values()) : List.of(role);
  }

  boolean hasClients() {
    return roles().contains(Role.PROXY);
  }
}
