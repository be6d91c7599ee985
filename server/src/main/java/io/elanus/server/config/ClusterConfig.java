package io.elanus.server.config;

import io.elanus.base.config.Key;
import java.time.Duration;

/// Settings for internal RPC and cluster membership.
///
/// Immutable.
public record ClusterConfig(
    @Key(
            value = "elanus.cluster.bind",
            defaultValue = "127.0.0.1",
            doc = "Address that the internal RPC port listens on.")
        String bind,
    @Key(
            value = "elanus.cluster.address",
            defaultValue = "",
            doc =
                "Host name or address advertised to other processes. Defaults to"
                    + " `elanus.cluster.bind`.")
        String address,
    @Key(
            value = "elanus.cluster.port",
            min = "0",
            max = "65535",
            defaultValue = "0",
            doc = "Internal RPC port. 0 selects a free port.")
        int port,
    @Key(
            value = "elanus.cluster.maxMessageSize",
            min = "1048576",
            defaultValue = "268435456",
            unit = "bytes",
            doc = "Maximum size of an internal RPC message.")
        int maxMessageBytes,
    @Key(
            value = "common.session.ttl",
            min = "1s",
            defaultValue = "10s",
            unit = "s",
            doc =
                "Time without a keepalive after which a process's session expires and its"
                    + " work fails over.")
        Duration sessionTtl) {

  /// Returns the host that this process publishes in its session.
  public String advertisedHost() {
    return address.isEmpty() ? bind : address;
  }
}
