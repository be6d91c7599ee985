package io.elanus.server.config;

import io.elanus.base.config.Key;
import java.time.Duration;

/// How a process of a cluster meets the others.
///
/// Immutable.
public record ClusterConfig(
    @Key(
            value = "elanus.cluster.bind",
            defaultValue = "127.0.0.1",
            doc = "Address that the port for other processes of a cluster listens on.")
        String bind,
    @Key(
            value = "elanus.cluster.address",
            defaultValue = "",
            doc =
                "Host name or address at which other processes reach this one; empty:"
                    + " `elanus.cluster.bind`.")
        String address,
    @Key(
            value = "elanus.cluster.port",
            min = "0",
            max = "65535",
            defaultValue = "0",
            doc = "Port for other processes of a cluster; 0 takes a free one, which they learn.")
        int port,
    @Key(
            value = "elanus.cluster.maxMessageSize",
            min = "1048576",
            defaultValue = "268435456",
            unit = "bytes",
            doc = "Largest message between processes of a cluster.")
        int maxMessageBytes,
    @Key(
            value = "common.session.ttl",
            min = "1s",
            defaultValue = "10s",
            unit = "s",
            doc =
                "Time after which a process that fell silent counts as gone; a standby coordinator"
                    + " takes over then.")
        Duration sessionTtl) {

  /// What others are told.
  public String advertisedHost() {
    return address.isEmpty() ? bind : address;
  }
}
