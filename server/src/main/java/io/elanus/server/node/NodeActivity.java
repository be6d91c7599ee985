package io.elanus.server.node;

import io.elanus.role.proxy.node.ProxyNode;
import io.elanus.role.query.QueryMetrics;
import org.jspecify.annotations.Nullable;

/// A sample of what a process serves, for choosing the time of work that pauses it.
///
/// @param reads roughly the number of searches and queries that it has taken part in so far
/// @param openShards the number of its delegators
public record NodeActivity(long reads, long openShards) {
  /// Samples the roles of a process, each of which is null if it lacks them.
  static NodeActivity of(@Nullable ProxyNode proxy, @Nullable QueryMetrics query) {
    return new NodeActivity(
        Math.max(
            proxy == null ? 0 : proxy.successfulReads(), query == null ? 0 : query.executions()),
        query == null ? 0 : query.openShards());
  }
}
