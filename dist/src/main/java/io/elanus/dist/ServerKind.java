package io.elanus.dist;

import io.elanus.server.cluster.Role;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/// The commands that run a server.
enum ServerKind {
  STANDALONE("Runs a whole server in one process.", null),
  COORDINATOR(
      "Runs a coordinator of a cluster; of several one is active, the others stand by.",
      Role.COORDINATOR),
  PROXY("Runs a proxy of a cluster, which clients connect to.", Role.PROXY),
  STREAMINGNODE(
      "Runs a streaming node of a cluster: writes, and reads of fresh data.", Role.STREAMING_NODE),
  QUERYNODE("Runs a query node of a cluster: searches in stored data.", Role.QUERY_NODE),
  DATANODE("Runs a data node of a cluster: index builds, compactions and imports.", Role.DATA_NODE);

  private final String description;

  /// Null stands for every role.
  private final @Nullable Role role;

  ServerKind(String description, @Nullable Role role) {
    this.description = description;
    this.role = role;
  }

  /// As the command line names it.
  String command() {
    return name().toLowerCase(Locale.ROOT);
  }

  static Optional<ServerKind> of(String command) {
    return Arrays.stream(values()).filter(kind -> kind.command().equals(command)).findFirst();
  }

  /// One sentence for the help.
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
