package io.elanus.server.config;

import io.elanus.base.config.Key;
import io.elanus.wire.meta.ClusterVersion;
import java.time.Duration;

/// Settings for internal RPC and cluster membership.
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
            defaultValue = "3s",
            unit = "s",
            doc =
                "Time without a keepalive after which a process's session expires and its"
                    + " work fails over. The process then rejoins the cluster. Raise it if"
                    + " garbage collections or etcd's leader elections take longer.")
        Duration sessionTtl,
    @Key(
            value = "elanus.cluster.drainDelay",
            min = "0",
            defaultValue = "5s",
            unit = "s",
            doc =
                "Time for which a proxy keeps serving after SIGTERM while `/readyz` fails. It must"
                    + " exceed the time that the load balancer needs to notice.")
        Duration drainDelay,
    @Key(
            value = "common.gracefulStopTimeout",
            min = "0",
            defaultValue = "120s",
            unit = "s",
            doc =
                "Maximum time that a cluster process spends after SIGTERM on finishing requests and"
                    + " handing over its channels, segments and leadership. Other QueryNodes may use"
                    + " the first half of it to warm their caches.")
        Duration gracefulStopTimeout,
    // Lets a test act as a later release. A server without it refuses the data afterwards.
    @Key(value = "elanus.test.unreleasedClusterVersion", defaultValue = "false", doc = Key.INTERNAL)
        boolean supportsTestingVersion) {

  /// Returns the highest cluster version that this process supports, which is also the version of a
  /// new deployment.
  public int maxVersion() {
    return supportsTestingVersion ? ClusterVersion.TESTING : ClusterVersion.LATEST;
  }

  /// Returns the host that this process publishes in its session.
  public String advertisedHost() {
    return address.isEmpty() ? bind : address;
  }
}
