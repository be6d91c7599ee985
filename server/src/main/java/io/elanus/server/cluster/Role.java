package io.elanus.server.cluster;

import java.util.Locale;

/// A role that a server process can run. The constant names are stored in sessions.
public enum Role {
  COORDINATOR,
  PROXY,
  STREAMING_NODE,
  QUERY_NODE,
  DATA_NODE;

  /// Returns the name used by the command line and health checks, such as `streamingnode`.
  public String label() {
    return name().replace("_", "").toLowerCase(Locale.ROOT);
  }
}
