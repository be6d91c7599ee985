package io.elanus.server.cluster;

import java.util.List;
import java.util.Locale;

/// A role that a server process can run. The constant names are stored in sessions.
public enum Role {
  COORDINATOR,
  PROXY,
  STREAMING_NODE,
  QUERY_NODE,
  DATA_NODE;

  /// Returns whether this role sends calls to one of `others`.
  boolean callsAny(List<Role> others) {
    return switch (this) {
      case COORDINATOR -> others.stream().anyMatch(other -> other != COORDINATOR);
      case PROXY -> others.contains(COORDINATOR) || others.contains(STREAMING_NODE);
      case STREAMING_NODE -> others.contains(COORDINATOR) || others.contains(QUERY_NODE);
      case QUERY_NODE, DATA_NODE -> false;
    };
  }

  /// Like [#callsAny], but includes the calls that only collections with several replicas cause.
  boolean mayCallAny(List<Role> others) {
    return callsAny(others)
        || ((this == PROXY || this == QUERY_NODE)
            && (others.contains(QUERY_NODE) || others.contains(STREAMING_NODE)));
  }

  /// Returns the name used by the command line and health checks, such as `streamingnode`.
  public String label() {
    return name().replace("_", "").toLowerCase(Locale.ROOT);
  }
}
