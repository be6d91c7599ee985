package io.elanus.sim;

import io.elanus.base.config.Settings;
import io.elanus.server.config.NodeSettings;
import io.elanus.wire.service.ReplicationConnector;
import java.util.Map;
import java.util.function.Function;

/// The part that a deployment plays in a replication topology.
///
/// @param settings its settings, including the cluster id
/// @param peers returns the connector through which one of its processes reaches other deployments
record SimIdentity(Map<String, String> settings, Function<SimMachine, ReplicationConnector> peers) {
  NodeSettings bind() {
    return NodeSettings.bind(Settings.of(settings));
  }
}
