package io.elanus.role.coord.ddl;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.PChannel;
import io.elanus.wire.meta.ReplicateConfig;
import io.elanus.wire.meta.ReplicateConfig.Cluster;
import io.elanus.wire.meta.ReplicateConfig.Link;
import java.net.URI;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// What a replication of clusters may look like: one source, which every other cluster copies.
/// Cluster `localClusterId` with `pchannels` is this one. Errors 1100 and 1101.
///
/// Immutable.
record ReplicationRules(String localClusterId, List<PChannel> pchannels) {
  void check(ReplicateConfig before, ReplicateConfig after) {
    if (after.clusters().isEmpty()) {
      throw DbException.of(ErrorCode.PARAMETER_MISSING, "replicate configuration has no clusters");
    }
    Set<String> ids = new HashSet<>();
    Set<String> uris = new HashSet<>();
    Set<PChannel> channels = new HashSet<>();
    int channelCount = after.clusters().getFirst().pchannels().size();
    for (Cluster cluster : after.clusters()) {
      checkCluster(cluster);
      require(ids.add(cluster.id()), "cluster is there twice: " + cluster.id());
      require(uris.add(cluster.connection().uri()), "two clusters have the URI of " + cluster.id());
      require(
          cluster.pchannels().size() == channelCount,
          "every cluster needs as many pchannels as the others: " + cluster.id());
      for (PChannel pchannel : cluster.pchannels()) {
        require(channels.add(pchannel), "pchannel is there twice: " + pchannel);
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
    require(!id.isEmpty(), "cluster without an id");
    require(id.chars().noneMatch(Character::isWhitespace), "cluster id has white space: " + id);
    require(isUri(cluster.connection().uri()), "cluster has no valid URI: " + id);
    require(!cluster.pchannels().isEmpty(), "cluster has no pchannels: " + id);
  }

  private static boolean isUri(String value) {
    try {
      return !value.isEmpty() && URI.create(value).isAbsolute();
    } catch (IllegalArgumentException e) {
      return false;
    }
  }

  /// A cluster stays what it was, but for pchannels that are added at the end.
  private static void checkCompatible(@Nullable Cluster before, Cluster after) {
    if (before == null) {
      return;
    }
    int kept = before.pchannels().size();
    require(
        after.pchannels().size() >= kept
            && after.pchannels().subList(0, kept).equals(before.pchannels()),
        "pchannels of a cluster can only be added to: " + after.id());
    require(
        before.connection().equals(after.connection()),
        "the connection of a cluster can't change: " + after.id());
  }

  private void checkLocalCluster(ReplicateConfig after) {
    Cluster local = after.cluster(localClusterId);
    require(local != null, "this cluster is not among the clusters: " + localClusterId);
    if (local != null && !Set.copyOf(local.pchannels()).equals(Set.copyOf(pchannels))) {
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
          "only one cluster can be copied, by all others: " + link.source());
      require(targets.add(link.target()), "cluster is copied to twice: " + link.target());
    }
    require(targets.size() == ids.size() - 1, "every cluster has to copy " + source);
  }

  /// What a force promote makes of `before`: this cluster alone.
  ReplicateConfig promote(ReplicateConfig before, ReplicateConfig requested) {
    require(
        requested.links().isEmpty()
            && requested.clusters().size() == 1
            && requested.clusters().getFirst().id().equals(localClusterId),
        "force promote takes a configuration of this cluster alone: " + localClusterId);
    Cluster local = before.cluster(localClusterId);
    if (local == null) {
      throw DbException.invalid("this cluster is not among the clusters: " + localClusterId);
    }
    return new ReplicateConfig(List.of(local), List.of());
  }
}
