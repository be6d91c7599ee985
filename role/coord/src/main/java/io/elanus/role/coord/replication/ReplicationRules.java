package io.elanus.role.coord.replication;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.PChannel;
import io.elanus.wire.meta.ReplicateConfig;
import io.elanus.wire.meta.ReplicateConfig.Cluster;
import io.elanus.wire.meta.ReplicateConfig.Link;
import io.elanus.wire.meta.ReplicationState;
import java.net.URI;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Validates a replication topology, which must be a star: one primary that replicates to all other
/// clusters. Violations throw PARAMETER_INVALID or PARAMETER_MISSING.
///
/// @param pchannels the PChannels of the local cluster
record ReplicationRules(String localClusterId, List<PChannel> pchannels) {
  void check(ReplicateConfig before, ReplicateConfig after) {
    if (after.clusters().isEmpty()) {
      throw DbException.withMessagePrefix(
          ErrorCode.PARAMETER_MISSING, "replicate configuration has no clusters");
    }
    ReplicateConfig.checkSize(after.clusters().size());
    Set<String> ids = new HashSet<>();
    Set<String> uris = new HashSet<>();
    Set<PChannel> channels = new HashSet<>();
    int channelCount = after.clusters().getFirst().pchannels().size();
    for (Cluster cluster : after.clusters()) {
      checkCluster(cluster);
      require(
          ids.add(cluster.id()),
          "duplicate cluster id: "
              + cluster.id()
              + "; give each cluster its own msgChannel.chanNamePrefix.cluster");
      require(uris.add(cluster.connection().uri()), "duplicate URI in cluster " + cluster.id());
      require(
          cluster.pchannels().size() == channelCount,
          "all clusters must have the same number of pchannels: " + cluster.id());
      for (PChannel pchannel : cluster.pchannels()) {
        require(channels.add(pchannel), "duplicate pchannel: " + pchannel);
      }
      checkCompatible(before.cluster(cluster.id()), cluster);
    }
    checkLocalCluster(after);
    checkLinks(after, ids);
  }

  private static void require(boolean condition, String message) {
    if (!condition) {
      throw DbException.invalid(message);
    }
  }

  private static void checkCluster(Cluster cluster) {
    String id = cluster.id();
    require(!id.isEmpty(), "cluster id is empty");
    require(!id.startsWith(ReplicationState.RESTORE_SOURCE), "cluster id is reserved: " + id);
    require(id.chars().noneMatch(Character::isWhitespace), "cluster id contains whitespace: " + id);
    require(
        isUri(cluster.connection().uri()),
        "cluster has no valid URI: "
            + id
            + "; expected http://host:port or https://host:port, without credentials");
    require(!cluster.pchannels().isEmpty(), "cluster has no pchannels: " + id);
  }

  private static boolean isUri(String value) {
    try {
      URI uri = URI.create(value);
      String authority = uri.getRawAuthority();
      return uri.isAbsolute()
          && Set.of("http", "https", "tcp").contains(uri.getScheme())
          && authority != null
          && !authority.contains("@");
    } catch (IllegalArgumentException e) {
      return false;
    }
  }

  /// Checks that an existing cluster keeps its PChannels, to which others may be appended.
  private static void checkCompatible(@Nullable Cluster before, Cluster after) {
    if (before == null) {
      return;
    }
    int kept = before.pchannels().size();
    require(
        after.pchannels().size() >= kept
            && after.pchannels().subList(0, kept).equals(before.pchannels()),
        "pchannels can only be appended to a cluster: " + after.id());
  }

  private void checkLocalCluster(ReplicateConfig after) {
    Cluster local = after.cluster(localClusterId);
    require(
        local != null, "the configuration does not include the local cluster: " + localClusterId);
    if (local != null && !local.pchannels().equals(pchannels)) {
      throw DbException.invalid("pchannels of " + localClusterId, pchannels, local.pchannels());
    }
  }

  private static void checkLinks(ReplicateConfig after, Set<String> ids) {
    if (after.links().isEmpty()) {
      return;
    }
    String source = after.links().getFirst().source();
    Set<String> targets = new HashSet<>();
    for (Link link : after.links()) {
      require(
          ids.contains(link.source()) && ids.contains(link.target()),
          "unknown cluster in " + link.source() + " -> " + link.target());
      require(
          link.source().equals(source) && !link.target().equals(source),
          "the topology must have a single source cluster: " + link.source());
      require(targets.add(link.target()), "duplicate replication target: " + link.target());
    }
    require(targets.size() == ids.size() - 1, "all other clusters must replicate from " + source);
  }

  /// Returns the topology after a force promotion, which contains only the local cluster.
  ReplicateConfig promote(ReplicateConfig before, ReplicateConfig requested) {
    require(
        requested.links().isEmpty()
            && requested.clusters().size() <= 1
            && requested.clusters().stream().allMatch(each -> each.id().equals(localClusterId)),
        "force promote requires a configuration with only the local cluster: " + localClusterId);
    Cluster local = before.cluster(localClusterId);
    if (local == null) {
      throw DbException.invalid(
          "the configuration does not include the local cluster: " + localClusterId);
    }
    return new ReplicateConfig(List.of(local), List.of());
  }
}
